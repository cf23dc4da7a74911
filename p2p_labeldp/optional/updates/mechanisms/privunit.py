"""PrivUnit2: privatises a direction, with almost the smallest error of all unbiased epsilon-locally private mechanisms.

Definition. Let u be a unit vector of R^d, gamma in (0, 1) and p in (0, 1). With probability p draw V uniformly from the
cap {v : |v| = 1, <v, u> >= gamma}, otherwise uniformly from its complement on the sphere. Release Z = V / m, where

    m = M [p/P - (1-p)/(1-P)],   P = Pr[T >= gamma], M = E[T; T >= gamma], T = <uniform unit vector, u>,

so that E[Z | u] = u. The exact epsilon and the density of V are those in ``direction``.

The guarantee is about this distribution over the reals. Drawing a direction exactly is an open problem;
``output_grid`` says how close the rounded doubles come.

Source: Bhowmick, Duchi, Freudiger, Kapoor, Rogers, arXiv 1812.00984 (PrivUnit2). The sampling of the cap, the optimum
for the exact epsilon and the moments are derived in this project.
"""

import math
from dataclasses import dataclass, field
from typing import Literal

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.log_odds import draw_rare_events, log_expm1, log_sigmoid
from p2p_labeldp.optional.updates.mechanisms import privunit_calibration
from p2p_labeldp.optional.updates.mechanisms.direction import DirectionMechanism, EuclideanDirection
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.mechanisms.output_grid import stretch
from p2p_labeldp.optional.updates.mechanisms.sphere_sampling import draw_cosines
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import Cap, cap

Calibration = Literal["exact", "theorem1"]

_ROUNDING = 1e-12
"""Upper bound on the rounding error of an inner product of unit vectors, without the grid."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PrivUnit2(EuclideanDirection):
    """Privatises a direction by drawing a unit vector whose density is higher in a spherical cap around it.

    Args:
        log_gap: log(1 - gamma^2) < 0 for the cap's minimum cosine gamma, which itself rounds to 1 for small caps.
    """

    log_gap: float
    _cap: Cap = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        DirectionMechanism.__post_init__(self)
        object.__setattr__(self, "_cap", cap(self.dimension, self.log_gap))

    @classmethod
    def calibrated(cls, *, dimension: int, epsilon: float, calibration: Calibration = "exact") -> PrivUnit2:
        """Returns the ``epsilon``-locally private mechanism with the smallest error (epsilon 1e-6 to 1e5).

        The calibration "exact" uses the exact epsilon, and "theorem1" the paper's conditions, which are never better.
        """
        if calibration not in ("exact", "theorem1"):
            raise ConfigurationError(f"{calibration!r} given; it must be exact or theorem1", field="calibration")
        search = privunit_calibration.exact if calibration == "exact" else privunit_calibration.theorem1
        log_gap, level = search(dimension, epsilon)
        return cls(dimension=dimension, epsilon=float(epsilon), log_gap=log_gap, epsilon_exact=level)

    @property
    def gamma(self) -> float:
        """Threshold of the cap: the smallest cosine between a vector in the cap and the true direction."""
        return self._cap.gamma

    @property
    def log_cap_mass(self) -> float:
        return self._cap.log_mass

    @property
    def log_complement(self) -> float:
        return self._cap.log_complement

    @property
    def log_m(self) -> float:
        return privunit_calibration.log_constant(self._cap, self.epsilon_exact)

    @property
    def variance(self) -> float:
        """Mean squared error of an output, E|Z - u|^2 = 1/m^2 - 1."""
        if self._cap.log_gap >= math.log(0.5):
            return math.expm1(-2.0 * self.log_m)
        # 1/m = (1-s) / (gamma (1-q)) with s = 1 - r and q = (1-p)/(1-P), both small, so few digits cancel
        s = math.exp(self._cap.log_slack)
        q = self._off_density
        gap = math.exp(self._cap.log_gap)
        numerator = (q - s) * (2.0 - s - q) + gap * (1.0 - q) ** 2
        denominator = -math.expm1(self._cap.log_gap) * (1.0 - q) ** 2
        return max(0.0, numerator / denominator)

    @property
    def covariance(self) -> tuple[float, float]:
        """Variances of the output along the true direction and in each of the d-1 orthogonal directions.

        The second is (1 - gamma m) / (d m^2), for the cap's threshold gamma and the debiasing constant m. The two are
        equal with the calibration "exact", where gamma = m.
        """
        d = self.dimension
        if d == 1:
            return self.variance, 0.0
        if self._cap.log_gap >= math.log(0.5):
            missing = 1.0 - self._cap.gamma * self.m
        else:
            s = math.exp(self._cap.log_slack)
            q = self._off_density
            gap = math.exp(self._cap.log_gap)
            missing = (q - s + gap * (1.0 - q)) / (1.0 - s)
        across = max(0.0, missing) * self.second_moment / d
        return max(0.0, self.variance - (d - 1) * across), across

    @property
    def _off_density(self) -> float:
        """Density outside the cap relative to the uniform distribution, (1-p)/(1-P)."""
        return math.exp(log_sigmoid(-(log_expm1(self.epsilon_exact) + self._cap.log_mass)))

    @property
    def threshold(self) -> dict[str, float]:
        return {"gamma": self.gamma}

    def in_cap(self, outputs: Vector, points: Vector) -> npt.NDArray[np.bool_]:
        """Returns whether each output is in the cap of each point: their cosine is at least gamma. The test allows a
        margin, because the cosine can round to less than 1 where gamma rounds to 1."""
        return np.asarray(outputs @ points.T * self.m >= self.gamma - _ROUNDING - stretch(self.dimension))

    def parts(self, count: int, rng: np.random.Generator) -> tuple[Vector, Vector]:
        """Draws the cosine T between output and true direction, and the sine sqrt(1 - T^2), each of shape (count,)."""
        off = draw_rare_events(log_sigmoid(-self.log_odds), count, rng)
        return draw_cosines(self._cap, off, rng)
