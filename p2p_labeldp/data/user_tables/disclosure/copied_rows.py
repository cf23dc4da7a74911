"""Finds rows that are copies of others, as after a join, bagging or oversampling.

Equal rows can be one person who was entered twice. But if two questions allow only eight combinations, nearly every row
of a survey repeats another. So the repeats are compared with those of people who answer each question independently.
"""

import math
from collections.abc import Callable, Iterable, Iterator

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices

_RELATED_ANSWERS = 1.5  # factor on the expected repeats, because real answers are not independent
_DEVIATIONS = 3  # by which the repeats must exceed that number
_ROWS_PER_ANSWER = 10  # from which the values of a column are taken for a fixed list of answers
_LEAST_COPIES = 5
_COPIED_SHARE = 0.05  # of the rows of a class; many real tables have a few equal rows
_OTHER_LABELS = 0.25  # equal rows with different labels, as a share of those among strangers


def are_copies(columns: Callable[[], Iterable[Floats]], hashes: npt.NDArray[np.uint64], labels: Indices) -> bool:
    """Returns whether many of the equal rows repeat their label too, and do not look like strangers.

    Related answers make strangers equal more often than ``count_unexplained`` expects. But strangers often have
    different labels, and they agree in usual values, such as an income of 0. Copying hits unusual rows just as often.
    """
    _, first, place = np.unique(hashes, return_index=True, return_inverse=True)
    is_repeat = first[place] != np.arange(len(labels))
    earlier = labels[first][place]
    is_copy = is_repeat & (earlier == labels)
    among_strangers = np.sum(1 - np.bincount(labels)[earlier[is_repeat]] / len(labels))
    if np.count_nonzero(is_repeat & ~is_copy) > _OTHER_LABELS * among_strangers:
        return False
    usualness = np.zeros(len(first))
    for column in columns():
        _, value, counts = np.unique(column[first], return_inverse=True, return_counts=True)
        usualness += np.log(counts)[value]
    copies = np.bincount(place[is_copy], minlength=len(first))
    for label in np.flatnonzero(np.bincount(labels[is_copy]) >= _LEAST_COPIES):
        own = np.flatnonzero(labels[first] == label)
        unusual = own[np.argsort(usualness[own], kind="stable")[: -(-len(own) // 2)]]
        if copies[unusual].sum() >= max(_LEAST_COPIES / 2, _COPIED_SHARE * len(unusual)):
            return True
    return False


def count(hashes: npt.NDArray[np.uint64]) -> int:
    """Returns the number of rows that repeat an earlier one. Each row has a hash."""
    return int(np.count_nonzero(np.diff(np.sort(hashes)) == 0))  # ``np.unique`` is 20 times as slow here


def count_unexplained(columns: Iterable[Floats], hashes: npt.NDArray[np.uint64]) -> int:
    """Returns the ``count`` of repeated rows, or 0 if chance explains it."""
    if not (repeats := count(hashes)):
        return 0
    _, first_rows, copies = np.unique(hashes, return_index=True, return_counts=True)
    matches = np.full(len(copies), len(hashes) - 1.0)  # the other rows that are expected to equal each distinct one
    for answers in _questions(columns):
        matches *= _chance_of_same_answer(answers, first_rows, copies)
        # Of k equal rows, k - 1 are repeats. If k - 1 is Poisson with the mean m, then 1/k has the mean (1 - e^-m)/m.
        means = np.maximum(matches, 1e-12)
        expected = _RELATED_ANSWERS * float(copies @ (1 + np.expm1(-means) / means))
        if repeats > expected + _DEVIATIONS * math.sqrt(expected):  # further questions only lower the expectation
            return repeats
    return 0


def _questions(columns: Iterable[Floats]) -> Iterator[Floats]:
    """Yields the columns, but joins check boxes that follow and exclude each other, as categories do."""
    codes: Floats | None = None
    for column in columns:
        values = (column > column.min()) * 1.0
        if not ((column == column.min()) | (column == column.max())).all():
            yield column
        elif codes is None:
            codes = values
        elif (codes * values).any():
            yield codes
            codes = values
        else:
            codes = codes + (codes.max() + 1) * values
    if codes is not None:
        yield codes


def _chance_of_same_answer(answers: Floats, first_rows: npt.NDArray[np.intp], copies: npt.NDArray[np.intp]) -> Floats:
    """Returns the probability that another person gives the answer of each distinct row, which has so many copies."""
    values, counts = np.unique(answers, return_counts=True)
    with_answer = counts[np.searchsorted(values, answers[first_rows])]  # NaN is the last value
    known = values[np.isfinite(values)]
    if len(answers) >= _ROWS_PER_ANSWER * len(values) or len(known) < 2:
        return np.asarray(with_answer / len(answers))
    # The copies of a row must not explain themselves. But rounded numbers, such as ages, have few values to take.
    among_others = (with_answer - copies) / (len(answers) - copies)
    step = np.diff(known).min()
    return np.asarray(np.maximum(among_others, step / (known[-1] - known[0] + step)))
