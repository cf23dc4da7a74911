"""Outages, nights and people who never come back waste no label that the learner could have saved."""

import pytest
from support.bugs import wasted_visits
from support.rounds.mail_round import HOUR, MailRound
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.config.sections import Exchange
from p2p_labeldp.events import Away, Ended, Outcome, Pooled, Reason
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.protocol.gossip.directory import Directory
from p2p_labeldp.protocol.learner.agreement import mail_pool
from p2p_labeldp.protocol.learner.discovery import peer_records
from p2p_labeldp.protocol.learner.discovery.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.learner.outages import OutageTracker
from p2p_labeldp.protocol.messages import Push, Refusal, RosterReply
from p2p_labeldp.protocol.stored_events import Rostered, Visited

pytestmark = pytest.mark.slow

ALL = range(8)
MAIL = 5400  # seconds within which a peer is asked to return
WITH_AND_WITHOUT_DEFENCE = pytest.mark.parametrize("has_defence", [True, False])


def hourly_round(**changes):
    patience = Exchange(mail=MAIL).patience_seconds(usual=24 * HOUR)
    defaults = {"mail": MAIL, "join": 3.0 * HOUR, "patience": patience}
    return MailRound(8, **defaults | changes)


def visit_on_the_hour(played, hours, peers=ALL, *, restarts=False):
    """Lets the peers visit at these full hours. Like a real learner, this one ends when it expects nothing more."""
    for hour in hours:
        played.wait_until(hour * HOUR)
        if restarts:
            played.start(THE_LEARNER)
        if played.learner.complete:
            played.network.close(played.ids[THE_LEARNER])
        played.visit(*peers)


def spent_in_vain(played):
    """Returns the peers that have spent their labels without a report."""
    return set(played.spent_peers) - set(played.reports)


@WITH_AND_WITHOUT_DEFENCE
@pytest.mark.parametrize("restarts", [False, True])
def test_hours_in_which_nobody_gets_through_lose_no_report(has_defence, restarts, monkeypatch):
    def all_report_despite_outage(start, end):
        played = hourly_round()
        visit_on_the_hour(played, hours=range(start))
        visit_on_the_hour(played, hours=range(end, 14), peers=ALL[::-1], restarts=restarts)
        return len(played.reports) == 8

    if not has_defence:
        wasted_visits.count_all_silence(monkeypatch)
    outages = [(2, 3), (3, 4), (4, 5), (2, 7)]
    assert all(all_report_despite_outage(start, end) for start, end in outages) == has_defence


@pytest.mark.parametrize("notices_outages", [True, False])
@pytest.mark.parametrize("notices_late_returns", [True, False])
def test_those_who_are_first_after_an_outage_do_not_go_on_without_the_last(
    notices_outages, notices_late_returns, monkeypatch
):
    has_defence = notices_outages or notices_late_returns
    if not notices_outages:
        monkeypatch.setattr(OutageTracker, "detect_recovery", lambda *_: False)
    if not notices_late_returns:
        monkeypatch.setattr(mail_pool, "MAX_LATE_RETURNS", 0)
    played = hourly_round()
    played.visit(*ALL)
    played.visit(*range(1, 8), times=3)
    visit_on_the_hour(played, hours=range(2, 8), peers=ALL[::-1])
    all_have_reported = len(played.reports) == 8
    assert all_have_reported == has_defence


def test_a_member_that_is_always_late_holds_up_its_cluster_only_a_few_times():
    played = hourly_round()
    played.visit(*ALL)
    played.visit(*range(1, 8), times=3)
    visit_on_the_hour(played, hours=range(2, 12, 2), peers=range(1, 8))
    assert played.events_of(THE_LEARNER, Pooled)


def test_a_pool_with_few_reports_needs_a_majority_that_came_during_the_silence():
    played = hourly_round()
    visit_on_the_hour(played, hours=range(2))
    visit_on_the_hour(played, hours=range(2, 7), peers=range(4))
    assert not played.events_of(THE_LEARNER, Pooled)
    visit_on_the_hour(played, hours=range(7, 11), peers=range(5))
    assert played.events_of(THE_LEARNER, Pooled)


@pytest.mark.parametrize(("back", "reports"), [(17, 8), (19, 7)])
def test_the_learner_waits_a_night_for_the_last_report(back, reports):
    played = hourly_round()
    played.visit(*ALL, times=3)
    played.visit(*range(1, 8), times=3)
    assert len(played.reports) == 7
    visit_on_the_hour(played, hours=[back])
    assert len(played.reports) == reports


@WITH_AND_WITHOUT_DEFENCE
@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize(("quorum", "second_day"), [(0, 26), (0, 29), (8, 26)])
def test_people_who_joined_and_never_came_back_are_left_out(has_defence, restarts, quorum, second_day, monkeypatch):
    if not has_defence:
        wasted_visits.list_everybody(monkeypatch)
    played = hourly_round(quorum=quorum, join=29.5 * HOUR).visit(0, 1, 2)
    visit_on_the_hour(played, hours=range(second_day, 38), peers=range(3, 8), restarts=restarts)
    assert len(played.reports) == (5 if has_defence else 0)
    assert len(spent_in_vain(played)) == (0 if has_defence else 5)


def test_a_peer_that_was_left_out_is_told_so_and_keeps_its_label():
    played = hourly_round(quorum=0, join=3.5 * HOUR)
    played.visit(0)
    visit_on_the_hour(played, hours=range(1, 5), peers=range(1, 8))
    played.start(THE_LEARNER)
    visit_on_the_hour(played, hours=range(5, 10))
    assert len(played.reports) == 7
    assert [end.outcome for end in played.events_of(0, Ended)] == [Outcome.LATE]
    assert not played.has_spent_label(0)


def test_the_learner_says_once_why_the_rosters_wait_and_how_many_they_leave_out():
    played = hourly_round(quorum=0).visit(*ALL)
    lines = []
    status = LearnerStatus(
        played.terms.deadlines, OperatorMessages(say=lines.append), grace_period=played.terms.patience
    )
    for hour in range(4, 9):
        visit_on_the_hour(played, hours=[hour], peers=range(2, 8))
        status.report_waits(played.learner, played.network.now)
    first, second = [line for line in lines if "the rosters" in line]
    assert "wait for 2 missing peers until" in first
    assert "because they may have been unable to reach the learner" in first
    assert "leave out 2 peers" in second


def test_a_peer_counts_for_the_quorum_again_when_it_returns():
    played = hourly_round(join=20.0 * HOUR)
    played.visit(0)
    visit_on_the_hour(played, hours=range(2, 8), peers=range(1, 8))
    assert not played.events_of(THE_LEARNER, Rostered)
    played.visit(0)
    assert played.roster_members == list(ALL)


@pytest.mark.parametrize("is_back", [False, True])
def test_a_peer_that_says_that_it_leaves_is_left_out_at_once(is_back):
    played = hourly_round(quorum=0, join=600.0).visit(*ALL)
    played.ask_learner(0, Refusal("left"))
    if is_back:
        played.visit(0)
    played.wait(600)
    assert played.roster_members == list(ALL if is_back else range(1, 8))


@WITH_AND_WITHOUT_DEFENCE
def test_an_outage_at_the_join_deadline_leaves_nobody_out(has_defence, monkeypatch):
    if not has_defence:
        monkeypatch.setattr(OutageTracker, "detect_recovery", lambda *_: False)
    played = hourly_round(quorum=0)
    visit_on_the_hour(played, hours=[0, *range(5, 12)])
    all_have_reported = len(played.reports) == 8
    assert all_have_reported == has_defence


def test_peers_that_stay_online_show_a_short_outage_before_the_rosters():
    played = hourly_round(quorum=0, join=3.5 * HOUR)
    played.drop_all_messages(start=1.95 * HOUR, end=3.05 * HOUR)
    played.play(0, peers=[0])
    visit_on_the_hour(played, hours=[0, 1, 4], peers=range(1, 8))
    assert played.roster_members == list(ALL)


def test_peers_that_stay_online_show_a_short_outage_before_the_pool():
    played = hourly_round()
    played.drop_all_messages(start=0.1 * HOUR, end=1.5 * HOUR)
    played.visit(0, 1)
    played.play(0, peers=range(2, 8))
    played.wait(1.9 * HOUR)
    assert not played.events_of(THE_LEARNER, Pooled)


def test_people_who_all_come_too_rarely_still_go_on_without_one_that_has_gone():
    played = hourly_round(quorum=0, join=4.5 * HOUR)
    played.visit(0)
    visit_on_the_hour(played, hours=range(0, 27, 3), peers=range(1, 8))
    assert len(played.reports) == 7


def test_a_peer_that_is_known_to_be_absent_puts_nothing_off():
    played = hourly_round(quorum=0, join=5.5 * HOUR)
    played.visit(0, 1, 2)
    visit_on_the_hour(played, hours=range(1, 6), peers=range(3, 8))
    played.wait(HOUR)
    assert played.roster_members == [3, 4, 5, 6, 7]


def test_a_quorum_that_is_lost_while_the_learner_is_in_doubt_gives_no_early_roster():
    played = hourly_round(quorum=7, join=20.0 * HOUR)
    played.visit(0)
    visit_on_the_hour(played, hours=[5], peers=range(1, 8))
    played.ask_learner(1, Refusal("left"))
    visit_on_the_hour(played, hours=range(6, 10), peers=range(2, 8))
    assert not played.events_of(THE_LEARNER, Rostered)


def test_absent_peers_take_no_room_in_a_full_cluster(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_MEMBERS", 5)
    played = hourly_round(quorum=0, join=4.5 * HOUR)
    played.visit(0, 1, 2)
    visit_on_the_hour(played, hours=range(1, 4), peers=[3, 4])
    visit_on_the_hour(played, hours=[4, 5], peers=range(3, 8))
    assert played.roster_members == [3, 4, 5, 6, 7]


def test_the_rosters_are_put_off_only_while_members_could_still_accept_them():
    played = hourly_round(quorum=0)
    played.visit(*ALL)
    played.wait(30 * HOUR)
    assert played.events_of(THE_LEARNER, Rostered)[0].at == played.opened.manifest.last_roster_at - MAIL


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("without_port", [8, 4])
def test_peers_that_stay_online_go_on_without_those_that_were_switched_off(without_port, restarts):
    played = MailRound(8, without_port, quorum=0, join=400.0).play(20)
    played.kill(0, 1, 2)
    played.wait(370)
    if restarts:
        played.start(THE_LEARNER)
    played.wait(400)
    assert sorted(played.reports) == played.roster_members == [3, 4, 5, 6, 7]
    assert bool(played.events_of(THE_LEARNER, Visited)) == restarts


def test_a_peer_cannot_fill_the_disk_with_visits():
    played = hourly_round().play(MAIL, peers=[0])
    assert len(played.events_of(THE_LEARNER, Visited)) == 4


@WITH_AND_WITHOUT_DEFENCE
def test_a_cluster_waits_a_whole_day_for_members_that_have_no_roster_yet(has_defence, monkeypatch):
    if not has_defence:
        wasted_visits.reserve_no_time(monkeypatch)
    played = hourly_round()
    played.visit(*ALL)
    visit_on_the_hour(played, hours=range(1, 26), peers=range(3, 8))
    visit_on_the_hour(played, hours=range(26, 32))
    assert len(played.reports) == (8 if has_defence else 0)


def test_a_peer_without_a_roster_is_told_to_return_while_it_can_accept_one():
    def withhold_roster(_sender, _to, message):
        return Refusal("not_yet", retry=True) if isinstance(message, RosterReply) else message

    played = hourly_round().visit(*ALL)
    played.change = withhold_roster
    last_roster_at = played.opened.manifest.last_roster_at
    played.wait_until(last_roster_at - 600)
    played.visit(0)
    away = played.events_of(0, Away)[-1]
    assert away.at + away.seconds == pytest.approx(last_roster_at)


def round_in_which_peer_0_gets_a_new_key():
    played = hourly_round().visit(*ALL)
    played.stores[0]._log.clear()  # as when it joins the round of another learner
    visit_on_the_hour(played, hours=range(1, 10))
    assert played.reports
    return played


def test_a_peer_that_joins_again_with_a_new_key_keeps_its_label():
    played = round_in_which_peer_0_gets_a_new_key()
    assert not played.has_spent_label(0)
    assert played.outcome(0) is Outcome.LATE
    assert played.reason(0) is None


def test_it_keeps_its_label_even_if_the_learner_does_not_notice_the_new_key(monkeypatch):
    monkeypatch.setattr(PeerDiscovery, "has_new_key", lambda *_: False)
    played = round_in_which_peer_0_gets_a_new_key()
    assert not played.has_spent_label(0)
    assert played.outcome(0) is Outcome.REFUSED
    assert played.reason(0) is Reason.ROSTER_MISMATCH


def test_it_would_spend_its_label_in_vain_if_nobody_noticed_the_new_key(monkeypatch):
    monkeypatch.setattr(PeerDiscovery, "has_new_key", lambda *_: False)
    monkeypatch.setattr(Directory, "has_another_own_key", lambda *_: False)
    played = round_in_which_peer_0_gets_a_new_key()
    assert 0 in spent_in_vain(played)


def test_a_delayed_record_from_before_a_peer_joined_again_does_not_count_against_it():
    played = hourly_round().visit(0)
    played.stores[0]._log.clear()
    played.visit(*ALL)
    assert played.ask_learner(0, played.sent_by(0, Push)[0]) != Refusal("too_late")
    visit_on_the_hour(played, hours=range(1, 7))
    assert len(played.reports) == 8
