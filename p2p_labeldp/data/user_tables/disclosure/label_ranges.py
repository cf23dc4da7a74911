"""Finds the ranges of a number that give the most labels. It reads labels, so its results are never saved.

Many labels are defined by limits: a weight class by the BMI, or a grade by the points. Fixed bins miss this, because
each limit falls inside a bin. So the sorted column is cut wherever that gets the most labels right. A class can lie on
both sides of another one, as "abnormal" does, so with K classes there are up to 2K - 1 ranges.

Limits that are chosen with the labels fit a few random rows too. So a result counts only if random labels would rarely
be fitted as well. The time is that of sorting the column, and then one pass over its values for each range.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

_Floats = npt.NDArray[np.float64]
_Integers = npt.NDArray[np.integer]

_MOST_WRONG = 0.1  # share of the rows
_MOST_WRONG_OF_GUESSING = 0.5  # share of the errors that guessing the most frequent class makes
_ROWS_OF_A_FURTHER_RANGE = 1.5  # labels that a range must add, if there are more ranges than classes
_CHANCE = 1e-3  # bounds the probability that random labels give a result for any column of a table


@dataclass(frozen=True, slots=True, kw_only=True)
class Ranges:
    """How well the ranges of one feature give the labels.

    Args:
        name: Name of the feature.
        rows: Number of rows in which it has a value. Only these are counted.
        errors: Number of rows whose class is not that of their range.
        errors_of_guessing: Number of rows whose class is not the most frequent one.
    """

    name: str
    rows: int
    errors: int
    errors_of_guessing: int

    @property
    def share(self) -> float:
        """The share of the rows whose label the ranges give."""
        return 1 - self.errors / self.rows


def telling_ranges(features: _Floats, names: tuple[str, ...], labels: _Integers) -> Iterator[Ranges]:
    """Yields a result for each feature whose ranges give nine labels in ten, and clearly beat the most frequent class.

    ``features`` has shape (n, d), and ``labels`` has the class index of each row.
    """
    columns = dict(zip(names, features.T, strict=True))
    for name, column in zip(names, features.T, strict=True):
        has_value = ~np.isnan(column)
        if (gaps := columns.get(f"{name} missing")) is not None:  # an imputed median would spoil the middle range
            has_value &= gaps == 0
        if ranges := _best_ranges(name, column[has_value], labels[has_value], chance=_CHANCE / len(names)):
            yield ranges


def _best_ranges(name: str, column: _Floats, labels: _Integers, *, chance: float) -> Ranges | None:
    totals = np.bincount(labels)
    totals = totals[totals > 0]
    if len(totals) < 2 or len(np.unique(column)) <= 2:  # two values are categories, which have checks of their own
        return None
    rows = len(labels)
    errors_of_guessing = rows - int(totals.max())
    too_many_errors = math.floor(min(_MOST_WRONG * rows, _MOST_WRONG_OF_GUESSING * errors_of_guessing)) + 1
    most_ranges = 2 * len(totals) - 1
    order = np.argsort(column)
    # The label changes once at each limit, and at most twice at each error. This rules out most columns at once.
    if np.count_nonzero(np.diff(labels[order])) >= most_ranges + 2 * too_many_errors:
        return None
    values, ranks = np.unique(column[order], return_inverse=True)
    best = None
    lowest_cost = math.inf
    for count, right in enumerate(most_right(ranks, labels[order], most_ranges), start=1):
        errors = rows - right
        # Where two classes overlap, further ranges only pick out single rows, so each has to be worth several.
        cost = errors + _ROWS_OF_A_FURTHER_RANGE * max(0, count - len(totals))
        is_better = errors < too_many_errors and cost < lowest_cost
        if is_better and _log_chance(totals, len(values), count, errors) < math.log(chance):
            lowest_cost = cost
            best = Ranges(name=name, rows=rows, errors=errors, errors_of_guessing=errors_of_guessing)
    return best


def most_right(ranks: _Integers, labels: _Integers, most_ranges: int) -> Iterator[int]:
    """Yields the largest number of labels that one range gets right, that two ranges do, and so on.

    ``ranks`` numbers the distinct values of a column from 0, and has that number for each row. A last range of some
    class can begin and end at values that have this class, so only those pairs of a class and a value are visited.
    """
    values = int(ranks.max()) + 1
    pairs, sizes = np.unique(labels.astype(np.int64) * values + ranks, return_counts=True)
    pair_classes, pair_ranks = np.divmod(pairs, values)
    rows_up_to = np.cumsum(sizes)
    # Each class is lifted above all earlier ones, so that a running maximum starts afresh in each class.
    lift = pair_classes * (2 * len(labels) + 1)
    right_below = np.zeros(values + 1, dtype=np.int64)  # for each rank, with the ranges so far
    for _ in range(most_ranges):
        best_start = np.maximum.accumulate(right_below[pair_ranks] - (rows_up_to - sizes) + lift) - lift
        np.maximum.at(right_below, pair_ranks + 1, best_start + rows_up_to)
        right_below = np.maximum.accumulate(right_below)
        yield int(right_below[-1])


def _log_chance(totals: _Integers, values: int, ranges: int, errors: int) -> float:
    """Bounds the log of the probability that shuffled labels are given by so many ranges, with at most so many errors.

    It is the number of such sequences of labels, divided by that of all sequences with these ``totals`` of the classes.
    """
    rows = int(totals.sum())
    limits = min(ranges, values) - 1
    log_other_class = math.log(len(totals) - 1)
    log_rules = math.log(len(totals)) + _log_subsets(values - 1, limits) + limits * log_other_class
    log_exceptions = _log_subsets(rows, errors) + errors * log_other_class
    log_shuffles = math.lgamma(rows + 1) - sum(math.lgamma(total + 1) for total in totals.tolist())
    return log_rules + log_exceptions - log_shuffles


def _log_subsets(items: int, largest: int) -> float:
    """Bounds the log of the number of subsets with at most ``largest`` items, by a geometric series."""
    if 2 * largest >= items:
        return items * math.log(2)
    log_binomial = math.lgamma(items + 1) - math.lgamma(largest + 1) - math.lgamma(items - largest + 1)
    return log_binomial + math.log((items - largest + 1) / (items - 2 * largest + 1))
