"""Privatises the direction and the length of an update separately.

Definition. For an update w of norm r release Z = D S. D is the output of the direction mechanism for w/r (epsilon
eps1), and S an independent output of the length mechanism for r (epsilon eps2). Z is (eps1 + eps2)-locally private, and
E[Z] = w if r <= r_max. Larger updates are clipped to norm r_max. An update of zeros gets a uniform direction and the
length 0, so it is unbiased too. NaN and infinity are refused before anything is clipped.

The direction mechanism is PrivUnit2 or PrivUnitG with the Euclidean norm, or PrivUnitInfinity with the maximum norm.

Source: Bhowmick et al., arXiv 1812.00984. The second moment follows from independence.
"""

from dataclasses import dataclass
from typing import Literal

import numpy as np

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates.mechanisms.direction import DirectionMechanism
from p2p_labeldp.optional.updates.mechanisms.norms import Update, Vector
from p2p_labeldp.optional.updates.mechanisms.privunit import Calibration, PrivUnit2
from p2p_labeldp.optional.updates.mechanisms.privunit_infinity import PrivUnitInfinity
from p2p_labeldp.optional.updates.mechanisms.scalar import GridScalar, ScalarDP, ScalarRelDP
from p2p_labeldp.user_io.plain_values import plain_arguments


@dataclass(frozen=True, slots=True, kw_only=True)
class Separated:
    """Randomizes one model update with local differential privacy, as a peer of ``federate`` does.

    The direction and the length of the update are randomized separately. Create it with ``calibrated``.

    Args:
        direction: The mechanism for the direction.
        magnitude: The mechanism for the length.

    Example:
        >>> import numpy as np
        >>> from p2p_labeldp.optional.updates.mechanisms.separated import Separated
        >>> mechanism = Separated.calibrated(dimension=50, epsilon_direction=5.0, epsilon_magnitude=1.0, max_radius=1.0)
        >>> mechanism.privatise(np.full(50, 0.1), np.random.default_rng()).shape, mechanism.epsilon
        ((50,), 6.0)
    """

    direction: DirectionMechanism
    magnitude: GridScalar

    @classmethod
    @plain_arguments
    def calibrated(
        cls,
        *,
        dimension: int,
        epsilon_direction: float,
        epsilon_magnitude: float,
        max_radius: float,
        magnitude: Literal["absolute", "relative"] = "absolute",
        norm: Literal["l2", "l-infinity"] = "l2",
        calibration: Calibration = "exact",
    ) -> Separated:
        """Returns the mechanism with a total epsilon of ``epsilon_direction`` + ``epsilon_magnitude``.

        Args:
            epsilon_direction: Epsilon of the direction, 1e-6 to 1e5.
            epsilon_magnitude: Epsilon of the length, 1e-6 to 1e5.
            max_radius: Norm to which larger updates are clipped.
            magnitude: "absolute" for ScalarDP, "relative" for ScalarRelDP.
            norm: "l2" for PrivUnit2, "l-infinity" for PrivUnitInfinity.
            calibration: Calibration of PrivUnit2. With "l-infinity" it must be "exact".
        """
        if magnitude not in ("absolute", "relative"):
            raise ConfigurationError(f"{magnitude!r} given; it must be absolute or relative", field="magnitude")
        if norm not in ("l2", "l-infinity"):
            raise ConfigurationError(f"{norm!r} given; it must be l2 or l-infinity", field="norm")
        direction: DirectionMechanism
        if norm == "l2":
            direction = PrivUnit2.calibrated(dimension=dimension, epsilon=epsilon_direction, calibration=calibration)
        elif calibration == "exact":
            direction = PrivUnitInfinity.calibrated(dimension=dimension, epsilon=epsilon_direction)
        else:
            raise ConfigurationError(
                f"{calibration!r} given; it must be exact for the norm l-infinity", field="calibration"
            )
        scalar = ScalarDP if magnitude == "absolute" else ScalarRelDP
        return cls(
            direction=direction,
            magnitude=scalar.calibrated(epsilon=epsilon_magnitude, max_radius=max_radius),
        )

    @property
    def dimension(self) -> int:
        """Number of coordinates of an update."""
        return self.direction.dimension

    @property
    def epsilon(self) -> float:
        """Stated epsilon of one report: the sum for direction and length."""
        return self.direction.epsilon + self.magnitude.epsilon

    @property
    def epsilon_exact(self) -> float:
        """Sum of the exact epsilons of direction and length, because a report reveals both privatised values."""
        return self.direction.epsilon_exact + self.magnitude.epsilon_exact

    @property
    def output_norm(self) -> float:
        """Largest norm of a report (maximum norm for PrivUnitInfinity), up to a relative error of 2^-30 sqrt(d)."""
        return self.direction.output_norm * self.magnitude.output_norm

    @plain_arguments
    def second_moment(self, radius: float) -> float:
        """Returns the mean squared Euclidean norm of a report: E|D|^2 (Var S + r^2) for the privatised direction D, the
        privatised length S, and the update's norm ``radius`` clipped to r."""
        r = min(radius, self.magnitude.max_radius)
        return self.direction.second_moment * (self.magnitude.variance(radius) + r * r)

    @plain_arguments
    def variance(self, radius: float) -> float:
        """Returns a report's mean squared Euclidean error for an update w of norm ``radius``, after w is clipped.

        For PrivUnitInfinity it applies to ``radius`` times a vector of signs. Any other w with that maximum norm has
        a variance that is larger by ``radius^2 d - |w|^2``.
        """
        r = min(radius, self.magnitude.max_radius)
        return self.direction.second_moment * self.magnitude.variance(radius) + self.direction.variance * r * r

    @plain_arguments
    def summary(self, radius: float | None = None) -> dict[str, float]:
        """Returns the epsilons, the output norm, and the variance at norm ``radius`` (default: the clipping norm)."""
        r = self.magnitude.max_radius if radius is None else radius
        return {
            "epsilon_direction": self.direction.epsilon_exact,
            "epsilon_magnitude": self.magnitude.epsilon_exact,
            "output_norm": self.output_norm,
            "epsilon_exact": self.epsilon_exact,
            "radius": r,
            "variance": self.variance(r),
        }

    def privatise(self, update: Update, rng: np.random.Generator) -> Vector:
        """Privatises one update of shape (d,), which ``norms`` checks. Returns float64."""
        measured = self.direction.measure(update)
        magnitude = self.magnitude.privatise(min(measured.radius, self.magnitude.max_radius), rng)
        return self.direction.release(measured, magnitude, rng)

    def privatise_many(self, updates: Update, rng: np.random.Generator) -> Vector:
        """Vectorised ``privatise`` for independent rows, shape (n, d). It consumes ``rng`` in a different order."""
        units, norms = self.direction.unit_rows(updates)
        magnitudes = self.magnitude.privatise_many(np.minimum(norms, self.magnitude.max_radius), rng)
        released = self.direction.privatise_many(units, rng)
        released *= magnitudes[:, None]
        return released
