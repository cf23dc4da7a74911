"""The borders between the cells of centres, and how to move the centres so that points cross these borders.

The *cell* of a centre has the points that are nearest to it. Its border with another cell is the plane halfway between
the two centres. Moving a centre towards the points near a border wins those on the other side, and so does moving the
other centre away from them. The density of the points at each border therefore says how the size of every cluster
changes if the centres move a little. ``Borders`` has these derivatives, and makes a step of the Gauss-Newton method.
"""

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt
from scipy import sparse

from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.equal_parts import Points

_CANDIDATES = 4
"""Number of centres with which a point is compared while they move."""
_DISTANCES_PER_BLOCK = 2**18  # computed at a time, so that they stay in the processor's cache
_MIN_BLOCK_POINTS = 128  # with fewer, a matrix product spends its time reading the centres
_POINTS_PER_REGION = 2048  # that share an origin
_BORDER_WIDTH = 0.08
"""Distance up to which points count as near a border, as a fraction of the distance between neighbouring centres."""
_LONGEST_MOVE = 0.25
"""Longest move of a centre, as a fraction of the distance to its neighbour. The derivatives hold only nearby."""
_TINY = 1e-12


@dataclass(frozen=True, slots=True)
class Sides:
    """For each point its nearest centre, the second nearest, and the difference of their squared distances."""

    nearest: Ids
    rival: Ids
    margin: Points
    is_tied: npt.NDArray[np.bool_]
    """Whether the margin is so small that rounding could give the point to the rival."""


def nearby_centres(points: Points, centres: Points) -> Ids:
    """Returns a few nearest centres of each point, shape (n, m). Points that follow each other should be neighbours."""
    regions = np.array_split(points, math.ceil(len(points) / _POINTS_PER_REGION))
    return np.concatenate([_nearby_centres_in_region(region, centres) for region in regions])


def _nearby_centres_in_region(points: Points, centres: Points) -> Ids:
    # Far from the origin, the rounding errors of the products below would exceed the size of small cells.
    origin = points[len(points) // 2]
    shifted = centres - origin
    # The product of these two is the squared distance, apart from the squared length of the point.
    of_points = np.column_stack([points - origin, np.ones(len(points), dtype=np.float32)])
    of_centres = np.vstack([-2 * shifted.T, squared_lengths(shifted)])

    candidates = np.empty((len(points), min(_CANDIDATES, len(centres))), dtype=np.int64)
    block_size = max(_MIN_BLOCK_POINTS, _DISTANCES_PER_BLOCK // len(centres))
    for start in range(0, len(points), block_size):
        block = slice(start, start + block_size)
        distances = of_points[block] @ of_centres
        positions = np.arange(len(distances))
        for column in candidates[block].T:
            column[:] = distances.argmin(axis=1)
            distances[positions, column] = np.inf
    return candidates


def sides_of(points: Points, centres: Points, candidates: Ids) -> Sides:
    """Finds the two nearest centres of each point among its ``candidates``."""
    distances = np.empty(candidates.shape, dtype=np.float32)
    block_size = max(1, _DISTANCES_PER_BLOCK // (candidates.shape[1] * points.shape[1]))
    for start in range(0, len(points), block_size):
        block = slice(start, start + block_size)
        differences = centres.take(candidates[block], axis=0)
        differences -= points[block, None]
        distances[block] = np.einsum("ijk,ijk->ij", differences, differences)

    positions = np.arange(len(points))
    first = distances.argmin(axis=1)
    shortest = distances[positions, first]
    distances[positions, first] = np.inf
    second = distances.argmin(axis=1)
    margin = distances[positions, second] - shortest
    return Sides(candidates[positions, first], candidates[positions, second], margin, margin <= 1e-6 * shortest)


@dataclass(frozen=True, slots=True)
class Borders:
    """Some borders, each between the centres ``left`` and ``right``.

    If a centre moves, the weight that its cell gains across a border is about the product of that move with the
    centre's ``pull``. ``spacing`` has each centre's distance to its nearest neighbour. Cells differ widely in their
    extent, so all lengths are measured by it.
    """

    left: Ids
    right: Ids
    pull_left: Points
    pull_right: Points
    spacing: Points

    @classmethod
    def of(cls, centres: Points, points: Points, weights: Floats, sides: Sides, chosen: Ids) -> Borders:
        """Returns the borders between the ``chosen`` points and their rivals."""
        nearest = sides.nearest[chosen]
        rival = sides.rival[chosen]
        pair_of_point = np.minimum(nearest, rival) * len(centres) + np.maximum(nearest, rival)
        pairs, border_of_point = np.unique(pair_of_point, return_inverse=True)
        left, right = np.divmod(pairs, len(centres))

        separation = np.sqrt(squared_lengths(centres[left] - centres[right])) + _TINY
        spacing: Points = np.full(len(centres), separation.max(initial=0))
        np.minimum.at(spacing, left, separation)
        np.minimum.at(spacing, right, separation)

        # A point at the distance h from its border has the margin 2 h * separation.
        border_width = 2 * separation * _BORDER_WIDTH * np.sqrt(spacing[left] * spacing[right])
        width = border_width[border_of_point]
        density = (weights[chosen] * np.exp(-sides.margin[chosen] / width) / width).astype(np.float32)
        by_border = sparse.csr_array((density, (border_of_point, chosen)), shape=(len(pairs), len(points)))
        border_density: Points = by_border.sum(axis=1)[:, None]
        weighted_points = by_border @ points
        pull_left = weighted_points - border_density * centres[left]
        pull_right = weighted_points - border_density * centres[right]
        return cls(left, right, pull_left, pull_right, spacing)

    def moves(self, cluster_of_centre: Ids, wanted: Floats) -> Points:
        """Returns a move of each centre, by which each cluster gains about the weight that is ``wanted``.

        Each cluster asks for the shortest moves of its own centres and their neighbours that would give it this weight,
        or take it away if it is negative. These moves are added up.
        """
        to_left = _summing(self.left, len(self.spacing))
        to_right = _summing(self.right, len(self.spacing))
        mobility = self.spacing**2
        by_own_move = mobility * squared_lengths(to_left @ self.pull_left + to_right @ self.pull_right)
        by_right_neighbours = to_left @ (mobility[self.right] * squared_lengths(self.pull_right))
        by_left_neighbours = to_right @ (mobility[self.left] * squared_lengths(self.pull_left))
        sensitivity = np.bincount(cluster_of_centre, by_own_move + by_right_neighbours + by_left_neighbours)

        force = (wanted / (sensitivity + 1)).astype(np.float32)[cluster_of_centre]  # 1 for a cluster far from all
        towards_left = (force[self.left] - force[self.right])[:, None]
        directions = to_left @ (towards_left * self.pull_left) - to_right @ (towards_left * self.pull_right)
        moves: Points = mobility[:, None] * directions
        lengths = np.sqrt(squared_lengths(moves)) + _TINY
        moves *= np.minimum(1, _LONGEST_MOVE * self.spacing / lengths)[:, None]
        return moves


def _summing(centre_of_border: Ids, centres: int) -> sparse.csc_array:
    """Returns the matrix that adds up, for each centre, the values of the borders that name it."""
    borders = len(centre_of_border)
    ones = np.ones(borders, dtype=np.float32)
    return sparse.csc_array((ones, centre_of_border, np.arange(borders + 1)), shape=(centres, borders))


def squared_lengths(vectors: Points) -> Points:
    lengths: Points = np.einsum("ij,ij->i", vectors, vectors)
    return lengths
