"""Finds the columns that predict a class far better than all others together, as a follow-up time does.

What was known before an outcome usually shares its knowledge with other columns. What was recorded afterwards stands
alone, or beside its twins, such as the same time in months. A legitimate test can stand out too, so this is a question.

Each half of the rows is scored by what the other half shows, so that a column of many values gains nothing by chance.
"""

from collections.abc import Sequence
from functools import partial
from itertools import takewhile

import numpy as np

from p2p_labeldp.data.user_tables.columns import name_words
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW
from p2p_labeldp.data.user_tables.columns.name_words import Meaning
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn
from p2p_labeldp.data.user_tables.disclosure.revealing_values import Counts, Mask, aucs, class_counts

_WELL = 0.9  # the AUC of the column, less two standard errors
_FAIRLY_WELL = 0.72
_CLEARLY = 0.1  # its distance from the AUC of all weaker columns together
_TWINS = 0.98  # a correlation of ranks
_RANGES = 32
_MOST_OTHERS = 40  # the strongest of the other columns
_LEAST_ROWS = 20  # of a class
_ROWS_A_COLUMN = 10
_RIDGE = 1e-4  # just enough for columns that depend on each other
_LEAST_SHARE = 0.1


class Predictors:
    """How well each of the ``columns`` alone predicts each class."""

    def __init__(self, columns: Sequence[PublicColumn], labels: Indices) -> None:
        self._columns = columns
        self._labels = labels
        self._totals = np.bincount(labels)
        self._half = np.random.default_rng(0).permutation(len(labels)) % 2
        self._rows = np.minimum(self._totals, len(labels) - self._totals)  # of a class, or of all others
        # Among many classes, some small one usually has a column of its own.
        least = max(_LEAST_ROWS, _LEAST_SHARE * len(labels) * (np.count_nonzero(self._totals) > 2))
        self._classes = np.flatnonzero(self._rows >= least).tolist()
        self._aucs = np.array([self._aucs_of(column) for column in columns])

    def standing_out(self, among: Sequence[int]) -> list[int]:
        """Returns those of the columns with these indices that stand out from the others."""
        for label in self._classes if among else ():
            alone = self._aucs[:, label]
            ranked = sorted(among, key=lambda index: -alone[index])
            if self._at_least(alone[ranked[0]], label) < _WELL:
                continue
            twins = len(list(takewhile(partial(self._are_twins, ranked[0]), ranked[1:])))
            # Two different ones stand out only from a majority, and only if the rows suffice for a model of the others.
            can_be_two = len(ranked) > 4 and len(self._labels) >= _ROWS_A_COLUMN * min(len(ranked), _MOST_OTHERS)
            for count in {1 + twins, 2 if can_be_two else 1}:
                auc, weaker = alone[ranked[count - 1]], ranked[count:][:_MOST_OTHERS]
                is_strongest = self._at_least(auc, label) >= _WELL and auc - _CLEARLY >= alone[weaker].max(initial=0.5)
                if is_strongest and (not weaker or auc - _CLEARLY >= self._auc_together(weaker, label)):
                    return ranked[:count]
        return []

    def follow_up_times(self) -> list[int]:
        """Returns the columns that are named like a time, and predict a class fairly well.

        Most real follow-up times have an AUC from 0.75 to 0.9. So has age, and values cannot tell the two apart.
        """
        return [
            index
            for index, column in enumerate(self._columns)
            if not column.texts and len(column.distinct) > FEW and name_words.has(column.name, Meaning.TIME)
            if any(self._at_least(self._aucs[index, label], label) >= _FAIRLY_WELL for label in self._classes)
        ]

    def _are_twins(self, one: int, other: int) -> bool:
        """Returns whether two columns rank the rows alike, as a time in days and in months does."""
        first, second = self._columns[one].places, self._columns[other].places
        return bool(np.ptp(second) and abs(np.corrcoef(first, second)[0, 1]) >= _TWINS)

    def _at_least(self, auc: float, label: int) -> float:
        """Returns an AUC less about two standard errors."""
        return float(auc - 2 * np.sqrt(max(auc * (1 - auc), 0) / self._rows[label]))

    def _counts(self, column: PublicColumn) -> tuple[Indices, Counts]:
        """Returns the range of each row, and the rows of each range, half and class. Gaps are the last range."""
        ranges = column.places
        if not column.texts and len(column.distinct) > _RANGES:
            sizes = np.bincount(ranges, minlength=len(column.distinct) + 1)[:-1]
            ranges = np.append((np.cumsum(sizes) - sizes) * _RANGES // sizes.sum(), _RANGES)[ranges]
        counts = class_counts(2 * ranges + self._half, self._labels)
        return ranges, np.pad(counts, ((0, len(counts) % 2), (0, 0))).reshape(-1, 2, counts.shape[1])

    def _risks(self, counts: Counts) -> Floats:
        """Returns for each range, half and class the share that the class has in the other half."""
        risks = (counts + self._totals / len(self._labels)) / (counts.sum(axis=2, keepdims=True) + 1)
        return np.asarray(risks[:, ::-1])

    def _aucs_of(self, column: PublicColumn) -> Floats:
        _, counts = self._counts(column)
        classes = counts.shape[2]
        by_risk = aucs(counts.reshape(-1, classes), self._risks(counts).reshape(-1, classes))
        if column.texts:
            return by_risk
        whole = counts.sum(axis=1)
        by_value = aucs(whole, np.indices(whole.shape)[0].astype(np.float64))
        return np.asarray(np.maximum(by_risk, 0.5 + np.abs(by_value - 0.5)))

    def _auc_together(self, indices: Sequence[int], label: int) -> float:
        """Returns the AUC of a linear model of the columns' values and risks, or of their values, if that is better."""
        values, risks = [], []
        for column in (self._columns[index] for index in indices):
            ranges, counts = self._counts(column)
            risks.append(self._risks(counts)[ranges, self._half, label])
            if not column.texts and len(column.distinct):
                values.append(np.nan_to_num(column.values, nan=float(np.median(column.distinct))))
        return max(_auc_of_a_fit(parts, self._labels == label) for parts in (values, values + risks) if parts)


def _auc_of_a_fit(parts: Sequence[Floats], is_own: Mask) -> float:
    """Returns the AUC of a ridge regression on these columns. Each row is scored by a fit to all other rows."""
    design = np.column_stack(parts)
    design = (design - design.min(axis=0)) / np.where(np.ptp(design, axis=0), np.ptp(design, axis=0), 1)
    design = np.clip((design - design.mean(axis=0)) / (design.std(axis=0) + 1e-12), -4, 4)
    target = is_own - is_own.mean()
    solved = design @ np.linalg.inv(design.T @ design + _RIDGE * np.eye(len(parts)))
    leverage = (solved * design).sum(axis=1)
    scores = (solved @ (design.T @ target) - leverage * target) / (1 - leverage)
    return float(aucs(np.column_stack([is_own, ~is_own]).astype(np.int64), np.column_stack([scores, -scores]))[0])
