"""A second, looser bound on the delta of a roster with more than two classes.

It lets the learner see whether the victim's flipped label is one of its two candidates. That is valid, but with many
classes it gives away most of the benefit of resampling, so guarantees come from ``multiclass_pool``. This bound
fixes the most flips that the limits of a member or a site can ask for (``looser_rosters``). It also gives the epsilon
of stored rounds under the rule 0.2.0, and of statements up to version 0.5.0. Its numbers must therefore never change.

A roster names s peers, and any p of them answer (``roster_cases``). Then r ~ Bin(s, p/s) of the s requests
get an answer. Peers report only if r is at least h, the roster's minimum number of answers. The reports are then r
draws from the *pool* of p answering members, for which ``multiclass`` proves, with q = f/(K-1),

    delta_{r,p}(eps) <= (1-f+q) E_n E_N [ D(n, N) ],   n ~ Bin(p-1, 2q),   N ~ Bin(r, (n+1)/p),

D(n, N) being the divergence of T ~ Bin(N, M/(n+1)), M = Bin(n, 1/2) + the victim's bit, wrong with probability
q/(1-f+q). The guarantee is the largest over p of sum_{r>=h} P(r) delta_{r,p}(eps). Each term is a proven upper bound,
so the maximum is one too. With late members, the only pool is p = h, and the sum is over all r.

An agreed pool has p = h..s members, and only they report. So N ~ Bin(p, (n+1)/s), without a minimum.

With t colluders, one of them asked the victim, which costs the local delta, or at most 2t members
are known, and n ~ Bin(p-2t-1, 2q) of the others. ``roster_colluders`` has the numbers for an agreed pool.

D depends on s, f and K only through the probability that the victim's bit is wrong, so the distributions given this bit
are cached. Four facts make D cheap to bound:

- D grows with N: leaving reports out is post-processing. It falls with n: revealing the reports of one of n + 1 others
  leaves at most N reports from n + 1 members. So n and N are grouped into cells, and D is evaluated at the smallest n
  and the largest N.
- N grows with n, so a cell's N is that of its largest n.
- D(n, N) <= D(n, inf), the divergence of M itself, as in a shuffle. This bound is used for an N far above n + 1, and
  for all N where n is in the thousands.
- Over pools p0 .. p1 together: r grows with p (take p1), the share (n+1)/p falls (take p0), and n grows with p, which
  is harmless once D's mean at n is replaced by the largest at n or above (take p0). The range of pool sizes with the
  largest bound is split in half, until that bound meets the target or the range has one size.

Added to delta: ``TAIL`` for each side of each window, and ``SUMS`` for rounding in differences of cumulative
probabilities.
"""

import math
from collections.abc import Iterator
from typing import Protocol

import numpy as np

from p2p_labeldp.accounting.added_delta import added_delta
from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions import binomial
from p2p_labeldp.accounting.distributions.binomial import Floats, half_width, log_factorials, log_pmf, pmf
from p2p_labeldp.accounting.distributions.bit_draws import LARGEST_N, TAIL, BitSums, bit_sums, grid
from p2p_labeldp.accounting.distributions.block_divergences import Ints
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING, coefficients
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.roster_cases import Case

SUMS = 1e-14
REPORT_CELLS = 16
LARGEST_EXPONENT = 600.0  # keeps exp() within the range of a double

_bit_sums = array_cache(megabytes=128)(bit_sums)


class PooledRoster(Protocol):
    """What this bound needs of ``multiclass_rosters.ClassRoster``, which explains the names."""

    size: int
    holding: int
    num_classes: int
    case: Case
    members: int
    least: int
    known: int


class LooserBounds:
    """Bounds on one roster's delta by the number of members that answer, at a fixed flip probability and epsilon."""

    def __init__(self, roster: PooledRoster, flip_probability: float, epsilon: float) -> None:
        self._roster = roster
        classes = Classes(cluster_size=roster.size, num_classes=roster.num_classes, flip_probability=flip_probability)
        self.local = classes.local_delta(epsilon)
        self.added = added_delta(
            roster.size, roster.holding, flip_probability, epsilon, roster.num_classes, case=roster.case
        )
        self._hiding = min(1.0, 2 * classes.other)
        self._mass, self._wrong, self._epsilon = classes.pair_mass, classes.pair_flip, epsilon
        self._divergences: dict[int, tuple[Floats, float]] = {}
        self._tables: dict[tuple[int, int], tuple[Ints, Floats, Floats]] = {}

    def bound(self, first: int, last: int) -> float:
        """Returns a bound on delta that holds if between ``first`` and ``last`` members answer.

        No peer reports if too few requests are answered. So the bound is at most the delta of randomized response
        alone, times the probability that enough requests are answered.
        """
        if self._roster.case is Case.POOL:  # each member of the pool selects among all members
            reports, selectable = [(last, 1.0)], self._roster.members
        else:
            reports, selectable = list(self._reports(last)), first
        enough_answers = math.fsum(weight for _, weight in reports) + TAIL
        if enough_answers * self.local <= 2 * TAIL:
            return enough_answers * self.local
        least, most = (max(1, pool - self._roster.known) - 1 for pool in (first, last))
        low, high, weights = self._fair_bit_cells(least, most)
        by_cell = self._means(low, np.minimum(1.0, (high + 1) / selectable), reports)
        if first < last:
            by_cell = np.maximum.accumulate(by_cell[::-1])[::-1]
        delta = self._mass * float(by_cell @ weights) * (1 + ROUNDING) + 6 * TAIL + SUMS * self.local
        return min(delta, enough_answers * self.local)

    def _reports(self, pool: int) -> Iterator[tuple[int, float]]:
        """Groups the possible numbers of reports into intervals, and yields (upper end, probability) for each.

        If ``pool`` of s members answer, the number of reports is Bin(s, pool/s). The intervals run from the roster's
        minimum number of answers to where the upper tail is negligible. With late members there is no minimum: the
        first interval has all numbers that are four standard deviations below the mean, or more.
        """
        size, least = self._roster.size, self._roster.holding
        variance, late = pool * (1 - pool / size), self._roster.case is Case.LATE
        if late:
            least = max(1, math.floor(pool - 4 * math.sqrt(variance)))
        most = min(size, max(least, math.ceil(pool + half_width(variance, TAIL))))
        distribution = pmf(size, pool / size, least, most)
        if late:
            distribution[0] += max(0.0, 1 - distribution.sum())
        width = -(-distribution.size // REPORT_CELLS)
        for start in range(0, distribution.size, width):
            weight = float(distribution[start : start + width].sum())
            if weight > 0:
                yield least + min(start + width, distribution.size) - 1, weight

    def _fair_bit_cells(self, least: int, most: int) -> tuple[Ints, Ints, Floats]:
        """Groups the number of members that output a fair bit into intervals; returns starts, ends and probabilities.

        A fair bit is a uniform choice between the victim's two possible labels. A member outputs one with probability
        2q, where q is the probability of flipping to a given class. The probabilities are those of Bin(least, 2q), and
        the intervals extend to the upper tail of Bin(most, 2q).
        """
        spread = self._hiding * (1 - self._hiding)
        bottom = max(0, math.floor(least * self._hiding - half_width(least * spread, TAIL)))
        top = min(most, math.ceil(most * self._hiding + half_width(most * spread, TAIL)))
        points = grid()
        index = int(np.searchsorted(points, bottom, side="right")) - 1
        starts = points[index : int(np.searchsorted(points, top, side="right"))]
        ends = np.minimum(points[index + 1 : index + 1 + starts.size] - 1, top)
        distribution = np.zeros(int(ends[-1]) - int(starts[0]) + 1)
        reach = min(least, int(ends[-1]))
        distribution[: reach - int(starts[0]) + 1] = pmf(least, self._hiding, int(starts[0]), reach)
        return starts, ends, np.add.reduceat(distribution, starts - starts[0])

    def _means(self, low: Ints, shares: Floats, reports: list[tuple[int, float]]) -> Floats:
        """Returns the expected hockey-stick divergence if n members output a fair bit, for each n in ``low``.

        Of r reports, Bin(r, share) come from these members or the victim. The expectation over this number is summed
        over the (r, weight) pairs in ``reports``.
        """
        tops, values, unlimited = self._table(low)
        means = unlimited * math.fsum(weight for _, weight in reports)
        exact = len(tops)
        if exact:
            below, total = _cumulated(reports, shares[:exact], tops)
            within = np.maximum(np.diff(below, axis=1, prepend=0.0), 0.0)
            above = np.maximum(total - below[:, -1], 0.0)
            means[:exact] = (within * values).sum(axis=1) + above * unlimited[:exact]
        return means

    def _table(self, low: Ints) -> tuple[Ints, Floats, Floats]:
        """Returns tables of the hockey-stick divergence, with a row for each number n of fair bits in ``low``.

        The arrays are: numbers of reports, the divergences at these numbers, and the divergence for unlimited reports.
        The first two have rows only for n <= ``LARGEST_N``. Short rows repeat their last entry.
        """
        key = (int(low[0]), int(low[-1]))
        if key not in self._tables:
            for n in low.tolist():
                if n not in self._divergences:
                    self._divergences[n] = _divergences(_bit_sums(n), self._wrong, self._epsilon)
            rows = [(_bit_sums(n).tops, self._divergences[n][0]) for n in low[low <= LARGEST_N].tolist()]
            tops = np.empty((len(rows), max((row.size for row, _ in rows), default=0)), dtype=np.int64)
            values = np.empty(tops.shape)
            for index, (row, divergences) in enumerate(rows):
                tops[index, : row.size], tops[index, row.size :] = row, row[-1]
                values[index, : row.size], values[index, row.size :] = divergences, divergences[-1]
            unlimited = np.array([self._divergences[n][1] for n in low.tolist()])
            self._tables[key] = tops, values, unlimited
        return self._tables[key]


def _cumulated(reports: list[tuple[int, float]], shares: Floats, tops: Ints) -> tuple[Floats, float]:
    """Returns P(N <= top) for each of ``tops``, and the total weight.

    N is a mixture of Bin(r, share) over the (r, weight) pairs in ``reports``.
    """
    summed, total = np.zeros(tops.shape), 0.0
    sure = shares >= 1  # then every report comes from these members
    inner = np.where(sure, 0.5, shares)
    longest = LARGEST_EXPONENT / -float(np.log1p(-inner).min())
    while reports:
        part = [(r, weight) for r, weight in reports if reports[-1][0] - r <= longest]
        reports = reports[: len(reports) - len(part)]
        r, weights = (np.array(column) for column in zip(*part, strict=True))
        counts = np.arange(min(int(tops.max()), int(r[-1])) + 1)
        cumulated = np.cumsum(_mixture(r, weights, inner, counts), axis=1)
        cumulated[sure] = (weights * (r <= counts[:, None])).sum(axis=1)
        summed += np.take_along_axis(cumulated, np.minimum(tops, counts[-1]), axis=1)
        total += float(weights.sum())
    return summed, total


def _mixture(r: Ints, weights: Floats, shares: Floats, counts: Ints) -> Floats:
    """Returns the sum over r of weight P(Bin(r, share) = count), shape (shares, counts); ``r`` ascends.

    P(Bin(r, x) = N) is P(Bin(R, x) = N) times C(r, N)/C(R, N) times (1-x)^(r-R), where R is the largest r. So one
    distribution for each share and a product of two matrices are enough.
    """
    most = int(r[-1])
    if most <= binomial.TABLE:
        logs = log_factorials(most)
        distribution = np.multiply.outer(np.log(shares), counts.astype(np.float64))
        distribution += np.multiply.outer(np.log1p(-shares), (most - counts).astype(np.float64))
        distribution += logs[most] - logs[counts] - logs[most - counts]
    else:
        distribution = log_pmf(most, shares[:, None], counts)
    fewer = (most - r)[:, None]
    factors = np.maximum(1 - fewer / (most - counts[:-1]), 0.0)  # the first N multiply to C(r, N)/C(R, N)
    ways = np.cumprod(np.concatenate((np.ones((r.size, 1)), factors), axis=1), axis=1)
    mixed: Floats = np.exp(distribution) * (
        np.exp(np.multiply.outer(np.log1p(-shares), r - most)) @ (weights[:, None] * ways)
    )
    return mixed


def _divergences(tables: BitSums, wrong: float, epsilon: float) -> tuple[Floats, float]:
    """Returns the hockey-stick divergence for each number of reports in ``tables.tops``, and for unlimited reports."""
    unlimited = float(_divergence(*tables.sums, wrong, epsilon))
    if not tables.tops.size:
        return np.zeros(0), unlimited
    return np.minimum(_divergence(*tables.reported, wrong, epsilon), unlimited), unlimited


def _divergence(zero: Floats, one: Floats, wrong: float, epsilon: float) -> Floats:
    """Hockey-stick divergence of the mixtures (1 - wrong, wrong) and (wrong, 1 - wrong) of ``zero`` and ``one``."""
    keep, lose = coefficients(wrong, epsilon)
    excess = keep * zero
    excess -= lose * one
    summed: Floats = np.maximum(excess, 0.0, out=excess).sum(axis=-1)
    return summed
