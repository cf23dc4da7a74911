"""Upper bound on the delta of one pool with more than two classes. docs/reference/proof.md has its proof.

With K classes and the flip probability f, a member outputs each class other than its true label with probability
q = f/(K-1). That is the same as drawing a uniform label with probability Kq, and otherwise keeping the true one. The
members that draw a uniform label hide the victim, whose true label is a or b, in two ways:

- n of them draw a or b. We call these labels *fair bits*. They make it uncertain how many flipped labels are a.
- j of them draw a third class. They make it uncertain whether the victim's flipped label is a or b at all.

Take a pool of p members, from which r peers report if they select one of its members among s. Then

    delta(eps) <= E sum_t [ (1 - f - e^eps q) U(t) - (e^eps (1-f) - q) V(t) - (e^eps - 1) q j/(n+1) (U(t) + V(t)) ]_+

    n ~ Bin(p - 1, 2q),    j ~ Bin(p - 1 - n, (K-2) q/(1 - 2q)),    N ~ Bin(r, (n+1)/s).

U and V are the distributions of the number of a's in N draws from the n fair bits and one more label, which is a for U
and b for V (``bit_draws``). With j = 0 this is the bound of ``multiclass``, so it is never larger than that one.

**Large counts are grouped.** The sum over t is a divergence of U and V, which no processing of the draws can raise. So
it grows with N, and it falls with n as long as j/(n+1) is fixed. It also falls with j/(n+1). For a *cell* of several n,
U and V are therefore those of its smallest n. Its largest n gives the distributions of j and N, and the divisor n + 1.
N is rounded up to the next number that the tables have, and beyond the last one the learner sees the bits themselves.

**Rounding.** The relative error of the tables is below ``ROUNDING``. The terms for U and V can nearly cancel, so the
allowance for this error is put into their weights, and not only into the result. All later steps add positive numbers.
"""

import math
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats, half_width, likely_range, pmf
from p2p_labeldp.accounting.distributions.bit_draws import TAIL, BitSums, bit_sums, grid
from p2p_labeldp.accounting.distributions.block_divergences import Ints
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT, factor_of

_LAST_CELL_PROBABILITY = (
    1e-11  # the largest n, which have this probability together, share a cell; they would take half of the time
)
_MAX_DRAWS_PER_MEMBER = 32  # with more selections for each member, N is beyond the tables, and counts as unlimited
_SUBTRACTION_ERROR = 1e-15  # absolute error of a difference of two probabilities
_STEP_ERROR = 2e-13  # relative error that ``_binomials`` can add with each further count of a window
_OMITTED_MASS = 9 * TAIL  # both tails of n, j and N, the improbable sums of bits under U and V, and the smallest terms


class PoolBound:
    """Bounds on the delta of some pools, for one number of classes, flip probability and epsilon.

    The table of the mean over j depends only on the size of the pool, and the table of the probabilities of N only on
    the number of selections. Both have a row for each cell and a column for each N, and both are kept, because the
    search of a roster asks for many combinations of the two.

    Args:
        pools: The smallest and the largest p that will be asked for.
        selectable: s, the number of members among which each peer selects; at least the largest p.

    Attributes:
        local: Delta of randomized response alone, which no bound exceeds.
    """

    def __init__(
        self, num_classes: int, flip_probability: float, epsilon: float, *, pools: tuple[int, int], selectable: int
    ) -> None:
        other = flip_probability / (num_classes - 1)
        factor = factor_of(epsilon)
        self.local = max(0.0, 1 - flip_probability - factor * other)
        self._keep = self.local * (1 + ROUNDING) + _SUBTRACTION_ERROR
        self._lose = max(0.0, (factor * (1 - flip_probability - _SUBTRACTION_ERROR) - other) * (1 - ROUNDING))
        self._doubt = math.expm1(min(epsilon, MAX_EXPONENT)) * other * (1 - ROUNDING)
        self._fair = 2 * other
        self._third = min(1.0, (num_classes - 2) * other / (1 - self._fair)) if num_classes > 2 else 0.0
        self._low, self._high = _group_into_cells(pools, self._fair)
        self._selectable = selectable
        self._by_pool: dict[int, Floats] = {}
        self._by_selections: dict[int | None, Floats] = {}

    def delta(self, pool: int, selections: int | None) -> float:
        """Returns an upper bound on delta.

        Args:
            pool: p, the number of members whose flipped labels the learner does not know, including the victim.
            selections: r, the number of peers that select a member. None: a shuffler reports each flipped label once.
        """
        if self.local == 0:
            return 0.0
        if pool not in self._by_pool:
            self._by_pool[pool] = self._divergences(pool)
        if selections not in self._by_selections:
            self._by_selections[selections] = self._draw_probabilities(selections)
        total = float(np.vdot(self._by_pool[pool], self._by_selections[selections]))
        return min(self.local, total * (1 + ROUNDING) + _OMITTED_MASS)

    @cached_property
    def _tables(self) -> list[BitSums]:
        return [bit_sums(n) for n in self._low.tolist()]

    @cached_property
    def _unlimited_columns(self) -> Ints:
        """For each cell, the column of unlimited draws, which follows the columns of its tabulated N."""
        return np.array([tables.tops.size for tables in self._tables])

    @cached_property
    def _terms(self) -> _Terms:
        cells = []
        columns = []
        excesses = []
        sums = []
        for cell, tables in enumerate(self._tables):
            unlimited = tables.sums[0][None], tables.sums[1][None]
            for first, (with_a, with_b) in ((0, tables.reported), (tables.tops.size, unlimited)):
                excess = self._keep * with_a - self._lose * with_b
                kept = excess > TAIL / max(1, excess.shape[1])
                columns.append(first + np.nonzero(kept)[0])
                cells.append(np.full(columns[-1].size, cell))
                excesses.append(excess[kept])
                sums.append(with_a[kept] + with_b[kept])
        cell_of_term = np.concatenate(cells)
        excess = np.concatenate(excesses)
        cost = self._doubt * np.concatenate(sums) / (self._high + 1)[cell_of_term]
        with np.errstate(all="ignore"):  # j costs nothing at epsilon 0, or without flips
            last = np.minimum(excess / cost, 2.0**62).astype(np.int64)
        place = cell_of_term * (self._unlimited_columns.max() + 1) + np.concatenate(columns)
        return _Terms(cell_of_term, place, excess, cost, last)

    def _divergences(self, pool: int) -> Floats:
        """Returns the table of the sum over t, averaged over j and multiplied by the probability of the cell.

        Let a term be positive up to j = k. Its mean is its value at k times P(j <= k), plus its cost times the mean of
        (k - j)_+. So two cumulative sums for each cell give the means of all its terms.
        """
        terms = self._terms
        trials = np.maximum(pool - 1 - self._high, 0)
        start, probabilities = _binomials(trials, np.full(trials.size, self._third))
        width = probabilities.shape[1] + 1  # the first column stands for all k below the start, where a term is 0
        at_most, short_by = np.zeros((2, trials.size, width))
        np.cumsum(probabilities, axis=1, out=at_most[:, 1:])
        np.cumsum(at_most[:, :-1], axis=1, out=short_by[:, 1:])
        before = (start - 1).take(terms.cell)
        column = np.clip(terms.last - before, 0, width - 1)
        index = terms.cell * width + column
        means = np.maximum(terms.excess - terms.cost * (before + column), 0.0) * at_most.take(index)
        means += terms.cost * short_by.take(index)
        table = np.bincount(terms.place, means, trials.size * (self._unlimited_columns.max() + 1)).reshape(
            trials.size, -1
        )
        weighted: Floats = table * self._probabilities_of_cells(pool - 1)[:, None]
        return weighted

    def _probabilities_of_cells(self, others: int) -> Floats:
        bottom, top = int(self._low[0]), int(self._high[-1])
        probabilities = np.zeros(top - bottom + 1)
        reach = min(others, top)
        probabilities[: reach - bottom + 1] = pmf(others, self._fair, bottom, reach)
        return np.add.reduceat(probabilities, self._low - bottom)

    def _draw_probabilities(self, selections: int | None) -> Floats:
        """Returns the table of the probability that N is rounded up to the number of draws of each column."""
        unlimited = self._unlimited_columns
        table = np.zeros((unlimited.size, unlimited.max() + 1))
        tabulated = np.count_nonzero(unlimited)
        if selections is None or selections > _MAX_DRAWS_PER_MEMBER * self._selectable or not tabulated:
            table[np.arange(unlimited.size), unlimited] = 1.0
            return table
        table[tabulated:, 0] = 1.0  # the cells with the most fair bits have only the column of unlimited draws
        fractions = (self._high[:tabulated] + 1) / self._selectable
        start, probabilities = _binomials(np.full(tabulated, selections), fractions)
        places = self._places_of_draws
        draws = np.minimum(start[:, None] + np.arange(probabilities.shape[1]), places.shape[1] - 1)
        place = np.take_along_axis(places, draws, axis=1)
        return table + np.bincount(place.ravel(), probabilities.ravel(), table.size).reshape(table.shape)

    @cached_property
    def _places_of_draws(self) -> Ints:
        """For each cell with tables and each N, the index in a flattened table. The last N is beyond all tables."""
        tops = [tables.tops for tables in self._tables if tables.tops.size]
        draws = np.arange(tops[-1][-1] + 2)
        columns = self._unlimited_columns.max() + 1
        return np.array(
            [cell * columns + np.searchsorted(tops_of_cell, draws) for cell, tops_of_cell in enumerate(tops)]
        )


@dataclass(frozen=True, slots=True)
class _Terms:
    """The terms of the sum that can be positive. Each is ``excess`` - ``cost`` j, and positive up to j = ``last``.

    ``cell`` is a term's row in the tables, and ``place`` its index in a flattened table.
    """

    cell: Ints
    place: Ints
    excess: Floats
    cost: Floats
    last: Ints


def _group_into_cells(pools: tuple[int, int], fair: float) -> tuple[Ints, Ints]:
    """Groups the values of n that are likely in any of the pools. Returns the smallest and largest n of each cell."""
    bottom = likely_range(pools[0] - 1, fair, TAIL)[0]
    top = likely_range(pools[1] - 1, fair, TAIL)[1]
    points = grid()
    first, end = np.searchsorted(points, (bottom, top), side="right")
    low = points[first - 1 : end]
    from_here = np.cumsum(pmf(pools[1] - 1, fair, int(low[0]), top)[::-1])[::-1][low - low[0]]
    low = low[: np.count_nonzero(from_here > _LAST_CELL_PROBABILITY) + 1]
    return low, np.append(low[1:] - 1, top)


def _binomials(trials: Ints, fractions: Floats) -> tuple[Ints, Floats]:
    """Returns the distributions Bin(trials, fraction) without their tails: the first count and the row of each.

    The rows are built from the ratios of neighbouring probabilities, so the number of trials costs neither time nor
    digits. Each is scaled to a sum of 1, which can only raise its probabilities, and then by an allowance for rounding.
    """
    mean = trials * fractions
    margin = half_width(float((mean * (1 - fractions)).max()), TAIL)
    start = np.where(fractions < 1, np.maximum(0, np.floor(mean - margin)), trials).astype(np.int64)
    steps = np.arange((np.minimum(trials, np.ceil(mean + margin)) - start).max())
    rows = np.ones((trials.size, steps.size + 1))  # first the ratios, then their logarithms, then the probabilities
    ratios = np.maximum((trials - start).astype(np.float64)[:, None] - steps, 0.0, out=rows[:, 1:])
    ratios /= (start + 1.0)[:, None] + steps
    ratios *= (fractions / np.where(fractions < 1, 1 - fractions, 1.0))[:, None]
    possible = rows > 0  # a count above the number of trials is not; the logarithm of 0 would be slow
    np.cumsum(np.log(rows, out=rows, where=possible), axis=1, out=rows)
    rows -= rows.max(axis=1, keepdims=True)
    np.exp(rows, out=rows)
    rows *= possible
    rows *= (1 + _STEP_ERROR * rows.shape[1]) / rows.sum(axis=1, keepdims=True)
    return start, rows
