"""P-values that hold for any number of observations: exact ones, or upper bounds by Chernoff.

A verdict that is wrong with probability 10^-9 depends on extreme tails. There, chi-squared and normal approximations
are wrong by large factors, above all for the few rounds that real processes can run. Each function here returns a p
with P(p <= u) <= u under the null hypothesis, for every u in [0, 1]. This costs some power, but the bounds decay at the
correct exponential rate.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

import numpy as np
import scipy  # loads its slow parts at their first use

from p2p_labeldp.auditing.observations import Array as Counts
from p2p_labeldp.auditing.observations import Reals

IMPOSSIBLE = 0.0
"""P-value of an observation that the mechanism cannot produce."""


def bonferroni(p_values: Iterable[float]) -> float:
    """Combines p-values of several tests: the smallest one times their number, at most 1. Returns 1 without any."""
    values = list(p_values)
    return min(1.0, min(values) * len(values)) if values else 1.0


def binomial_at_least(successes: int, trials: int, probability: float) -> float:
    """Returns P(Bin(trials, probability) >= successes)."""
    if successes <= 0:
        return 1.0
    return float(scipy.special.betainc(successes, trials - successes + 1.0, probability))


def binomial(successes: int, trials: int, probability: float) -> float:
    """Returns the p-value of a two-sided exact binomial test: twice the smaller tail, at most 1."""
    upper = binomial_at_least(successes, trials, probability)
    lower = binomial_at_least(trials - successes, trials, 1.0 - probability)
    return min(1.0, 2.0 * min(upper, lower))


def chernoff(total: float, log_moment: Callable[[float], float], *, scale: float) -> float:
    """Returns a two-sided p-value for a sum X with mean 0, by Chernoff's bound.

    The p-value is 2 min exp(log E e^(uX) - u total), over all u with the sign of ``total``. Every u gives a valid
    bound, so the search for the minimum need not be exact. It is a golden-section search, because the function is
    convex.

    Args:
        total: Observed value of X.
        log_moment: Logarithm of the moment generating function, u -> log E e^(uX).
        scale: Approximate size of u, about the inverse of the standard deviation of X.
    """
    if total == 0.0:
        return 1.0
    sign = math.copysign(1.0, total)
    # The search is over log u, from a thousandth of the scale to 4,000 times the scale.
    exponent = _minimum(
        lambda w: log_moment(sign * math.exp(w)) - math.exp(w) * abs(total),
        math.log(scale) - 7.0,
        math.log(scale) + 8.3,
    )
    return min(1.0, 2.0 * math.exp(min(0.0, exponent)))


def poisson_binomial(successes: int, trials: Counts, probabilities: Reals) -> float:
    """Two-sided test for a sum of independent Bin(trials[g], probabilities[g]). Exact for equal probabilities."""
    p = np.asarray(probabilities)[trials > 0]
    n = np.asarray(trials, dtype=np.float64)[trials > 0]
    if p.size == 0:
        return 1.0
    if p.size == 1 or np.ptp(p) == 0.0:
        return binomial(successes, int(n.sum()), float(p[0]))
    if successes < n[p >= 1.0].sum() or successes > n[p > 0.0].sum():
        return IMPOSSIBLE
    successes -= int(n[p >= 1.0].sum())
    is_uncertain = (p > 0.0) & (p < 1.0)
    n = n[is_uncertain]
    p = p[is_uncertain]
    if p.size == 0:
        return 1.0
    q = 1.0 - p
    mean = float(n @ p)
    variance = float(n @ (p * q))
    if (successes - mean) ** 2 <= variance * min(variance, math.log(2)):
        return 1.0  # as Chernoff's bound would be: its exponent, a relative entropy, is at most chi-squared

    def log_moment(u: float) -> float:
        if u > 0.0:  # log(1 - p + p e^u) = u + log(p + (1 - p) e^-u), which does not overflow
            return float(n.dot(u * q + np.log(p + q * math.exp(-u))))
        return float(n.dot(np.log(q + p * math.exp(u)) - u * p))

    return chernoff(successes - mean, log_moment, scale=1.0 / math.sqrt(variance))


def multinomial(observed: Counts, law: Reals) -> float:
    """Goodness-of-fit test of counts by relative entropy. For several tables, the smallest p-value times their number.

    n KL(observed / n || law) has moments no larger than those of a Gamma distribution with shape cells - 1 and rate 1
    (Agrawal, Finite-sample concentration of the multinomial in relative entropy, 2020). The result is the Chernoff
    bound of that distribution.

    Args:
        observed: Counts, shape (cells,) or (tables, cells).
        law: Probabilities of the cells, shape (cells,).
    """
    tables = np.atleast_2d(observed)
    freedom = int(np.count_nonzero(law > 0.0)) - 1
    if np.any(tables[:, law <= 0.0] > 0):
        return IMPOSSIBLE
    if freedom < 1:
        return 1.0
    expected = tables.sum(axis=1, keepdims=True) * law
    divergence = float(scipy.special.rel_entr(tables[:, law > 0.0], expected[:, law > 0.0]).sum(axis=1).max())
    if divergence <= freedom:
        return 1.0
    p = math.exp(freedom - divergence + freedom * math.log(divergence / freedom))
    return float(min(1.0, p * tables.shape[0]))


LEVELS = (0.5, *(level for j in range(2, 13) for level in (2.0**-j, 1.0 - 2.0**-j)))
"""Quantiles at which a distribution is compared: the median, and both tails down to 1/4096."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    """Independent draws in which the value t should have probability ``law[t]``, and occurred ``counts[t]`` times."""

    law: Reals
    counts: Counts


def fit(samples: Sequence[Sample]) -> float:
    """Goodness-of-fit test of whole numbers, over several samples with different distributions.

    For each quantile in ``LEVELS``, the event "the value is at most this quantile" has a known probability in every
    sample. Its number of occurrences over all samples is a sum of binomials. A wrong mean, spread or skewness changes
    some of these numbers. Bonferroni accounts for the number of events. Observing a value of probability 0 gives the
    p-value 0.
    """
    samples = [sample for sample in samples if sample.counts.sum() > 0]
    if not samples:
        return 1.0
    if any(np.any(sample.counts[sample.law <= 0.0] > 0) for sample in samples):
        return IMPOSSIBLE
    trials = np.array([sample.counts.sum() for sample in samples])
    thresholds = []
    below = []
    hits = []
    for sample in samples:
        cumulated = np.minimum(np.cumsum(sample.law), 1.0)
        upper = np.cumsum(sample.law[::-1])[::-1]
        t = np.minimum(np.searchsorted(cumulated, LEVELS), sample.law.size - 1)
        thresholds.append(t)
        # Sum from the side that avoids cancellation.
        beyond = np.append(upper[1:], 0.0)[t]
        below.append(np.where(beyond < 0.5, 1.0 - beyond, cumulated[t]))
        hits.append(np.cumsum(sample.counts)[t])
    events = np.array(thresholds).T
    probabilities = np.array(below).T
    total_hits = np.array(hits).sum(axis=0)
    # Small clusters have few values, so several quantiles can be the same event. Count it once.
    _, first = np.unique(events, axis=0, return_index=True)
    first = first[(probabilities[first] < 1.0).any(axis=1)]
    return bonferroni(poisson_binomial(int(total_hits[i]), trials, probabilities[i]) for i in first)


def _minimum(function: Callable[[float], float], low: float, high: float) -> float:
    """Returns the smallest value found of a function with one minimum, by golden-section search."""
    ratio = (math.sqrt(5.0) - 1.0) / 2.0
    inner = high - ratio * (high - low)
    outer = low + ratio * (high - low)
    at_inner = function(inner)
    at_outer = function(outer)
    for _ in range(40):
        if at_inner <= at_outer:
            high = outer
            outer = inner
            at_outer = at_inner
            inner = high - ratio * (high - low)
            at_inner = function(inner)
        else:
            low = inner
            inner = outer
            at_inner = at_outer
            outer = low + ratio * (high - low)
            at_outer = function(outer)
    return min(at_inner, at_outer)
