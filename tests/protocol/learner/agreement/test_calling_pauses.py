"""Members that are still calling poll by their cluster's speed, and the learner does not take that for a standstill."""

import pytest
from support.rounds.one_cluster import IDS, SIZE, Cluster, crash_after_roster

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement import pools
from p2p_labeldp.protocol.learner.agreement.calling_pauses import CallingPauses
from p2p_labeldp.protocol.messages import GetPool

USUAL = 18.0  # seconds between polls


def reach_bitmap(count, size=100):
    """Returns the bitmap by which a poll says that its sender has reached so many members."""
    return pool.bitmap(pool.everyone(count), size)


@pytest.mark.parametrize(
    ("reached", "pause"),
    [(50, USUAL), (13, 50.0), (2, 10 * USUAL), (1, USUAL), (100, USUAL)],
    ids=["fast", "slow", "starved", "stalled", "finished"],
)
def test_the_pause_follows_the_answers_of_a_minute(reached, pause):
    pauses = CallingPauses(100)
    assert pauses.choose_pause(b"a", reach_bitmap(1), 0.0, usual=USUAL) == USUAL
    assert pauses.choose_pause(b"a", reach_bitmap(reached), 60.0, usual=USUAL) == pause


def test_a_member_that_was_held_up_gets_the_pause_of_its_cluster():
    pauses = CallingPauses(100)
    pauses.choose_pause(b"a", reach_bitmap(1), 0.0, usual=USUAL)
    pauses.choose_pause(b"b", reach_bitmap(1), 0.0, usual=USUAL)
    pauses.choose_pause(b"b", reach_bitmap(60), 60.0, usual=USUAL)
    assert pauses.choose_pause(b"a", reach_bitmap(2), 60.0, usual=USUAL) == 20.0


def test_members_that_have_not_polled_again_do_not_make_their_cluster_seem_slow():
    pauses = CallingPauses(100)
    for member in range(100):
        pauses.choose_pause(bytes([member]), reach_bitmap(1), 0.0, usual=USUAL)
    assert pauses.choose_pause(bytes([0]), reach_bitmap(13), 60.0, usual=USUAL) == 50.0


def test_the_estimate_follows_the_calls_of_a_slow_round_between_its_rare_polls():
    size = 60
    seconds_an_answer = 15
    pauses = CallingPauses(size)
    next_polls = dict(enumerate(range(size)))
    reported = dict.fromkeys(next_polls, 0)
    errors = []
    errors_of_the_polls = []
    for now in range((size - 1) * seconds_an_answer):
        answers = {member: max(now - member, 0) // seconds_an_answer for member in next_polls}
        for member in (member for member, due in next_polls.items() if due <= now):
            reach = reach_bitmap(1 + answers[member], size)
            next_polls[member] = now + pauses.choose_pause(bytes([member]), reach, now, usual=50.0)
            reported[member] = answers[member]
        unreported = sum(answers.values()) - sum(reported.values())
        errors_of_the_polls.append(unreported / (size * (size - 1)))
        errors.append(abs(unreported - pauses.estimate_unreported_answers(now)) / (size * (size - 1)))
    assert max(errors) < 0.03
    assert max(errors_of_the_polls) > 0.1


def test_a_member_whose_poll_is_overdue_adds_nothing_to_the_estimate():
    pauses = CallingPauses(100)
    pauses.choose_pause(b"a", reach_bitmap(1), 0.0, usual=USUAL)
    pause = pauses.choose_pause(b"a", reach_bitmap(13), 60.0, usual=USUAL)
    assert pauses.estimate_unreported_answers(60.0 + pause / 2) == 5
    assert pauses.estimate_unreported_answers(60.0 + pause) == 0


def test_the_last_calls_get_a_poll_for_every_three_answers():
    pauses = CallingPauses(100)
    pauses.choose_pause(b"a", reach_bitmap(1), 0.0, usual=USUAL)
    assert pauses.choose_pause(b"a", reach_bitmap(91), 900.0, usual=USUAL) == 30.0


def test_a_reach_that_was_claimed_before_excuses_no_further_silence():
    pauses = CallingPauses(100)
    for now, reached in [(0.0, 1), (60.0, 5), (120.0, 1), (180.0, 5)]:
        pauses.choose_pause(b"a", reach_bitmap(reached), now, usual=USUAL)
    assert pauses.excused_until == 0.0


def test_a_cluster_does_not_count_as_waiting_during_the_pause_that_the_learner_asked_for(monkeypatch):
    monkeypatch.setattr(pools, "MAX_POLLS_PER_SECOND", SIZE / USUAL)
    learner = Cluster(crash=crash_after_roster(0, 1, 2), quorum=SIZE, patience=86_400).play(200).learner
    assert learner.find_blocking_members(200.0)

    poll = GetPool(learner.rosters[0].digest, reach_bitmap(SIZE - 1, SIZE), b"")
    pause = learner.receive(poll, IDS[-1], 200.0).pause
    assert pause > 5 * USUAL
    assert not learner.find_blocking_members(200.0 + pause + 29)
    assert learner.find_blocking_members(200.0 + pause + 31)


def test_a_member_is_awaited_for_the_pause_that_it_was_told_although_the_usual_one_has_shrunk(monkeypatch):
    cluster = Cluster(crash=crash_after_roster(0), quorum=SIZE, patience=86_400).play(20)
    learner = cluster.learner
    with monkeypatch.context() as while_other_clusters_poll:
        while_other_clusters_poll.setattr(learner._pools, "pause", 100.0)
        poll = GetPool(cluster.roster_digest, reach_bitmap(1, SIZE), b"")
        assert learner.receive(poll, IDS[0], 20.0).pause == 100.0

    assert not cluster.play(140).reports
    assert not learner.find_blocking_members(140.0)
    assert cluster.play(300).reports
