"""PrivUnitG: PrivUnit2 with a Gaussian instead of the sphere. Its calibration does not depend on the dimension.

Definition. Let u be a unit vector of R^d, gamma > 0 and p in (0, 1). Draw t ~ N(0, 1) given t >= gamma with probability
p, otherwise given t < gamma, and g ~ N(0, I). Release Z = sigma (g - <g, u> u + t u), sigma = 1/m, where

    m = phi(gamma) [p/P - (1-p)/(1-P)],   P = Pr[N(0, 1) >= gamma].

The exact epsilon and the density of Z relative to N(0, sigma^2 I) are those in ``direction``. As for PrivUnit2, m is
largest for a given epsilon where m(gamma) = gamma. There sigma = 1/gamma and Z has covariance sigma^2 I. Outputs are
unbounded. A learner that clips reports must consider the tail of their norm, which is of order sigma sqrt(d).

Source: Asi, Feldman, Talwar, "Optimal Algorithms for Mean Estimation under Local Differential Privacy", ICML 2022
(arXiv 2205.02466).
"""

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt
from scipy.optimize import brentq
from scipy.special import erfcx, log_ndtr

from p2p_labeldp.errors import check_number
from p2p_labeldp.mechanisms.log_odds import check_epsilon, draw_rare_events, just_below, log_expm1, log_sigmoid
from p2p_labeldp.optional.updates.mechanisms.direction import DirectionMechanism, EuclideanDirection
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.mechanisms.sphere_sampling import TAIL
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import check_dimension


@dataclass(frozen=True, slots=True, kw_only=True)
class PrivUnitG(EuclideanDirection):
    """Privatises a direction as a Gaussian vector that tends to point that way.

    Args:
        gamma: Threshold for the component along the true direction, in standard deviations; positive.
    """

    gamma: float

    def __post_init__(self) -> None:
        DirectionMechanism.__post_init__(self)
        check_number(self.gamma, "gamma", above=0)

    @classmethod
    def calibrated(cls, *, dimension: int, epsilon: float) -> PrivUnitG:
        """Returns the ``epsilon``-locally private mechanism with the smallest error (epsilon 1e-6 to 1e5)."""
        check_dimension(dimension)
        target = just_below(check_epsilon(epsilon))
        log_excess = log_expm1(target)

        def surplus(log_gamma: float) -> float:
            """Returns log(m / gamma), debiasing constant over threshold. It is 0 at the best threshold."""
            gamma = math.exp(log_gamma)
            return log_sigmoid(log_excess + float(log_ndtr(-gamma))) - _log_ratio(gamma)

        low = math.log(math.tanh(0.5 * target) * math.sqrt(2.0 / math.pi)) - 1e-9  # m at threshold 0
        high = math.log(math.sqrt(2.0 * target) + 1.0)  # there m <= (e^eps - 1) phi < 0.25
        log_gamma = float(brentq(surplus, low, high, xtol=1e-15, rtol=1e-15))
        return cls(dimension=dimension, epsilon=float(epsilon), gamma=math.exp(log_gamma), epsilon_exact=target)

    @property
    def log_cap_mass(self) -> float:
        return float(log_ndtr(-self.gamma))

    @property
    def log_complement(self) -> float:
        return float(log_ndtr(self.gamma))

    @property
    def log_m(self) -> float:
        balance = log_expm1(self.epsilon_exact) + self.log_cap_mass
        return math.log(self.gamma) + log_sigmoid(balance) - _log_ratio(self.gamma)

    @property
    def sigma(self) -> float:
        """Standard deviation of the output in each direction orthogonal to the true direction, 1/m."""
        return math.exp(-self.log_m)

    @property
    def output_norm(self) -> float:
        return math.inf

    @property
    def covariance(self) -> tuple[float, float]:
        """Output variances: (1 + gamma m)/m^2 - 1 along the true direction, and 1/m^2 in each orthogonal direction."""
        across = self.sigma**2
        return max(0.0, across + (self.gamma * self.sigma - 1.0)), across

    @property
    def variance(self) -> float:
        """Mean squared error of an output, E|Z - u|^2 = (d + gamma m)/m^2 - 1."""
        along, across = self.covariance
        return along + (self.dimension - 1) * across

    @property
    def threshold(self) -> dict[str, float]:
        return {"gamma": self.gamma, "sigma": self.sigma}

    def in_cap(self, outputs: Vector, points: Vector) -> npt.NDArray[np.bool_]:
        """Returns whether <Z, u> / sigma >= gamma, for each output Z and each point u."""
        return np.asarray(outputs @ points.T >= self.gamma * self.sigma)

    def parts(self, count: int, rng: np.random.Generator) -> tuple[Vector, None]:
        return self.heights(count, rng), None

    def heights(self, count: int, rng: np.random.Generator) -> Vector:
        """Draws the component t along the true direction by rejection sampling, shape (count,)."""
        below = draw_rare_events(log_sigmoid(-self.log_odds), count, rng)
        heights = np.empty(count)
        pending = np.arange(count)
        while pending.size:
            low = below[pending]
            if self.gamma >= TAIL:  # t exp(-t^2/2) on [gamma, inf) accepted with probability gamma/t
                t = np.sqrt(self.gamma**2 - 2.0 * np.log1p(-rng.random(low.size)))
                accepted = rng.random(low.size) * t <= self.gamma
            else:
                t = np.abs(rng.standard_normal(low.size))
                accepted = t >= self.gamma
            n = int(low.sum())
            t[low] = rng.standard_normal(n)
            accepted[low] = t[low] < self.gamma
            heights[pending[accepted]] = t[accepted]
            pending = pending[~accepted]
        return heights


def _log_ratio(gamma: float) -> float:
    """Returns log(gamma P / phi(gamma)), where P is the standard Gaussian tail above gamma and phi its density."""
    return math.log(gamma) + math.log(math.sqrt(0.5 * math.pi) * float(erfcx(gamma / math.sqrt(2.0))))
