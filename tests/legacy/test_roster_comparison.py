"""If a learner signs two rosters for one cluster, the members detect it by gossip and do not report."""

import collections

import msgspec
import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_exchange import RUNNING_STATES, peer_in_state
from support.rounds.hand_driven_legacy import legacy_committed_peer, legacy_roster
from support.rounds.hand_driven_round import DEADLINES, OPENED, keys, open_round
from support.rounds.rules import RULE_OF_0_2_0

from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.events import Outcome, Reason, Rejected, Reported
from p2p_labeldp.legacy import ready_records
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.messages import Contradiction, Done, GetRoster, Refusal, RosterReply
from p2p_labeldp.protocol.peer.peer import PeerState

MISMATCH = (Outcome.REFUSED, Reason.ROSTER_MISMATCH)
FIRST = legacy_roster()
SECOND = legacy_roster(holding_minimum=4)
NOW = DEADLINES.join + 5.0


@pytest.fixture
def local_run(round_of):
    """One cluster of twelve. Two answers are enough, so without a proof some peers with each roster could report."""
    return round_of(seed=5, sizes=(12,), tolerated_loss=0.85)


def resigned(envelope):
    """The same roster with another signature. This is the smallest difference: only the digests differ."""
    learner = transparent_keys(b"learner".ljust(32))
    content = roster._decoder.decode(learner.verify(roster.KIND, envelope).payload)
    padded = b"\xde\x00\x06" + msgspec.msgpack.encode(content)[1:]  # the same map with a longer head
    return learner.sign(roster.KIND, padded)


def split(local_run, share):
    """The learner sends another roster to the peers in ``share``."""

    def tamper(machine, message, sender, reply):
        if machine.peer_id == scene.learner and isinstance(reply, RosterReply) and scene.ids.index(sender) in share:
            return RosterReply(resigned(reply.roster))
        return reply

    scene = Scene(local_run, tamper=tamper)
    return scene.play()


def test_in_a_cluster_with_two_rosters_no_peer_reports(local_run):
    scene = split(local_run, range(6))
    assert collections.Counter(scene.ends().values()) == {MISMATCH: 12}
    assert scene.facts(Reported) == []


def test_one_peer_with_another_roster_is_enough(local_run):
    assert collections.Counter(split(local_run, (3,)).ends().values()) == {MISMATCH: 12}


def test_with_one_roster_all_report(local_run):
    assert set(split(local_run, ()).ends().values()) == {(Outcome.REPORTED, None)}


def test_if_no_peer_requests_the_other_roster_reports_are_sent(local_run, monkeypatch):
    monkeypatch.setattr(ready_records, "MAX_ELSEWHERE", 0)
    scene = split(local_run, range(6))
    assert MISMATCH not in scene.ends().values()
    assert scene.facts(Reported)


def test_a_proof_ends_the_round_of_its_recipient_and_is_passed_on():
    driver = legacy_committed_peer()
    assert driver.receive(Contradiction(FIRST, SECOND), keys(2).peer_id, NOW) == Done()
    assert driver.end == MISMATCH
    told = driver.sent(Contradiction)
    assert told
    assert len({send.to for send in told}) == len(told) <= 4
    driver.receive(Contradiction(FIRST, SECOND), keys(3).peer_id, NOW + 1)
    assert driver.sent(Contradiction) == told


@pytest.mark.parametrize("state", [state for state in RUNNING_STATES if state is not PeerState.REPORTING])
def test_a_proof_ends_the_round_of_a_peer_in_any_state(state):
    driver = peer_in_state(state, adversary=RULE_OF_0_2_0)
    now = driver.now
    assert driver.machine.state is state
    assert driver.receive(Contradiction(FIRST, SECOND), keys(2).peer_id, now) == Done()
    assert driver.end == MISMATCH
    assert [event.about for event in driver.facts(Rejected)] == ["the learner signed two rosters for one cluster"]


def test_a_proof_after_the_report_is_passed_on_and_the_receipt_still_counts():
    driver = peer_in_state(PeerState.REPORTING, adversary=RULE_OF_0_2_0)
    now = driver.now
    driver.receive(Contradiction(FIRST, SECOND), keys(2).peer_id, now)
    assert driver.machine.state is PeerState.REPORTING
    assert driver.sent(Contradiction)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (FIRST, FIRST),
        (FIRST, legacy_roster(signer=keys(2))),
        (FIRST, legacy_roster(opened=open_round(nonce=b"\1" * 16))),
        (FIRST, legacy_roster(cluster=1)),
        (FIRST, SECOND[:-1]),
        (FIRST, b""),
    ],
    ids=["the same twice", "by another key", "of another round", "of another cluster", "damaged", "empty"],
)
def test_an_invalid_proof_changes_nothing(first, second):
    driver = legacy_committed_peer()
    for proof in (Contradiction(first, second), Contradiction(second, first)):
        assert driver.receive(proof, keys(2).peer_id, NOW) == Done()
    assert not driver.machine.over
    assert driver.sent(Contradiction) == []


def test_a_member_sends_its_roster_only_for_its_round_and_cluster():
    driver = legacy_committed_peer()
    assert driver.receive(GetRoster(OPENED.round_id, 0), keys(2).peer_id, NOW) == RosterReply(FIRST)
    assert driver.receive(GetRoster(OPENED.round_id, 1), keys(2).peer_id, NOW) == Refusal("no_roster", retry=True)
    assert driver.receive(GetRoster(bytes(32), 0), keys(2).peer_id, NOW) == Refusal("another_round")
