"""Privacy guarantee of a sum of discrete Gaussian noise shares (``mechanisms.noise_shares``).

r honest members each add a discrete Gaussian with variance parameter v >= 4 to each of N integers. If a neighbour moves
the sum by a vector of norm at most D, then

    delta(epsilon) <= e^tau delta_G(epsilon - 2 tau; mu),    mu = D / sqrt(r v - 4),    tau = N 10^-16,

where delta_G is that of the real Gaussian mechanism.

Proof. By Poisson summation, the sum of exp(-(j - c)^2 / 2w) over all integers j is sqrt(2 pi w) (1 +- eta(w)) for every
real c, with eta(w) <= 2.1 exp(-2 pi^2 w). So discrete Gaussians with variances u and v add up to one with variance
u + v, up to the factor (1 + eta)/(1 - eta) at w = uv/(u + v) >= 2. Likewise, a discrete Gaussian with variance V is a
real one with variance V - 4 that is rounded at random, up to 1 +- eta(4). Rounding is post-processing, and the factors
of all N integers multiply to at most e^tau.
"""

import math

from p2p_labeldp.accounting.dp_sgd import gaussian

ROUNDING_VARIANCE = 4
SLACK = 1e-16
"""Contribution of each integer to tau, the allowance for discrete instead of continuous noise."""


def deviation(*, honest: int, share_variance: int) -> float:
    """Returns the standard deviation of continuous Gaussian noise that is as private as ``honest`` noise shares.

    Returns 0 if ``share_variance`` is below 4, where the module's proof does not apply.
    """
    return 0.0 if share_variance < ROUNDING_VARIANCE else math.sqrt(honest * share_variance - ROUNDING_VARIANCE)


def variance_for(needed: float, *, honest: int) -> int:
    """Returns the smallest variance per noise share at which ``deviation`` exceeds ``needed``."""
    return max(ROUNDING_VARIANCE, math.floor((needed**2 + ROUNDING_VARIANCE) / honest) + 1)


def delta(at: float, *, squared_norm: int, honest: int, share_variance: int, numbers: int) -> float:
    """Bounds a noisy sum's delta at the epsilon ``at``. ``squared_norm`` is the sum's squared L2 sensitivity."""
    sigma = deviation(honest=honest, share_variance=share_variance)
    tau = numbers * SLACK
    if sigma == 0 or at < 2 * tau:
        return 1.0
    return min(1.0, math.exp(tau) * float(gaussian.delta(math.sqrt(squared_norm) / sigma, at - 2 * tau)))


def epsilon(at: float, *, squared_norm: int, honest: int, share_variance: int, numbers: int) -> float:
    """Bounds a noisy sum's epsilon at the delta ``at``. ``squared_norm`` is the sum's squared L2 sensitivity."""
    sigma = deviation(honest=honest, share_variance=share_variance)
    tau = numbers * SLACK
    return gaussian.epsilon(math.sqrt(squared_norm) / sigma, at * math.exp(-tau)) + 2 * tau if sigma else math.inf


def share_variance(*, epsilon: float, delta: float, squared_norm: int, honest: int, numbers: int) -> int:
    """Returns the smallest variance of a member's noise share at which the sum is (epsilon, delta)-private."""
    tau = numbers * SLACK
    mu = gaussian.largest_mu(epsilon - 2 * tau, delta * math.exp(-tau))
    return variance_for(math.sqrt(squared_norm) / mu, honest=honest)
