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
from typing import NamedTuple

import numpy as np

from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions.binomial import Floats, half_width, likely_range, pmf
from p2p_labeldp.accounting.distributions.bit_draws import TAIL, grid, sorted_draws
from p2p_labeldp.accounting.distributions.block_divergences import Ints
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT, factor_of

_LAST_CELL_PROBABILITY = 1e-11  # the largest n with this probability together share a cell; that halves the time
_MAX_DRAWS_PER_MEMBER = 32  # with more selections for each member, N is beyond the tables, and counts as unlimited
_SUBTRACTION_ERROR = 1e-15  # absolute error of a difference of two probabilities
_STEP_ERROR = 2e-13  # relative error that ``_binomials`` can add with each further count of a window
_TINY = 1e-300  # replaces a divisor of 0, where no step in that direction is possible
_OMITTED_MASS = 9 * TAIL  # both tails of n, j and N, the improbable sums of bits under U and V, and the smallest terms


class PoolBound:
    """Bounds on the delta of some pools, for one number of classes, flip probability and epsilon.

    The table of the mean over j depends only on the size of the pool, and the table of the probabilities of N only on
    the number of selections. Both have a row for each cell and a column for each N, and both are kept, because the
    search of a roster asks for many combinations of the two. What does not depend on epsilon is kept beyond this
    object, for the next point of a profile or a search.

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
        self._cells = _group_into_cells(pools, self._fair)
        self._selectable = selectable
        self._by_pool: dict[int, Floats] = {}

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
        total = float(np.vdot(self._by_pool[pool], _draw_probabilities(self._cells, selections, self._selectable)))
        return min(self.local, total * (1 + ROUNDING) + _OMITTED_MASS)

    @cached_property
    def _terms(self) -> _Terms:
        ratio = self._keep / self._lose * (1 + ROUNDING) if self._lose else math.inf
        of_cells = [sorted_draws(n).below(ratio) for n in self._cells.low]
        column, with_a, with_b, least = np.concatenate(of_cells, axis=1)
        excess = self._keep * with_a - self._lose * with_b
        kept = np.flatnonzero(excess > least)
        cell = np.repeat(np.arange(len(of_cells)), [entries.shape[1] for entries in of_cells]).take(kept)
        excess = excess.take(kept)
        cost = self._doubt * (with_a + with_b).take(kept) / (self._cells.high + 1).take(cell)
        with np.errstate(all="ignore"):  # j costs nothing at epsilon 0, or without flips
            last = np.minimum(excess / cost, 2.0**62).astype(np.int64)
        columns = int(_unlimited_columns(self._cells.low).max()) + 1
        return _Terms(cell, cell * columns + column.take(kept).astype(np.int64), columns, excess, cost, last)

    def _divergences(self, pool: int) -> Floats:
        """Returns the table of the sum over t, averaged over j and multiplied by the probability of the cell.

        Let a term be positive up to j = k. Its mean is its value at k times P(j <= k), plus its cost times the mean of
        (k - j)_+. So two cumulative sums for each cell give the means of all its terms.
        """
        terms = self._terms
        of_cell, before, at_most, short_by = _hiding_members(self._cells, pool - 1, self._fair, self._third)
        cells, width = at_most.shape
        before = before.take(terms.cell)
        column = np.clip(terms.last - before, 0, width - 1)
        index = terms.cell * width + column
        means = np.maximum(terms.excess - terms.cost * (before + column), 0.0) * at_most.take(index)
        means += terms.cost * short_by.take(index)
        table = np.bincount(terms.place, means, cells * terms.columns).reshape(cells, -1)
        weighted: Floats = table * of_cell[:, None]
        return weighted


class _FairBitCells(NamedTuple):
    """Groups of the values of n: the smallest of each cell, and the largest of the last one."""

    low: tuple[int, ...]
    top: int

    @property
    def high(self) -> Ints:
        """The largest n of each cell."""
        return np.array([*(low - 1 for low in self.low[1:]), self.top])


@array_cache(megabytes=16, size_of=lambda arrays: sum(array.nbytes for array in arrays))
def _hiding_members(
    cells: _FairBitCells, others: int, fair: float, third: float
) -> tuple[Floats, Ints, Floats, Floats]:
    """Returns the distributions of n and j among the ``others``, each with a row for each cell.

    They are the probability of the cell; a value of k below all likely j; and from this k on, P(j <= k) and the mean of
    (k - j)_+.
    """
    bottom = cells.low[0]
    reach = min(others, cells.top)
    of_n = np.zeros(cells.top - bottom + 1)
    of_n[: reach - bottom + 1] = pmf(others, fair, bottom, reach)
    trials = np.maximum(others - cells.high, 0)
    start, of_j = _binomials(trials, np.full(trials.size, third))
    at_most, short_by = np.zeros((2, trials.size, of_j.shape[1] + 1))
    np.cumsum(of_j, axis=1, out=at_most[:, 1:])
    np.cumsum(at_most[:, :-1], axis=1, out=short_by[:, 1:])
    return np.add.reduceat(of_n, np.array(cells.low) - bottom), start - 1, at_most, short_by


@array_cache(megabytes=8)
def _draw_probabilities(cells: _FairBitCells, selections: int | None, selectable: int) -> Floats:
    """Returns the table of the probability that N is rounded up to the number of draws of each column."""
    unlimited = _unlimited_columns(cells.low)
    table = np.zeros((unlimited.size, unlimited.max() + 1))
    tabulated = np.count_nonzero(unlimited)
    if selections is None or selections > _MAX_DRAWS_PER_MEMBER * selectable or not tabulated:
        table[np.arange(unlimited.size), unlimited] = 1.0
        return table
    table[tabulated:, 0] = 1.0  # the cells with the most fair bits have only the column of unlimited draws
    fractions = (cells.high[:tabulated] + 1) / selectable
    start, probabilities = _binomials(np.full(tabulated, selections), fractions)
    places = _places_of_draws(cells.low)
    draws = (start[:, None] + np.arange(probabilities.shape[1])).clip(0, places.shape[1] - 1)
    place = places.take(draws + np.arange(0, places.size, places.shape[1])[:, None])
    return table + np.bincount(place.ravel(), probabilities.ravel(), table.size).reshape(table.shape)


@array_cache(megabytes=1)
def _unlimited_columns(low: tuple[int, ...]) -> Ints:
    """Returns for each cell the column of unlimited draws, which follows the columns of its tabulated N."""
    return np.array([sorted_draws(n).tops.size for n in low])


@array_cache(megabytes=8)
def _places_of_draws(low: tuple[int, ...]) -> Ints:
    """Returns for each cell with tables and each N the index in a flattened table. The last N is beyond all tables."""
    tops = [draws.tops for draws in map(sorted_draws, low) if draws.tops.size]
    counts = np.arange(tops[-1][-1] + 2)
    columns = _unlimited_columns(low).max() + 1
    return np.array([cell * columns + np.searchsorted(of_cell, counts) for cell, of_cell in enumerate(tops)])


@dataclass(frozen=True, slots=True)
class _Terms:
    """The terms of the sum that can be positive. Each is ``excess`` - ``cost`` j, and positive up to j = ``last``.

    ``cell`` is a term's row in the tables, and ``place`` its index in a flattened table of so many ``columns``.
    """

    cell: Ints
    place: Ints
    columns: int
    excess: Floats
    cost: Floats
    last: Ints


def _group_into_cells(pools: tuple[int, int], fair: float) -> _FairBitCells:
    """Groups the values of n that are likely in any of the pools."""
    bottom = likely_range(pools[0] - 1, fair, TAIL)[0]
    top = likely_range(pools[1] - 1, fair, TAIL)[1]
    points = grid()
    first, end = np.searchsorted(points, (bottom, top), side="right")
    low = points[first - 1 : end]
    from_here = np.cumsum(pmf(pools[1] - 1, fair, int(low[0]), top)[::-1])[::-1][low - low[0]]
    low = low[: np.count_nonzero(from_here > _LAST_CELL_PROBABILITY) + 1]
    return _FairBitCells(tuple(low.tolist()), top)


def _binomials(trials: Ints, fractions: Floats) -> tuple[Ints, Floats]:
    """Returns the distributions Bin(trials, fraction) without their tails: the first count and the row of each.

    The rows are built from the ratios of neighbouring probabilities, so the number of trials costs neither time nor
    digits. They begin at the most likely count and go outward, so no product overflows. These counts share a column,
    which can make a first count negative. Each row is scaled to a sum of 1, which can only raise its probabilities, and
    then by an allowance for rounding.
    """
    margin = math.ceil(half_width(float((trials * fractions * (1 - fractions)).max()), TAIL)) + 1
    mode = np.minimum(np.floor((trials + 1) * fractions), trials)
    rest = trials - mode
    down, up = (np.arange(1.0, min(margin, side.max()) + 1) for side in (mode, rest))
    hit, miss = fractions[:, None], 1 - fractions[:, None]
    rows = np.ones((trials.size, down.size + 1 + up.size))
    for out, steps, left, passed, odds in (
        (rows[:, : down.size][:, ::-1], down, mode, rest, miss / np.maximum(hit, _TINY)),
        (rows[:, down.size + 1 :], up, rest, mode, hit / np.maximum(miss, _TINY)),
    ):
        np.cumprod(np.maximum(left[:, None] + 1 - steps, 0.0) / (passed[:, None] + steps) * odds, axis=1, out=out)
    rows *= (1 + _STEP_ERROR * rows.shape[1]) / rows.sum(axis=1, keepdims=True)
    return mode.astype(np.int64) - down.size, rows
