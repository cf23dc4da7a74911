"""Binomial probabilities with NumPy alone, over all counts or in a window whose omitted mass is bounded.

Peers check their rosters without SciPy, which would cost memory in each of a thousand processes. Every probability is
computed as a product of positive factors, so nothing cancels. For n trials, the relative error is about n 1e-16, down
to the smallest doubles. The argument ``log_scale`` keeps even smaller probabilities from underflowing.
"""

import math
from functools import lru_cache

import numpy as np
import numpy.typing as npt

Floats = npt.NDArray[np.float64]
LOG_ZERO = -1e290  # stands for ln 0, but is finite so that 0 * LOG_ZERO = 0
TABLE = 1024  # largest n that uses a table of factorials: three times as fast as deviances, and accurate to 1e-12
LOG_SCALE = 450 * math.log(2)  # with both factors scaled by 2^450, products down to 1e-440 stay accurate


@lru_cache(maxsize=8)
def _log_factorials_up_to(power: int) -> Floats:
    table = np.array([math.lgamma(i + 1.0) for i in range(2**power + 1)])
    table.flags.writeable = False
    return table


def log_factorials(n: int) -> Floats:
    """Returns ln i! for i = 0 .. n, shape (n + 1,)."""
    return _log_factorials_up_to(max(8, (n - 1).bit_length() if n else 0))[: n + 1]


def log_sum(logs: Floats) -> float:
    """Returns the logarithm of a sum, from those of its terms. The largest one must be finite."""
    top = float(logs.max())
    return top + math.log(float(np.exp(logs - top).sum()))


def half_width(variance: float, tail: float) -> float:
    """Returns a margin x for a sum S of independent variables in [0, 1], such that P(S - ES >= x) <= ``tail``.

    Bernstein: P(S - ES >= x) <= exp(-x^2 / (2 (v + x/3))). By symmetry the same x bounds the other side. ``tail`` = 0
    gives infinity.
    """
    if tail <= 0:
        return math.inf
    log = -math.log(tail)
    return log / 3 + math.sqrt(log * log / 9 + 2 * variance * log)


def window(n: int, low_mean: float, high_mean: float, variance: float, tail: float) -> tuple[int, int]:
    """Returns the range [low, high] within 0..n that likely contains a sum of n independent variables in [0, 1].

    The sum falls outside with probability at most ``tail`` on each side. This holds for every mean from ``low_mean`` to
    ``high_mean`` and every variance up to ``variance``.
    """
    width = half_width(variance, tail)
    if width == math.inf:
        return 0, n
    return max(0, math.floor(low_mean - width)), min(n, math.ceil(high_mean + width))


def likely_range(n: int, probability: float, tail: float) -> tuple[int, int]:
    """Returns the range of Bin(n, probability) without its two tails of probability at most ``tail``."""
    mean = n * probability
    return window(n, mean, mean, mean * (1 - probability), tail)


def pmf(n: int, probability: float, low: int, high: int, log_scale: float = 0.0) -> Floats:
    """Returns e^log_scale P(Bin(n, probability) = i) for i = low .. high, shape (high - low + 1,)."""
    counts = np.arange(low, high + 1)
    distribution: Floats
    if n == 0 or probability in (0.0, 1.0):
        distribution = np.where(counts == (n if probability else 0), math.exp(log_scale), 0.0)
    elif n <= TABLE:
        logs = log_factorials(n)
        exponent = logs[n] - logs[counts] - logs[n - counts]
        distribution = np.exp(
            exponent + counts * math.log(probability) + (n - counts) * math.log1p(-probability) + log_scale
        )
    else:
        distribution = np.exp(log_pmf(n, probability, counts) + log_scale)
    return distribution


def log_pmf(n: int, probability: float | Floats, counts: int | npt.NDArray[np.int64]) -> Floats:
    """Returns ln P(Bin(n, probability) = count), broadcast over probabilities inside (0, 1) and counts in 0 .. n.

    Uses deviances (C. Loader, "Fast and accurate computation of binomial probabilities", 2000): with factorials
    n = 10^6 would cost seven of sixteen digits. The deviance of x at mean m is m ((1+d) ln(1+d) - d), d = (x-m)/m, good
    to |x - m| 1e-16.
    """
    hits = np.asarray(counts, dtype=np.float64)
    misses = n - hits
    q = np.asarray(probability)
    error = _stirling_error(n) - _stirling_error(hits) - _stirling_error(misses)
    spread = 0.5 * np.log(n / (2 * math.pi * np.maximum(hits * misses, 1)))
    constant = np.where((hits > 0) & (misses > 0), spread + error, 0.0)
    distribution: Floats = constant - _deviance(hits, n * q) - _deviance(misses, n * (1 - q))
    return distribution


def _deviance(x: Floats, mean: Floats) -> Floats:
    """Returns x ln(x/mean) + mean - x; at x = 0 it is the mean."""
    d = (x - mean) / mean
    if x.ndim == 0:
        return mean * ((1 + d) * np.log1p(d) - d) if x > 0 else mean * 1.0
    with np.errstate(divide="ignore", invalid="ignore"):
        inner: Floats = mean * ((1 + d) * np.log1p(d) - d)
    return np.where(x > 0, inner, mean)


_SMALL_STIRLING_ERRORS = np.array(
    [0.0] + [math.lgamma(i + 1) - (i + 0.5) * math.log(i) + i - 0.5 * math.log(2 * math.pi) for i in range(1, 16)]
)


def _stirling_error(n: float | Floats) -> Floats:
    """Returns the error of Stirling's formula, ln n! - ((n + 1/2) ln n - n + ln(2 pi)/2), for integer n."""
    whole = np.asarray(n, dtype=np.float64)
    if whole.ndim == 0 and whole < 16:
        return np.asarray(_SMALL_STIRLING_ERRORS[int(whole)])
    inverse = 1 / np.maximum(whole, 1.0)
    square = inverse * inverse
    series = inverse * (1 / 12 - square * (1 / 360 - square * (1 / 1260 - square * (1 / 1680 - square / 1188))))
    if whole.ndim == 0:
        return np.asarray(series)
    small: Floats = np.where(whole < 16, _SMALL_STIRLING_ERRORS[np.minimum(whole, 15).astype(np.int64)], series)
    return small


def pmf_by_share(n: int, pool: int, shares: tuple[int, int], counts: tuple[int, int], log_scale: float = 0.0) -> Floats:
    """Returns a table of binomial probabilities, e^log_scale P(Bin(n, m/pool) = t).

    Rows are m = shares[0] .. shares[1], and columns are t = counts[0] .. counts[1]. The rows for m = 0 and m = ``pool``
    are the point masses at 0 and n.
    """
    m = np.arange(shares[0], shares[1] + 1, dtype=np.float64)
    t = np.arange(counts[0], counts[1] + 1)
    logs = log_factorials(n)
    with np.errstate(divide="ignore"):  # ln 0 at both ends becomes a finite number, so that 0 ln 0 = 0
        log_hit = np.maximum(np.log(m / pool), LOG_ZERO)
        log_miss = np.maximum(np.log1p(-m / pool), LOG_ZERO)
    exponent = np.multiply.outer(log_hit, t.astype(np.float64))
    exponent += np.multiply.outer(log_miss, (n - t).astype(np.float64))
    exponent += logs[n] - logs[t] - logs[n - t] + log_scale
    distribution: Floats = np.exp(exponent)
    return distribution
