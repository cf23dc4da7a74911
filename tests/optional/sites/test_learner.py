"""The learner of a study checks its state file and each sender, and erases the key of a round that is over."""

from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.rounds.five_sites import (
    KEYS,
    NOON,
    THREE,
    admitted_sites,
    line_up_from,
    new_invitation,
    on_own_clock,
    raise_disk_full,
    signed_application,
    signed_opening,
    signed_reach,
)

from p2p_labeldp.cli.optional import study_learner
from p2p_labeldp.errors import ConfigurationError, LabelDPError
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.learner import EndedStudy, SitesLearner, progress_of
from p2p_labeldp.optional.sites.messages import Apply, CurrentList, EncodedReply, Find, Found, Hello, InRound, Leave, No
from p2p_labeldp.optional.sites.protocol import votes
from p2p_labeldp.protocol import pool, wire
from p2p_labeldp.protocol.messages import GetPool
from p2p_labeldp.protocol.report import AcceptedReport
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.protocol.stored_events import OpenedWith
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.user_io import durable_files

ALL_THREE = 0b111
AGAINST = 0b000
WRONG_SENDER = No("the learner does not accept this request from this sender")
OTHER_ROUND = OpenedWith(peer="learner", manifest=b"another manifest", round_secret=bytes(32))


@pytest.fixture
def sites():
    return admitted_sites(new_invitation(), THREE)


@pytest.fixture
def store():
    with closing(Store(Path("learner.state"), peer_id=KEYS["learner"].peer_id.hex())) as opened:
        yield opened


def new_learner(sites, store):
    return SitesLearner(sites.invitation, KEYS["learner"], store, say=print)


def ask(learner, sender, request):
    return messages.decode(learner._handle(KEYS[sender].peer_id, messages.encode(request)))


def learner_in_a_round(sites, store):
    """Returns a learner that has opened a round, and has proposed the pool of all three sites."""
    learner = new_learner(sites, store)
    ask(learner, "office", CurrentList(sites.envelope))
    learner.lobby.reaches = {KEYS[name].peer_id: signed_reach(sites, name) for name in THREE}
    learner._open(line_up_from(sites, learner.lobby.reaches.values()), NOON)
    for name in THREE:
        ask(learner, name, poll_in(learner.round))
    return learner


def poll_in(running, vote=b""):
    poll = GetPool(running.agreed.sites.digest, pool.bitmap(ALL_THREE, 3), vote)
    return InRound(running.agreed.opened.round_id, wire.encode(poll))


def let_all_vote(learner, for_pool):
    for name in THREE:
        vote = votes.sign(learner.round.agreed.sites, for_pool, keys=KEYS[name])
        ask(learner, name, poll_in(learner.round, vote))


def round_secret_in(store):
    return next(event.round_secret for event in store.facts() if isinstance(event, OpenedWith))


def is_on_disk(secret):
    return any(secret in file.read_bytes() for file in Path().glob("learner.state*"))


def test_a_study_with_a_saved_result_does_not_start_again(sites, store):
    progress_of(sites.invitation, store).change(saved_in="heart")
    with pytest.raises(ConfigurationError, match="this study has ended"):
        new_learner(sites, store)


@on_own_clock
async def test_the_round_of_another_question_is_named_and_kept(sites, store):
    await learner_in_a_round(sites, store).round.stop()
    before = store.facts()
    other = admitted_sites(new_invitation(label='"drinks"'), THREE)
    progress_of(other.invitation, store).change(sites=other.envelope)
    with pytest.raises(ConfigurationError, match="--label is drinks, but was signed as"):
        new_learner(other, store)
    assert store.facts() == before


def test_the_reports_are_saved_before_the_training(sites, tmp_path):
    report = AcceptedReport(features=(1.0,) * len(sites.invitation.study.features))
    collected = Collected(rosters=(), reports=(report,))
    with pytest.raises(LabelDPError, match=r"ZeroDivisionError.*noisy\.csv' has the 1 report\. The round is kept"):
        study_learner._save_result(sites.invitation, collected, RunDirectory(tmp_path), lambda: 1 / 0)
    assert len((tmp_path / "noisy.csv").read_text().splitlines()) == 2


def test_a_state_file_with_another_round_is_refused(sites, store):
    store(OTHER_ROUND)
    with pytest.raises(ConfigurationError, match="holds another round"):
        new_learner(sites, store)

    reaches = [signed_reach(sites, name) for name in THREE]
    own_round = signed_opening(line_up_from(sites, reaches), reaches)
    progress_of(sites.invitation, store).change(sites=sites.envelope, opening=own_round)
    with pytest.raises(ConfigurationError, match="does not hold the study's round"):
        new_learner(sites, store)


def test_only_its_signer_submits_an_application_and_only_the_office_fetches_it(sites, store):
    learner = new_learner(sites, store)
    application = signed_application(sites.invitation, "Graz")
    assert ask(learner, "outsider", Apply(application, "CODE")) == No("the application of another site")
    ask(learner, "Graz", Apply(application, "CODE"))
    assert ask(learner, "outsider", Find("CODE")) == WRONG_SENDER
    assert ask(learner, "office", Find("CODE")) == Found((application,))


@on_own_clock
async def test_a_learner_that_cannot_save_the_site_list_refuses_all_requests_and_stops(sites, store, monkeypatch):
    learner = new_learner(sites, store)
    monkeypatch.setattr(durable_files, "replace", raise_disk_full)
    for request in (CurrentList(sites.envelope), Find("CODE")):
        assert ask(learner, "office", request) == No("it cannot write to its disk")
    with pytest.raises(OSError, match="No space"):
        await learner.run()


@on_own_clock
async def test_a_round_is_saved_when_it_opens_and_is_shown_only_to_its_sites(sites, store):
    learner = learner_in_a_round(sites, store)
    announcement = ask(learner, "Graz", Hello(NOON, "0")).opening
    assert announcement is not None
    assert progress_of(sites.invitation, store).now.opening == announcement
    assert ask(learner, "outsider", Hello(NOON, "0")).opening is None
    assert KEYS["outsider"].peer_id not in learner.lobby.visits
    assert ask(learner, "Graz", InRound(bytes(32), poll_in(learner.round).body)) == No("it does not know this round")
    await learner.round.stop()


@on_own_clock
async def test_a_void_round_loses_its_key_and_keeps_its_proof(sites, store):
    learner = learner_in_a_round(sites, store)
    secret = round_secret_in(store)
    late_poll = poll_in(learner.round)
    let_all_vote(learner, AGAINST)
    assert is_on_disk(secret)
    await learner._void(learner.round, NOON)
    assert not is_on_disk(secret)
    assert learner.round is None
    reply = ask(new_learner(sites, store), "Graz", late_poll)
    assert len(wire.decode(reply.body).endorsements) == 2


@on_own_clock
async def test_sites_can_leave_only_a_decided_round_and_its_key_is_erased_when_all_have_left(sites, store):
    learner = learner_in_a_round(sites, store)
    secret = round_secret_in(store)
    assert ask(learner, "Graz", Leave()) == WRONG_SENDER
    let_all_vote(learner, ALL_THREE)
    assert ask(learner, "outsider", Leave()) == WRONG_SENDER
    for name in THREE:
        assert ask(learner, name, Leave()) == EncodedReply()
    await learner.round.stop()
    assert is_on_disk(secret)  # an interrupted learner needs it
    await new_learner(sites, store).run()
    assert not is_on_disk(secret)


@on_own_clock
async def test_an_ended_study_shows_its_decision_only_to_the_sites_of_its_round(sites, store):
    learner = learner_in_a_round(sites, store)
    poll = poll_in(learner.round)
    await learner.round.stop()
    learner.progress.change(decision=b"the votes")
    ended = EndedStudy(sites.invitation, KEYS["learner"], learner.progress, evidence=SimpleNamespace(receipts={}))
    assert ask(ended, "Graz", poll) == EncodedReply(b"the votes")
    for sender, request in (("outsider", poll), ("outsider", Leave()), ("Graz", InRound(bytes(32), poll.body))):
        assert ask(ended, sender, request) == No("the study has ended")
