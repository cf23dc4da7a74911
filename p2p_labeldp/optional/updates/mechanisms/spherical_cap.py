"""Probability and moments of the spherical cap {v : |v| = 1, <v, u> >= gamma}.

For V uniform on the unit sphere of R^d, the density of T = <V, u> is (1 - t^2)^(a-1) / B(a, 1/2) with a = (d-1)/2. So

    P = Pr[T >= gamma]          mass of the cap
    M = E[T; T >= gamma]        its moment: log M = a log(1 - gamma^2) - log(d-1) - log B(a, 1/2)
    P = gamma M h,              h = 2F1(d/2, 1; (d+1)/2; 1 - gamma^2)

A cap is given by ``log_gap`` = log(1 - gamma^2) instead of gamma. For a tiny cap, gamma rounds to 1, but log_gap
distinguishes caps of mass e^-100000. All values are logarithms, and small values are sums of terms with the same sign.
The mass is never calculated as 1 minus an incomplete beta function, because that rounds to 0.

The ratio r = gamma P / M = gamma^2 h, threshold over mean cosine within the cap, is near 1 if most cosines are close
to gamma. log r and log(1 - r) are both stored. To limit cancellation, the first formula that applies is used:

    1 - gamma^2 < 1/2    1 - r = sum over n >= 1 of c_(n-1) (1-gamma^2)^n / (d + 2n - 1), c_n = (d/2)_n / ((d+1)/2)_n
    gamma^2 d < 4        P = 1/2 - gamma (1-gamma^2)^a / B * 2F1(a + 1/2, 1; 3/2; gamma^2), terms of one sign
    otherwise            h by its continued fraction

Source: Bhowmick et al., arXiv 1812.00984. The logarithmic forms are derived in this project and tested against 50-digit
arithmetic.
"""

import math
from dataclasses import dataclass

from p2p_labeldp.errors import ConfigurationError, check_integer

MAX_DIMENSION = 10**8
"""Largest dimension for which the constants are tested. One vector then takes 0.8 GB."""

_SERIES_GAP = 0.5
_CENTRAL = 4.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Cap:
    """Mass and moments of one spherical cap, as logarithms.

    Args:
        log_gap: log(1 - gamma^2), at most 0. The threshold gamma is the cap's smallest cosine with its centre.
        log_mass: log of the cap's share P of the sphere.
        log_complement: log(1 - P).
        log_ratio: log of r, the threshold divided by the mean cosine within the cap.
        log_slack: log(1 - r).
    """

    dimension: int
    log_gap: float
    log_gamma: float
    log_mass: float
    log_complement: float
    log_ratio: float
    log_slack: float

    @property
    def gamma(self) -> float:
        """Smallest cosine with the cap's centre. It rounds to 1 for tiny caps, which ``log_gap`` still tells apart."""
        return math.exp(self.log_gamma)


def log_beta_half(a: float) -> float:
    """Returns the logarithm of the beta function B(a, 1/2), for a > 0."""
    ratio = 1.0
    while a < 30.0:  # B(a, 1/2) = B(a + 1, 1/2) (a + 1/2) / a
        ratio *= (a + 0.5) / a
        a += 1.0
    b = 1.0 / (a * a)  # a series, because the difference of two lgammas loses digits
    series = (1 / 8 - b * (1 / 192 - b * (1 / 640 - b * 17 / 14336))) / a
    return 0.5 * math.log(math.pi / a) + series + math.log(ratio)


def check_dimension(dimension: int) -> int:
    """Returns ``dimension`` if it is an integer from 1 to ``MAX_DIMENSION``."""
    return check_integer(dimension, "dimension", least=1, most=MAX_DIMENSION)


def cap(dimension: int, log_gap: float) -> Cap:
    """Returns the cap of threshold gamma = sqrt(1 - exp(log_gap)), for log_gap < 0. For d = 1 its mass is 1/2."""
    check_dimension(dimension)
    if not -math.inf < log_gap < 0.0:
        raise ConfigurationError(f"{log_gap} given; it must be a finite negative number", field="log_gap")
    gap = math.exp(log_gap)
    gamma_squared = -math.expm1(log_gap)
    log_gamma = 0.5 * (math.log1p(-gap) if gap < 0.5 else math.log(gamma_squared))
    a = 0.5 * (dimension - 1)
    log_moment = a * log_gap - math.log(dimension - 1) - log_beta_half(a) if dimension > 1 else -math.log(2.0)
    if dimension == 1:
        log_mass = -math.log(2.0)
        log_ratio = log_gamma
        log_slack = log_gap - math.log1p(math.exp(log_gamma))  # r = gamma here, and 1 - gamma = gap / (1 + gamma)
    elif gap < _SERIES_GAP:
        log_slack = log_gap + math.log(_slack_series(dimension, gap))
        log_ratio = math.log1p(-math.exp(log_slack))
        log_mass = log_moment - log_gamma + log_ratio
    elif gamma_squared * dimension < _CENTRAL:
        central = math.exp(log_gamma + a * log_gap - log_beta_half(a)) * _central_series(a, gamma_squared)
        log_mass = math.log(0.5) + math.log1p(-2.0 * central)
        log_ratio = log_gamma + log_mass - log_moment
        log_slack = math.log(-math.expm1(log_ratio))
    else:
        log_ratio = 2.0 * log_gamma + math.log(_continued_fraction(a, gamma_squared))
        log_mass = log_moment - log_gamma + log_ratio
        log_slack = math.log(-math.expm1(log_ratio))
    return Cap(
        dimension=dimension,
        log_gap=log_gap,
        log_gamma=log_gamma,
        log_mass=log_mass,
        log_complement=math.log1p(-math.exp(log_mass)),
        log_ratio=log_ratio,
        log_slack=log_slack,
    )


def _slack_series(dimension: int, gap: float) -> float:
    """Returns (1 - r) / gap as a series of positive terms, for ``gap`` = 1 - gamma^2 < 1/2. r is the cap's threshold
    gamma divided by the mean cosine within the cap."""
    total = 0.0
    coefficient = 1.0
    n = 1
    while True:
        term = coefficient / (dimension + 2 * n - 1)
        total += term
        if term < 1e-17 * total:
            return total
        coefficient *= gap * (0.5 * dimension + n - 1) / (0.5 * (dimension + 1) + n - 1)
        n += 1


def _central_series(a: float, gamma_squared: float) -> float:
    """Returns 2F1(a + 1/2, 1; 3/2; gamma^2). All terms are positive, and at most about 60 matter if gamma^2 d < 4."""
    total = term = 1.0
    n = 0
    while term > 1e-17 * total:
        term *= gamma_squared * (a + 0.5 + n) / (1.5 + n)
        total += term
        n += 1
    return total


def _continued_fraction(a: float, gamma_squared: float) -> float:
    """Returns h = 2F1(a + 1/2, 1; a + 1; 1 - gamma^2) for gamma^2 d >= 4, in at most about 60 steps.

    This is the form of Didonato and Morris (ACM TOMS 18, 1992), evaluated by the modified Lentz algorithm. It uses
    gamma^2 directly. The fraction of DLMF 8.17.22 uses only 1 - gamma^2 and loses 7 digits at d = 4 million.
    """
    gap = 1.0 - gamma_squared
    start = a * gamma_squared - 0.5 * gap + 1.0
    value = c = a * start / (a + 1.0)
    d = 0.0
    for n in range(1, 10_000):
        odd = a + 2 * n - 1
        numerator = (a + n - 1) * (a + n - 0.5) * n * (0.5 - n) * (gap / odd) ** 2
        denominator = n + n * (0.5 - n) * gap / odd + (a + n) * (start + n * (1.0 + gamma_squared)) / (odd + 2.0)
        d = 1.0 / (denominator + numerator * d)
        c = denominator + numerator / c
        value *= c * d
        if abs(c * d - 1.0) < 2e-16:
            return a / value
    raise ArithmeticError(f"the continued fraction of a cap did not converge: a = {a}, gamma^2 = {gamma_squared}")
