"""The seeds of a deployment come from all shards."""

import random
from collections import Counter

import pytest

from p2p_labeldp.data.topology import through_seeds


@pytest.mark.parametrize("shards", [1, 3, 8, 40])
def test_the_seeds_are_spread_evenly_over_all_shards(shards):
    peers_by_shard = [range(shard, 800, shards) for shard in range(shards)]
    contacts = through_seeds(peers_by_shard, degree=6, rng=random.Random(0))
    seeds_by_shard = Counter(seed % shards for seed in set().union(*contacts))
    assert len(seeds_by_shard) == shards
    assert seeds_by_shard.total() == max(16, shards)
    assert max(seeds_by_shard.values()) - min(seeds_by_shard.values()) <= 1
    assert all(len(set(known) - {peer}) == 6 for peer, known in enumerate(contacts))


def test_two_peers_know_each_other():
    assert through_seeds([[0], [1]], degree=6, rng=random.Random(0)) == [[1], [0]]
