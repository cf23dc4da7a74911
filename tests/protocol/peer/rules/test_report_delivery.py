"""A peer whose last reply is lost in silence asks for it again while a real learner is still there."""

import pytest
from msgspec.structs import replace
from support.rounds.one_cluster import PARAMETERS, SIZE, Cluster, crash_after_roster
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.events import Ended, Outcome
from p2p_labeldp.network.collector_host import LINGER_SECONDS
from p2p_labeldp.protocol.messages import Report


def losing_replies(cluster, peer, count):
    """Runs a round in which the first ``count`` replies to the reports of one peer are lost."""
    lost = []

    def lose(request, sender, reply):
        if isinstance(request, Report) and sender == peer and len(lost) < count:
            lost.append(reply)
            return None
        return reply

    return cluster.change_replies(THE_LEARNER, lose).play(until=100.0)


def report_times(cluster, peer):
    """Returns when the peer sent its report, in seconds after the first time."""
    times = [sent.at for sent in cluster.transmissions(Report) if sent.sender == peer]
    return [round(at - times[0], 6) for at in times]


@pytest.mark.parametrize(("adversary", "gossip_period"), [("malicious", 1.0), ("malicious", 3.0), ("curious", 1.0)])
def test_a_lost_receipt_is_repeated_before_the_learner_leaves(adversary, gossip_period):
    cluster = losing_replies(Cluster(adversary, terms=replace(PARAMETERS, gossip_period=gossip_period)), 0, count=1)
    assert cluster.outcome(0) is Outcome.REPORTED
    assert report_times(cluster, 0)[1] < LINGER_SECONDS - 1
    assert all(len(report_times(cluster, other)) == 1 for other in range(1, SIZE))


def test_a_peer_that_abstains_asks_again_as_early():
    cluster = losing_replies(Cluster(crash=crash_after_roster(1)), 0, count=1)  # peer 0 has selected peer 1
    first_sent_at = next(sent.at for sent in cluster.transmissions(Report) if sent.sender == 0)
    (ended,) = cluster.events_of(0, Ended)
    assert ended.outcome is Outcome.ABSTAINED
    assert ended.at - first_sent_at < LINGER_SECONDS - 1


def test_a_silent_learner_gets_only_one_early_repeat():
    cluster = losing_replies(Cluster(patience=600), 0, count=2)
    assert report_times(cluster, 0) == pytest.approx([0, 3, 10], abs=0.6)


def test_the_times_of_the_repeats_show_neither_label_nor_selection():
    one = losing_replies(Cluster(patience=600), 0, count=3)
    other = losing_replies(Cluster(patience=600, labels=[1] * SIZE, selections=range(SIZE)), 0, count=3)
    assert len(report_times(one, 0)) == 4
    assert report_times(one, 0) == report_times(other, 0)
