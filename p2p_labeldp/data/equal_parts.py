"""Cuts points into compact parts of equal weight, by halving them along their principal direction again and again."""

from collections.abc import Iterator

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.clustering import Floats, Ids

type Points = npt.NDArray[np.float32]
"""Standardised rows or centres, one in each row. Single precision is enough to search with, and twice as fast."""

_SAMPLE_SIZE = 300  # of the points that give a direction; it need not be exact
_POWER_ITERATIONS = 8


def equal_parts(points: Points, weights: Floats, count: int) -> list[Ids]:
    """Returns the indices of the points in each of ``count`` parts. Parts that follow each other are mostly neighbours.

    There must be at least ``count`` points.
    """
    return list(_parts_of(np.arange(len(points)), points, weights, count))


def _parts_of(members: Ids, points: Points, weights: Floats, count: int) -> Iterator[Ids]:
    if count == 1:
        yield members
        return
    own_points = points.take(members, axis=0)
    positions = own_points @ _principal_direction(own_points)
    members = members[np.argsort(positions)]

    # With an odd count, the first side gets one part fewer, and so less than half of the weight.
    first_count = count // 2
    own_weights = weights[members]
    weight_before_middle = np.cumsum(own_weights) - own_weights / 2
    cut = int(np.searchsorted(weight_before_middle, own_weights.sum() * first_count / count))
    cut = min(max(cut, first_count), len(members) - (count - first_count))  # each part needs a point
    yield from _parts_of(members[:cut], points, weights, first_count)
    yield from _parts_of(members[cut:], points, weights, count - first_count)


def _principal_direction(points: Points) -> Points:
    """Estimates the direction in which the points spread most, by power iteration on a sample."""
    sample = points[:: 1 + len(points) // _SAMPLE_SIZE]
    centred = sample - sample.mean(axis=0)
    direction: Points = centred[np.einsum("ij,ij->i", centred, centred).argmax()]
    for _ in range(_POWER_ITERATIONS):
        direction = (centred @ direction) @ centred
        direction /= np.abs(direction).max() or 1
    return direction
