"""A peer that waits for days asks rarely, but loses no time when it returns, or when all members are online."""

import pytest
from support.rounds.mail_round import DAY, HOUR, MailRound
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.protocol.messages import GetRoster, Post, Report
from p2p_labeldp.runtime import waiting

pytestmark = pytest.mark.slow

BEFORE_AND_AFTER_THE_ROSTER = pytest.mark.parametrize("has_roster", [False, True])


class AttendedRound(MailRound):
    """Its peers are those of the dialogue."""

    def setup(self, peer, **changes):
        return super().setup(peer, is_attended=True, **changes)


def waiting_round(*, has_roster, mail=2 * DAY, kind=MailRound, **arguments):
    """Returns a round in which peers 0 to 2 are online, and wait for peer 3."""
    played = kind(4, mail=mail, patience=10 * mail, join=2.0 * mail, **arguments)
    if has_roster:
        played.visit(3)
    return played.play(10, peers=range(3))


def request_times(played, peer=0, *, since=0.0):
    return [sent.at for sent in played.transmissions(object) if sent.sender == peer and sent.at >= since]


@BEFORE_AND_AFTER_THE_ROSTER
@pytest.mark.parametrize(("mail", "kind"), [(DAY, MailRound), (3 * DAY, MailRound), (3 * DAY, AttendedRound)])
def test_the_interval_grows_in_proportion_to_mail(has_roster, mail, kind):
    played = waiting_round(has_roster=has_roster, mail=mail, kind=kind).wait(8 * HOUR)
    *_, earlier, later = request_times(played)
    assert later - earlier == pytest.approx(mail / waiting.POLLS_IN_AN_ABSENCE, abs=1)


@BEFORE_AND_AFTER_THE_ROSTER
def test_peers_with_a_port_ask_rarely_too(has_roster):
    played = MailRound(4, 0, mail=2 * DAY, patience=20 * DAY, join=4.0 * DAY)
    if has_roster:
        played.play(10, peers=[3]).kill(3)
    played.play(8 * HOUR, peers=range(3))
    assert bool(played.roster_members) == has_roster
    requests = [sent for sent in played.transmissions(object) if sent.sender == 0 and sent.at > 4 * HOUR]
    assert len(requests) < 120  # two a minute would be 480


def test_a_peer_that_backs_off_is_never_taken_for_a_closed_one():
    played = waiting_round(has_roster=False)
    for _ in range(400):
        played.wait(47)
        assert not played.learner.early_start.presence(played.network.now).away


@BEFORE_AND_AFTER_THE_ROSTER
@pytest.mark.parametrize("how", ["restart", "sleep"])
def test_a_peer_asks_at_once_when_it_returns(has_roster, how):
    played = waiting_round(has_roster=has_roster).wait(6 * HOUR)
    if how == "sleep":
        played.network.stop(played.ids[0], 12 * HOUR)
    else:
        played.kill(0)
        played.network.at(played.network.now + 12 * HOUR, played.start, 0)
    back_at = played.network.now + 12 * HOUR
    played.wait_until(back_at + 5)
    assert [sent for sent in played.transmissions((GetRoster, Post)) if sent.sender == 0 and sent.at >= back_at]


@BEFORE_AND_AFTER_THE_ROSTER
def test_a_lost_request_is_repeated_soon_and_does_not_end_the_backoff(has_roster):
    played = waiting_round(has_roster=has_roster).wait(6 * HOUR)
    due = request_times(played)[-1] + 2 * DAY / waiting.POLLS_IN_AN_ABSENCE
    played.drop_all_messages(start=due - 1, end=due + 1)
    played.wait_until(due + 600)
    [repeated_at] = request_times(played, since=due - 1)
    assert 1 < repeated_at - due < waiting.PAUSE_SECONDS + 1


@pytest.mark.parametrize("last_joins_at", [0, 1.9 * HOUR])
def test_peers_that_are_all_online_are_as_fast_as_without_the_long_backoff(last_joins_at, monkeypatch):
    def times_of_messages():
        played = waiting_round(has_roster=False).wait(last_joins_at).play(600, peers=[3])
        assert len(played.reports) == 4
        return [sent.at for sent in played.transmissions(object)]

    with_backoff = times_of_messages()
    monkeypatch.setattr(waiting, "long_backoff", lambda *_, **__: 0.0)
    assert with_backoff == times_of_messages()


def test_peers_that_have_waited_for_the_join_deadline_report_within_minutes():
    played = MailRound(4, mail=2 * DAY, patience=20 * DAY, quorum=0, join=0.5 * DAY).play(0.5 * DAY + 180)
    assert len(played.reports) == 4


def test_the_times_of_a_long_wait_do_not_depend_on_labels_or_selections():
    def view(secret):
        played = waiting_round(has_roster=True, secret=secret).wait(5 * HOUR).play(HOUR, peers=[3])
        assert len(played.sent_to(THE_LEARNER, Report)) == 4
        times = [(sent.at, sent.sender, type(sent.message)) for sent in played.transmissions(object)]
        return times, [played.selected(peer) for peer in range(4)]

    times, selections = view(0)
    other_times, other_selections = view(1)
    assert selections != other_selections
    assert times == other_times
