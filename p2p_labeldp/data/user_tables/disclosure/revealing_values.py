"""Finds the values of a column that only one class has. Texts, numbers and given groups have the same rule.

Any few rows can have one class by chance, so a finding needs evidence. That is a likelihood ratio against labels that
are independent of the values, and for such labels it exceeds 1/p with probability p at most.
"""

from enum import StrEnum

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices

type Counts = npt.NDArray[np.int64]
"""The rows of each class for each value, shape (values, classes)."""
type Mask = npt.NDArray[np.bool_]

EVIDENCE = -np.log(1e-6)
CERTAIN = 0.03  # rows of other classes in a pool, as a share of the number that random labels would put there
_PREVAILS = 0.7  # least share of the rows of a value that a class needs to prevail in it
_COMMON = 2 / 3  # share of the rows above which a class is common
COPY = 0.2  # errors of a column that is almost a copy, as a share of those of guessing the most frequent class
_EXACT = 0.02  # share of the rows that many numbers may get wrong; a good measurement does almost as well
_ROWS_A_VALUE = 2  # on average
LARGE_PART = 0.25  # of a class


class Revealed(StrEnum):
    """Which labels are given away. There is no figure, because it would be an exact one of the true labels."""

    ALL = "almost every label"
    BY_VALUES = "labels of one class, by values that other classes almost never have"
    BY_LIMIT = "labels of one class, by values beyond a limit that no other class passes"


def class_counts(places: Indices, labels: Indices) -> Counts:
    """Counts the rows of each class for each of the ``places``, which are numbered from 0."""
    classes = int(labels.max()) + 1
    return np.bincount(places * classes + labels, minlength=(int(places.max()) + 1) * classes).reshape(-1, classes)


def by_groups(counts: Counts) -> Revealed | None:
    """Returns which labels are given away by values without an order, if any."""
    if are_classes(counts):
        return Revealed.ALL
    return Revealed.BY_VALUES if have_one_class(counts, counts.sum(axis=0)) else None


def is_almost_all(counts: Counts) -> bool:
    """Returns whether the most frequent class of each value is the label of almost every row."""
    return bool(counts.max(axis=1).sum() >= (1 - _EXACT) * counts.sum())


def have_one_class(counts: Counts, totals: Counts, usual: Floats | None = None) -> bool:
    """Returns whether some values have one class only, singly or pooled. ``totals`` has the rows of each class.

    ``usual`` has the shares of the classes that chance would give each value. Default: those of all rows.
    """
    singly = (counts * _set_apart(counts, shares(totals) if usual is None else usual)).sum(axis=0)
    return bool(_matter(singly, totals).any() or pools(counts, totals, usual).any())


def are_classes(counts: Counts) -> bool:
    """Returns whether almost every value has one class. A value with one row adds nothing to the evidence."""
    rows = counts.sum()
    repeated = counts[counts.sum(axis=1) > 1]
    errors = rows - counts.max(axis=1).sum()
    if rows < _ROWS_A_VALUE * len(counts) or errors > COPY * (repeated.sum() - repeated.sum(axis=0).max()):
        return False
    share = shares(counts.sum(axis=0))
    others = repeated.sum(axis=1, keepdims=True) - repeated
    # A value gets its class with the probability `share`. Each of its rows has that class, except that it has a random
    # label with the probability CERTAIN. The ratios are added over the classes, and multiplied over the values.
    log_ratios = np.log(share) + repeated * np.log((1 - CERTAIN) / share + CERTAIN) + others * np.log(CERTAIN)
    return bool(np.logaddexp.reduce(log_ratios, axis=1).sum() > EVIDENCE)


def pools(counts: Counts, totals: Counts, usual: Floats | None = None) -> Mask:
    """Marks for each class the values that, taken together, have only this class and enough of its rows.

    The pool has all values in which the class prevails by far. So a graded risk factor brings other classes into it.
    A value is left out if the ``usual`` shares let the class prevail anyway.
    """
    sizes = counts.sum(axis=1, keepdims=True)
    is_repeated = sizes[:, 0] > 1
    values = int(np.count_nonzero(is_repeated))
    share = shares(totals)
    usual = np.broadcast_to(share if usual is None else usual, counts.shape)
    prevailing = np.maximum(_PREVAILS, (1 + share) / 2)  # at least halfway from its share of all rows to 1
    is_pooled = (counts >= sizes * prevailing) & (sizes > 1) & (usual < prevailing)
    if values > MAX_CATEGORIES:  # many values of two rows would fill the pool, and could bring no other class
        is_pooled &= sizes * (1 - prevailing) >= 1
    own = (counts * is_pooled).sum(axis=0)
    others = ((sizes - counts) * is_pooled).sum(axis=0)
    is_pooled &= (others <= CERTAIN * own * (1 - share)) & _matter(own, totals)
    if not is_pooled.any():
        return np.asarray(is_pooled)
    counts, sizes, usual = counts[is_repeated], sizes[is_repeated], usual[is_repeated]
    # Either half of the values have this class, or one of them has. Their rows are drawn as in ``are_classes``.
    if_pure = counts * np.log((1 - CERTAIN) / usual + CERTAIN) + (sizes - counts) * np.log(CERTAIN)
    priors = (0.5, 1 / max(values, 2))
    evidence = np.max([np.logaddexp(np.log(1 - one), np.log(one) + if_pure).sum(axis=0) for one in priors], axis=0)
    return np.asarray(is_pooled & (evidence > EVIDENCE + np.log(2)))


def _matter(revealed: Counts, totals: Counts) -> Mask:
    """Returns for each class whether so many of its rows are more than the few that any table can show.

    It is usual that a small group has no case of a rare disease, so a common class needs half of its rows.
    """
    rows = totals.sum()
    needed = np.where(totals > _COMMON * rows, 0.5 * totals, np.clip(0.02 * rows, 0.05 * totals, 0.15 * totals))
    return np.asarray(revealed >= np.maximum(needed, 1))


def _set_apart(counts: Counts, usual: Floats) -> Mask:
    """Returns for each value and class whether other classes are almost absent from the value, and not by chance."""
    sizes = counts.sum(axis=1, keepdims=True)
    usual = np.broadcast_to(usual, counts.shape)
    is_pure: Mask = sizes - counts <= CERTAIN * sizes * (1 - usual)
    candidates = is_pure.any(axis=1)
    if candidates.any():
        is_pure[candidates] &= surprise(counts[candidates], usual[candidates]) > EVIDENCE
    return is_pure


def surprise(counts: Counts, usual: Floats) -> Floats:
    """Returns minus the logarithm of Chernoff's bound on the chance that the ``usual`` shares give these counts."""
    sizes = counts.sum(axis=1, keepdims=True)
    own, others = (
        observed * np.log(np.maximum(observed, 1) / np.maximum(sizes * expected, 1e-12))
        for observed, expected in ((counts, usual), (sizes - counts, 1 - usual))
    )
    return np.asarray(own + others)


def shares(totals: Counts) -> Floats:
    """Returns the share of each class, which is never quite 0 or 1."""
    return np.asarray(np.clip(totals / totals.sum(), 1e-12, 1 - 1e-12))


def aucs(counts: Counts, scores: Floats) -> Floats:
    """Returns the AUC of each class against all others. Both arguments have the shape (values, classes)."""
    order = np.argsort(scores, axis=0, kind="stable")
    own = np.take_along_axis(counts, order, axis=0)
    others = np.take_along_axis(counts.sum(axis=1, keepdims=True) - counts, order, axis=0)
    wins = (own * (np.cumsum(others, axis=0) - others / 2)).sum(axis=0)
    return np.asarray(wins / np.maximum(own.sum(axis=0) * others.sum(axis=0), 1))
