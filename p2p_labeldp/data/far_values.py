"""Finds and bounds the values that lie far from all others of their feature. It reads no label.

One date of birth among 6,000 ages makes the standard deviation of the ages 25,000 times as large. After standardising,
all real ages are then the same. The clusters ignore age, a fit cannot adjust for it, and its effect is credited to
whatever is related to age. So the clusters, the models and the effects all take their numbers through this module.

A limit of so many standard deviations or quartiles would also cut the tail of an income or a laboratory value. But such
a tail thins out gradually, whereas a slip leaves a gap. So the rows are ordered by their distance from the median, and
the outermost are *far* if the distance grows ``_GAP``-fold within a few rows. A far value then counts as the most
extreme other value on its side.

Rows at the median itself are not counted. Otherwise the ones of a rare category would be far, and so would the amounts
in a column that is mostly 0. Nothing depends on the order of the rows.
"""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import counted, in_quotes

Floats = npt.NDArray[np.float64]

_GAP = 5.0
_FEW_ROWS = 60  # with which the gap must be twice as large, because few rows show little of a tail
_GAP_ROWS = 5  # over which a gap can spread, so that several far values do not hide each other
_MOST_FAR = 0.1  # share of the rows that differ from the median; more are a part of the population
_MOST_BEYOND_GAP = 0.4  # the same share for ``is_squeezed``; about half are simply a second kind of people
_SQUEEZED_BY_GAP = 10  # standard deviation, in typical distances from the median
_SQUEEZED_BY_TAIL = 500  # the same without a gap; a skewed laboratory value has about 30
_NAME_WIDTH = 40
_CELLS_PER_BLOCK = 2**20  # so that a wide table is never copied as a whole


class Bounds(NamedTuple):
    """The lowest and the highest value that each feature can count as, both of shape (d,).

    On a side without a far value, the bound is where one would begin. That matters only for new rows.
    """

    low: Floats
    high: Floats

    def are_far(self, rows: Floats) -> npt.NDArray[np.bool_]:
        """Returns a mask of the values beyond the bounds, shape (n, d)."""
        return (rows < self.low) | (rows > self.high)

    def applied(self, rows: Floats) -> Floats:
        """Returns the rows within the bounds. They are copied only if a value changes."""
        return np.clip(rows, self.low, self.high) if self.are_far(rows).any() else rows


def bounded(rows: Floats) -> Floats:
    """Returns rows of shape (n, d) with their own far values bounded."""
    return bounds_of(rows).applied(rows)


def bounds_of(rows: Floats, most_far: float = _MOST_FAR) -> Bounds:
    """Returns the bounds for rows of shape (n, d). ``most_far`` is the largest share of a feature that can be far."""
    count, width = rows.shape
    low, high = np.full(width, -np.inf), np.full(width, np.inf)
    if count * most_far < 1:
        return Bounds(low, high)
    block_width = max(_CELLS_PER_BLOCK // count, 4)  # single columns would be slow to gather
    for start in range(0, width, block_width):
        block = slice(start, start + block_width)
        ordered = np.array(rows[:, block].T, dtype=np.float64, order="C")
        ordered.sort()
        with np.errstate(over="ignore"):
            low[block], high[block] = _of_ordered(ordered, most_far)
    return Bounds(low, high)


def _of_ordered(ordered: Floats, most_far: float) -> Bounds:
    """Like ``bounds_of``, for the sorted values of each feature, shape (d, n)."""
    count = ordered.shape[1]
    median = ordered[:, count // 2]
    distances = ordered - median[:, None]
    np.abs(distances, out=distances).sort()
    distances = distances[:, ::-1]
    differing = np.count_nonzero(distances, axis=1)
    most = np.where(_is_indicator(ordered), 0, most_far * differing)
    gap = _GAP * (1 + _FEW_ROWS / np.maximum(differing, 1))

    ranks = np.arange(1, int(count * most_far) + 1)
    inner = distances[:, np.minimum(ranks + np.minimum(ranks, _GAP_ROWS), count) - 1]
    has_gap = (distances[:, : len(ranks)] > gap[:, None] * inner) & (inner > 0) & (ranks <= most[:, None])
    reach = gap * np.where(has_gap, inner, distances[:, :1]).min(axis=1)
    reach[most < 1] = np.inf

    bounds = Bounds(median - reach, median + reach)
    for feature in np.flatnonzero(has_gap.any(axis=1)):
        values = ordered[feature]
        others = values[np.abs(values - median[feature]) <= reach[feature]]
        if values[0] < others[0]:
            bounds.low[feature] = others[0]
        if values[-1] > others[-1]:
            bounds.high[feature] = others[-1]
    return bounds


def _is_indicator(ordered: Floats) -> npt.NDArray[np.bool_]:
    """Finds the 0/1 features. Their gaps may have been filled with the mean, beside which a rare 1 would be far."""
    values = 1 + np.count_nonzero(ordered[:, 1:] != ordered[:, :-1], axis=1)
    return np.asarray((ordered[:, 0] == 0) & (ordered[:, -1] == 1) & (values <= 3))


def is_squeezed(values: Floats) -> bool:
    """Returns whether standardising makes most values of one bounded feature alike, although they differ.

    That happens if too many are far to be bounded, or if they spread over many powers of ten without a gap.
    """
    distances = np.abs(values - np.median(values))
    if not distances.any():
        return False
    squeezing = values.std() / np.median(distances[distances > 0])
    if not _SQUEEZED_BY_GAP < squeezing <= _SQUEEZED_BY_TAIL:
        return bool(squeezing > _SQUEEZED_BY_TAIL)
    column = values[:, None]
    return bool(bounds_of(column, _MOST_BEYOND_GAP).are_far(column).any())


def note(counts: Mapping[str, int]) -> str:
    """Says what was done with so many far values of each feature; empty if there are none."""
    if not counts:
        return ""
    total = sum(counts.values())
    first, *others = map(in_quotes, short_forms(counts, _NAME_WIDTH))
    where = f"{first} and {counted(len(others), 'other feature')} have" if others else f"{first} has"
    return (
        f"{where} {counted(total, 'value')} far from all others; the model and the effects take"
        f" {'each' if total > 1 else 'it'} as the nearest ordinary value"
    )
