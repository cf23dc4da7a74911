"""People who close their laptops every evening finish a round, and more patience delays nothing."""

import re

import pytest
from support.bugs import wasted_visits
from support.rounds.mail_round import DAY, HOUR, MailRound
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.events import Pooled
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.experiment.real_round.organiser import describe
from p2p_labeldp.protocol.learner import outages
from p2p_labeldp.protocol.learner.discovery import attendance
from p2p_labeldp.protocol.learner.discovery.postponement import DelayCause, Postponement
from p2p_labeldp.protocol.stored_events import Rostered
from p2p_labeldp.user_io.wording import clock_time

pytestmark = pytest.mark.slow

WITH_AND_WITHOUT_DEFENCE = pytest.mark.parametrize("has_defence", [True, False])
ZONES = (0, 1), (2, 3), (4, 5)


def work(played, peers, *, begin, seconds=600.0):
    """Starts these peers at ``begin``, and closes them after so many seconds."""
    played.wait_until(begin)
    played.play(seconds, peers=peers)
    played.kill(*peers)


def signed_at(played):
    [rostered] = played.events_of(THE_LEARNER, Rostered)
    return rostered.at


@WITH_AND_WITHOUT_DEFENCE
@pytest.mark.parametrize("day", [240, HOUR, DAY])
def test_shifts_get_their_rosters_when_the_last_peer_joins(day, has_defence, monkeypatch):
    if not has_defence:
        wasted_visits.wait_for_closed_peers(monkeypatch)
    played = MailRound(6, mail=3 * day // 2, patience=15 * day, join=3.0 * day)
    for shift in range(12):
        work(played, ZONES[shift % 3], begin=shift * day / 3, seconds=60.0)
    assert (signed_at(played) < 2 * day / 3 + 2) == has_defence
    assert len(played.reports) == 6 or not has_defence


def test_closed_peers_and_visitors_are_left_out_at_the_same_time():
    played = MailRound(7, mail=HOUR, quorum=0, join=1.6 * HOUR, tolerated_loss=0.5)
    played.visit(0).play(10, peers=[1]).kill(1)
    played.play(0.2 * HOUR, peers=range(4, 7))
    played.visit(2).play(10, peers=[3]).kill(3)
    played.wait(1.5 * HOUR)
    assert played.roster_members == [2, 3, 4, 5, 6]


@WITH_AND_WITHOUT_DEFENCE
def test_more_patience_does_not_delay_the_rosters_although_somebody_is_always_late(has_defence, monkeypatch):
    def time_of_rosters(patience):
        """Each of three groups comes every 1.4 times ``mail``, so one of them is nearly always late."""
        played = MailRound(7, mail=600, quorum=0, join=900.0, patience=patience, tolerated_loss=0.1)
        played.play(0, peers=[6])
        for turn in range(40):
            if not played.roster_members:
                work(played, ZONES[turn % 3], begin=280.0 * turn, seconds=10.0)
        return signed_at(played)

    if not has_defence:  # every new reason counts
        holds_rosters = Postponement.holds_rosters
        monkeypatch.setattr(Postponement, "holds_rosters", lambda self, now: self.cancel() or holds_rosters(self, now))
    assert (time_of_rosters(7000) == time_of_rosters(10_000)) == has_defence


@WITH_AND_WITHOUT_DEFENCE
def test_nights_do_not_make_a_cluster_wait_for_ever_for_a_member_that_has_gone(has_defence, monkeypatch):
    if not has_defence:
        monkeypatch.setattr(outages, "MISSED_ENDS", 100)
    played = MailRound(6, mail=2 * DAY, patience=20 * DAY, join=4.0 * DAY)
    work(played, [0], begin=0.0)
    for day in range(5):
        work(played, range(1, 6), begin=day * DAY + HOUR, seconds=180.0)  # so long that each night is a gap in its pace
    assert bool(played.events_of(THE_LEARNER, Pooled)) == has_defence


@pytest.mark.parametrize(("coming", "without_port", "goes_on"), [(6, 6, True), (5, 6, False), (6, 5, False)])
def test_one_cluster_goes_on_after_a_lull_if_all_have_come_and_none_has_a_port(coming, without_port, goes_on):
    played = MailRound(6, without_port, join=2.0 * HOUR, ends_joining=True)
    played.visit(0).play(200, peers=range(1, 5))
    played.play(1000, peers=range(5, coming))
    assert bool(played.roster_members) == goes_on


def round_that_lacks_one_member():
    """Returns a round just after its join deadline, whose cluster has the minimum size only with an absent peer."""
    played = MailRound(4, mail=HOUR, quorum=0, join=2.0 * HOUR, minimum_size=4)
    return played.visit(0).play(2.1 * HOUR, peers=range(1, 4))


@WITH_AND_WITHOUT_DEFENCE
def test_an_absent_peer_that_returns_saves_a_cluster_of_the_minimum_size(has_defence, monkeypatch):
    if not has_defence:
        monkeypatch.setattr(attendance, "LOST_AFTER_INTERVALS", 0.0)
    played = round_that_lacks_one_member().play(600, peers=[0])
    assert len(played.reports) == (4 if has_defence else 0)


def test_a_cluster_that_is_too_small_waits_for_an_absent_peer_only_for_a_while():
    played = round_that_lacks_one_member()
    assert "because a cluster is too small without them" in lines_of_learner(played)[0]
    played.wait(HOUR)
    assert signed_at(played) == pytest.approx(3 * HOUR, abs=60)
    assert not played.spent_peers


def test_an_early_start_does_not_wait_for_the_absent_member_of_a_small_cluster():
    played = MailRound(6, clusters=2, mail=HOUR, quorum=0, join=2.0 * HOUR)
    played.visit(0).play(2.1 * HOUR, peers=range(1, 6))
    assert not played.roster_members
    played.network.act(played.ids[THE_LEARNER], played.learner.early_start.start)
    assert sorted(played.wait(120).reports) == [1, 3, 5]


def lines_of_learner(played):
    lines = []
    status = LearnerStatus(
        played.terms.deadlines, OperatorMessages(say=lines.append), grace_period=played.terms.patience
    )
    for _ in range(2):
        status.report_waits(played.learner, played.network.now)
    for later in 0, 14:  # the first line has only the counts
        status.report_progress(played.network.now + later, joined=played.learner.records)
    return [line for line in lines if "the rosters wait" in line]


def test_the_learner_says_until_when_the_rosters_wait_for_silent_peers(monkeypatch):
    monkeypatch.setattr("time.time", lambda: 0.0)
    played = MailRound(5, mail=HOUR, quorum=0, join=1.2 * HOUR)
    played.visit(0, 1).play(1.25 * HOUR, peers=range(2, 5))
    delay = played.learner.find_roster_delay(played.network.now)
    reason, progress = lines_of_learner(played)
    assert delay.cause is DelayCause.SILENCE
    assert f"2 missing peers until {clock_time(delay.until - played.network.now)}, because a roster with them" in reason
    assert re.search("the rosters wait up to .* for 2 peers", progress)

    played.wait(HOUR)
    assert signed_at(played) == pytest.approx(delay.until, abs=30)


def test_the_learner_says_that_the_quorum_waits_for_a_late_peer():
    played = MailRound(4, mail=HOUR, join=5.0 * HOUR)
    played.visit(0).play(1.1 * HOUR, peers=[1, 2])
    assert not lines_of_learner(played)
    played.play(10, peers=[3])
    assert "1 missing peer until" in lines_of_learner(played)[0]
    assert played.learner.find_roster_delay(played.network.now) == (DelayCause.QUORUM, 1, 5.0 * HOUR)


def test_the_terminal_counts_a_closed_peer_and_names_it_as_away():
    played = MailRound(3, mail=DAY, patience=10 * DAY).play(10, peers=[0, 1])
    played.kill(0)
    played.wait(15)
    first, second = (played.ids[peer].hex()[:4] for peer in (0, 1))
    presence = played.learner.early_start.presence(played.network.now)
    assert describe(presence) == f"2 of 3 joined: {first} {second}; away: {first}"
