"""Chooses the pool from the reachable sets (*reaches*) that the members claim.

A member reports if it has reached the whole pool and its selected member is in it. So the expected number of reports is
proportional to the pool's size times the number of its members that reach all of it. This is the pool's *score*.

The best pool is hard to find in general, so the search is greedy. It starts with all members. Each member divides one
vote among the members of the pool that it has not reached. The member with the most votes is removed, and so on down to
the smallest allowed size. The pool with the best score on the way wins. A member that answered everyone and then left
gets no vote, so it still supplies its label. A member that lies about whom it has reached has only one vote to do harm
with.

The guarantee does not depend on this choice, because it holds for every pool.
"""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from p2p_labeldp.protocol import pool


class PoolChoice(NamedTuple):
    """A pool, and the number of its members that reach all of it."""

    members: int
    reporters: int


def best_pool(reaches: Mapping[int, int], *, size: int, minimum: int) -> PoolChoice | None:
    """Returns the best pool of at least ``minimum`` members that the search finds, or None if none gives a report.

    ``reaches`` has the reachable set of each member that has claimed one, by its index in the roster of ``size``
    members.
    """
    if not reaches:
        return None
    # Members mostly miss the same few others, so each distinct reachable set is one row, with its number of voters.
    voters = Counter(reaches.values())
    row_of = {reach: row for row, reach in enumerate(voters)}
    gaps = _gap_matrix(list(voters), size)
    weights = np.array(list(voters.values()), np.float32)
    gap_counts = gaps.sum(axis=1)

    members = pool.everyone(size)
    best = None
    best_score = 0
    for pool_size in range(size, minimum - 1, -1):
        reporters = int(weights[gap_counts == 0].sum())
        score = reporters * pool_size
        if score > best_score:
            best = PoolChoice(members, reporters)
            best_score = score

        votes = (weights / np.maximum(gap_counts, 1)) @ gaps
        if not votes.any():
            break
        removed = int(votes.argmax())
        members &= ~(1 << removed)
        gap_counts -= gaps[:, removed]
        gaps[:, removed] = 0
        if removed in reaches:
            weights[row_of[reaches[removed]]] -= 1
    return best


def _gap_matrix(reaches: list[int], size: int) -> NDArray[np.float32]:
    """Returns a row for each reachable set and a column for each member, with a 1 where the set lacks it."""
    bitmaps = b"".join(pool.bitmap(reach, size) for reach in reaches)
    packed_rows = np.frombuffer(bitmaps, np.uint8).reshape(len(reaches), -1)
    reached = np.unpackbits(packed_rows, axis=1, count=size, bitorder="little")
    return 1 - reached.astype(np.float32)
