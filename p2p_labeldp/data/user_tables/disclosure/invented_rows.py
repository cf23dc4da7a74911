"""Finds rows that were invented on the line between two other rows of their class, as SMOTE and mixup do it.

The features then show that the two ends have the same label, and which one if only a rare class has such lines. Each
invented row also releases that label again.

Some rows of each class are tried. Seen from such a row, the ends of its line lie in opposite directions. So the rows of
the class are sorted by the slope that they have from it in two finely measured columns, and only neighbours in this
order are compared in all columns. That takes the time of sorting, wherever the ends lie.

Among many pairs, some pass close to a row by chance. But then many more pass it at a slightly greater distance, whereas
an invented row has one exact line and no near miss. Where many pairs fit, the columns are coarse or depend on each
other.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn

_MOST_COLUMNS = 12  # that are compared: those with the most values
_TRIED_ROWS = (12, 128)  # of each class, in a large table and in a small one
_SLOPES = 600_000  # that are sorted in all, which decides between these two
_DRAWN_ROWS = 2048  # of a class, among which those with values of their own are tried
_PRECISIONS = (1e-10, 1e-5)  # as a share of a column's deviation: for double precision, and for six or seven digits
_ON_LINE = 2.0  # in roundings, because the ends are rounded too
_NEAR = 32.0
_APART = 32.0  # least distance from both ends, in the first two columns
_TWINS = 0.98  # a correlation of ranks
_CLOSE_PAIRS = 0.25  # largest share of the compared pairs that may pass near their row
_LEAST_ROWS = 5
_LEAST_SHARE = 0.08  # of the tried rows
_ABOVE_CHANCE = 2  # rows on a line for each row near one; chance gives 1/15 or fewer


class _Measurement(NamedTuple):
    """A column in standard deviations from its mean, with the ``step`` of its grid, or 0."""

    values: Floats
    step: float


@np.errstate(invalid="ignore", divide="ignore", over="ignore")  # gaps and equal values give no slope
def are_among(columns: Sequence[PublicColumn], labels: Indices) -> bool:
    """Returns whether a class has more rows between two of its other rows than chance explains."""
    numbers = [column for column in columns if not column.texts and len(column.distinct) > 2]
    finest = sorted(numbers, key=lambda column: -len(column.distinct))[:_MOST_COLUMNS]
    if len(finest) < 2 or len(finest[1].distinct) < 4 * _LEAST_ROWS:
        return False
    second = next((column for column in finest[1:] if not _are_twins(finest[0], column)), None)
    if second is None:
        return False
    finest = list(dict.fromkeys([finest[0], second, *finest]))
    measurements: list[_Measurement] = []
    own = [_own_values(column) for column in finest[:2]]
    draws = np.random.default_rng(0)
    for label in np.flatnonzero(np.bincount(labels) > _LEAST_ROWS):
        members = np.flatnonzero(labels == label)
        drawn = draws.choice(members, min(len(members), _DRAWN_ROWS), replace=False)
        tried = drawn[np.isin(finest[0].values[drawn], own[0]) & np.isin(second.values[drawn], own[1])]
        if len(tried) >= _LEAST_ROWS:
            measurements = measurements or list(map(_measurement, finest))
            if _lie_on_lines(measurements, tried[: np.clip(_SLOPES // len(labels), *_TRIED_ROWS)], members):
                return True
    return False


def _are_twins(one: PublicColumn, other: PublicColumn) -> bool:
    first, second = one.values[:_DRAWN_ROWS], other.values[:_DRAWN_ROWS]
    is_known = ~np.isnan(first + second)
    ranks = [np.argsort(np.argsort(values[is_known])) for values in (first, second)]
    return not (is_known.sum() > 2 and abs(np.corrcoef(ranks[0], ranks[1])[0, 1]) < _TWINS)


def _own_values(column: PublicColumn) -> Floats:
    """Returns the values that only one row has, as an invented row does. Others lie on a line by their rounding."""
    return column.distinct[column.sizes == 1]


def _measurement(column: PublicColumn) -> _Measurement:
    low, middle, high = np.quantile(column.distinct, [0.16, 0.5, 0.84])
    deviation = (high - low) / 2  # a far value does not change it
    step = 0.0 if column.steps is None else np.ptp(column.distinct) / column.steps[-1]
    return _Measurement((column.values - middle) / deviation, float(step / deviation))


def _lie_on_lines(measurements: Sequence[_Measurement], tried: Indices, members: Indices) -> bool:
    """Returns whether many of the ``tried`` rows lie between two of the ``members``."""
    pairs = _opposite_pairs(measurements, tried, members)
    few_pairs = _CLOSE_PAIRS * pairs.shape[1]
    are_crowded = []  # for each precision, whether the first two columns show nothing
    for precision in _PRECISIONS:
        on_line = _Lines.of(measurements[:2], pairs[:, :: 1 + pairs.shape[1] // _DRAWN_ROWS], precision).off <= _ON_LINE
        are_crowded.append(on_line.sum() > _CLOSE_PAIRS * len(on_line))
    for other in reversed(measurements[1:]):  # each rules out most pairs, so that only few are compared in all columns
        if pairs.shape[1] > _DRAWN_ROWS:
            pairs = pairs[:, _Lines.of([measurements[0], other], pairs, max(_PRECISIONS)).off <= _NEAR]
    for precision, is_crowded in zip(_PRECISIONS, are_crowded, strict=True):
        lines = _Lines.of(measurements, pairs, precision)
        is_apart = np.minimum(lines.part, 1 - lines.part) * np.abs(lines.to_end) >= _APART
        is_between = is_apart[0] & is_apart[1] & (is_apart[2:].any(axis=0) | ~is_crowded)
        is_between &= 2 * np.count_nonzero(lines.to_end, axis=0) >= len(measurements)  # unlike one person's series
        near = np.unique(pairs[0, (lines.off > _ON_LINE) & (lines.off <= _NEAR)])
        found = len(np.setdiff1d(pairs[0, is_between & (lines.off <= _ON_LINE)], near))
        are_rare = np.count_nonzero(lines.off <= _NEAR) <= few_pairs
        if are_rare and found >= max(_LEAST_ROWS, _LEAST_SHARE * len(tried), _ABOVE_CHANCE * len(near)):
            return True
    return False


def _opposite_pairs(measurements: Sequence[_Measurement], tried: Indices, members: Indices) -> Indices:
    """Returns a row and two ends on opposite sides of it with about the same slope, shape (3, pairs)."""
    across, up = (one.values[members] - one.values[tried, None] for one in measurements[:2])
    order = np.argsort(np.fmin(up / across, np.inf))  # a NaN would make the sort ten times as slow
    sides = np.take_along_axis((across > 0).view(np.int8) - (across < 0), order, 1)
    rows, places = np.nonzero(sides[:, :-1] * sides[:, 1:] < 0)
    return np.array([tried[rows], members[order[rows, places]], members[order[rows, places + 1]]])


class _Lines(NamedTuple):
    """The way from one end ``to_end`` in each column, the ``part`` of it at which the row lies, and how far ``off``.

    Distances are counted in the roundings of each column.
    """

    to_end: Floats
    part: Floats
    off: Floats

    @classmethod
    def of(cls, measurements: Sequence[_Measurement], pairs: Indices, precision: float) -> _Lines:
        row, start, end = np.stack([one.values[pairs] / max(one.step, precision) for one in measurements], axis=1)
        is_gap = np.isnan(row + start + end)
        to_row, to_end = (np.where(is_gap, 0, point - start) for point in (row, end))
        part = (to_row * to_end).sum(axis=0) / (to_end * to_end).sum(axis=0)
        return cls(to_end, part, np.abs(to_row - part * to_end).max(axis=0))
