"""Finds the values of a column that only one class has. Texts, numbers and given groups have the same rule.

Any few rows can have one class by chance, so a finding needs evidence. That is a likelihood ratio against labels that
are independent of the values, and for such labels it exceeds 1/p with probability p at most.
"""

from collections.abc import Sequence
from enum import StrEnum

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn

type Counts = npt.NDArray[np.int64]
"""The rows of each class for each value, shape (values, classes)."""
type _Mask = npt.NDArray[np.bool_]

_EVIDENCE = -np.log(1e-6)
_CERTAIN = 0.03  # rows of other classes in a pool, as a share of the number that random labels would put there
_PREVAILS = 0.7  # least share of the rows of a value that a class needs to prevail in it
_COMMON = 2 / 3  # share of the rows above which a class is common
_RARE = 0.2  # share of the rows up to which a class is rare
_COPY = 0.2  # errors of a column that is almost a copy, as a share of those of guessing the most frequent class
_EXACT = 0.02  # share of the rows that many numbers may get wrong; a good measurement does almost as well
_ROWS_A_VALUE = 2  # on average
_LARGE_PART = 0.25  # of a class
_MOST_BOXES = 200  # a wider table has pixels or words


class Revealed(StrEnum):
    """Which labels are given away. There is no figure, because it would be an exact one of the true labels."""

    ALL = "almost every label"
    BY_VALUES = "labels of one class, by values that other classes almost never have"
    BY_LIMIT = "labels of one class, by values beyond a limit that no other class passes"


def class_counts(places: Indices, labels: Indices) -> Counts:
    """Counts the rows of each class for each of the ``places``, which are numbered from 0."""
    classes = int(labels.max()) + 1
    return np.bincount(places * classes + labels, minlength=(int(places.max()) + 1) * classes).reshape(-1, classes)


def by_column(column: PublicColumn, labels: Indices) -> Revealed | None:
    """Returns which labels the values of a column give away, if any."""
    counts = class_counts(column.places, labels)
    if column.texts:
        return by_groups(counts)
    totals = counts.sum(axis=0)
    known = counts[: len(column.distinct)]
    if len(known) <= FEW or column.is_whole:
        if _are_classes(counts) and (len(known) <= FEW or is_almost_all(counts)):
            return Revealed.ALL
        if _matters(_pooled(counts, totals), totals):
            return Revealed.BY_VALUES
    # A measurement is pooled by its gaps, and by whether it has the usual value, as a dose is 0 for most people.
    usual = counts[counts.sum(axis=1).argmax()]
    sides = [known.sum(axis=0), *([usual] if 4 * usual.sum() >= len(labels) else [])]
    for side in sides:
        if revealed := by_groups(np.array([side, totals - side])):
            return revealed
    low = np.cumsum(known, axis=0)
    ends = np.vstack([low, known.sum(axis=0) - low])
    beyond = (ends * _set_apart(ends, totals, 0.0)).max(axis=0, initial=0)
    is_defined = (beyond >= np.maximum(_LARGE_PART * totals, 1)) & (totals <= _RARE * len(labels))
    return Revealed.BY_LIMIT if is_defined.any() else None


def by_groups(counts: Counts) -> Revealed | None:
    """Returns which labels are given away by values without an order, if any."""
    if _are_classes(counts):
        return Revealed.ALL
    return Revealed.BY_VALUES if have_one_class(counts, counts.sum(axis=0)) else None


def is_almost_all(counts: Counts) -> bool:
    """Returns whether the most frequent class of each value is the label of almost every row."""
    return bool(counts.max(axis=1).sum() >= (1 - _EXACT) * counts.sum())


def have_one_class(counts: Counts, totals: Counts) -> bool:
    """Returns whether some values have one class only, singly or pooled. ``totals`` has the rows of each class."""
    singly = (counts * _set_apart(counts, totals, _CERTAIN)).sum(axis=0)
    return _matters(np.maximum(singly, _pooled(counts, totals)), totals)


def check_boxes(columns: Sequence[PublicColumn], labels: Indices) -> list[str]:
    """Returns columns of two values that give labels away together.

    If the label is one more check box of a question, those who have ticked no other one have usually ticked this one.
    So for each class, boxes are added as long as the rows without a tick in them have that class more often.
    """
    boxes = [column for column in columns if len(column.distinct) + (column.filled_rows < len(labels)) == 2]
    if not 1 < len(boxes) <= _MOST_BOXES:
        return []
    is_empty = np.array([box.places == np.bincount(box.places).argmax() for box in boxes])
    for label in np.flatnonzero(2 * np.bincount(labels) <= len(labels)):
        is_own = labels == label
        share = is_own.mean()
        own, others = is_empty[:, is_own], is_empty[:, ~is_own]
        chosen = []
        while others.shape[1] > _CERTAIN * own.shape[1] * (1 - share) and own.shape[1] >= _LARGE_PART * is_own.sum():
            own_left, others_left = own.sum(axis=1), others.sum(axis=1)
            before = own.shape[1] / (own.shape[1] + others.shape[1])
            gain = own_left * np.log((own_left + 1e-9) / (own_left + others_left + 1) / max(before, 1e-9))
            if gain[best := int(gain.argmax())] <= 0:
                break
            chosen.append(best)
            own, others = own[:, own[best]], others[:, others[best]]
        else:
            rest = np.array([[others.shape[1], own.shape[1]]], dtype=np.int64)
            evidence = _surprise(rest, np.bincount(is_own.astype(np.int64)))[0, 1] - len(chosen) * np.log(len(boxes))
            if chosen[1:] and own.shape[1] >= _LARGE_PART * is_own.sum() and evidence > _EVIDENCE:
                return list(dict.fromkeys(boxes[box].name for box in sorted(chosen)))
    return []


def _are_classes(counts: Counts) -> bool:
    """Returns whether almost every value has one class. A value with one row adds nothing to the evidence."""
    rows = counts.sum()
    repeated = counts[counts.sum(axis=1) > 1]
    errors = rows - counts.max(axis=1).sum()
    if rows < _ROWS_A_VALUE * len(counts) or errors > _COPY * (repeated.sum() - repeated.sum(axis=0).max()):
        return False
    share = _shares(counts.sum(axis=0))
    others = repeated.sum(axis=1, keepdims=True) - repeated
    # A value gets its class with the probability `share`. Each of its rows has that class, except that it has a random
    # label with the probability _CERTAIN. The ratios are added over the classes, and multiplied over the values.
    log_ratios = np.log(share) + repeated * np.log((1 - _CERTAIN) / share + _CERTAIN) + others * np.log(_CERTAIN)
    return bool(np.logaddexp.reduce(log_ratios, axis=1).sum() > _EVIDENCE)


def _pooled(counts: Counts, totals: Counts) -> Counts:
    """Returns for each class how many rows it has in values that, taken together, have only this class.

    The pool has all values in which the class prevails by far. So a graded risk factor brings other classes into it.
    """
    counts = counts[counts.sum(axis=1) > 1]
    sizes = counts.sum(axis=1, keepdims=True)
    share = _shares(totals)
    prevailing = np.maximum(_PREVAILS, (1 + share) / 2)  # at least halfway from its share of all rows to 1
    is_pooled = counts >= sizes * prevailing
    if len(counts) > MAX_CATEGORIES:  # many values of two rows would fill the pool, and could bring no other class
        is_pooled &= sizes * (1 - prevailing) >= 1
    own = (counts * is_pooled).sum(axis=0)
    others = ((sizes - counts) * is_pooled).sum(axis=0)
    # Either half of the values have this class, or one of them has. Their rows are drawn as in ``_are_classes``.
    if_pure = counts * np.log((1 - _CERTAIN) / share + _CERTAIN) + (sizes - counts) * np.log(_CERTAIN)
    priors = (0.5, 1 / max(len(counts), 2))
    evidence = np.max([np.logaddexp(np.log(1 - one), np.log(one) + if_pure).sum(axis=0) for one in priors], axis=0)
    return np.asarray(own * ((evidence > _EVIDENCE + np.log(2)) & (others <= _CERTAIN * own * (1 - share))))


def _matters(revealed: Counts, totals: Counts) -> bool:
    """Returns whether so many rows of each class are more than the few that any table can show.

    It is usual that a small group has no case of a rare disease, so a common class needs half of its rows.
    """
    rows = totals.sum()
    needed = np.where(totals > _COMMON * rows, 0.5 * totals, np.clip(0.02 * rows, 0.05 * totals, 0.15 * totals))
    return bool((revealed >= np.maximum(needed, 1)).any())


def _set_apart(counts: Counts, totals: Counts, tolerance: float) -> _Mask:
    """Returns for each value and class whether other classes are almost absent from the value, and not by chance."""
    sizes = counts.sum(axis=1, keepdims=True)
    is_pure: _Mask = sizes - counts <= tolerance * sizes * (1 - _shares(totals))
    candidates = is_pure.any(axis=1)
    is_pure[candidates] &= _surprise(counts[candidates], totals) > _EVIDENCE
    return is_pure


def _surprise(counts: Counts, totals: Counts) -> npt.NDArray[np.float64]:
    """Returns minus the logarithm of Chernoff's bound on the chance that random labels give each of these counts."""
    sizes = counts.sum(axis=1, keepdims=True)
    share = _shares(totals)
    own, others = (
        observed * np.log(np.maximum(observed, 1) / np.maximum(sizes * expected, 1e-12))
        for observed, expected in ((counts, share), (sizes - counts, 1 - share))
    )
    return np.asarray(own + others)


def _shares(totals: Counts) -> npt.NDArray[np.float64]:
    return np.asarray(np.clip(totals / totals.sum(), 1e-12, 1 - 1e-12))
