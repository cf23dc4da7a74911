"""Outages, nights and people who never come back waste no label that the learner could have saved."""

import pytest
from support.bugs import wasted_visits
from support.rounds.mail_round import HOUR, MailRound

from p2p_labeldp.config.sections import Exchange
from p2p_labeldp.events import Away, Ended, Flipped, Outcome, Pooled, Reason
from p2p_labeldp.experiment.learner_status import LearnerStatus
from p2p_labeldp.protocol.gossip.directory import Directory
from p2p_labeldp.protocol.learner import mail_pool, peer_records
from p2p_labeldp.protocol.learner.outages import Outages
from p2p_labeldp.protocol.learner.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.messages import Push, Refusal
from p2p_labeldp.protocol.stored_events import Rostered, Visited

pytestmark = pytest.mark.slow

ALL, MAIL = range(8), 5400
MENDED = pytest.mark.parametrize("is_mended", [True, False])


def hourly_round(**terms):
    patience = Exchange(mail=MAIL).patience_seconds(usual=24 * HOUR)
    return MailRound(8, **{"mail": MAIL, "join": 3.0 * HOUR, "patience": patience} | terms)


def on_the_hour(played, hours, peers=ALL, *, restarts=False):
    """Lets the peers visit at these full hours. Like a real learner, this one ends when it expects nothing more."""
    for hour in hours:
        played.wait(hour * HOUR - played.network.now)
        if restarts:
            played.start(None)
        if played.learner.complete:
            played.network.close(played.ids[None])
        played.visit(*peers)
    return played


def in_vain(played):
    return {peer for peer in ALL if played.events_of(peer, Flipped)} - played.reports.keys()


def listed(played):
    return [played.numbers[member] for member in played.learner.rosters[0].members]


@MENDED
@pytest.mark.parametrize("restarts", [False, True])
def test_hours_in_which_nobody_gets_through_lose_no_report(is_mended, restarts, monkeypatch):
    if not is_mended:
        wasted_visits.count_all_silence(monkeypatch)
    rounds = (
        on_the_hour(on_the_hour(hourly_round(), range(first)), range(first + hours, 14), ALL[::-1], restarts=restarts)
        for first, hours in ((2, 1), (3, 1), (4, 1), (2, 5))
    )
    assert all(len(played.reports) == 8 for played in rounds) == is_mended


@MENDED
def test_those_who_are_first_after_an_outage_do_not_go_on_without_the_last(is_mended, monkeypatch):
    if not is_mended:
        monkeypatch.setattr(mail_pool, "MAX_LATE_RETURNS", 0)
    played = hourly_round().visit(*ALL, *[*range(1, 8)] * 3)
    assert (len(on_the_hour(played, range(2, 8), ALL[::-1]).reports) == 8) == is_mended


def test_a_member_that_is_always_late_holds_up_its_cluster_only_a_few_times():
    played = hourly_round().visit(*ALL, *[*range(1, 8)] * 3)
    assert on_the_hour(played, range(2, 12, 2), range(1, 8)).events_of(None, Pooled)


def test_a_pool_with_few_reports_needs_a_majority_that_came_during_the_silence():
    played = on_the_hour(hourly_round(), range(2))
    assert not on_the_hour(played, range(2, 7), range(4)).events_of(None, Pooled)
    assert on_the_hour(played, range(7, 11), range(5)).events_of(None, Pooled)


@pytest.mark.parametrize(("back", "reports"), [(17, 8), (19, 7)])
def test_the_learner_waits_a_night_for_the_last_report(back, reports):
    played = hourly_round().visit(*ALL, *ALL, *ALL, *[*range(1, 8)] * 3)
    assert len(played.reports) == 7
    assert len(on_the_hour(played, [back]).reports) == reports


@MENDED
@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize(("quorum", "second_day"), [(0, 26), (0, 29), (8, 26)])
def test_people_who_joined_and_never_came_back_are_left_out(is_mended, restarts, quorum, second_day, monkeypatch):
    if not is_mended:
        wasted_visits.list_everybody(monkeypatch)
    played = hourly_round(quorum=quorum, join=29.5 * HOUR).visit(0, 1, 2)
    on_the_hour(played, range(second_day, 38), range(3, 8), restarts=restarts)
    assert (len(played.reports), len(in_vain(played))) == ((5, 0) if is_mended else (0, 5))


def test_a_peer_that_was_left_out_is_told_so_and_keeps_its_label():
    played = on_the_hour(hourly_round(quorum=0, join=3.5 * HOUR).visit(0), range(1, 5), range(1, 8))
    played.start(None)
    assert len(on_the_hour(played, range(5, 10)).reports) == 7
    assert ([end.outcome for end in played.events_of(0, Ended)], played.events_of(0, Flipped)) == ([Outcome.LATE], [])


def test_the_learner_says_once_why_the_rosters_wait_and_how_many_they_leave_out():
    played, said = hourly_round(quorum=0).visit(*ALL), []
    status = LearnerStatus(played.terms.deadlines, said.append, patience=played.terms.patience)
    for hour in range(4, 9):
        status.report_waits(on_the_hour(played, [hour], range(2, 8)).learner, played.network.now)
    waits, leaves_out = (line for line in said if "stopped coming" in line)
    assert "the rosters wait" in waits
    assert "leave out 2 peers" in leaves_out


def test_a_peer_counts_for_the_quorum_again_when_it_returns():
    played = on_the_hour(hourly_round(join=20.0 * HOUR).visit(0), range(2, 8), range(1, 8))
    assert not played.events_of(None, Rostered)
    assert listed(played.visit(0)) == [*ALL]


@pytest.mark.parametrize("is_back", [False, True])
def test_a_peer_that_says_that_it_leaves_is_left_out_at_once(is_back):
    played = hourly_round(quorum=0, join=600.0).visit(*ALL)
    played.network.reached(played.ids[None], Refusal("left"), played.ids[0])
    assert (0 in listed(played.visit(*[0] * is_back).wait(600))) == is_back


@MENDED
def test_an_outage_at_the_join_deadline_leaves_nobody_out(is_mended, monkeypatch):
    if not is_mended:
        monkeypatch.setattr(Outages, "detect_recovery", lambda *_: False)
    played = on_the_hour(hourly_round(quorum=0), [0, *range(5, 12)])
    assert (len(played.reports) == 8) == is_mended


def cut_off(played, start, end):
    played.change = lambda _sender, _to, message: None if start * HOUR <= played.network.now < end * HOUR else message
    return played


def test_peers_that_stay_online_show_a_short_outage_before_the_rosters():
    played = cut_off(hourly_round(quorum=0, join=3.5 * HOUR), 1.95, 3.05).play(0, peers=[0])
    assert listed(on_the_hour(played, [0, 1, 4], range(1, 8))) == [*ALL]


def test_peers_that_stay_online_show_a_short_outage_before_the_pool():
    played = cut_off(hourly_round(), 0.1, 1.5).visit(0, 1).play(0, peers=range(2, 8))
    assert not played.wait(1.9 * HOUR).events_of(None, Pooled)


def test_people_who_all_come_too_rarely_still_go_on_without_one_that_has_gone():
    played = on_the_hour(hourly_round(quorum=0, join=4.5 * HOUR).visit(0), range(0, 27, 3), range(1, 8))
    assert len(played.reports) == 7


def test_a_peer_that_is_known_to_be_absent_puts_nothing_off():
    played = on_the_hour(hourly_round(quorum=0, join=5.5 * HOUR).visit(0, 1, 2), range(1, 6), range(3, 8))
    assert listed(played.wait(HOUR)) == [3, 4, 5, 6, 7]


def test_a_quorum_that_is_lost_while_the_learner_is_in_doubt_gives_no_early_roster():
    played = on_the_hour(hourly_round(quorum=7, join=20.0 * HOUR).visit(0), [5], range(1, 8))
    played.network.reached(played.ids[None], Refusal("left"), played.ids[1])
    assert not on_the_hour(played, range(6, 10), range(2, 8)).events_of(None, Rostered)


def test_absent_peers_take_no_room_in_a_full_cluster(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_MEMBERS", 5)
    played = on_the_hour(hourly_round(quorum=0, join=4.5 * HOUR).visit(0, 1, 2), range(1, 4), [3, 4])
    assert listed(on_the_hour(played, [4, 5], range(3, 8))) == [3, 4, 5, 6, 7]


def test_the_rosters_are_put_off_only_while_members_could_still_accept_them():
    played = hourly_round(quorum=0).visit(*ALL).wait(30 * HOUR)
    assert played.events_of(None, Rostered)[0].at == played.opened.manifest.last_roster_at - MAIL


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("without_port", [8, 4])
def test_peers_that_stay_online_go_on_without_those_that_were_switched_off(without_port, restarts):
    played = MailRound(8, without_port, quorum=0, join=400.0).play(20)
    for peer in range(3):
        played.network.kill(played.ids[peer])
    played.wait(370)
    if restarts:
        played.start(None)
    assert sorted(played.wait(400).reports) == listed(played) == [3, 4, 5, 6, 7]
    assert not played.events_of(None, Visited)


def test_a_peer_cannot_fill_the_disk_with_visits():
    played = hourly_round().play(MAIL, peers=[0])
    assert len(played.events_of(None, Visited)) == 4


@MENDED
def test_a_cluster_waits_a_whole_day_for_members_that_have_no_roster_yet(is_mended, monkeypatch):
    if not is_mended:
        wasted_visits.reserve_no_time(monkeypatch)
    played = on_the_hour(hourly_round().visit(*ALL), range(1, 26), range(3, 8))
    assert len(on_the_hour(played, range(26, 32)).reports) == 8 * is_mended


def test_a_peer_without_a_roster_is_told_to_return_while_it_can_accept_one():
    played = hourly_round().visit(*ALL)
    played.change = lambda _sender, to, one: Refusal("not_yet", retry=True) if hasattr(one, "proofs") else one
    last = played.opened.manifest.last_roster_at
    away = played.wait(last - 600 - played.network.now).visit(0).events_of(0, Away)[-1]
    assert away.at + away.seconds == pytest.approx(last)


@pytest.mark.parametrize(
    ("checks", "ending"),
    [(2, (Outcome.LATE, None)), (1, (Outcome.REFUSED, Reason.ROSTER_MISMATCH)), (0, None)],
    ids=["the learner checks", "only the peer checks", "nobody checks"],
)
def test_a_peer_that_joins_again_with_a_new_key_keeps_its_label(checks, ending, monkeypatch):
    if checks < 2:
        monkeypatch.setattr(PeerDiscovery, "has_new_key", lambda *_: False)
    if checks < 1:
        monkeypatch.setattr(Directory, "has_another_own_key", lambda *_: False)
    played = hourly_round().visit(*ALL)
    played.stores[0]._log.clear()  # as when it joins the round of another learner
    assert on_the_hour(played, range(1, 10)).reports
    assert (0 in in_vain(played)) == (ending is None)
    assert ending in (None, *((end.outcome, end.reason) for end in played.events_of(0, Ended)))


def test_a_delayed_record_from_before_a_peer_joined_again_does_not_count_against_it():
    played = hourly_round().visit(0)
    played.stores[0]._log.clear()
    played.visit(*ALL)
    assert played.network.reached(played.ids[None], played.sent_by(0, Push)[0], played.ids[0]) != Refusal("too_late")
    assert len(on_the_hour(played, range(1, 7)).reports) == 8
