"""A state file that is copied after a crash, without its write-ahead log, keeps what its party is bound by."""

import shutil
from contextlib import closing

import pytest
from support.inputs.stored_events import ME, A, joined
from support.rounds.deployed_rounds import KEYS, DeployedRound
from support.rounds.round_setup import LEARNER

from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import stored_events as stored
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.messages import Refusal, Summands
from p2p_labeldp.protocol.summing import lists

BINDING = [
    joined(round_secret=b"s" * 32),
    stored.CommittedTo(peer=ME, cluster=0, size=3, roster=b"roster", records=()),
    stored.TookList(peer=ME, request=b"list"),
    stored.ReportedAs(peer=ME, sealed=b"report"),
    stored.Cleared(peer=ME, report_at=1.0),
    stored.EnteredRound(peer=ME, rosters=A, selected=b"\0\1"),
    stored.SentReports(peer=ME, sealed=(b"report",)),
    stored.OpenedWith(peer="learner", manifest=b"manifest", round_secret=A),
    stored.Rostered(peer="learner", rosters=()),
    stored.Proposed(peer="learner", pool=b"\7"),
    stored.StepEnded(peer="learner", group=0),
    stored.RunOpened(peer="learner", manifest=b"manifest", run_secret=A),
    stored.Checkpoint(peer="learner", opening=b"model", cohorts=(5,), participations={}),
]


@pytest.mark.parametrize("event", BINDING, ids=lambda event: type(event).__name__)
def test_an_event_that_binds_a_party_is_in_the_file_itself(event, open_store, tmp_path):
    open_store()(event)
    shutil.copy(tmp_path / "state", tmp_path / "copy")
    assert open_store("copy").facts() == [event]


def test_the_replies_to_a_learner_are_in_the_file_itself_once_it_has_acted_on_them(open_store, tmp_path):
    store = open_store()
    reply = stored.Replied(peer="learner", group=0, place=1, reply=b"deal")
    end = stored.StepEnded(peer="learner", group=0)
    store(reply)
    shutil.copy(tmp_path / "state", tmp_path / "before")
    store(end)
    shutil.copy(tmp_path / "state", tmp_path / "after")
    assert open_store("before").facts() == []  # control: such a copy does lose events
    assert open_store("after").facts() == [reply, end]


def test_a_peer_that_restarts_from_such_a_copy_confirms_no_second_list(tmp_path):
    played = DeployedRound(masking=Masking(colluding_share=0.0, one_group=True), tolerated_loss=0.4)
    requests = []

    def copy_after_a_list(_store, event):
        if isinstance(event, stored.TookList):
            requests.append(wire.decode(event.request))
            shutil.copy(tmp_path / "state", tmp_path / "copy")

    assert played.play(tmp_path / "state", stored=copy_after_a_list) == "reported"
    dealers, summands = requests
    place = played.learner.rosters[0].members.index(KEYS[0].peer_id)
    shorter = lists.MemberList(lists.digest(dealers.listed), tuple(sorted([place, (place + 1) % 3])))
    second = Summands(lists.sign_list(lists.SUMMED, shorter, LEARNER))
    with closing(Store(tmp_path / "copy", peer_id=KEYS[0].peer_id.hex())) as store:
        peer = played.peer(0, store=store)
    peer.start(20.0)
    peer.receive(dealers, LEARNER.peer_id, 20.0)
    assert peer.receive(second, LEARNER.peer_id, 20.0) == Refusal("refused")
    assert second != summands
