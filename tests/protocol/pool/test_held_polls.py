"""The learner holds polls until it has news, so that a peer sends one for each step of the agreement."""

import pytest
from support.rounds.one_cluster import SIZE, Cluster
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import Call, GetPool, PoolReply, Report
from p2p_labeldp.protocol.peer.rules.polls import MIN_HOLD_SECONDS
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.machine import StateMachine

DAY = 86_400


def polls_of(cluster, peer=None):
    return [sent for sent in cluster.messages if isinstance(sent.message, GetPool) and peer in (None, sent.sender)]


def last_report_at(cluster):
    return max(sent.at for sent in cluster.messages if isinstance(sent.message, Report))


@pytest.mark.parametrize(("adversary", "votes"), [("curious", 0), ("malicious", pool.majority(SIZE) + 1)])
def test_each_peer_polls_once_and_only_a_majority_votes(adversary, votes):
    cluster = Cluster(adversary, patience=DAY).play()
    assert len(cluster.reports) == SIZE
    assert len(polls_of(cluster)) == SIZE + votes


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_without_holding_all_report_too_but_later_and_after_more_polls(adversary, monkeypatch):
    held = Cluster(adversary, patience=DAY).play()
    monkeypatch.setattr(StateMachine, "allows_holding", False)
    plain = Cluster(adversary, patience=DAY).play()
    assert plain.reports == held.reports
    assert len(polls_of(plain)) > len(polls_of(held))
    assert last_report_at(plain) > last_report_at(held)


def test_a_lost_poll_is_repeated_without_holding_while_the_learner_still_waits():
    cluster = Cluster(patience=DAY)
    lost = []

    def lose_the_first_poll(sender, _to, message):
        if isinstance(message, GetPool) and cluster.numbers[sender] == 0 and not lost:
            lost.append(message)
            return None
        return message

    cluster.network.taps.append(lose_the_first_poll)
    cluster.play(until=100)
    first, second, *_ = polls_of(cluster, 0)
    assert MIN_HOLD_SECONDS < second.at - first.at < waiting.HOLD_SECONDS / 2  # the first hold is short
    assert len(cluster.reports) == SIZE


def test_the_others_vote_if_the_chosen_majority_does_not():
    cluster = Cluster(patience=DAY)
    gone = set()

    def cut_off_the_first_voters(sender, _to, message):
        if isinstance(message, GetPool) and message.endorsement and len(gone) < SIZE - pool.majority(SIZE):
            gone.add(sender)
        return None if sender in gone else message

    cluster.network.taps.append(cut_off_the_first_voters)
    cluster.play(until=100)
    assert len(cluster.reports) == pool.majority(SIZE)


def test_a_peer_notices_at_once_that_the_learner_has_crashed_with_its_poll():
    cluster = Cluster(patience=DAY, away=0.1)

    def crash_at_the_third_poll(_sender, _to, message):
        if isinstance(message, GetPool) and len(polls_of(cluster)) == 3:
            cluster.network.at(cluster.network.now + 0.05, cluster.network.kill, cluster.ids[THE_LEARNER])
        return message

    cluster.network.taps.append(crash_at_the_third_poll)
    cluster.play(until=100)
    assert len(cluster.reports) == SIZE
    assert last_report_at(cluster) < polls_of(cluster)[2].at + waiting.HOLD_SECONDS / 2


def test_a_lost_call_does_not_change_how_a_curious_peer_polls():
    """Whether the one call is lost depends on the selection, and the learner sees whether it may hold a poll."""

    def view_of_polls(selected):
        cluster = Cluster("curious", patience=DAY, selections=[selected, *range(2, SIZE), 0])

        def lose_calls_to_7(sender, to, message):
            is_lost = isinstance(message, Call) and (cluster.numbers[sender], cluster.numbers[to]) == (0, 7)
            return None if is_lost else message

        cluster.network.taps.append(lose_calls_to_7)
        cluster.play(until=100)
        replies = [sent for sent in cluster.messages if isinstance(sent.message, PoolReply) and sent.to == 0]
        return len(polls_of(cluster, 0)), len(replies), cluster.peers[0].has_seen_loss

    assert view_of_polls(1) == view_of_polls(7) == (1, 1, False)
