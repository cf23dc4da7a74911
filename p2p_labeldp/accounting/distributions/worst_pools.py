"""The delta of a two-class roster with an agreed pool, at many epsilons at once.

``planning`` defines this delta as a maximum over all pools and label counts. The search here cuts them into the
*blocks* of ``roster_blocks``, each of which one pair of distributions bounds. It halves the block that is furthest
above the worst single pool found so far, until all are within a tolerance of it. The distributions do not depend on
epsilon, so a whole privacy profile costs little more than one of its points.

``roster_blocks`` only decides whether a roster meets a limit, which takes less time. But its allowance for rounding is
absolute, about 1e-11 for 1,000 members. Here all errors are relative, and all truncated tails are bounded, so that a
delta of 1e-14 is as precise as a large one.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats, likely_range, log_factorials, pmf, pmf_by_share
from p2p_labeldp.accounting.distributions.block_divergences import Ints
from p2p_labeldp.accounting.distributions.reported_ones import coefficients
from p2p_labeldp.accounting.distributions.roster_blocks import PoolLabels, rounding
from p2p_labeldp.accounting.roster_colluders import Remainder

LEAST_DELTA = 1e-15  # a smaller delta has the absolute error of this one
_TAILS = 13  # what is truncated: six tails of the flipped ones, four of N, two of the reported ones, and tiny terms
_PRODUCT_ERROR = 1e-12  # relative error of a probability, apart from that of ln s!
_LARGEST_EXPONENT = 500.0  # a factor below e^500 cannot raise a probability that has underflowed above 1e-90


class PoolBlock(NamedTuple):
    """The pools of ``first`` to ``last`` members, of whom ``fewest`` to ``most`` have the rarer label."""

    first: int
    last: int
    fewest: int
    most: int

    @classmethod
    def of(cls, pool: PoolLabels) -> PoolBlock:
        """Returns the block of a single pool."""
        return cls(pool.size, pool.size, pool.unlike, pool.unlike)

    @property
    def width(self) -> int:
        """The length of its longer side, which is 1 for a single pool."""
        return 1 + max(self.last - self.first, self.most - self.fewest)


class PoolProfiles:
    """Upper bounds on the delta of a roster's pools, as arrays with an entry for each of the ``epsilons``.

    Args:
        roster: The members that hide the victim.
        tolerance: Relative error at which ``worst`` stops.
    """

    def __init__(self, roster: Remainder, flip_probability: float, epsilons: Floats, tolerance: float) -> None:
        self._roster = roster
        self._flip = flip_probability
        self._tolerance = tolerance
        self._tail = tolerance * LEAST_DELTA / _TAILS
        error = _PRODUCT_ERROR + float(rounding(np.array([roster.members]))[0])
        keep, lose = np.array([coefficients(flip_probability, epsilon) for epsilon in epsilons.tolist()]).T
        # The two terms can nearly cancel, so the allowance for rounding is put into their weights.
        self._keep = np.maximum(keep, 0.0) * (1 + error)
        self._lose = lose * (1 - error)
        ratios = np.divide(self._keep, self._lose, out=np.zeros(keep.size), where=keep > 0)
        self._ratios, self._rank = np.unique(ratios, return_inverse=True)

    def worst(self, enough: Floats) -> tuple[Floats, PoolLabels]:
        """Returns the bounds for all pools together, and the single pool with the largest delta at the first epsilon.

        A bound that is at most its entry of ``enough`` is not made any tighter.
        """
        worst_pool = PoolLabels(self._roster.least, 0)
        attained = self.of(PoolBlock.of(worst_pool))
        blocks = list(self._first_blocks())
        bounds = np.tile(self._keep, (len(blocks), 1))
        while True:
            wanted = np.maximum(enough, attained * (1 + self._tolerance)) + _TAILS * self._tail
            excess = (bounds / wanted).max(axis=1)
            index = int(excess.argmax())
            if excess[index] <= 1:
                return np.maximum(attained, bounds.max(axis=0)), worst_pool
            halves = list(self._halves(blocks.pop(index)))
            of_halves = [np.minimum(self.of(half), bounds[index]) for half in halves]
            blocks += halves
            bounds = np.vstack((np.delete(bounds, index, axis=0), *of_halves))
            for half, deltas in zip(halves, of_halves, strict=True):
                if half.width == 1:
                    if deltas[0] > attained[0]:
                        worst_pool = PoolLabels(half.first, half.fewest)
                    attained = np.maximum(attained, deltas)

    def of(self, block: PoolBlock) -> Floats:
        """Returns the bounds for one block. Those of a single pool are exact but for rounding and truncation."""
        unknown = max(1, block.first - self._roster.known)
        low = unknown - (min(block.most, (unknown - 1) // 2) - block.fewest)
        reports, weights = _numbers_of_reports(block.last, low / self._roster.members, block.width, self._tail)
        start, flipped = _flipped_ones(low - 1, block.fewest, self._flip, self._tail)
        deltas = np.zeros((2, self._keep.size))
        for part, zero, one in _reported_ones(low, start, flipped, reports, self._tail):
            zero *= weights[part, None]
            one *= weights[part, None]
            least = self._tail / (reports.size * zero.shape[1])
            deltas += self._divergences(zero, one, least), self._divergences(one, zero, least)
        bounds: Floats = deltas.max(axis=0) + self._keep * _TAILS * self._tail
        return bounds

    def _divergences(self, left: Floats, right: Floats, least: float) -> Floats:
        """Returns the sum of [keep left - lose right]_+ over all ``left`` above ``least``.

        A term is positive if right/left is below keep/lose.
        """
        revealing = (right < left * self._ratios[-1]) & (left > least)
        left, right = left[revealing], right[revealing]
        places = np.searchsorted(self._ratios, right / left, side="right")
        of_left, of_right = (
            np.bincount(places, side, self._ratios.size).cumsum()[self._rank] for side in (left, right)
        )
        deltas: Floats = np.maximum(self._keep * of_left - self._lose * of_right, 0.0)
        return deltas

    def _first_blocks(self) -> Iterator[PoolBlock]:
        """Yields blocks of all pool sizes. Their ranges of label counts grow, because the worst count is small."""
        least, members = self._roster.least, self._roster.members
        fewest = 0
        while (block := self._trimmed(PoolBlock(least, members, fewest, 4 * fewest))).most >= fewest:
            yield block
            fewest = block.most + 1

    def _halves(self, block: PoolBlock) -> Iterator[PoolBlock]:
        """Cuts the longer side of a block. A single pool stays as it is."""
        first, last, fewest, most = block
        if block.width == 1:
            yield block
        elif last - first >= most - fewest:
            middle = (first + last) // 2
            yield self._trimmed(block._replace(last=middle))
            yield block._replace(first=middle + 1)
        else:
            middle = (fewest + most) // 2
            yield block._replace(most=middle)
            yield self._trimmed(block._replace(fewest=middle + 1))

    def _trimmed(self, block: PoolBlock) -> PoolBlock:
        """Leaves out what cannot occur: at most half of the others whose labels are unknown have the rarer label."""
        known = self._roster.known
        first = max(block.first, 2 * block.fewest + 1 + known) if block.fewest else block.first
        return block._replace(first=first, most=min(block.most, (max(1, block.last - known) - 1) // 2))


def _numbers_of_reports(peers: int, share: float, width: int, tail: float) -> tuple[Ints, Floats]:
    """Returns some values of N ~ Bin(``peers``, ``share``), and the probability that N is rounded up to each.

    The bound of a block is loose by its ``width`` anyway, so the values are that far apart, or a standard deviation.
    """
    first, last = likely_range(peers, share, tail)
    first, probabilities = _without_tails(first, pmf(peers, share, first, last), tail)
    stride = max(1, min(width, math.floor(math.sqrt(peers * share * (1 - share)))))
    places = np.arange(probabilities.size - 1, -1, -stride)[::-1]
    return first + places, np.add.reduceat(probabilities, np.append(0, places[:-1] + 1))


def _flipped_ones(others: int, ones: int, flip: float, tail: float) -> tuple[int, Floats]:
    """Returns the distribution of the number of flipped labels 1 among ``others`` members, and its first value."""
    lost, gained = likely_range(ones, flip, tail), likely_range(others - ones, flip, tail)
    probabilities = np.convolve(pmf(ones, flip, *lost)[::-1], pmf(others - ones, flip, *gained))
    return _without_tails(ones - lost[1] + gained[0], probabilities, tail)


def _without_tails(first: int, probabilities: Floats, tail: float) -> tuple[int, Floats]:
    """Shortens a distribution that begins at the value ``first``, by less than ``tail`` on each side."""
    below, above = (int(np.searchsorted(side.cumsum(), tail / 2)) for side in (probabilities, probabilities[::-1]))
    return first + below, probabilities[below : probabilities.size - above]


def _reported_ones(
    members: int, start: int, flipped: Floats, reports: Ints, tail: float
) -> Iterator[tuple[slice, Floats, Floats]]:
    """Yields slices of ``reports``, and the distributions of the reported ones for both labels of the victim's flip.

    ``flipped`` is the distribution of the number of other members with flipped label 1, from the value ``start`` on.
    If a share x of all ``members`` has that label, N reports have t ones with the probability

        P(t | N, x) = P(t | L, x) (1 - x)^(N - L) C(N, t)/C(L, t)

    for any L >= N. So one table for the largest L of a slice gives all of its distributions by a product of matrices.
    """
    ones = start, start + flipped.size
    shares = np.arange(ones[0], ones[1] + 1) / members
    is_mixed = shares < 1  # otherwise all reports are ones
    log_miss = np.log1p(-shares, out=np.zeros(shares.size), where=is_mixed)
    span = _LARGEST_EXPONENT / max(-log_miss.min(), 1e-9)
    logs = log_factorials(int(reports[-1]))
    end = reports.size
    while end:
        largest = int(reports[end - 1])
        part = slice(int(np.searchsorted(reports, largest - span)), end)
        counts = reports[part, None]
        window = likely_range(int(counts[0, 0]), shares[0], tail)[0], likely_range(largest, shares[-1], tail)[1]
        t = np.arange(window[0], window[1] + 1)
        table = pmf_by_share(largest, members, ones, window)
        missed = np.exp((counts - largest) * log_miss) * is_mixed
        exponent = logs[counts] - logs[np.maximum(counts - t, 0)] - (logs[largest] - logs[largest - t])
        fewer = np.exp(exponent, out=np.zeros_like(exponent), where=t <= counts)
        zero = (missed[:, :-1] * flipped) @ table[:-1] * fewer
        one = (missed[:, 1:] * flipped) @ table[1:] * fewer
        if not is_mixed[-1]:
            one += flipped[-1] * (t == counts)
        yield part, zero, one
        end = part.start
