"""Chooses the seed peers of a deployment, and those of them that each peer knows at the start.

The members of a cluster meet at the seeds, so gossip takes a few periods even among thousands of peers. The seeds come
from the shards in turn. So the shards share the seeds' load, and the loss of one shard leaves most seeds running.
"""

import random
from collections.abc import Sequence
from itertools import zip_longest

from p2p_labeldp.data import topology

# With more shards than the usual number of seeds, each shard gets one, within two limits. The more seeds there are,
# the less often two members ask the same one.
_MOST_SEEDS = 100
_PEERS_A_SEED = 4


def through_seeds(shards: Sequence[Sequence[int]], *, degree: int, rng: random.Random) -> list[list[int]]:
    """Returns each peer's bootstrap peers. ``shards`` has the numbers of each shard's peers, counted from 0."""
    shuffled_shards = [rng.sample(peers, len(peers)) for peers in shards]
    in_turn = [peer for row in zip_longest(*shuffled_shards) for peer in row if peer is not None]
    size = len(in_turn)
    one_for_each_shard = min(len(shards), _MOST_SEEDS, size // _PEERS_A_SEED)
    count = max(topology.seed_count(size, degree), one_for_each_shard)
    return topology.around_seeds(in_turn[:count], size, degree, rng)
