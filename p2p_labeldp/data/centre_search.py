"""Searches for centres whose cells have a given size, in three steps. ``sized_clusters`` says what they are for.

1. ``equal_parts`` cuts the rows into parts of equal size, and the mean of each part becomes a centre. A few steps of
   k-means then undo the straight cuts through groups of similar rows, unless the table is large.
2. The cells of these centres only resemble the parts. So the centres move in small steps (``borders``), until no
   cluster is too small. Among many clusters, a few are left out from the start, because the others then have members
   to spare, and need far fewer steps.
3. Some clusters stop growing, for example a group of 48 rows that is far from all others and needs 50. Such a cluster
   gets a further centre among the nearest rows that others can spare. If that fails repeatedly, it is dissolved, and
   each of its rows goes to the nearest of the remaining centres.
"""

import math
from dataclasses import dataclass, replace

import numpy as np

from p2p_labeldp.data import borders
from p2p_labeldp.data.borders import Borders, Sides
from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.equal_parts import Points, equal_parts


@dataclass(frozen=True, slots=True, kw_only=True)
class _Effort:
    """How much time is spent on even and compact clusters.

    Args:
        left_out: Fraction of the possible clusters that are left out from the start.
        given_up: The last clusters that are too small are dissolved at once, if they are at most this fraction of all.
        recentrings: Number of steps of k-means that make the parts more compact.
        moves: Number of moves after which the nearby centres of each row are searched again, and progress is judged.
        evens_out: Whether the moves go on if no cluster is too small, but some are much larger than the others.
    """

    left_out: float
    given_up: float
    recentrings: int
    moves: int
    evens_out: bool


_THOROUGH = _Effort(left_out=1 / 20, given_up=0, recentrings=6, moves=20, evens_out=True)
_QUICK = _Effort(left_out=1 / 11, given_up=1 / 50, recentrings=0, moves=8, evens_out=False)
_MANY_POINTS = 10_000
"""Number of distinct rows above which the search is quick instead of thorough."""
_SAMPLED_MEMBERS = 32
"""A quick search for larger clusters first moves the centres among about so many rows of each."""
_PROGRESS = 0.7
"""A series of moves must reduce the number of missing members to this fraction. Otherwise the clusters are stuck."""
_RECENTRING_MOVES = 3  # between two steps of k-means, which alone would make the sizes uneven
_MOST_SERIES = 40  # of moves; then the clusters that are still too small are dissolved
_FURTHER_CENTRES = 3
"""Number of times that stuck clusters get a further centre, before they are dissolved instead."""
_USUAL_GAIN = 0.8
"""Fraction of the wanted change that one move aims at. Neighbours move too, so the whole of it would overshoot."""


@dataclass(frozen=True, slots=True)
class WeightedRows:
    """The distinct standardised rows, how many members each counts for, and the size that a cluster needs."""

    points: Points
    weights: Floats
    size: int

    def select(self, indices: Ids, weight_factor: int = 1) -> WeightedRows:
        return WeightedRows(self.points.take(indices, axis=0), weight_factor * self.weights[indices], self.size)


@dataclass(frozen=True, slots=True)
class Centres:
    """The positions of the centres, and the cluster of each."""

    positions: Points
    cluster: Ids

    @property
    def count(self) -> int:
        """Number of clusters."""
        return int(self.cluster.max()) + 1

    def without(self, clusters: Ids) -> Centres:
        """Dissolves these clusters. All others can only grow by that."""
        return self.select(np.flatnonzero(~np.isin(self.cluster, clusters)))

    def select(self, indices: Ids) -> Centres:
        _, renumbered = np.unique(self.cluster[indices], return_inverse=True)
        return Centres(self.positions[indices], renumbered)


@dataclass(frozen=True, slots=True)
class _Division:
    """How some centres divide a table.

    ``sizes`` has the members of each cluster, and ``missing`` those that the clusters ``too_small`` lack together.
    """

    centres: Centres
    sides: Sides
    sizes: Floats
    too_small: Ids
    missing: float

    @classmethod
    def of(cls, table: WeightedRows, centres: Centres, candidates: Ids) -> _Division:
        sides = borders.sides_of(table.points, centres.positions, candidates)
        certain_weights = table.weights * ~sides.is_tied  # no cluster can rely on a row that lies on its border
        sizes = np.bincount(centres.cluster[sides.nearest], certain_weights, minlength=centres.count)
        too_small = np.flatnonzero(sizes < table.size)
        return cls(centres, sides, sizes.astype(np.float64), too_small, float((table.size - sizes[too_small]).sum()))

    @property
    def faults(self) -> tuple[float, float]:
        """The better of two divisions lacks fewer members, or else has more even sizes."""
        return self.missing, float(self.sizes @ self.sizes)


def search(table: WeightedRows, most_centres: int, *, separates_full_points: bool = False) -> Centres:
    """Returns centres whose clusters have the size, apart from rounding errors and some that were given up.

    A *full* point has enough equal rows for a cluster. With ``separates_full_points``, their clusters are not among
    those that are left out. Each would mix two answers to a survey, and give no other cluster a member to spare.
    """
    effort = _QUICK if len(table.points) > _MANY_POINTS else _THOROUGH
    possible = int(table.weights.sum()) // table.size
    certain = int((table.weights >= table.size).sum()) if separates_full_points else 0
    count = min(possible - int(effort.left_out * (possible - certain)), count_without_dividing(table))
    parts = equal_parts(table.points, table.weights, count)
    table = table.select(np.concatenate(parts))  # neighbours now follow each other
    lengths = np.array([len(part) for part in parts])
    means = np.add.reduceat(table.points, np.cumsum(lengths) - lengths) / lengths[:, None]
    centres = Centres(means.astype(np.float32), np.arange(len(parts)))

    for _ in range(effort.recentrings if count > 1 else 0):
        centres = _recentred(table, centres)

    stride = int(lengths.min()) // _SAMPLED_MEMBERS
    if effort is _QUICK and stride > 1:
        sample = table.select(np.arange(0, len(table.points), stride), weight_factor=stride)
        centres = _balanced(sample, centres, effort, most_centres)
    return _balanced(table, centres, effort, most_centres)


def _recentred(table: WeightedRows, centres: Centres) -> Centres:
    """Evens out the cells a little, and moves each centre to the mean of its cell, as a step of k-means does."""
    candidates = borders.nearby_centres(table.points, centres.positions)
    division = _Division.of(table, centres, candidates)
    division = _after_moves(table, division, candidates, replace(_THOROUGH, moves=_RECENTRING_MOVES))
    cells = division.sides.nearest
    sums = np.zeros_like(centres.positions)
    np.add.at(sums, cells, table.points)
    points_in_cell = np.bincount(cells, minlength=len(sums))[:, None]
    is_mean_of_several = points_in_cell > 1
    means = np.divide(sums, points_in_cell, out=division.centres.positions.copy(), where=is_mean_of_several)
    return Centres(means, centres.cluster)


def count_without_dividing(table: WeightedRows) -> int:
    """Estimates how many clusters the points can fill. Many equal rows make that fewer, because they overfill some."""
    cumulated = np.cumsum(np.sort(table.weights)[::-1])
    count = 0
    used = 0.0
    while used + table.size <= cumulated[-1]:
        used = cumulated[cumulated.searchsorted(used + table.size)]
        count += 1
    return count


def _balanced(table: WeightedRows, centres: Centres, effort: _Effort, most_centres: int) -> Centres:
    """Moves, adds and removes centres until no cluster is too small, or so few that the ``effort`` gives them up."""
    additions = 0
    missing_before = math.inf  # after the last series of moves, if the same centres have had one
    for _ in range(_MOST_SERIES):
        if centres.count == 1:
            break
        candidates = borders.nearby_centres(table.points, centres.positions)
        division = _Division.of(table, centres, candidates)
        has_moved = missing_before < math.inf
        if len(division.too_small) <= effort.given_up * centres.count and (has_moved or not effort.evens_out):
            used = np.unique(division.sides.nearest)  # a centre without rows only takes room
            return centres.select(used[~np.isin(centres.cluster[used], division.too_small)])

        # The moves see only the candidates, so the last series can have ended better than this one begins.
        enough_progress = _PROGRESS * min(division.missing, missing_before or math.inf)
        division = _after_moves(table, division, candidates, effort)
        centres = division.centres
        if division.missing <= enough_progress:
            missing_before = division.missing
            continue

        missing_before = math.inf
        if additions < _FURTHER_CENTRES and len(centres.positions) + len(division.too_small) <= most_centres:
            additions += 1
            centres = _with_further_centres(table, division)
        else:
            centres = _without_smallest(division)
    return centres


def _after_moves(table: WeightedRows, division: _Division, candidates: Ids, effort: _Effort) -> _Division:
    """Returns the best division of a series of moves. That need not be the last, because moves can overshoot."""
    best = division
    centres = division.centres
    gain = np.full(centres.count, _USUAL_GAIN)
    wanted_before = np.zeros(centres.count)
    for _ in range(effort.moves):
        wanted = _wanted_changes(division.sizes, table.size)
        if not wanted.any():
            break
        gain = _adapted(gain, wanted, wanted_before)
        wanted_before = wanted
        centres = _moved(table, division, gain * wanted)
        division = _Division.of(table, centres, candidates)
        if division.faults < best.faults:
            best = division
        # Only half of what may be given up, because the next search for nearby centres finds some more.
        if not effort.evens_out and len(best.too_small) <= effort.given_up * centres.count / 2:
            break
    return best


def _moved(table: WeightedRows, division: _Division, changes: Floats) -> Centres:
    """Moves the centres once, so that the sizes of the clusters change by about these numbers."""
    centres = division.centres
    own = centres.cluster[division.sides.nearest]
    other = centres.cluster[division.sides.rival]
    is_to_change = changes != 0
    chosen = np.flatnonzero((own != other) & (is_to_change[own] | is_to_change[other]))
    found = Borders.of(centres.positions, table.points, table.weights, division.sides, chosen)
    return Centres(centres.positions + found.moves(centres.cluster, changes), centres.cluster)


def _wanted_changes(sizes: Floats, least: int) -> Floats:
    """Returns how many members each cluster should gain, or lose. Those that are near the mean size are left alone."""
    mean = sizes.mean()
    spare = max(mean - least, 0)
    changes = np.zeros(len(sizes))
    is_small = sizes < least
    changes[is_small] = least + max(spare, 1) / 2 - sizes[is_small]
    is_large = sizes > math.ceil(mean + min(spare, mean / 10))
    changes[is_large] = math.ceil(mean) - sizes[is_large]
    return changes


def _adapted(gain: Floats, wanted: Floats, wanted_before: Floats) -> Floats:
    """Raises the gain of the clusters whose last move had little effect, and lowers it for those that have overshot."""
    agreement = wanted * wanted_before
    had_little_effect = agreement > 0.7 * wanted_before**2
    usual = np.minimum(gain, _USUAL_GAIN)
    adapted: Floats = np.select([had_little_effect, agreement < 0], [1.5 * gain, 0.6 * usual], default=usual)
    return adapted.clip(0.1, 5)


def _with_further_centres(table: WeightedRows, division: _Division) -> Centres:
    """Gives each cluster that is too small another centre: the mean of the nearest rows that others can spare."""
    centres = division.centres
    size_at_point = division.sizes[centres.cluster[division.sides.nearest]]
    spare_points = table.points[size_at_point > table.size]
    averaged = max(3, table.size // 4)
    receiving = division.too_small[: len(spare_points) // averaged]
    squared_lengths = borders.squared_lengths(spare_points)
    _, first_centres = np.unique(centres.cluster, return_index=True)
    further = []
    for centre in centres.positions[first_centres[receiving]]:
        distances = squared_lengths - spare_points @ (2 * centre)
        nearest = np.argpartition(distances, averaged - 1)[:averaged]
        further.append(spare_points[nearest].mean(axis=0))
        squared_lengths[nearest] = np.inf  # otherwise two clusters could get the same centre
    return Centres(np.vstack([centres.positions, *further]), np.append(centres.cluster, receiving))


def _without_smallest(division: _Division) -> Centres:
    """Dissolves a third of the clusters that are too small. Their rows can be enough for the others."""
    too_small = division.too_small
    smallest_first = too_small[np.argsort(division.sizes[too_small], kind="stable")]
    return division.centres.without(smallest_first[: math.ceil(len(too_small) / 3)])
