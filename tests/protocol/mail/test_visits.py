"""Peers that are never online together report after a few short visits."""

import pytest
from support.rounds.mail_round import HOUR, MailRound
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import SHORT_ID, Away, Ended, Flipped, Outcome, Pooled, Reason
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner import silence
from p2p_labeldp.protocol.learner.agreement import mail_pool
from p2p_labeldp.protocol.messages import Mail, Post
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.protocol.stored_events import Certified, Posted, TookPool
from p2p_labeldp.runtime.address import NOWHERE

pytestmark = pytest.mark.slow

ALL = range(8)


def visit_hourly(played, hours, *, peers=ALL, restarts=False):
    """Lets the peers visit once an hour, in random order. The learner can restart in the middle of each hour."""
    for _ in range(hours):
        order = played.rng.sample(peers, len(peers))
        start = played.network.now
        played.visit(*order[:4])
        played.wait_until(start + HOUR / 2)
        if restarts:
            played.start(THE_LEARNER)
        played.visit(*order[4:])
        played.wait_until(start + HOUR)


def slow_round(**changes):
    defaults = {"mail": 2 * HOUR, "join": 3.0 * HOUR}
    return MailRound(8, **defaults | changes)


@pytest.mark.parametrize("restarts", [False, True])
def test_all_report_within_six_visits(restarts):
    played = slow_round()
    visit_hourly(played, hours=6, restarts=restarts)
    assert len(played.reports) == 8


def test_a_learner_that_stored_no_reaches_would_find_no_pool(monkeypatch):
    monkeypatch.setattr(mail_pool.MailPool, "_recall_poll", lambda self, event: self._mailbox.keep(event))
    played = slow_round()
    visit_hourly(played, hours=6, restarts=True)
    assert not played.events_of(THE_LEARNER, Pooled)


@pytest.mark.parametrize("remembers_silence", [True, False])
def test_a_learner_that_restarts_every_hour_goes_on_without_a_member_that_has_left(remembers_silence, monkeypatch):
    if not remembers_silence:
        monkeypatch.setattr(silence.Silence, "recall", lambda *_: None)
    played = slow_round()
    visit_hourly(played, hours=1)
    visit_hourly(played, hours=9, peers=range(7), restarts=True)
    possible_reporters = {peer for peer in range(7) if played.selected(peer) != 7}
    assert set(played.reports) == (possible_reporters if remembers_silence else set())


def test_the_learner_waits_for_a_member_that_comes_back_by_the_time_that_it_was_told():
    played = slow_round()
    visit_hourly(played, hours=2)
    while not played.events_of(7, Ended):
        away = played.events_of(7, Away)[-1]
        played.visit(*range(7), times=2)
        played.wait_until(away.at + away.seconds - 1)
        played.visit(7)
    played.visit(*ALL, times=2)
    assert len(played.reports) == 8


def test_the_time_in_which_the_learner_was_down_is_not_counted_as_silence():
    played = slow_round()
    visit_hourly(played, hours=1)
    visit_hourly(played, hours=3, peers=range(7))
    played.kill(THE_LEARNER)
    played.wait(3 * HOUR)
    played.start(THE_LEARNER)
    visit_hourly(played, hours=5)
    assert len(played.reports) == 8


def test_a_peer_that_stays_online_shares_a_cluster_with_visitors_and_members_with_ports():
    played = slow_round(without_port=5).play(10, peers=[4, 5, 6, 7])
    visit_hourly(played, hours=6, peers=range(4))
    assert len(played.reports) == 8


def test_a_visit_ends_only_when_the_learner_has_answers_reach_and_endorsement():
    lost_posts = set()

    def lose_first_attempt_of_each_post(sender, _to, message):
        if not isinstance(message, Post):
            return message
        content = (sender, message.reach, message.endorsement, len(message.answers))
        if content in lost_posts:
            return message
        lost_posts.add(content)
        return None

    played = slow_round()
    played.change = lose_first_attempt_of_each_post
    for peer in list(ALL) * 5:
        played.visit(peer)
        rule = played.peers[peer].rule
        if rule is None or played.events_of(peer, Ended):  # it has no roster yet, or has finished
            continue
        unanswered_calls = played.sent_to(peer, Mail)[-1].calls
        assert not unanswered_calls
        stored_posts = [post for post in played.events_of(THE_LEARNER, Posted) if post.place == peer]
        if played.events_of(peer, TookPool):
            assert any(post.endorsement for post in stored_posts)
        else:
            stored_reaches = [post.reach for post in stored_posts if post.reach]
            assert stored_reaches[-1] == pool.bitmap(rule.calls.reach, 8)
    played.visit(*ALL)
    assert len(played.reports) == 8


def test_a_visit_that_breaks_off_does_not_shrink_the_reach_that_the_learner_has(monkeypatch):
    monkeypatch.setattr(PoolRule, "_store_claim", lambda *_: None)  # the protocol allows such an outbound-only peer

    def drop_mail_for_peer_0(_sender, to, message):
        return None if to == 0 and isinstance(message, Mail) else message

    played = slow_round().visit(*ALL, *ALL, 0)
    played.change = drop_mail_for_peer_0
    played.start(0, once=True)
    played.wait(1)
    played.kill(0)
    assert played.sent_by(0, Post)[-1].reach == b"\1"
    played.visit(*range(1, 8), times=2)
    assert played.events_of(THE_LEARNER, Pooled)


def test_a_visit_checks_the_options_and_keeps_the_round():
    played = slow_round(enrolled=True).visit(*ALL)
    for changes in (
        {"enrolment": b""},
        {"policy": Policy()},
        {"policy": Policy(enrolment_key=played.terms.enrolment_key, epsilon=0.01)},
    ):
        with pytest.raises(ConfigurationError, match="The round is kept"):
            played.setup(7, once=True, **changes).peer(played.opened)
    visit_hourly(played, hours=5)
    assert len(played.reports) == 8


@pytest.mark.parametrize(("peer", "host", "port"), [(0, "peer-0", 1), (7, *NOWHERE)], ids=["adds", "drops"])
def test_a_restart_cannot_add_or_drop_the_port(peer, host, port):
    played = slow_round(without_port=4).play(1, peers=[0, 7])
    with pytest.raises(ConfigurationError, match=r"^--listen: .*The round is kept"):
        played.setup(peer, host=host, port=port).peer(played.opened)
    played.play(100)
    assert len(played.reports) == 8


@pytest.mark.parametrize(("late", "accepts"), [(0, True), (60, False)])
def test_a_peer_accepts_its_roster_only_while_there_is_time_for_eight_visits(late, accepts):
    played = slow_round(patience=16 * HOUR).visit(*ALL)
    played.wait_until(played.opened.manifest.limit - 14 * HOUR - 30 + late)
    played.visit(0)
    assert played.has_spent_label(0) == accepts
    assert [end.reason for end in played.events_of(0, Ended)] == ([] if accepts else [Reason.POLICY])


def test_near_its_end_the_round_stops_waiting_for_missing_members():
    played = slow_round()
    visit_hourly(played, hours=1)
    visit_hourly(played, hours=3, peers=range(7))
    played.kill(THE_LEARNER)
    played.wait_until(played.opened.manifest.limit - 5 * HOUR)
    played.start(THE_LEARNER)
    played.wait(60)
    assert played.events_of(THE_LEARNER, Pooled)


def round_with_pool_without_peer_0():
    played = slow_round().visit(*ALL)
    played.visit(*range(1, 8), times=3)
    for _ in range(3):  # after visits in quick succession, the first hour looks like an outage
        played.wait(HOUR)
        played.visit(1)
    assert played.events_of(THE_LEARNER, Pooled)
    assert not played.events_of(THE_LEARNER, Certified)
    return played


def test_a_latecomer_keeps_its_label_once_the_pool_is_fixed():
    played = round_with_pool_without_peer_0().visit(0)
    assert played.outcome(0) == Outcome.LATE
    assert not played.has_spent_label(0)


def test_a_latecomer_gets_its_roster_if_the_pool_lacks_its_endorsement():
    played = round_with_pool_without_peer_0()
    played.visit(2, 3, 4)
    played.wait(HOUR)
    played.visit(1)
    played.wait(HOUR + 60)
    played.visit(0)
    assert not played.events_of(0, Flipped | Ended)  # the learner may only have been cut off
    played.visit(1, 0)
    assert played.events_of(THE_LEARNER, Certified)
    played.visit(1, 2, 3, 4)
    assert played.reports


def test_the_learner_says_for_how_many_members_a_cluster_waits():
    played = slow_round()
    played.visit(*ALL)
    played.visit(*range(2, 8), times=2)
    played.wait(60)
    lines = []
    status = LearnerStatus(
        played.terms.deadlines, OperatorMessages(say=lines.append), grace_period=played.terms.patience
    )
    status.report_waits(played.learner, played.network.now)
    ids = ", ".join(played.ids[peer].hex()[:SHORT_ID] for peer in (0, 1))
    assert lines[0].endswith(f"cluster 0 waits for 2 of 8 members: 2 without a port ({ids})")
