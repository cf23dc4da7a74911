"""Scheduled outages have their share and length, and all processes of a run agree on them."""

import numpy as np
import pytest

from p2p_labeldp.runtime.processes.bad_network import BadNetwork
from p2p_labeldp.runtime.virtual.faults import Loss, Outages
from p2p_labeldp.runtime.virtual.outages import ScheduledOutages


def network_with(fault):
    return BadNetwork(faults=[fault], seed=0, ids=[b"first", b"second"], leaving=frozenset(), seconds=60.0)


def times_of_losses(links, peer, times):
    return {now for now in times if links.lost(b"learner", peer, now)}


@pytest.mark.medium
@pytest.mark.parametrize("start", [0.0, 2e9], ids=["simulated clock", "real clock"])
def test_scheduled_outages_have_their_share_and_mean_length(start):
    """Of about 1,200 outages. Each tolerance is five standard errors or more: the test fails for 1 seed in 1e6."""
    outages = ScheduledOutages(fraction=0.3, seconds=2.0, seed=0)
    step = 0.1
    offline = np.array([outages.is_offline(0, start + step * number) for number in range(80_000)])
    beginnings = np.count_nonzero(offline[1:] > offline[:-1])
    assert offline.mean() == pytest.approx(0.3, abs=0.045)
    assert step * offline.sum() / beginnings == pytest.approx(2.0, abs=0.4)


def test_processes_agree_on_outages_whenever_they_ask():
    network = network_with(Outages(share=0.3, seconds=2.0))
    offline = times_of_losses(network.links(0), b"first", range(200))
    assert offline
    assert times_of_losses(network.links(1), b"first", reversed(range(200))) == offline
    assert times_of_losses(network.links(1), b"second", range(200)) != offline


def test_processes_lose_different_messages():
    network = network_with(Loss(probability=0.5))
    lost_by_first = times_of_losses(network.links(0), b"first", range(100))
    assert times_of_losses(network.links(1), b"first", range(100)) != lost_by_first
