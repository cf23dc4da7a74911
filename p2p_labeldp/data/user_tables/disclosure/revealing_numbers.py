"""Finds the numbers of a column that only one class has, whatever their unit or origin.

A few different numbers are judged like texts. Many can be codes, or a measurement, and a good measurement has values
with only one class too: all short petals of the iris table belong to one species. The order of the values tells the two
apart. In a measurement, a value has about the classes of its neighbours, and a class thins out gradually. So a column
gives labels away in these cases:

- Values have one class although their neighbours have not, as codes do, or a mean that fills the gaps of one class.
- A block of values has one class, whose other rows lie anywhere, and not beside the block.
- The gaps have one class, or the usual value has, or all other values have.
- A rare class begins abruptly at a limit.
"""

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW
from p2p_labeldp.data.user_tables.disclosure import label_ranges
from p2p_labeldp.data.user_tables.disclosure import revealing_values as values
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn
from p2p_labeldp.data.user_tables.disclosure.revealing_values import COPY, LARGE_PART, Counts, Revealed

_NEIGHBOURS = 10  # rows on each side of a value, or half as many as it has itself
_BLOCK = 0.7  # least share of a class in the range of its pool; with less, the pool's values are scattered
_STRAYS = 0.1  # share of a class outside its block, up to which the column simply separates the class
_BESIDE = 0.7  # the AUC of the nearness to a block, among the other rows
_RARE = 0.2  # share of the rows up to which a class is rare
_ABRUPT = 0.5  # largest share of a class in the last rows before a limit


def by_column(column: PublicColumn, labels: Indices) -> Revealed | None:
    """Returns which labels the numbers of a column give away, if any."""
    counts = values.class_counts(column.places, labels)
    totals = counts.sum(axis=0)
    known = counts[: len(column.distinct)]
    if len(known) <= FEW:
        if values.are_classes(counts):
            return Revealed.ALL
        if values.pools(counts, totals).any():
            return Revealed.BY_VALUES
    elif len(known) < column.filled_rows:
        is_copy = values.are_classes(counts) and values.is_almost_all(counts)
        if _differ_from_neighbours(known, totals) or _have_a_block(known, totals):
            return Revealed.ALL if is_copy else Revealed.BY_VALUES
        if is_copy and not _has_a_range_for_each_class(column, labels):
            return Revealed.ALL
    usual = counts[counts.sum(axis=1).argmax()]  # as a dose is 0 for most people
    sides = [*counts[len(known) :], *([usual] if 4 * usual.sum() >= len(labels) else [])]
    for side in sides:
        if revealed := values.by_groups(np.array([side, totals - side])):
            return revealed
    return Revealed.BY_LIMIT if any(_ends_at_a_limit(one, totals) for one in (known, known[::-1])) else None


def _differ_from_neighbours(counts: Counts, totals: Counts) -> bool:
    """Returns whether values have one class only, which the rows beside them do not explain."""
    up_to = np.cumsum(np.vstack([0 * totals, counts]), axis=0)
    rows_up_to = up_to.sum(axis=1)
    repeated = np.flatnonzero(np.diff(rows_up_to) > 1)
    reach = np.maximum(_NEIGHBOURS, np.diff(rows_up_to)[repeated] // 2)
    first = np.maximum(np.searchsorted(rows_up_to, rows_up_to[repeated] - reach, "right") - 1, 0)
    last = np.minimum(np.searchsorted(rows_up_to, rows_up_to[repeated + 1] + reach), len(counts))
    around = up_to[last] - up_to[first] - counts[repeated]
    usual: Floats = (around + values.shares(totals)) / (around.sum(axis=1, keepdims=True) + 1)
    return values.have_one_class(counts[repeated], totals, usual)


def _have_a_block(counts: Counts, totals: Counts) -> bool:
    """Returns whether the pooled values of a class are anything but the range in which a measurement finds it."""
    pools = values.pools(counts, totals)
    sizes = counts.sum(axis=1)
    middles = np.cumsum(sizes) - sizes / 2
    for label in np.flatnonzero(pools.any(axis=0)):
        first, last = np.flatnonzero(pools[:, label])[[0, -1]]
        distances = np.maximum(middles[first] - middles, middles - middles[last])
        inside, outside = counts[distances <= 0], counts[distances > 0]
        if inside[:, label].sum() < _BLOCK * inside.sum():
            return True
        nearness = np.broadcast_to(-distances[distances > 0, None], outside.shape)
        if outside[:, label].sum() > _STRAYS * totals[label] and values.aucs(outside, nearness)[label] < _BESIDE:
            return True
    return False


def _has_a_range_for_each_class(column: PublicColumn, labels: Indices) -> bool:
    """In that case, ``label_ranges`` decides whether they fit better than those of a good measurement."""
    totals = np.bincount(labels)
    *_, right = label_ranges.most_right(column.places, labels, int(np.count_nonzero(totals)))
    return bool(len(labels) - right <= COPY * (len(labels) - totals.max()))


def _ends_at_a_limit(counts: Counts, totals: Counts) -> bool:
    """Returns whether the first values have a large part of a rare class and nothing else, and the next ones little."""
    up_to = np.cumsum(counts, axis=0)
    rows_up_to = up_to.sum(axis=1)
    for label in np.flatnonzero(counts[:1].sum(axis=0) * (totals <= _RARE * totals.sum())):
        own = up_to[:, label]
        last = np.count_nonzero(own == rows_up_to) - 1
        if last < 0 or own[last] < LARGE_PART * totals[label]:
            continue
        beyond = min(np.searchsorted(rows_up_to, own[last] + max(_NEIGHBOURS, own[last] // 2)), len(counts) - 1)
        is_abrupt = own[beyond] - own[last] <= _ABRUPT * (rows_up_to[beyond] - rows_up_to[last])
        if is_abrupt and values.surprise(up_to[[last]], values.shares(totals))[0, label] > values.EVIDENCE:
            return True
    return False
