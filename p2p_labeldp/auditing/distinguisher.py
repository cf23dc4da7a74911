"""Finds the test that best distinguishes two neighbouring clusters by their reports.

T is the number of reports with a chosen label, called "one". With K classes it can be any of them; all others are
"zeros". In a cluster of s members, k of them with a one, each label is flipped once: a one stays with probability
1 - f, and a zero becomes a one with probability f / (K - 1). So m, the number of ones among the flipped labels, is
Bin(k, 1 - f) + Bin(s - k, f / (K - 1)). Each of r reports is the flipped label of a uniformly drawn member, so T given
m is Bin(r, m / s).

Neighbours have k and k + 1 ones. Bin(r, m / s) has a monotone likelihood ratio in m, and m has one in k. Such kernels
compose (Karlin, Total Positivity, 1968, chapter 3), so the likelihood ratio of the neighbours is monotone in T. By
Neyman and Pearson, the best events are therefore the tails {T >= t} and {T <= t}. Here t is chosen from the
distributions before any data are drawn, so the choice costs no confidence.

Nothing here comes from the accountant. Logarithms of binomial coefficients are running sums of logarithms of ratios
(without the gamma function), and all sums have positive terms only.
"""

import itertools
import math
from dataclasses import dataclass
from enum import StrEnum

import numpy as np

from p2p_labeldp.auditing import ranges
from p2p_labeldp.auditing.lower_bound import log_ratios
from p2p_labeldp.auditing.observations import Array as Counts
from p2p_labeldp.auditing.observations import Reals
from p2p_labeldp.errors import check_integer

NEGLIGIBLE = 1e-30  # relative to the largest: rarer flipped counts change no probability that an audit can observe


class Direction(StrEnum):
    """Direction of the hockey-stick divergence: which of the two neighbours makes the event more likely."""

    ADD = "add"  # k ones are more likely than k + 1: few reports are ones
    REMOVE = "remove"  # k + 1 ones are more likely than k: many reports are ones


def binomial_distribution(trials: int, probability: float) -> Reals:
    """Returns P(Bin(trials, probability) = j), shape (trials + 1,)."""
    if probability <= 0.0 or probability >= 1.0:
        distribution = np.zeros(trials + 1)
        distribution[0 if probability <= 0.0 else trials] = 1.0
        return distribution
    j = np.arange(trials + 1)
    weights = np.exp(log_choose(trials) + j * math.log(probability) + (trials - j) * math.log1p(-probability))
    return np.asarray(weights / weights.sum())


def flipped_distribution(*, cluster_size: int, ones: int, flip_probability: float, classes: int = 2) -> Reals:
    """Returns P(m flipped labels are 1) for m = 0 .. cluster_size, if ``ones`` true labels are 1."""
    ranges.cluster(cluster_size=cluster_size, ones=ones, flip_probability=flip_probability, classes=classes)
    from_ones = binomial_distribution(ones, 1.0 - flip_probability)
    from_zeros = binomial_distribution(cluster_size - ones, flip_probability / (classes - 1))
    return np.asarray(np.convolve(from_ones, from_zeros))


def ones_distribution(
    *, cluster_size: int, ones: int, flip_probability: float, reports: int | None = None, classes: int = 2
) -> Reals:
    """Returns P(T = t), shape (reports + 1,), if ``ones`` members have true label 1. ``reports`` is s unless given."""
    reports = cluster_size if reports is None else check_integer(reports, "reports", least=0)
    flipped = flipped_distribution(
        cluster_size=cluster_size, ones=ones, flip_probability=flip_probability, classes=classes
    )
    distribution = np.zeros(reports + 1)
    inner = np.flatnonzero(flipped > NEGLIGIBLE * flipped.max())
    for end, last in ((0, 0), (cluster_size, reports)):
        if end in inner:
            distribution[last] += flipped[end]
    inner = inner[(inner > 0) & (inner < cluster_size)]
    t = np.arange(reports + 1)
    choose = log_choose(reports)
    for part in np.array_split(inner, 1 + inner.size * (reports + 1) // 2_000_000):  # at most 16 MB at a time
        share = part / cluster_size
        log_conditional = choose + t * np.log(share)[:, None] + (reports - t) * np.log1p(-share)[:, None]
        distribution += flipped[part] @ np.exp(log_conditional)
    return np.asarray(distribution / distribution.sum())


@dataclass(frozen=True, slots=True, kw_only=True)
class TailEvent:
    """A threshold test on T, the number of reported ones, and its probabilities on two neighbouring data sets.

    Args:
        ones: Number k of members with label 1 in the first data set. Its neighbour has k + 1.
        direction: ``add`` for {T <= threshold}, which is more likely with k ones. ``remove`` for {T >= threshold},
            which is more likely with k + 1.
        threshold: Value of T at which the tail starts, chosen before any round is observed.
        probability: Probability of the event for the neighbour where it is more likely.
        probability_neighbour: Probability of the event for the other neighbour.
        expected_epsilon_lower: Lower bound on epsilon if the event occurs exactly as often as expected.
    """

    ones: int
    direction: Direction
    threshold: int
    probability: float
    probability_neighbour: float
    expected_epsilon_lower: float

    def hits(self, counts: Counts) -> int:
        """Returns how many entries of ``counts`` are in this tail event. The array can have any shape."""
        inside = counts >= self.threshold if self.direction is Direction.REMOVE else counts <= self.threshold
        return int(np.count_nonzero(inside))


def tail_probabilities(law: Reals, direction: Direction) -> Reals:
    """Returns P(T <= t) for ``add`` or P(T >= t) for ``remove``, for T ~ ``law`` and all t. Sums start at the tail."""
    sums = np.cumsum(law) if direction is Direction.ADD else np.cumsum(law[::-1])[::-1]
    return np.minimum(sums, 1.0)


def best_event(
    *,
    cluster_size: int,
    flip_probability: float,
    trials: int,
    delta: float,
    alpha: float,
    ones: int = 0,
    direction: Direction | None = None,
) -> TailEvent:
    """Returns the tail event with the largest expected bound on epsilon for ``trials`` rounds of each neighbour.

    Args:
        trials: Number of rounds that will be run on each of the two data sets.
        alpha: Error probability of each of the two one-sided Clopper-Pearson bounds.
        ones: Number of members with label 1 in the first data set; its neighbour has one more. The privacy loss is
            largest at or next to 0, or by symmetry at s - 1.
        direction: Direction of the event. Default: the one with the larger expected bound, chosen before the data.
    """
    check_integer(trials, "trials", least=1)
    ranges.delta(delta)
    check_integer(ones, "ones", least=0, most=cluster_size - 1)
    low, high = (
        ones_distribution(cluster_size=cluster_size, ones=k, flip_probability=flip_probability)
        for k in (ones, ones + 1)
    )
    return best_tail(low, high, trials=trials, delta=delta, alpha=alpha, ones=ones, direction=direction)


def best_tail(
    low: Reals, high: Reals, *, trials: int, delta: float, alpha: float, ones: int, direction: Direction | None = None
) -> TailEvent:
    """Does the same as ``best_event`` for any count, from its distributions with ``ones`` and ``ones`` + 1 ones."""
    events = []
    for side in Direction if direction is None else (direction,):
        p, q = _tails(low, high, side)
        expected = log_ratios(trials * p, trials * q, trials=trials, delta=delta, alpha=alpha)
        # If all expected bounds are 0, choose the event with the largest expected excess.
        t = int(np.argmax(expected) if expected.max() > 0 else np.argmax(p - q))
        events.append(event_at(ones, side, t, p, q, expected))
    return max(events, key=lambda event: event.expected_epsilon_lower)


def expected_attack(*, cluster_size: int, flip_probability: float, delta: float) -> TailEvent:
    """Returns the pair of data sets and the event with the largest privacy loss at ``delta``, for two classes.

    Its ``expected_epsilon_lower`` is the bound after infinitely many rounds, which is the exact epsilon. Above 32
    members only pairs with up to 9 ones are searched: the worst pair had at most 3 in every case that was computed.
    """
    pairs = cluster_size // 2 + 1 if cluster_size <= 32 else 9
    distributions = [
        ones_distribution(cluster_size=cluster_size, ones=k, flip_probability=flip_probability)
        for k in range(pairs + 1)
    ]
    events = []
    for k, side in itertools.product(range(pairs), Direction):
        p, q = _tails(distributions[k], distributions[k + 1], side)
        with np.errstate(all="ignore"):
            losses = np.where(p > delta, np.log((p - delta) / q), -np.inf)
        events.append(event_at(k, side, int(losses.argmax()), p, q, losses))
    return max(events, key=lambda event: event.expected_epsilon_lower)


def _tails(fewer: Reals, more: Reals, direction: Direction) -> tuple[Reals, Reals]:
    """Returns the tails of two neighbours' distributions, first those of the neighbour that makes them more likely."""
    favoured, other = (fewer, more) if direction is Direction.ADD else (more, fewer)
    return tail_probabilities(favoured, direction), tail_probabilities(other, direction)


def event_at(ones: int, direction: Direction, t: int, p: Reals, q: Reals, epsilons: Reals) -> TailEvent:
    """Returns the event with the threshold ``t``. Each array has a value for every threshold."""
    return TailEvent(
        ones=ones,
        direction=direction,
        threshold=t,
        probability=float(p[t]),
        probability_neighbour=float(q[t]),
        expected_epsilon_lower=max(0.0, float(epsilons[t])),
    )


def log_choose(n: int) -> Reals:
    """Returns log C(n, j) for j = 0 .. n, computed from the shorter side so that the ends are exact."""
    j = np.arange(1, n // 2 + 1)
    rising = np.concatenate(([0.0], np.cumsum(np.log((n - j + 1) / j))))
    return np.concatenate((rising, rising[::-1][1 - n % 2 :]))[: n + 1]
