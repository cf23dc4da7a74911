"""Peers that are never online together report after a few short visits."""

import pytest
from support.rounds.mail_round import HOUR, MailRound

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import SHORT_ID, Away, Ended, Flipped, Outcome, Pooled, Reason
from p2p_labeldp.experiment.learner_status import LearnerStatus
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner import mail_pool, silence
from p2p_labeldp.protocol.messages import Mail, Post
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.stored_events import Certified, Posted, TookPool
from p2p_labeldp.runtime.address import NOWHERE

pytestmark = pytest.mark.slow

ALL = range(8)


def hourly(played, hours, *, peers=ALL, restarts=False):
    """Lets the peers visit once an hour, in random order. The learner can restart in the middle of each hour."""
    for _ in range(hours):
        order = played.rng.sample(peers, len(peers))
        played.visit(*order[:4]).wait(HOUR / 2 - 40)
        if restarts:
            played.start(None)
        played.visit(*order[4:]).wait(HOUR / 2 - 10 * len(order[4:]))
    return played


def slow_round(**terms):
    return MailRound(8, **{"mail": 2 * HOUR, "join": 3.0 * HOUR} | terms)


@pytest.mark.parametrize("restarts", [False, True])
def test_all_report_within_six_visits(restarts):
    played = hourly(slow_round(), 6, restarts=restarts)
    assert len(played.reports) == 8


def test_a_learner_that_stored_no_reaches_would_find_no_pool(monkeypatch):
    monkeypatch.setattr(mail_pool.MailPool, "_recall_poll", lambda self, event: self._mailbox.keep(event))
    assert not hourly(slow_round(), 6, restarts=True).events_of(None, Pooled)


@pytest.mark.parametrize("counts_on", [True, False])
def test_a_learner_that_restarts_every_hour_goes_on_without_a_member_that_has_left(counts_on, monkeypatch):
    if not counts_on:
        monkeypatch.setattr(silence.Silence, "recall", lambda *_: None)
    played = hourly(hourly(slow_round(), 1), 9, peers=range(7), restarts=True)
    assert set(played.reports) == {peer for peer in range(7) if counts_on and played.selected(peer) != 7}


def test_the_learner_waits_for_a_member_that_comes_back_by_the_time_that_it_was_told():
    played = hourly(slow_round(), 2)
    while not played.events_of(7, Ended):
        away = played.events_of(7, Away)[-1]
        played.visit(*range(7), *range(7)).wait(away.at + away.seconds - played.network.now - 141).visit(7)
    assert len(played.visit(*ALL, *ALL).reports) == 8


def test_the_time_in_which_the_learner_was_down_is_not_counted_as_silence():
    played = hourly(hourly(slow_round(), 1), 3, peers=range(7))
    played.network.kill(played.ids[None])
    played.wait(3 * HOUR).start(None)
    assert len(hourly(played, 5).reports) == 8


def test_a_peer_that_stays_online_shares_a_cluster_with_visitors_and_members_with_ports():
    played = slow_round(without_port=5).play(10, peers=[4, 5, 6, 7])
    assert len(hourly(played, 6, peers=range(4)).reports) == 8


def test_a_visit_ends_only_when_the_learner_has_answers_reach_and_endorsement():
    played, lost = slow_round(), set()

    def lose_the_first_try(sender, _to, message):
        said = (sender, message.reach, message.endorsement, len(message.answers)) if isinstance(message, Post) else None
        if said is None or said in lost:
            return message
        lost.add(said)
        return None

    played.change = lose_the_first_try
    for peer in [*ALL] * 5:
        played.visit(peer)
        if (rule := played.peers[peer].rule) is None or played.events_of(peer, Ended):
            continue
        stored = [event for event in played.events_of(None, Posted) if event.place == peer]
        assert not [mail for _, _, to, mail in played.messages if to == peer and isinstance(mail, Mail)][-1].calls
        if played.events_of(peer, TookPool):
            assert any(event.endorsement for event in stored)
        else:
            assert [event.reach for event in stored if event.reach][-1] == pool.bitmap(rule.calls.reach, 8)
    assert len(played.visit(*ALL).reports) == 8


def test_a_visit_that_breaks_off_does_not_shrink_the_reach_that_the_learner_has():
    played = slow_round().visit(*ALL, *ALL, 0)
    played.change = lambda _sender, to, message: None if to == 0 and isinstance(message, Mail) else message
    played.start(0, once=True)
    played.wait(1).network.kill(played.ids[0])
    assert played.sent_by(0, Post)[-1].reach == b"\1"
    assert played.visit(*range(1, 8), *range(1, 8)).events_of(None, Pooled)


def test_a_visit_checks_the_options_and_keeps_the_round():
    played = slow_round(enrolled=True).visit(*ALL)
    for changes in (
        {"enrolment": b""},
        {"policy": Policy()},
        {"policy": Policy(enrolment_key=played.terms.enrolment_key, epsilon=0.01)},
    ):
        with pytest.raises(ConfigurationError, match="The round is kept"):
            played.setup(7, once=True, **changes).peer(played.opened)
    assert len(hourly(played, 5).reports) == 8


@pytest.mark.parametrize(("peer", "place"), [(0, ("peer-0", 1)), (7, NOWHERE)], ids=["adds", "drops"])
def test_a_restart_cannot_add_or_drop_the_port(peer, place):
    played = slow_round(without_port=4).play(1, peers=[0, 7])
    with pytest.raises(ConfigurationError, match=r"^--listen: .*The round is kept"):
        played.setup(peer, host=place[0], port=place[1]).peer(played.opened)
    assert len(played.play(100).reports) == 8


@pytest.mark.parametrize(("late", "accepts"), [(0, True), (60, False)])
def test_a_peer_accepts_its_roster_only_while_there_is_time_for_eight_visits(late, accepts):
    played = slow_round(patience=16 * HOUR).visit(*ALL)
    played.wait(played.opened.manifest.limit - 14 * HOUR - played.network.now - 30 + late).visit(0)
    assert bool(played.events_of(0, Flipped)) == accepts
    assert [end.reason for end in played.events_of(0, Ended)] == [Reason.POLICY] * (not accepts)


def test_near_its_end_the_round_stops_waiting_for_missing_members():
    played = hourly(hourly(slow_round(), 1), 3, peers=range(7))
    played.network.kill(played.ids[None])
    played.wait(played.opened.manifest.limit - 5 * HOUR - played.network.now).start(None)
    assert played.wait(60).events_of(None, Pooled)


def with_a_pool_without_peer_0():
    played = slow_round().visit(*ALL)
    played.visit(*[*range(1, 8)] * 3)
    for _ in range(3):  # after visits in quick succession, the first hour looks like an outage
        played.wait(HOUR).visit(1)
    assert played.events_of(None, Pooled)
    assert not played.events_of(None, Certified)
    return played


def test_a_latecomer_keeps_its_label_once_the_pool_is_fixed():
    played = with_a_pool_without_peer_0().visit(0)
    assert (played.events_of(0, Ended)[0].outcome, played.events_of(0, Flipped)) == (Outcome.LATE, [])


def test_a_latecomer_gets_its_roster_if_the_pool_lacks_its_endorsement():
    played = with_a_pool_without_peer_0().visit(2, 3, 4).wait(HOUR).visit(1).wait(HOUR + 60).visit(0)
    assert not played.events_of(0, Flipped | Ended)  # the learner may only have been cut off
    assert played.visit(1, 0).events_of(None, Certified)
    assert played.visit(1, 2, 3, 4).reports


def test_the_learner_says_for_how_many_members_a_cluster_waits():
    played, said = slow_round().visit(*ALL), []
    played.visit(*[*range(2, 8)] * 2).wait(60)
    LearnerStatus(played.terms.deadlines, said.append, patience=played.terms.patience).report_waits(
        played.learner, played.network.now
    )
    ids = ", ".join(played.ids[peer].hex()[:SHORT_ID] for peer in (0, 1))
    assert said[0].endswith(f"cluster 0 waits for 2 of 8 members: 2 without a port ({ids})")
