"""Base class of mechanisms that privatise a direction.

Definition. Let V have a reference distribution that does not depend on the true direction u. Let each u have a cap: a
set of outputs with the same reference probability P for every u. With probability p draw V from the reference
distribution given the cap, otherwise given its complement. Release Z = V / m with E[V | u] = m u, so that E[Z | u] = u.
Relative to the reference distribution, V has density p/P on the cap and (1-p)/(1-P) off it. If the first is larger, the
exact epsilon of local privacy is log(p/(1-p)) + log((1-P)/P). For a given cap, this epsilon determines p. Mechanisms
store the exact epsilon instead of p for precision: at a small epsilon, p and P differ only in their last digits.

    mechanism          reference distribution    cap of u
    PrivUnit2          uniform on the sphere     <v, u> >= gamma
    PrivUnitG          N(0, I)                   <v, u> >= gamma
    PrivUnitInfinity   uniform on {-1, 1}^d      at least k agreements with u, rounded to signs
"""

import math
from abc import ABC, abstractmethod
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.log_odds import log_sigmoid
from p2p_labeldp.optional.updates.mechanisms.norms import Measured, Update, Vector, euclidean, euclidean_rows
from p2p_labeldp.optional.updates.mechanisms.output_grid import on_grid
from p2p_labeldp.optional.updates.mechanisms.sphere_sampling import place, place_rows
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import check_dimension


@dataclass(frozen=True, slots=True, kw_only=True)
class DirectionMechanism(ABC):
    """Mechanism that releases a private, unbiased estimate of a vector of length 1 in the mechanism's norm.

    Create one with ``calibrated`` of a subclass. Each subclass has these fields, and one that defines its cap.

    Args:
        dimension: Number of coordinates d, 1 to 10^8.
        epsilon: Stated epsilon, at least ``epsilon_exact``.
        epsilon_exact: Exact privacy loss, above 0; the module's docstring has the formula.
    """

    dimension: int
    epsilon: float
    epsilon_exact: float

    def __post_init__(self) -> None:
        check_dimension(self.dimension)
        check_number(self.epsilon_exact, "epsilon_exact", above=0)
        if not self.epsilon_exact <= self.epsilon < math.inf:
            raise ConfigurationError(
                f"{self.epsilon} given; it must be finite and at least the exact epsilon, {self.epsilon_exact}",
                field="epsilon",
            )

    @property
    @abstractmethod
    def log_cap_mass(self) -> float:
        """Logarithm of the cap's probability P under the reference distribution."""

    @property
    @abstractmethod
    def log_complement(self) -> float:
        """Logarithm of the reference probability outside the cap, log(1 - P), in full precision."""

    @property
    @abstractmethod
    def log_m(self) -> float:
        """Logarithm of the debiasing constant m: the draw V for a direction u has mean m u, and the output is V / m."""

    @property
    @abstractmethod
    def variance(self) -> float:
        """Mean squared Euclidean error of an output, E|Z - u|^2."""

    @property
    @abstractmethod
    def threshold(self) -> dict[str, float]:
        """Entries of ``summary`` that define the cap, the set of outputs close to the true direction."""

    @abstractmethod
    def in_cap(self, outputs: Vector, points: Vector) -> npt.NDArray[np.bool_]:
        """Returns an (n, k) array: whether each of n outputs lies in the cap around each of k input ``points``."""

    @abstractmethod
    def measure(self, update: Update) -> Measured:
        """Checks an update of shape (d,) and measures its norm."""

    @abstractmethod
    def unit_rows(self, updates: Update) -> tuple[Vector, Vector]:
        """Checks updates of shape (n, d); returns the rows divided by their norms, and the norms."""

    @abstractmethod
    def privatise(self, update: Update, rng: np.random.Generator) -> Vector:
        """Privatises one update and returns shape (d,), float64. ``rng`` must be keyed by a secret."""

    @abstractmethod
    def privatise_many(self, updates: Update, rng: np.random.Generator) -> Vector:
        """Vectorised ``privatise`` for independent rows, shape (n, d). It consumes ``rng`` in a different order."""

    @abstractmethod
    def release(self, measured: Measured, scale: float, rng: np.random.Generator) -> Vector:
        """Returns the update's privatised direction times ``scale``. An update of zeros gets a uniform direction."""

    @property
    def log_odds(self) -> float:
        """Log-odds that the output is drawn from the cap around the true direction."""
        return self.epsilon_exact + self.log_cap_mass - self.log_complement

    @property
    def cap_probability(self) -> float:
        """Probability p of drawing from the cap. ``log_odds`` is more precise if p is close to 1."""
        return math.exp(log_sigmoid(self.log_odds))

    @property
    def log_densities(self) -> tuple[float, float]:
        """Log-densities of the output relative to the reference distribution, on the cap and off it."""
        odds = self.log_odds
        return log_sigmoid(odds) - self.log_cap_mass, log_sigmoid(-odds) - self.log_complement

    def log_density(self, outputs: Vector, points: Vector) -> Vector:
        """Returns an (n, k) array: the log-density of each of n outputs, given each of k ``points`` as the input."""
        return np.where(self.in_cap(outputs, points), *self.log_densities)

    @property
    def m(self) -> float:
        """Debiasing constant m: the draw V for a direction u has mean m u, and the output is V / m."""
        return math.exp(self.log_m)

    @property
    def output_norm(self) -> float:
        """Norm of every output before rounding, 1/``m``. It is infinite if outputs are unbounded."""
        return math.exp(-self.log_m)

    @property
    def squared_length(self) -> float:
        """Squared Euclidean length of the inputs to which ``variance`` applies."""
        return 1.0

    @property
    def second_moment(self) -> float:
        """Expected squared Euclidean length of an output, E|Z|^2."""
        return self.variance + self.squared_length

    def summary(self) -> dict[str, float]:
        """Returns the values that ``account`` prints."""
        return {
            **self.threshold,
            "p": self.cap_probability,
            "output_norm": self.output_norm,
            "log_cap_mass": self.log_cap_mass,
            "epsilon_exact": self.epsilon_exact,
            "variance": self.variance,
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class EuclideanDirection(DirectionMechanism):
    """Base class of mechanisms for Euclidean unit vectors u.

    The output is Z = (T u + S W) / m, rounded to a public grid. T and S are the random components along and across u, W
    is a uniform unit vector orthogonal to u, and m is the debiasing constant.

    The vector is normalised here, in double precision, so privacy does not depend on the caller's arithmetic. A vector
    of zeros has no direction and is treated as a uniformly random one. The output is then a mixture of private outputs,
    and so just as private.
    """

    @abstractmethod
    def parts(self, count: int, rng: np.random.Generator) -> tuple[Vector, Vector | None]:
        """Draws the components T along the true direction and S across it, each of shape (count,).

        S is None if the orthogonal part is a Gaussian vector in d - 1 dimensions.
        """

    def measure(self, update: Update) -> Measured:
        return euclidean(update, self.dimension)

    def unit_rows(self, updates: Update) -> tuple[Vector, Vector]:
        return euclidean_rows(updates, self.dimension)

    def privatise(self, update: Update, rng: np.random.Generator) -> Vector:
        """Returns an unbiased estimate of update/|update|, for any vector of finite numbers."""
        return self.release(self.measure(update), 1.0, rng)

    def privatise_many(self, updates: Update, rng: np.random.Generator) -> Vector:
        units, _ = self.unit_rows(updates)
        along, across = self.parts(len(units), rng)
        scale = math.exp(-self.log_m)
        return on_grid(place_rows(units, along, across, scale, rng), scale)

    def release(self, measured: Measured, scale: float, rng: np.random.Generator) -> Vector:
        along, across = self.parts(1, rng)
        s = None if across is None else float(across[0])
        scale *= math.exp(-self.log_m)
        return on_grid(place(measured, float(along[0]), s, scale, rng), scale)
