"""The one table of counts through which the labels of held-out rows reach a result.

``count`` is the only function that reads these labels. It sorts the rows into cells that the model and the public
features fix, counts labels in them, and adds discrete Laplace noise to each count. Every figure of a result is computed
from that table, so all figures together have its epsilon, at delta = 0. ``docs/reference/proof.md`` has the argument.

With two classes, a cell has rows with the same prediction and similar scores, and the table counts the rows of one
class in it. The size of a cell is public, so the other class needs no count. Another label changes one count by 1, and
the noise has the scale 1/epsilon.

With more classes, the table counts for each class its rows that are predicted correctly, and its other rows. Another
label moves a row from one count to another, so the scale is 2/epsilon.

An infinite epsilon, as in a run with a seed, gives exact counts. Rows with scores then have a cell each.
"""

import math
import random
from bisect import bisect_left
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.mechanisms import discrete_laplace

Integers = npt.NDArray[np.integer[Any]]
Floats = npt.NDArray[np.float64]

_MOST_CELLS = 5  # on one side of the threshold; each further cell adds noise, and hardly refines the AUC
_LEAST_SIDE = 0.05  # share of the rows below which those with one prediction are too few to be such a side
_FEWEST_SCALES = 3  # rows, in units of the noise's scale, below which any accuracy could give any figure


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class HeldOutCounts:
    """What is released about the labels of n held-out rows. Only ``table`` depends on them.

    Args:
        table: The counts with their noise, which can make them negative. With two classes, the rows of the class
            ``case`` in each cell. With K classes, the correctly predicted rows of each class, and then the others.
        epsilon: The guarantee of each held-out label; infinite if the counts are exact.
        classes: Number of classes.
        predicted: The predicted class of each row, shape (n,).
        cells: The cell of each row, shape (n,); None with more than two classes.
        scores: The score of the class ``case`` for each row, shape (n,), if the cells follow scores.
        case: Index of the class that is counted, if there are two.
    """

    table: Integers
    epsilon: float
    classes: int
    predicted: Integers
    cells: Integers | None
    scores: Floats | None
    case: int

    def __len__(self) -> int:
        return len(self.predicted)

    @property
    def is_exact(self) -> bool:
        """Whether the counts have no noise."""
        return math.isinf(self.epsilon)

    @property
    def variance(self) -> float:
        """Variance of the noise of one count."""
        exponent = self.epsilon / _sensitivity(self.classes)
        return 2 * math.exp(-exponent) / math.expm1(-exponent) ** 2

    @property
    def hits_variance(self) -> float:
        """Variance of the noise in the number of correct predictions."""
        if self.cells is not None:
            return len(self.table) * self.variance
        predicted_classes = len(np.unique(self.predicted))
        return self.variance / (1 / predicted_classes + 1 / self.classes)

    @property
    def class_variance(self) -> float:
        """Variance of the noise in the number of rows of one class."""
        return self.variance * (2 if self.cells is None else len(self.table))

    def cases_by_cell(self) -> Integers:
        """Returns possible numbers of cases for the cells of two classes, as near to the ``table`` as can be.

        Cutting each count at 0 would turn the noise of empty cells into cases. So the cells of each prediction keep
        their total, and only that is cut.
        """
        assert self.cells is not None
        sizes = np.bincount(self.cells)
        is_flagged = self._flagged_cells()
        cases = np.zeros_like(sizes)
        for side in (is_flagged, ~is_flagged):
            cases[side] = _nearest_counts(self.table[side], most=sizes[side], total=int(self.table[side].sum()))
        return cases

    def by_class(self) -> tuple[Integers, Integers]:
        """Estimates the rows of each class, and how many of them are predicted correctly. The rows add up to n."""
        guesses = np.bincount(self.predicted, minlength=self.classes)
        if self.cells is None:
            found, missed = self._found_and_missed(guesses)
            return found + missed, found
        cases = self.cases_by_cell()
        found_cases = int(cases[self._flagged_cells()].sum())
        missed_cases = int(cases.sum()) - found_cases
        rows = np.full(2, len(self) - found_cases - missed_cases)
        found = np.full(2, guesses[1 - self.case] - missed_cases)
        rows[self.case] = found_cases + missed_cases
        found[self.case] = found_cases
        return rows, found

    def _flagged_cells(self) -> npt.NDArray[np.bool_]:
        assert self.cells is not None
        return np.bincount(self.cells, self.predicted == self.case) > 0

    def _found_and_missed(self, guesses: Integers) -> tuple[Integers, Integers]:
        """The hits are counted twice: directly, and as all rows but the missed ones. The less noisy count weighs more.

        A class that is never predicted has no hit, so the noise of that count is left out.
        """
        found, missed = np.split(self.table, 2)
        found = np.where(guesses > 0, found, 0)
        weight = self.classes / (self.classes + np.count_nonzero(guesses))
        hits = round(weight * int(found.sum()) + (1 - weight) * (len(self) - int(missed.sum())))
        return (
            _nearest_counts(found, most=guesses, total=hits),
            _nearest_counts(missed, most=len(self) - guesses, total=min(len(self) - hits, len(self))),
        )


def can_test(rows: int, *, classes: int, epsilon: float) -> bool:
    """Returns whether there are enough held-out rows for this epsilon. With fewer, the noise drowns every figure."""
    return rows > 0 and rows * epsilon >= _FEWEST_SCALES * _sensitivity(classes) * math.sqrt(classes - 1)


def count(
    predicted: Integers,
    labels: Integers,
    *,
    classes: int,
    epsilon: float,
    scores: Floats | None = None,
    case: int = 1,
    rng: random.Random | None = None,
) -> HeldOutCounts:
    """Counts the labels of held-out rows, and adds noise. Each call costs these labels ``epsilon``.

    Args:
        predicted: Predicted classes, as indices, shape (n,) with n > 0. They must not depend on ``labels``.
        labels: True classes, shape (n,).
        classes: Number of classes.
        epsilon: One that ``can_test`` accepts; infinite for exact counts.
        scores: With two classes, the score of the class ``case`` for each row, if an AUC is wanted. They must not
            depend on ``labels`` either.
        case: Index of that class.
        rng: Source of the noise, for tests. Default: the operating system.
    """
    predicted = np.asarray(predicted, dtype=np.int64)
    if classes == 2:
        cells = _cells(predicted == case, scores, epsilon)
        table = np.bincount(cells[labels == case], minlength=cells.max() + 1)
    else:
        cells = None
        table = np.bincount(labels + classes * (predicted != labels), minlength=2 * classes)
    if math.isfinite(epsilon):
        scale = discrete_laplace.check_scale(_sensitivity(classes) / Fraction(epsilon))
        source = rng or random.SystemRandom()
        table = table + np.array([discrete_laplace.draw(scale, source) for _ in table])
    return HeldOutCounts(
        table=table, epsilon=epsilon, classes=classes, predicted=predicted, cells=cells, scores=scores, case=case
    )


def _sensitivity(classes: int) -> int:
    """Returns the most that another label of one row changes all counts together."""
    return 1 if classes == 2 else 2


def _cells(is_flagged: npt.NDArray[np.bool_], scores: Floats | None, epsilon: float) -> Integers:
    """Returns the cell of each row. Cells are numbered by ascending score, and rows with equal scores share one.

    No cell has both predictions, so that the accuracy follows from the table. The rows on both sides of the threshold
    get equally many cells. If a class is rare, its few rows with the highest risks are thus told apart, while the many
    others add little noise. If nearly all rows have one prediction, the tenth nearest to the other is such a side.
    """
    from scipy.stats import rankdata

    if scores is None:
        return np.unique(is_flagged, return_inverse=True)[1]
    if math.isinf(epsilon):
        return np.arange(len(scores))
    is_high = is_flagged
    if not _LEAST_SIDE <= is_flagged.mean() <= 1 - _LEAST_SIDE:
        is_high = rankdata(scores) / len(scores) > (0.9 if is_flagged.mean() < 0.5 else 0.1)
    smaller_side = int(min(is_high.sum(), (~is_high).sum())) or len(scores)
    cells = _MOST_CELLS * is_high.astype(np.int64)
    for side in (is_high, ~is_high):
        if rows := int(side.sum()):
            parts = max(_cells_for(smaller_side, epsilon), 1 if rows == smaller_side else 2)
            cells[side] += ((rankdata(scores[side]) - 0.5) / rows * parts).astype(np.int64)
    return np.unique(2 * cells + is_flagged, return_inverse=True)[1]


def _cells_for(rows: int, epsilon: float) -> int:
    """Returns into how many cells to divide rows. More cells show more of their order, but each adds its noise."""
    return min(round(0.6 * (rows * min(epsilon, 2.0)) ** (1 / 3)), _MOST_CELLS)


def _nearest_counts(noisy: Integers, *, most: Integers, total: int) -> Integers:
    """Returns counts from 0 to ``most`` that add up to ``total``, or as near to it as they can.

    All noisy counts move by the same amount until they meet a limit, which changes them least in the sum of squares.
    """
    total = min(max(total, 0), int(most.sum()))
    reach = int(np.abs(noisy).max(initial=0)) + int(most.max(initial=0))

    def moved(shift: int) -> Integers:
        return np.clip(noisy + shift, 0, most)

    shifts = range(-reach, reach + 1)
    shift = shifts[bisect_left(shifts, total, key=lambda shift: int(moved(shift).sum()))]
    counts = moved(shift - 1)
    counts[np.flatnonzero(moved(shift) > counts)[: total - int(counts.sum())]] += 1
    return counts
