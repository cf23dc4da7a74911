"""Distributions of the number of ones after flipping with probability f, for each possible number of true ones.

One of the p members that can answer is the victim. Among the others, k = 0 .. p - 1 have true label one. Their flipped
labels have M ~ Bin(k, 1 - f) + Bin(p - 1 - k, f) ones. Counts k are processed in chunks. Most members have the same
label throughout a chunk k0 <= k < k1 (k0 ones, p - k1 zeros), so their distribution is computed once. For each count,
it is convolved with that of the few remaining members. All terms are positive.

With ``tail`` > 0 each distribution is cut to a window; ``omitted`` bounds the mass cut from any of them.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats, likely_range, pmf

CHUNK = 32  # label counts that are computed together


@dataclass(frozen=True, slots=True, kw_only=True)
class Chunk:
    """A batch of data sets, in which ``first`` to ``last`` members besides the victim have true label 1.

    In all of them, the number of such members with *flipped* label 1 is very likely between ``low`` and ``high``.
    """

    first: int
    last: int
    low: int
    high: int


@lru_cache(maxsize=16)
def laws_within(others: int, flip_probability: float) -> Floats:
    """Returns the distribution of the number of flipped ones among ``others`` members.

    Entry [k, j] is the probability of j flipped ones given k true ones, for k, j = 0 .. others.
    """
    distribution = np.ones((1, 1))
    for n in range(others):
        longer = np.zeros((n + 2, n + 2))
        longer[:-1, :-1] = distribution * (1 - flip_probability)
        longer[:-1, 1:] += distribution * flip_probability
        longer[-1] = longer[0, ::-1]  # all ones: all zeros, relabelled
        distribution = longer
    distribution.flags.writeable = False
    return distribution


class Pool:
    """Distributions of how many members besides the victim have flipped label 1, for each number of true ones.

    Args:
        size: Number p of members that answer label requests, at least 1.
        tail: Probability that may be dropped from each tail of each binomial; 0 cuts nothing.
        log_scale: Distributions are returned times e^log_scale.
    """

    def __init__(self, size: int, flip_probability: float, tail: float, log_scale: float = 0.0) -> None:
        self.size = size
        self.flip_probability = flip_probability
        self.tail = tail
        self.log_scale = log_scale
        self.omitted = 4 * tail  # two binomials, two sides each
        self._distributions: dict[int, Floats] = {}

    def chunks(self) -> Iterator[Chunk]:
        """Splits the possible numbers of true ones, 0 .. size - 1, into chunks, and yields them in order."""
        for first in range(0, self.size, CHUNK):
            last = min(first + CHUNK, self.size) - 1
            lost, gained = self._likely_flip_ranges(first, last)
            yield Chunk(first=first, last=last, low=first - lost[1] + gained[0], high=last - lost[0] + gained[1])

    def laws(self, chunk: Chunk) -> Floats:
        """Returns P(m flipped ones | k true ones) for a chunk: rows k = first .. last, columns m = low .. high."""
        if chunk.first not in self._distributions:
            self._distributions[chunk.first] = self._convolve(chunk)
        return self._distributions[chunk.first]

    def _likely_flip_ranges(self, first: int, last: int) -> tuple[tuple[int, int], tuple[int, int]]:
        """Returns the likely range of the number of flips among members with label 1, and among those with label 0.

        It counts only the members whose true label stays the same while the number of true ones runs from ``first`` to
        ``last``.
        """
        f = self.flip_probability
        return likely_range(first, f, self.tail), likely_range(self.size - 1 - last, f, self.tail)

    def _convolve(self, chunk: Chunk) -> Floats:
        f = self.flip_probability
        lost, gained = self._likely_flip_ranges(chunk.first, chunk.last)
        ones = pmf(chunk.first, f, *lost, self.log_scale)[::-1]
        zeros = pmf(self.size - 1 - chunk.last, f, *gained)
        common = np.convolve(ones, zeros)  # direct, not by FFT: no digit is lost
        within = laws_within(chunk.last - chunk.first, f)
        spread = within.shape[0] - 1
        shifted = np.zeros((spread + 1, common.size + spread))
        for j in range(spread + 1):
            shifted[j, j : j + common.size] = common
        laws: Floats = within @ shifted
        return laws
