"""Branch and bound search for the worst-case true labels, in clusters too large to evaluate every case.

A cluster has p members, flip probability f and r reports. A case is given by its *label count* k: the number of members
other than the victim that have true label 1.

Consider a block of label counts k = low .. high. Throughout the block, ``low`` other members have label one and
p - 1 - high have label zero. The labels of the remaining w = high - low depend on k. **Bound.** For every k of the
block

    delta_k(eps; r, p) <= E_{rho, N} [ delta_low(eps; N, p - rho) ],   rho ~ Bin(w, 1 - 2f),  N ~ Bin(r, (p - rho)/p),

where the pool on the right has ``low`` ones, p - 1 - high zeros, and w - rho members that output a fair bit.

*Proof.* Randomized response outputs a fair bit with probability 2f, and otherwise the true label. Let the learner also
see which of the w members output their true label (rho of them), these labels, and which of the r reports are theirs.
More information never lowers a hockey-stick divergence. None of it depends on the victim's label, and given it, the N
other reports are independent draws from the pool of p - rho whose histogram the right side describes; their number of
ones is sufficient.

The right side grows with rho (reveal one more member) and with N (leaving reports out is post-processing). So it is at
most its value at rho_max and N_max plus the probability of exceeding either, for which Bernstein's inequality is used.
A block whose bound is no worse than the worst value found so far is done. Other blocks are split, and a block of one
count is evaluated exactly.

For a permutation only rho is random: delta_k(eps; p) <= E_rho [ delta_low(eps; p - rho) ].

Where f is near 1/2 few members output their true label, rho is usually far below rho_max, and all counts are nearly
alike. There the expectation over rho is bounded cell by cell (``cells``): rho in (x, y] counts as y, with its
probability.

Let T be the number of reports with label 1, and P0 and P1 its distributions if the victim's label is 0 or 1. By
symmetry, the divergence of P0 from P1 over all k also covers the reverse direction (see ``cluster``). The worst count
is usually near 0 or p - 1, so blocks grow in proportion to their distance from these ends. About fifty distributions
then cover a million counts. The block with the largest bound is split next.

A ``Mixture`` describes the pool on the right side of the bound, by its numbers of ones, zeros, fair bits and reports.
The argument ``tail`` is the probability that may be cut off each end of a binomial distribution; what is cut off is
added to delta. ``walk`` yields the probabilities of T, multiplied by e^(2 LOG_SCALE) to avoid underflow.
"""

import heapq
import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import LOG_SCALE, Floats, likely_range, pmf
from p2p_labeldp.accounting.distributions.lower_tail import Mixture, TailBlock, walk
from p2p_labeldp.accounting.distributions.reported_ones import coefficients, given_label

TIE = 1e-9  # relative difference below which two counts are treated as tied
BUDGET = 350  # distributions to evaluate; after that, the largest remaining bound is returned
MAX_CELLS = 12  # most mixtures in one ``BoundedRange``


@dataclass(frozen=True, slots=True, kw_only=True)
class BoundedRange:
    """Upper bound on delta that holds for a whole range of numbers of members with true label 1.

    ``cells`` has (weight, mixture) pairs. The bound is the weighted sum of the mixtures' deltas plus ``exceeded``, the
    probability of the cases that no mixture covers.
    """

    cells: tuple[tuple[float, Mixture], ...]
    exceeded: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Cluster:
    """A cluster of ``pool`` members that can answer, with ``reports`` reports drawn from their flipped labels.

    If ``reports`` is None, the learner sees a random permutation of the flipped labels.
    """

    pool: int
    reports: int | None
    flip_probability: float

    def block(self, low: int, high: int, tail: float) -> tuple[Mixture, float]:
        """Bounds delta for all data sets in which ``low`` to ``high`` members besides the victim have label 1.

        Returns a ``Mixture`` and a probability. The bound is the mixture's delta plus this probability, which is 0 if
        ``low`` equals ``high``.
        """
        width = high - low
        revealed = likely_range(width, 1 - 2 * self.flip_probability, tail)[1]
        return self._mixture(low, high, revealed, tail), (2 * tail if width else 0.0)

    def cells(self, low: int, high: int, tail: float) -> BoundedRange:
        """Returns a bound on delta for the same data sets as ``block``, but tighter and more costly.

        Both bounds reveal the labels of a random number of members to the learner. ``block`` assumes an upper quantile
        of this number. This method averages over intervals of it, with one ``Mixture`` for each.
        """
        width = high - low
        truthful = 1 - 2 * self.flip_probability
        parts = _split_into_cells(width, truthful, likely_range(width, truthful, tail)[1])
        cells = tuple((probability, self._mixture(low, high, revealed, tail)) for revealed, probability in parts)
        return BoundedRange(cells=cells, exceeded=2 * tail if width else 0.0)

    def _mixture(self, low: int, high: int, revealed: int, tail: float) -> Mixture:
        left = self.pool - revealed
        return Mixture(
            ones=low,
            zeros=self.pool - 1 - high,
            uniform=high - low - revealed,
            reports=None if self.reports is None else likely_range(self.reports, left / self.pool, tail)[1],
            flip_probability=self.flip_probability,
        )


def _split_into_cells(width: int, truthful: float, most: int) -> list[tuple[int, float]]:
    """Splits the values 0 .. ``most`` of a Bin(width, truthful) variable into intervals, called cells.

    Returns (upper end, probability rounded up) for each interval, in ascending order. Each split is placed where it
    lowers the expected upper end most. Splitting continues while it lowers the product of the expected upper end and
    the number of intervals.
    """
    distribution = pmf(width, truthful, 0, most)
    below = np.concatenate(([0.0], np.cumsum(distribution)))
    ends = [most]
    mean = float(most)
    while len(ends) < min(MAX_CELLS, most + 1):
        start = 0
        gains = np.zeros(most + 1)
        for end in ends:  # after a split at x, values from ``start`` to x count as x instead of ``end``
            x = np.arange(start, end)
            gains[start:end] = (below[start + 1 : end + 1] - below[start]) * (end - x)
            start = end + 1
        best = int(np.argmax(gains))
        lowered = mean - float(gains[best])
        if lowered * (len(ends) + 1) >= mean * len(ends):
            break
        mean = lowered
        ends = sorted([*ends, best])
    starts = [0, *(end + 1 for end in ends[:-1])]
    return [
        (end, float(distribution[start : end + 1].sum()) * (1 + 1e-9)) for start, end in zip(starts, ends, strict=True)
    ]


@dataclass(frozen=True, slots=True, kw_only=True)
class Worst:
    """Result of ``worst_count``: the largest epsilon or delta over all true labels.

    ``first`` and ``last`` are the smallest and the largest number of other members with label 1 found to attain it.
    """

    value: float
    first: int
    last: int


def worst_count(
    pool: int,
    evaluate: Callable[[int, int, bool, float], tuple[float, int]],
    tolerance: Callable[[float], float],
    budget: int = BUDGET,
) -> Worst:
    """Maximises ``evaluate`` over the count k = 0 .. pool - 1 of other members with label 1, by branch and bound.

    The result is an upper bound. It is within the tolerance of the maximum, unless the budget runs out first.

    Args:
        pool: Number of members that can answer, p.
        evaluate: ``evaluate(low, high, fine, floor)`` returns a bound for the counts low .. high, and its cost. The
            bound is exact for a single count and may be raised to ``floor``. ``fine`` asks for a tighter, costlier
            bound.
        tolerance: Takes the largest exact value found so far, and returns by how much the result may exceed it.
        budget: Total cost after which no further block is refined.
    """
    overall_bound, spent = evaluate(0, pool - 1, False, 0.0)
    if overall_bound <= tolerance(0.0):  # no loss: reports are pure noise, or delta exceeds total variation
        return Worst(value=overall_bound, first=0, last=pool - 1)
    exact: dict[int, float] = {}

    def single(k: int) -> float:
        nonlocal spent
        if k not in exact:
            exact[k], cost = evaluate(k, k, False, 0.0)
            spent += cost
        return exact[k]

    _climb(single, pool)
    best = max(exact.values())
    pending: list[tuple[float, int, int, bool]] = []  # a heap: (-bound, low, high, fine)

    def bound(low: int, high: int, fine: bool, at_most: float) -> None:
        nonlocal best, spent
        if low == high:
            best = max(best, single(low))
            return
        value, cost = evaluate(low, high, fine, best)
        spent += cost
        heapq.heappush(pending, (-min(value, at_most), low, high, fine))

    for low, high in _partition(pool):
        bound(low, high, False, overall_bound)
    while pending and -pending[0][0] > best + tolerance(best) and spent < budget:
        largest, low, high, fine = heapq.heappop(pending)
        if not fine:
            bound(low, high, True, -largest)
            continue
        cut = (high - low + 1) / 3
        edges = sorted({low, low + round(cut), low + round(2 * cut), high + 1})
        for first, after in pairwise(edges):
            bound(first, after - 1, fine, -largest)
    attained = [k for k, value in exact.items() if value >= best * (1 - TIE)]
    open_bound = -pending[0][0] if pending else 0.0
    return Worst(value=max(best, open_bound), first=min(attained), last=max(attained))


def _partition(pool: int) -> Iterator[tuple[int, int]]:
    """Splits 0 .. pool - 1 into ranges (low, high) that widen in proportion to their distance from the nearer end."""
    low = 0
    high = pool - 1
    width = 1
    while low <= high:
        end = min(low + width - 1, high)
        yield low, end
        start = max(high - width + 1, end + 1)
        if start <= high:
            yield start, high
        low, high = end + 1, start - 1
        width = max(width + 1, width * 8 // 5)


def _climb(single: Callable[[int], float], pool: int) -> None:
    """Evaluates ``single`` on the way to a local maximum, by hill climbing from 0 and from ``pool`` - 1."""
    _climb_from_zero(single, pool)
    _climb_from_zero(lambda k: single(pool - 1 - k), pool)


def _climb_from_zero(value: Callable[[int], float], pool: int) -> None:
    steps = [0]
    while len(steps) < 2 or value(steps[-1]) > value(steps[-2]):
        step = max(steps[-1] + 1, steps[-1] * 8 // 5)
        if step >= pool // 2:
            break
        steps.append(step)
    low = steps[-3] if len(steps) > 2 else 0
    high = steps[-1]
    while high - low > 2:
        third = (high - low) // 3
        left = low + third
        right = high - third
        if value(left) >= value(right):
            high = right
        else:
            low = left
    for k in range(low, high + 1):
        value(k)


def epsilon_of_cells(block: BoundedRange, delta: float, tail: float, floor: float) -> float:
    """Returns the smallest eps >= ``floor`` at which the block's bound is at most ``delta``, rounded up.

    With y = e^eps, the delta of each mixture in the block is max over c of P0(T <= c) - y P1(T <= c), a convex,
    piecewise linear function of y. So is their weighted sum, and Newton's method from the left ends at its root. For
    eps above the floor, the best c has a likelihood ratio of at least e^floor, so larger c are skipped.
    """
    minimum_ratio = math.exp(floor)
    allowed = delta - block.exceeded
    tails = []
    for probability, mixture in block.cells:
        zero, one, omitted = _cumulative_distributions(mixture, tail, minimum_ratio)
        tails.append((probability * zero, probability * one))
        allowed -= probability * omitted
    if allowed <= 0:
        return math.inf
    y = minimum_ratio
    for _ in range(100):
        excess = -allowed
        slope = 0.0
        for zero, one in tails:
            gains = zero - y * one
            c = int(gains.argmax())
            if gains[c] > 0:
                excess += float(gains[c])
                slope += float(one[c])
        if excess <= 0:
            return max(floor, math.log(y))
        if slope == 0:
            return math.inf
        y = max(math.nextafter(y, math.inf), y + excess / slope)
        if excess <= 1e-13 * allowed:
            return math.log(y) * (1 + 1e-12) + 1e-15
    return math.inf


def _cumulative_distributions(mixture: Mixture, tail: float, minimum_ratio: float) -> tuple[Floats, Floats, float]:
    """Returns P0(T <= c) and P1(T <= c) down to the likelihood ratio ``minimum_ratio``, and the truncated mass."""
    f = mixture.flip_probability
    zeros = []
    ones = []
    omitted = 0.0
    for block in walk(mixture, tail):
        zero, one = given_label(block.zero, block.one, f)
        zeros.append(zero)
        ones.append(one)
        omitted = block.omitted
        if one[-1] > 0 and zero[-1] < minimum_ratio * one[-1]:
            break
    scale = math.exp(-2 * LOG_SCALE)
    return np.cumsum(np.concatenate(zeros)) * scale, np.cumsum(np.concatenate(ones)) * scale, omitted


def epsilon_of(mixture: Mixture, delta: float, tail: float) -> float:
    """Returns the smallest eps >= 0 at which the mixture meets ``delta``, for the victim's label 0 against 1.

    The condition is P0(T <= c) - e^eps P1(T <= c) <= delta for every c. The quotient (P0 - delta)/P1 first rises with c
    and then falls, because each further outcome moves it towards that outcome's likelihood ratio, which falls in c. So
    the search ends soon after the maximum. The result is rounded up.
    """
    f = mixture.flip_probability
    zero_sum = one_sum = 0.0
    largest = 0.0
    for block in walk(mixture, tail):
        allowed = (delta - block.omitted) * math.exp(2 * LOG_SCALE)
        zero, one = given_label(block.zero, block.one, f)
        zero = zero_sum + np.cumsum(zero)
        one = one_sum + np.cumsum(one)
        zero_sum = float(zero[-1])
        one_sum = float(one[-1])
        with np.errstate(divide="ignore", invalid="ignore", over="ignore"):
            quotient = np.where(zero > allowed, (zero - allowed) / one, 0.0)
        top = float(quotient.max())
        largest = max(largest, top)
        if float(quotient[-1]) < largest or (block.zero[-1] < block.one[-1]):
            break
    return math.log(largest) if largest > 1 else 0.0


def delta_of(mixture: Mixture, epsilon: float, tail: float) -> float:
    """Returns the mixture's delta at ``epsilon``, by the sum of ``coefficients``, plus a term for truncation."""
    zero_weight, one_weight = coefficients(mixture.flip_probability, epsilon)
    total = 0.0
    block = None
    with np.errstate(over="ignore"):
        for block in walk(mixture, tail):
            terms = np.maximum(zero_weight * block.zero - one_weight * block.one, 0.0)
            total += float(terms.sum())
            if terms[-1] == 0 and block.zero[-1] + block.one[-1] > 0:
                break  # the likelihood ratio falls, so no later term is positive
    assert isinstance(block, TailBlock)
    return total * math.exp(-2 * LOG_SCALE) + zero_weight * block.omitted
