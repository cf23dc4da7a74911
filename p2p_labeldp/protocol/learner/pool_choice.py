"""Chooses the pool from the reaches that the members claim.

A member reports if it has reached the whole pool and its selected member is in it. So the expected number of reports is
proportional to the pool's size times the number of its members that reach all of it. This is the pool's *score*.

The best pool is hard to find in general, so the search is greedy. It starts with all members. Each member divides one
vote among the members of the pool that it has not reached. The member with the most votes is removed, and so on down to
the smallest allowed size. The pool with the best score on the way wins. A member that answered everyone and then left
gets no vote, so it still supplies its label. A member that lies about its reach has only one vote to do harm with.

The guarantee does not depend on this choice, because it holds for every pool.
"""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from p2p_labeldp.protocol import pool


class Choice(NamedTuple):
    """A pool, and the number of its members that reach all of it."""

    members: int
    reporters: int


def best_pool(reaches: Mapping[int, int], *, size: int, minimum: int) -> Choice | None:
    """Returns the best pool of at least ``minimum`` members that the search finds, or None if none gives a report.

    ``reaches`` has the reach of each member that has claimed one, by its place in the roster of ``size`` members.
    """
    if not reaches:
        return None
    # Members mostly miss the same few others, so each different reach is one row, with its number of voters.
    voters = Counter(reaches.values())
    row_of = {reach: row for row, reach in enumerate(voters)}
    bits = np.frombuffer(b"".join(pool.bitmap(reach, size) for reach in voters), np.uint8).reshape(len(voters), -1)
    gaps = 1 - np.unpackbits(bits, axis=1, count=size, bitorder="little").astype(np.float32)
    weights, missed = np.array(list(voters.values()), np.float32), gaps.sum(axis=1)
    members, best, best_score = pool.everyone(size), None, 0
    for left in range(size, minimum - 1, -1):
        reporters = int(weights[missed == 0].sum())
        if reporters * left > best_score:
            best, best_score = Choice(members, reporters), reporters * left
        votes = (weights / np.maximum(missed, 1)) @ gaps
        if not votes.any():
            break
        removed = int(votes.argmax())
        members &= ~(1 << removed)
        missed -= gaps[:, removed]
        gaps[:, removed] = 0
        if removed in reaches:
            weights[row_of[reaches[removed]]] -= 1
    return best
