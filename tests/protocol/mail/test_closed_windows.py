"""Peers that stayed online and have stopped asking must not make the others spend their labels in vain."""

import pytest
from support.rounds.mail_round import HOUR, MailRound

from p2p_labeldp.events import Ended, Flipped, Outcome

pytestmark = pytest.mark.slow


def close(played, *peers):
    for peer in peers:
        played.network.kill(played.ids[peer])
    return played


def listed(played):
    return sorted(played.numbers[member] for roster in played.learner.rosters.values() for member in roster.members)


@pytest.mark.parametrize("seconds", [2, 5, 7, 12])
def test_a_window_is_noticed_however_soon_it_is_closed(seconds):
    played = MailRound(3)
    played.start(0)
    close(played.wait(seconds), 0).wait(15)
    assert played.learner.early_start.presence(played.network.now).silent == (played.ids[0],)


def test_closed_windows_count_for_the_quorum_only_when_they_are_back():
    played = close(MailRound(6).play(10, peers=range(5)), 0, 1).wait(15)
    assert not listed(played.play(20, peers=[5]))
    assert len(played.play(30, peers=[0, 1]).reports) == 6


def test_a_quorum_of_others_goes_on_without_them():
    played = close(MailRound(6, quorum=5).play(10, peers=range(4)), 0).wait(15)
    assert sorted(played.play(30, peers=[4, 5]).reports) == [1, 2, 3, 4, 5]
    assert played.play(10, peers=[0]).events_of(0, Ended)[-1].outcome is Outcome.LATE
    assert not played.events_of(0, Flipped)


@pytest.mark.parametrize(("returning", "reporting"), [([], [2, 3, 4]), ([0, 1], [0, 1, 2, 3, 4])])
def test_the_deadline_signs_no_roster_that_needs_closed_windows(returning, reporting):
    played = close(MailRound(5, quorum=9, join=40.0, tolerated_loss=0.1).play(10), 0, 1)
    assert not listed(played.wait(60))
    assert sorted(played.play(300, peers=returning).reports) == reporting


def test_a_lull_signs_no_roster_that_needs_closed_windows():
    played = MailRound(10, clusters=2, quorum=20, join=2.0 * HOUR, ends_joining=True, tolerated_loss=0.1)
    close(played.play(800), 0, 2)
    assert len(played.wait(400).reports) == 8


def test_the_deadline_keeps_a_roster_that_can_bear_its_closed_window():
    played = close(MailRound(4, quorum=9, join=40.0, minimum_size=4).play(10), 0)
    assert listed(played.wait(31)) == [0, 1, 2, 3]


def test_an_outage_at_the_deadline_leaves_nobody_out():
    played = MailRound(5, quorum=9, join=40.0)
    played.change = lambda _sender, _to, message: None if 10 < played.network.now < 60 else message
    assert len(played.play(200).reports) == 5
