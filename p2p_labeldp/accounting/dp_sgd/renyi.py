"""Renyi divergences of the Gaussian mechanism on Poisson batches, at orders up to a million.

Let q be the sampling probability and z the noise multiplier. For an integer order a (Mironov, Talwar, Zhang, "Renyi
differential privacy of the sampled Gaussian mechanism", 2019, section 3.3; either direction of the pair is bounded)

    (a - 1) RDP(a) = log sum over k of C(a, k) (1-q)^(a-k) q^k e^((k^2 - k) / (2 z^2)).

For other orders, the trapezoidal rule computes the equivalent integral over x ~ N(0, z^2):

    log E (1 - q + q e^((2x - 1) / (2 z^2)))^a.

The integrand is analytic up to |Im x| = pi z^2, so the error falls as e^(-2 pi^2 z^2 / h) with the step h.

We avoid dp-accounting here, because its series for fractional orders can fail to converge. It also sums integer orders
in a loop and stops at order 1024, so it cannot prove a very small epsilon.
"""

import math
from functools import lru_cache

import numpy as np
import numpy.typing as npt
import scipy  # loads its slow parts at their first use

from p2p_labeldp.accounting.distributions.binomial import log_sum

MAX_ORDER = 10**6
FRACTIONS_UP_TO = 16
_FRACTIONAL_ORDERS = tuple(n + x / 10 for n in range(1, FRACTIONS_UP_TO) for x in range(1, 11))
_HIGH_ORDERS = tuple(int(o) for o in np.unique(np.geomspace(64, MAX_ORDER, 57).round())[1:])  # four per doubling
ORDERS: tuple[float, ...] = (*_FRACTIONAL_ORDERS, *range(FRACTIONS_UP_TO + 1, 65), *_HIGH_ORDERS)
LEAST_INTEGRATED = 0.05
"""Noise multiplier below which the integral's step would be too small. Integer orders are then interpolated."""
_QUADRATURE_ERROR = 1e-12
_ROUNDING_ERROR = 1e-14
"""Upper bound on the error that the rounding of gammaln, divided by the order, causes in a divergence."""
_RELATIVE_ERROR = 1e-15
"""Relative allowance for rounding, for moments so large that adding the two absolute allowances has no effect."""
LEAST_NOISE = 1e-100
MOST_NOISE = 1e100
"""Range of noise multipliers that can be evaluated in doubles. Less noise counts as none, and more as the maximum."""


@lru_cache(maxsize=4096)
def log_moment(order: int, noise_multiplier: float, sampling_probability: float) -> float:
    """Returns (order - 1) times the Renyi divergence of one step, rounded up, for an integer ``order`` >= 1."""
    if order == 1:
        return 0.0
    if sampling_probability == 1.0:
        return order * (order - 1) / (2.0 * noise_multiplier**2)
    k: npt.NDArray[np.float64] = np.arange(order + 1, dtype=np.float64)
    terms = scipy.special.gammaln(order + 1.0) - scipy.special.gammaln(k + 1.0) - scipy.special.gammaln(order - k + 1.0)
    terms += k * math.log(sampling_probability) + (order - k) * math.log1p(-sampling_probability)
    terms += (k * k - k) / (2.0 * noise_multiplier**2)
    return _clamp_log_moment(float(scipy.special.logsumexp(terms))) * (1.0 + _RELATIVE_ERROR) + _ROUNDING_ERROR * (
        order - 1
    )


def _integrate_log_moment(order: float, noise_multiplier: float, sampling_probability: float) -> float:
    """Returns (order - 1) times the Renyi divergence of one step, rounded up, by integration; for any order > 1."""
    z = noise_multiplier
    q = sampling_probability
    if q == 1.0:
        return order * (order - 1.0) / (2.0 * z**2)
    step = min(z / 16.0, z * z / 4.0)
    x = np.arange(-12.0 * z, order + 12.0 * z, step)
    ratio = np.logaddexp(math.log1p(-q), math.log(q) + (2.0 * x - 1.0) / (2.0 * z * z))
    terms = order * ratio - 0.5 * (x / z) ** 2
    moment = log_sum(terms) + math.log(step / (z * math.sqrt(2.0 * math.pi)))
    return _clamp_log_moment(moment) * (1.0 + _RELATIVE_ERROR) + _QUADRATURE_ERROR


def _clamp_log_moment(moment: float) -> float:
    """Clamps a log moment to at least 0. NaN becomes infinity, where ``max`` alone would give an unsafe 0."""
    return math.inf if math.isnan(moment) else max(0.0, moment)


def divergence(order: float, *, noise_multiplier: float, sampling_probability: float) -> float:
    """Returns an upper bound on the Renyi divergence of one DP-SGD step, for an ``order`` above 1."""
    if noise_multiplier < LEAST_NOISE:
        return math.inf
    noise_multiplier = min(noise_multiplier, MOST_NOISE)
    low = math.floor(order)
    if order == low:
        return log_moment(low, noise_multiplier, sampling_probability) / (order - 1.0)
    if noise_multiplier >= LEAST_INTEGRATED:
        return _integrate_log_moment(order, noise_multiplier, sampling_probability) / (order - 1.0)
    ends = (log_moment(n, noise_multiplier, sampling_probability) for n in (low, low + 1))
    return float(np.dot((low + 1 - order, order - low), tuple(ends))) / (order - 1.0)  # an upper bound, by convexity


def epsilon(*, noise_multiplier: float, sampling_probability: float, steps: int, delta: float) -> float:
    """Returns an upper bound on epsilon at ``delta`` after ``steps`` steps, for adding or removing one participant.

    Args:
        noise_multiplier: z, standard deviation of the noise divided by the largest norm of one contribution; above 0.
        sampling_probability: Probability that a participant is in a batch, above 0 and at most 1.
        steps: Number of steps, at least 1.
        delta: Delta of the guarantee, above 0 and below 1.
    """
    best = math.inf
    for order in ORDERS:
        spent = steps * divergence(order, noise_multiplier=noise_multiplier, sampling_probability=sampling_probability)
        # Canonne, Kamath, Steinke 2020, proposition 12
        at_order = spent + math.log1p(-1.0 / order) - math.log(delta * order) / (order - 1.0)
        best = min(best, max(0.0, at_order))
        if order >= 3 and spent > best + 1.0:  # divergences grow with the order; from 3 on, what is added is above -1
            break
    return best
