"""Plain push-pull gossip, the textbook baseline for the gossip of a round.

In each period, every peer picks one of the peers that it knows, uniformly, and sends it all records that it has. The
partner replies with all of its own. Every record is passed on, whatever its cluster, and nothing is repeated or
acknowledged. A request and its reply are each lost independently, and a lost request gets no reply.

The baseline has several advantages over the real protocol. All peers start at once, with no manifest to fetch and no
registration. Messages take no time and can have any size. A peer passes on news within the period in which it got it,
if its turn comes later. Its price is traffic: every peer ends up with nearly all records of the round, and sends them
again in every period.
"""

import random
from collections.abc import Sequence
from typing import NamedTuple


class Spread(NamedTuple):
    """How many peers knew their whole cluster in the end, and the periods until the last of them did."""

    knew_cluster: int
    periods: int


def spread(
    neighbours: Sequence[Sequence[int]], clusters: Sequence[int], *, loss: float, max_periods: int, seed: int
) -> Spread:
    """Gossips until every peer has the records of its whole cluster, but for at most ``max_periods``.

    ``neighbours`` has each peer's bootstrap peers, of which it knows only the addresses, and ``clusters`` its cluster.
    """
    rng = random.Random(seed)  # noqa: S311  a seeded run is replayable
    peers = range(len(clusters))
    members = {cluster: {peer for peer in peers if clusters[peer] == cluster} for cluster in set(clusters)}
    records = [{peer} for peer in peers]

    result = Spread(knew_cluster=0, periods=0)
    for period in range(1, max_periods + 1):
        for peer in rng.sample(peers, len(peers)):
            partner = rng.choice(sorted(records[peer].union(neighbours[peer]) - {peer}))
            if rng.random() < loss:
                continue
            records[partner] |= records[peer]
            if rng.random() >= loss:
                records[peer] |= records[partner]
        knew_cluster = sum(members[clusters[peer]] <= records[peer] for peer in peers)
        if knew_cluster > result.knew_cluster:
            result = Spread(knew_cluster=knew_cluster, periods=period)
        if knew_cluster == len(peers):
            break
    return result
