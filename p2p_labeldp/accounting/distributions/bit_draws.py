"""Tables of the number of ones in N draws from n fair bits and the victim's bit.

With more than two classes, a *fair bit* is a flipped label that is one of the victim's two possible labels, each with
the same probability. The bounds of ``multiclass_pool`` and of ``looser_class_bound`` are sums over these tables. The
tables depend on no flip probability, epsilon or number of classes, so they are kept.
"""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions.binomial import LOG_ZERO, Floats, half_width, log_factorials, pmf
from p2p_labeldp.accounting.distributions.block_divergences import Ints

TAIL = 1e-20  # probability that is left out on one side of a distribution, and added to delta
FINE = 48  # larger n and N are grouped into cells of relative width 1/48
LARGEST_N = 1500  # larger n have only the distribution of the sum itself, as if there were unlimited draws
BAND = 1e-6  # draws are tabulated only for N between these two tail quantiles of Poisson(n + 1)


@lru_cache(maxsize=1)
def grid() -> Ints:
    """Returns boundaries for grouping counts: all integers to ``FINE``, then relative steps of 1/``FINE`` to 10^9."""
    points = list(range(FINE + 1))
    while points[-1] < 10**9:
        points.append(points[-1] + max(1, points[-1] // FINE))
    return np.array(points, dtype=np.int64)


@dataclass(frozen=True, slots=True, eq=False)
class BitSums:
    """Distributions of the sum of n fair bits and the victim's bit, and of the sum of N draws from these bits.

    ``tops`` has the values of N. Each distribution is given for the victim's bit 0 and 1, and padded with zeros.
    """

    sums: tuple[Floats, Floats]
    tops: Ints
    reported: tuple[Floats, Floats]
    """Shape (len(tops), largest N + 1)."""

    @property
    def nbytes(self) -> int:
        return sum(table.nbytes for table in (*self.sums, *self.reported))


@dataclass(frozen=True, slots=True, eq=False)
class SortedDraws:
    """The entries of ``BitSums`` that are not negligible, beginning with those that most suggest the victim's bit 0.

    A hockey-stick divergence sums the entries up to some ratio, which are usually a small part of the tables.
    """

    tops: Ints
    ratios: Floats
    """Probability given the bit 1, divided by that given the bit 0. It ascends."""
    entries: Floats
    """Four rows: the index of N in ``tops``, or their number for the sum itself; the probabilities given the bit 0 and
    1; and the share of ``TAIL`` that may be left out for this entry."""

    @property
    def nbytes(self) -> int:
        return self.ratios.nbytes + self.entries.nbytes

    def below(self, ratio: float) -> Floats:
        """Returns the ``entries`` up to ``ratio``."""
        return self.entries[:, : self.ratios.searchsorted(ratio, side="right")]


@array_cache(megabytes=64)
def sorted_draws(n: int) -> SortedDraws:
    tables = bit_sums(n)
    parts = []
    for first, (zero, one) in ((0, tables.reported), (tables.tops.size, (tables.sums[0][None], tables.sums[1][None]))):
        least = TAIL / max(1, zero.shape[1])
        kept = zero > least / 2
        rows = first + np.nonzero(kept)[0]
        parts.append((rows, zero[kept], one[kept], np.full(rows.size, least)))
    entries = np.concatenate(parts, axis=1)
    ratios = entries[2] / entries[1]
    order = np.argsort(ratios, kind="stable")
    return SortedDraws(tables.tops, ratios[order], entries.take(order, axis=1))


def bit_sums(n: int) -> BitSums:
    bits = pmf(n, 0.5, 0, n)
    sums = np.append(bits, 0.0), np.append(0.0, bits)
    if n > LARGEST_N:
        return BitSums(sums, np.zeros(0, dtype=np.int64), (np.zeros((0, 0)),) * 2)
    width = half_width(n + 1, BAND)
    tops = grid()
    tops = tops[(tops >= n + 1 - width) & (tops <= n + 1 + width)]
    heavy = np.flatnonzero(bits > TAIL / (n + 1))
    zero = _mix_binomials(tops, heavy / (n + 1), bits[heavy])
    # With the victim's bit 1, T is distributed as N - T with its bit 0: all bits are flipped.
    index = tops[:, None] - np.arange(zero.shape[1])
    one = np.where(index >= 0, np.take_along_axis(zero, np.maximum(index, 0), axis=1), 0.0)
    return BitSums(sums, tops, (zero, one))


def _mix_binomials(tops: Ints, fractions: Floats, weights: Floats) -> Floats:
    """Returns, for each N in ``tops``, the weighted mixture of T ~ Bin(N, q) over the ``fractions`` q < 1.

    P(T = t) = C(N, t) sum over q of weight (q/(1-q))^t (1-q)^N: a product of two matrices, one for t
    and one for N. Each row is scaled by its largest factor at the smallest N, so that no number overflows.
    """
    smallest_top = int(tops[0])
    t = np.arange(int(tops[-1]) + 1)
    log_miss = np.log1p(-fractions)
    log_hit = np.log(np.maximum(fractions, 1e-300))
    log_hit[fractions == 0] = LOG_ZERO  # times t = 0 it must be 0
    exponent = np.multiply.outer(t.astype(np.float64), log_hit) + np.multiply.outer(
        (smallest_top - t).astype(float), log_miss
    )
    scale = exponent.max(axis=1)
    product = (np.exp(exponent - scale[:, None]) * weights) @ np.exp(np.multiply.outer(log_miss, tops - smallest_top))
    logs = log_factorials(int(tops[-1]))
    rest = tops[:, None] - t
    distribution: Floats = np.exp(logs[tops][:, None] - logs[t] - logs[np.maximum(rest, 0)] + scale) * product.T
    distribution[rest < 0] = 0.0
    return distribution
