"""Finds out whether the label was defined by ranges of a number, as a weight class is by the BMI.

Fixed bins miss this, because each limit falls inside a bin. So the sorted column is cut wherever that gets the most
labels right. A class can lie on both sides of another one, as "abnormal" does, so with K classes there are up to 2K - 1
ranges. Limits that are chosen with the labels fit a few random rows too, so a result counts only if random labels would
rarely be fitted as well. The time is that of sorting the column, and then one pass over its values for each range.

A good measurement also gets nearly all labels right, and in a small table it can get all of them by luck. But a limit
that defines the label cuts through the values, whereas two classes that happen not to overlap are two humps.
"""

import math
from collections.abc import Iterator
from itertools import pairwise

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn

_MOST_WRONG = 0.02  # share of the rows
_MOST_WRONG_OF_GUESSING = 0.2  # share of the errors of guessing, which a good test of a rare class cannot reach
_GOOD_MEASUREMENT = 0.05  # share of the rows that it gets wrong with two or three classes, and more with more
_BESIDE = 3  # values on each side of a limit
_SPARSE = 3.0  # their distances over the usual ones of both classes, if the limit lies between two humps
_ROWS_OF_A_FURTHER_RANGE = 1.5  # errors for which a range counts, if there are more ranges than classes


def define_the_label(column: PublicColumn, labels: Indices, *, chance: float) -> bool:
    """Returns whether ranges give the label of almost all rows with a value. Random labels pass with ``chance``."""
    has_value = column.places < len(column.distinct)
    ranks, labels = column.places[has_value], labels[has_value]
    totals = np.bincount(labels)
    totals = totals[totals > 0]
    if column.texts or len(totals) < 2 or len(column.distinct) <= 2:
        return False
    rows = len(labels)
    expected = _GOOD_MEASUREMENT * rows * max(1, len(totals) - 2)
    by_luck = expected - 3 * math.sqrt(expected)
    allowed = min(_MOST_WRONG * rows, _MOST_WRONG_OF_GUESSING * (rows - totals.max()), max(by_luck, 0))
    most_ranges = 2 * len(totals) - 1
    # The label changes once at each limit, and at most twice at each error. This rules out most columns at once.
    of_values = np.zeros(len(column.distinct), dtype=labels.dtype)
    of_values[ranks] = labels
    changes = np.flatnonzero(np.diff(of_values)) + 1
    if len(changes) >= most_ranges + 2 * allowed:
        return False
    if by_luck < 0 and any(map(_are_two_humps, pairwise(np.split(column.distinct, changes)))):
        return False
    best = math.inf, 0, 0
    for count, right in enumerate(most_right(ranks, labels, most_ranges), start=1):
        # Where two classes overlap, further ranges only pick out single rows, so each has to be worth several.
        best = min(best, (rows - right + _ROWS_OF_A_FURTHER_RANGE * max(0, count - len(totals)), count, rows - right))
    _, count, errors = best
    return errors <= allowed and _log_chance(totals, len(column.distinct), count, errors) < math.log(chance)


def _are_two_humps(ranges: tuple[Floats, Floats]) -> bool:
    """Returns whether the values of two ranges thin out towards their limit, and yet come close to each other."""
    low, high = ranges
    if min(len(low), len(high)) < 4 * _BESIDE:
        return False
    middles = [one[len(one) // 4 : -(len(one) // 4)] for one in ranges]
    usual = max(np.ptp(middle) / (len(middle) - 1) for middle in middles)
    are_sparse = high[_BESIDE - 1] - low[-_BESIDE] > _SPARSE * (2 * _BESIDE - 1) * usual
    return bool(are_sparse and high[0] - low[-1] < np.ptp(low) / 2 + np.ptp(high) / 2)


def most_right(ranks: Indices, labels: Indices, most_ranges: int) -> Iterator[int]:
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


def _log_chance(totals: Indices, values: int, ranges: int, errors: int) -> float:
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
