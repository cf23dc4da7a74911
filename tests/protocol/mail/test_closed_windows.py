"""Peers that stayed online and have stopped asking must not make the others spend their labels in vain.

A "closed window" is such a peer: its owner has closed the terminal, so it ended without telling the learner.
"""

import pytest
from support.rounds.mail_round import HOUR, MailRound

from p2p_labeldp.events import Outcome
from p2p_labeldp.protocol.learner.discovery import attendance

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seconds", [2, 5, 7, 12])
def test_a_window_is_noticed_however_soon_it_is_closed(seconds):
    played = MailRound(3)
    played.start(0)
    played.wait(seconds)
    played.kill(0)
    played.wait(15)
    assert played.learner.early_start.presence(played.network.now).silent == (played.ids[0],)


@pytest.mark.parametrize("mail", [150, 600, 24 * HOUR])
def test_a_window_with_time_to_return_shows_within_seconds_and_still_counts(mail):
    played = MailRound(3, mail=mail, patience=10 * mail).play(10, peers=[0, 1])
    played.kill(0)
    played.wait(13)
    presence = played.learner.early_start.presence(played.network.now)
    assert (presence.away, presence.silent, len(presence.present)) == ((played.ids[0],), (), 2)


@pytest.mark.parametrize("has_defence", [True, False])
def test_a_quorum_signs_no_roster_that_needs_windows_whose_time_is_nearly_up(has_defence, monkeypatch):
    if not has_defence:
        monkeypatch.setattr(attendance, "SOON_LATE_SECONDS", 0.0)
    played = MailRound(6)
    played.play(10, peers=range(5))
    played.kill(0, 1)
    played.wait(15)
    played.play(300, peers=[5])
    assert played.spent_peers == ([] if has_defence else [2, 3, 4, 5])
    played.play(100, peers=[0, 1])
    assert len(played.reports) == 6


def test_a_quorum_of_others_goes_on_without_a_window_once_it_is_absent():
    played = MailRound(6, quorum=5)
    played.play(10, peers=range(4))
    played.kill(0)
    played.wait(15)
    played.play(300, peers=[4, 5])
    assert sorted(played.reports) == [1, 2, 3, 4, 5]
    played.play(10, peers=[0])
    assert played.outcome(0) is Outcome.LATE
    assert not played.has_spent_label(0)


@pytest.mark.parametrize(("returning", "reporting"), [([], [2, 3, 4]), ([0, 1], [0, 1, 2, 3, 4])])
def test_the_deadline_signs_no_roster_that_needs_closed_windows(returning, reporting):
    played = MailRound(5, quorum=9, join=40.0, tolerated_loss=0.1)
    played.play(10)
    played.kill(0, 1)
    played.wait(60)
    assert not played.roster_members
    played.play(300, peers=returning)
    assert sorted(played.reports) == reporting


def test_a_lull_signs_no_roster_that_needs_closed_windows():
    played = MailRound(10, clusters=2, quorum=20, join=2.0 * HOUR, ends_joining=True, tolerated_loss=0.1)
    played.play(800)
    played.kill(0, 2)
    played.wait(400)
    assert len(played.reports) == 8


def test_the_deadline_keeps_a_roster_that_can_bear_its_closed_window():
    played = MailRound(4, quorum=9, join=40.0, minimum_size=4)
    played.play(10)
    played.kill(0)
    played.wait(31)
    assert played.roster_members == [0, 1, 2, 3]


def test_an_outage_at_the_deadline_leaves_nobody_out():
    played = MailRound(5, quorum=9, join=40.0)
    played.drop_all_messages(start=10, end=60)
    played.play(200)
    assert len(played.reports) == 5
