"""Lower tail of the number T of ones among r reports, for given true labels and any number of members.

The events T <= c distinguish the victim's two labels best, so only lower tails are needed. ``walk`` starts where the
tail is negligible and moves upward, vectorised over the number M of flipped ones. It computes exact binomial
probabilities every ``BLOCK`` counts, and uses P(t+1) = P(t) (r-t)/(t+1) q/(1-q) in between, where q is the fraction of
flipped ones. All terms are positive. A bound on the truncated mass is returned, to be added to delta.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.distributions.binomial import LOG_SCALE, Floats, half_width, likely_range, log_pmf, pmf
from p2p_labeldp.accounting.distributions.hockey_stick import Pair
from p2p_labeldp.accounting.distributions.reported_ones import given_label

TAIL = 1e-18  # mass that is truncated from a full distribution and added to delta
BLOCK = 64
END_BLOCK = 16  # near 0 and r, (r-t)/(t+1) changes so fast that longer blocks exceed the range of doubles


@dataclass(frozen=True, slots=True, kw_only=True)
class Mixture:
    """A cluster of the victim and three kinds of other members, and the number of reports drawn from it.

    Args:
        ones: Number of other members whose label is one before the flip.
        zeros: Number of other members whose label is zero before the flip.
        uniform: Number of other members that output a fair bit.
        reports: Number of reports; None for a shuffle, which reports every flipped label once.
        flip_probability: Flip probability of the victim, and of the members in ``ones`` and ``zeros``.
    """

    ones: int
    zeros: int
    uniform: int
    reports: int | None
    flip_probability: float

    @property
    def pool(self) -> int:
        return self.ones + self.zeros + self.uniform + 1

    def others(self, tail: float) -> tuple[int, Floats]:
        """Returns the distribution of M, the ones among the other members' outputs, as (first, probabilities).

        Entry i is 2^450 P(M = first + i). A mass of at most 6 ``tail`` is truncated.
        """
        f = self.flip_probability
        # Count the ones that are flipped, not those that stay: 1 - f would round a tiny f away.
        first_lost, lost = self._binomial_window(self.ones, f, tail, LOG_SCALE)
        first_gained, gained = self._binomial_window(self.zeros, f, tail)
        first_fair, fair = self._binomial_window(self.uniform, 0.5, tail)
        low = self.ones - (first_lost + lost.size - 1) + first_gained + first_fair
        return low, np.convolve(np.convolve(lost[::-1], gained), fair)

    @staticmethod
    def _binomial_window(members: int, probability: float, tail: float, log_scale: float = 0.0) -> tuple[int, Floats]:
        first, last = likely_range(members, probability, tail)
        return first, pmf(members, probability, first, last, log_scale)


@dataclass(frozen=True, slots=True, kw_only=True)
class TailBlock:
    """Probabilities of consecutive values of T, the number of reports with label 1, scaled by 2^900.

    ``zero`` and ``one`` are conditional on the victim's *flipped* label. ``omitted`` is not scaled, and bounds the
    total mass truncated from each distribution so far.
    """

    zero: Floats
    one: Floats
    omitted: float


def walk(mixture: Mixture, tail: float) -> Iterator[TailBlock]:
    """Yields the distributions of the number of reports with label 1, in ascending blocks of values.

    The blocks run from the smallest value whose probability is not negligible up to the number of reports. The
    probability ``tail`` may be dropped from each tail of each distribution; 0 drops nothing.
    """
    low, distribution = mixture.others(tail)
    if mixture.reports is None:
        zero = np.concatenate((distribution, [0.0])) * math.exp(LOG_SCALE)
        yield TailBlock(zero=zero, one=np.roll(zero, 1), omitted=6 * tail)
        return
    r = mixture.reports
    pool = mixture.pool
    fraction = np.arange(low, low + distribution.size + 1) / pool  # fraction of flipped ones, with the victim's 0 or 1
    weights = np.zeros((2, distribution.size + 1))
    weights[0, :-1] = weights[1, 1:] = distribution
    # If the fraction of ones is 0 or 1, T is a point mass at 0 or r. These two cases are handled separately.
    inner = (fraction > 0) & (fraction < 1)
    odds = np.where(inner, fraction, 0.0) / np.where(inner, 1 - fraction, 1.0)
    start, below = _first_count(r, weights, fraction, tail)
    omitted = 6 * tail + below
    at_start = _scaled_pmf_by_fraction(r, fraction, inner, start)
    while start <= r:
        stop = min(start + (BLOCK if 4 * BLOCK <= start <= r - 4 * BLOCK else END_BLOCK), r + 1)
        at_stop = _scaled_pmf_by_fraction(r, fraction, inner, stop) if stop <= r else np.zeros(fraction.size)
        relevant = _relevant_components(weights, fraction * r, (start, stop), (at_start, at_stop), tail)
        if relevant.size < fraction.size:
            omitted += tail
        powers = np.empty((stop - start, relevant.size))
        powers[0] = at_start[relevant]
        centre = max(1, r - start) / (start + 1)
        ratio = odds[relevant] * centre
        done = 1
        while done < stop - start:  # doubling: six products of many rows are faster than 63 of one row
            more = min(done, stop - start - done)
            np.multiply(powers[:more], ratio, out=powers[done : done + more])
            done += more
            ratio = ratio * ratio
        counts = np.arange(start, stop - 1, dtype=np.float64)
        scalars = np.concatenate(([1.0], np.cumprod((r - counts) / ((counts + 1) * centre))))
        distributions = (weights[:, relevant] @ powers.T) * scalars
        if stop == r + 1:
            distributions[:, -1] += weights @ np.where(fraction >= 1, math.exp(LOG_SCALE), 0.0)
        yield TailBlock(zero=distributions[0], one=distributions[1], omitted=omitted)
        start = stop
        at_start = at_stop


def _relevant_components(
    weights: Floats, means: Floats, counts: tuple[int, int], ends: tuple[Floats, Floats], tail: float
) -> npt.NDArray[np.int64]:
    """Returns the indices of the binomial components of a mixture that matter within the range ``counts``.

    The omitted components together contribute less than ``tail``. If the mode of a component is outside the range, its
    largest probability within the range is at one of the two ends.
    """
    if tail <= 0:
        return np.arange(means.size)
    heaviest = weights.max(axis=0)
    negligible = tail / (means.size * BLOCK) * math.exp(LOG_SCALE)
    mode_within = (means > counts[0] - 2) & (means < counts[1] + 2)
    return np.flatnonzero(mode_within | (heaviest * np.maximum(*ends) > negligible * math.exp(LOG_SCALE)))


def _scaled_pmf_by_fraction(reports: int, fraction: Floats, inner: npt.NDArray[np.bool_], count: int) -> Floats:
    """Returns 2^450 P(Bin(reports, q) = count) for each fraction q. Valid if count < reports or q < 1."""
    distribution = np.zeros(fraction.size)
    distribution[inner] = np.exp(log_pmf(reports, fraction[inner], count) + LOG_SCALE)
    if count == 0:
        distribution[fraction == 0] = math.exp(LOG_SCALE)
    return distribution


def _first_count(r: int, weights: Floats, fraction: Floats, tail: float) -> tuple[int, float]:
    """Returns the smallest number of reports with label 1 to evaluate, and a bound on the probability of fewer.

    The bound is conditional on the victim's flipped label being 0. For each fraction q of ones among the flipped
    labels, it uses P(Bin(r,q) <= c) <= P(Bin(r,q) = c)/(1 - rho) with rho = c (1-q)/((r-c+1) q), if rho is below 1.
    """
    if tail <= 0:
        return 0, 0.0
    scale = math.exp(-LOG_SCALE)
    distribution = weights[0, :-1] * scale
    q = fraction[:-1]
    mass = float(distribution.sum())
    mean = float(distribution @ q) / mass
    variance = r * mean * (1 - mean) + r * r * max(0.0, float(distribution @ (q - mean) ** 2) / mass)
    width = half_width(variance, tail)
    for stretch in (0.75, 0.85, 1.0, 1.2, 1.5, 2.0, 3.0):
        count = math.floor(r * mean - stretch * width)
        if count <= 0:
            return 0, 0.0
        with np.errstate(divide="ignore"):
            rho = count * (1 - q) / ((r - count + 1) * q)
        close = rho >= 0.99
        bound = float(distribution[close].sum())
        far = ~close & (q < 1)
        bound += float(distribution[far] @ (np.exp(log_pmf(r, q[far], count)) / (1 - rho[far])))
        if bound <= 10 * tail:
            return count + 1, bound
    return 0, 0.0


def mixture_pair(mixture: Mixture) -> Pair:
    """Returns the distributions of the number of reports with label 1, given the victim's true label 0 and 1."""
    last = _last_count(mixture)
    blocks = []
    count = 0
    for block in walk(mixture, TAIL):
        blocks.append(block)
        count += block.zero.size
        if count > last:
            break
    zero = np.concatenate([block.zero for block in blocks]) * math.exp(-2 * LOG_SCALE)
    one = np.concatenate([block.one for block in blocks]) * math.exp(-2 * LOG_SCALE)
    left, right = given_label(zero, one, mixture.flip_probability)
    return Pair(left=left, right=right, omitted=blocks[-1].omitted + TAIL)


def _last_count(mixture: Mixture) -> int:
    """Returns a value that the number of reports with label 1 exceeds with probability at most ``TAIL``.

    This assumes that the number of other members with flipped label 1 is in the range that ``Mixture.others`` keeps.
    """
    if mixture.reports is None:
        return mixture.pool
    low, distribution = mixture.others(TAIL)
    fraction = min(1.0, (low + distribution.size) / mixture.pool)  # largest fraction of ones, including the victim
    mean = mixture.reports * fraction
    return math.ceil(mean + half_width(mean * (1 - fraction), TAIL))
