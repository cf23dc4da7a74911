"""ScalarDP and ScalarRelDP: privatise the length of a vector.

Definition. Let e_0 < e_1 < ... < e_k be grid points with e_0 = 0. Clip the length r to [0, r_max] and round it at
random to a neighbouring grid point e_J, so that E[e_J] = r. Keep J with probability e^eps / (e^eps + k); otherwise
replace it by one of the other k indices, uniformly. The result J' is a mixture: with probability lambda = (1-t)/(1+kt),
t = e^-eps, it is J, otherwise any of the k + 1 indices, uniformly. So

    Z = (e_J' - (1-lambda) mean(e)) / lambda,   E[Z] = r,
    Var Z = [lambda (r-e_i)(e_(i+1)-r) + (1-lambda) var(e) + lambda (1-lambda) (r - mean(e))^2] / lambda^2,

in which every term is positive. The mechanism is exactly eps-locally private. The output is one of k + 1 public
numbers, and its index is drawn by comparing integers, so its digits reveal only the index.

ScalarDP has an equally spaced grid, and its error is the same for all lengths. ScalarRelDP has a geometric grid,
and its error is relative to r, which suits the small updates late in training.

Source: Bhowmick et al., arXiv 1812.00984 (ScalarDP, ScalarRelDP). The variances are derived in this project.
"""

import math
from abc import ABC, abstractmethod
from dataclasses import dataclass, field

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_integer, check_number
from p2p_labeldp.mechanisms.log_odds import check_epsilon, draw_events, draw_rare_events, just_below, log_sigmoid
from p2p_labeldp.optional.updates.mechanisms.norms import Vector

Indices = npt.NDArray[np.int64]

MAX_LEVELS = 1 << 20
"""Largest number k of grid intervals. Rounding then adds at most r_max^2 / 4^21 = 2e-13 r_max^2 to the variance."""

MAX_GRID_EPSILON = 40.0
"""Above this epsilon, ScalarRelDP keeps its 13,099 grid points. Rounding then adds at most 4.1e-7 r^2 to the
variance."""

MIN_RADIUS = 1e-100
MAX_RADIUS = 1e100
"""Range of ``max_radius`` in which squares fit a double."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GridScalar(ABC):
    """Base class of ScalarDP and ScalarRelDP: randomized response on a grid of lengths.

    Args:
        epsilon: Epsilon of local privacy, 1e-6 to 1e5.
        max_radius: Largest length, r_max. Larger lengths are clipped to it, which makes them biased.
        levels: Number k of grid intervals, at least 1. The grid has k + 1 points.
    """

    epsilon: float
    max_radius: float
    levels: int

    def __post_init__(self) -> None:
        check_epsilon(self.epsilon)
        check_number(self.max_radius, "max_radius", least=MIN_RADIUS, most=MAX_RADIUS)
        check_integer(self.levels, "levels", least=1, most=MAX_LEVELS)

    @abstractmethod
    def end_points(self, indices: Indices) -> Vector:
        """Returns the grid points with these indices. Grid points are the values to which a length is rounded."""

    @abstractmethod
    def lower_index(self, radii: Vector) -> Indices:
        """Returns the index of the grid interval that contains each clipped length, from 0 to ``levels`` - 1."""

    @property
    @abstractmethod
    def grid_mean(self) -> float:
        """Mean of the grid points, the values to which a length is rounded."""

    @property
    @abstractmethod
    def grid_variance(self) -> float:
        """Variance of a length that is drawn uniformly from the grid points."""

    @property
    @abstractmethod
    def scale(self) -> float:
        """Debiasing factor: the output is ``scale`` * (x - ``offset``) for the randomized grid index or point x."""

    @property
    @abstractmethod
    def offset(self) -> float:
        """Debiasing shift: the output is ``scale`` * (x - ``offset``) for the randomized grid index or point x."""

    @property
    def epsilon_exact(self) -> float:
        """Log-odds of the true grid index against any single other index: ``epsilon`` minus a rounding margin."""
        return just_below(self.epsilon)

    @property
    def log_replace(self) -> float:
        """Log-probability that another grid point replaces the rounded length: log(levels / (e^eps + levels))."""
        return log_sigmoid(math.log(self.levels) - self.epsilon_exact)

    @property
    def keep_probability(self) -> float:
        """Probability that the rounded length is not replaced by another grid point, e^eps / (e^eps + levels)."""
        return -math.expm1(self.log_replace)

    @property
    def weight(self) -> float:
        """Probability lambda of no redraw, if randomized response is seen as a uniform redraw from all grid points. It
        equals (1-t)/(1+kt), for k = ``levels`` and t = e^-eps."""
        t = math.exp(-self.epsilon_exact)
        return -math.expm1(-self.epsilon_exact) / (1.0 + self.levels * t)

    @property
    def redraw(self) -> float:
        """Probability that the grid point is redrawn uniformly: 1 - ``weight``, computed without cancellation."""
        t = math.exp(-self.epsilon_exact)
        return (self.levels + 1) * t / (1.0 + self.levels * t)

    @property
    def output_range(self) -> tuple[float, float]:
        """Smallest and largest possible output; the smallest is negative."""
        ends = self._debias(self.end_points(np.array([0, self.levels])))
        return float(ends[0]), float(ends[1])

    @property
    def output_norm(self) -> float:
        """Largest possible absolute value of an output."""
        low, high = self.output_range
        return max(-low, high)

    def outputs(self) -> Vector:
        """Returns all possible outputs in ascending order, one for each grid point; shape (k + 1,)."""
        return self._debias(self.end_points(np.arange(self.levels + 1)))

    def variance(self, radius: float) -> float:
        """Returns the exact variance of the output for the length ``radius``, clipped to ``max_radius``."""
        r = np.minimum(check_radii(np.array([radius])), self.max_radius)
        i = self.lower_index(r)
        rounding = (r - self.end_points(i)) * np.maximum(self.end_points(i + 1) - r, 0.0)
        return float(self._output_variance(r, rounding)[0])

    def worst_variance(self) -> float:
        """Returns the largest variance for lengths up to ``max_radius``. It is concave on each grid interval."""
        i = self._worst_intervals()
        low, high = self.end_points(i), self.end_points(i + 1)
        peak = (low + high - 2.0 * self.redraw * self.grid_mean) / (2.0 * self.weight)
        r = np.clip(peak, low, np.minimum(high, self.max_radius))
        return float(self._output_variance(r, (r - low) * (high - r)).max())

    def summary(self, radius: float | None = None) -> dict[str, float]:
        """Returns the values that ``account`` prints. ``variance`` is for the length ``radius``, by default r_max."""
        r = self.max_radius if radius is None else radius
        return {
            "levels": self.levels,
            "scale": self.scale,
            "offset": self.offset,
            "keep_probability": self.keep_probability,
            "epsilon_exact": self.epsilon_exact,
            "output_min": self.output_range[0],
            "output_max": self.output_range[1],
            "output_norm": self.output_norm,
            "radius": r,
            "variance": self.variance(r),
            "worst_variance": self.worst_variance(),
        }

    def privatise(self, radius: float, rng: np.random.Generator) -> float:
        """Privatises one length. The mean of the output is the length, if that is at most ``max_radius``.

        Raises:
            ConfigurationError: The length is negative, NaN or infinite.
        """
        return float(self.privatise_many(np.array([radius]), rng)[0])

    def privatise_many(self, radii: npt.ArrayLike, rng: np.random.Generator) -> Vector:
        """Privatises lengths of shape (n,) independently."""
        r = np.minimum(check_radii(radii), self.max_radius)
        i = self.lower_index(r)
        low, high = self.end_points(i), self.end_points(i + 1)
        j = i + draw_events((r - low) / (high - low), r.size, rng)
        replaced = draw_rare_events(self.log_replace, r.size, rng)
        step = rng.integers(1, self.levels, size=r.size, endpoint=True)
        j[replaced] = (j[replaced] + step[replaced]) % (self.levels + 1)
        return self._debias(self.end_points(j))

    def _worst_intervals(self) -> Indices:
        return np.arange(self.levels)

    def _debias(self, points: Vector) -> Vector:
        return (points - self.redraw * self.grid_mean) / self.weight

    def _output_variance(self, r: Vector, rounding: Vector) -> Vector:
        keep = self.weight
        redraw = self.redraw
        spread = self.grid_variance / self.max_radius**2 + keep * ((r - self.grid_mean) / self.max_radius) ** 2
        return (keep * rounding + redraw * spread * self.max_radius**2) / keep**2


@dataclass(frozen=True, slots=True, kw_only=True)
class ScalarDP(GridScalar):
    """Privatises a length by randomized response on equally spaced grid points from 0 to ``max_radius``."""

    @classmethod
    def calibrated(cls, *, epsilon: float, max_radius: float, levels: int | None = None) -> ScalarDP:
        """Returns the mechanism with ``levels`` grid intervals, by default ceil(e^(eps/3)) up to ``MAX_LEVELS``. The
        default is almost optimal for eps >= 2. For eps < 2 it is 1 if that gives a smaller worst-case variance."""
        if levels is not None:
            return cls(epsilon=epsilon, max_radius=max_radius, levels=levels)
        exponent = check_epsilon(epsilon) / 3.0
        levels = min(MAX_LEVELS, math.ceil(math.exp(min(exponent, 30.0))))
        best = cls(epsilon=epsilon, max_radius=max_radius, levels=levels)
        if epsilon < 2.0:
            single = cls(epsilon=epsilon, max_radius=max_radius, levels=1)
            best = min(single, best, key=GridScalar.worst_variance)
        return best

    @property
    def scale(self) -> float:
        """Debiasing factor of the randomized grid index: the grid spacing divided by ``weight``."""
        return self.max_radius / self.levels / self.weight

    @property
    def offset(self) -> float:
        """Debiasing shift: the probability of a uniform redraw times the mean grid index, ``levels`` / 2."""
        return 0.5 * self.levels * self.redraw

    @property
    def grid_mean(self) -> float:
        return 0.5 * self.max_radius

    @property
    def grid_variance(self) -> float:
        return self.max_radius**2 * (self.levels + 2) / (12.0 * self.levels)

    def end_points(self, indices: Indices) -> Vector:
        return indices * self.max_radius / self.levels

    def lower_index(self, radii: Vector) -> Indices:
        return np.minimum(np.floor(radii / self.max_radius * self.levels), self.levels - 1).astype(np.int64)

    def _worst_intervals(self) -> Indices:
        return np.array([0, self.levels - 1])  # the variance grows with the distance from the middle


@dataclass(frozen=True, slots=True, kw_only=True)
class ScalarRelDP(GridScalar):
    """Privatises a length on a geometric grid: 0 and alpha nu^j, j = 1..levels. The grid can exceed ``max_radius``.

    Args:
        nu: Ratio of neighbouring grid points, above 1.
        alpha: Scale of the grid, whose smallest positive point is alpha nu.
    """

    nu: float
    alpha: float
    _points: Vector = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        super(ScalarRelDP, self).__post_init__()  # slots=True replaces the class, so super() without arguments fails
        check_number(self.nu, "nu", above=1)
        check_number(self.alpha, "alpha", above=0)
        last = math.log(self.alpha) + self.levels * math.log(self.nu)
        if not math.log(self.max_radius) <= last + 1e-9 <= math.log(MAX_RADIUS) + 3.0:
            raise ConfigurationError(
                f"{self.levels} given; the largest length on the grid, alpha * nu^levels, must be between max_radius "
                f"and e^3 * {MAX_RADIUS:g}",
                field="levels",
            )
        points = self.alpha * self.nu ** np.arange(self.levels + 1, dtype=np.float64)
        points[0] = 0.0
        points[-1] = max(points[-1], self.max_radius)  # rounding can leave the last point slightly below r_max
        points.flags.writeable = False
        object.__setattr__(self, "_points", points)

    @classmethod
    def calibrated(cls, *, epsilon: float, max_radius: float) -> ScalarRelDP:
        """Returns the mechanism with a geometric grid that suits eps = ``epsilon`` and r_max = ``max_radius``.

        It has nu = 1 + e^(-eps/6), alpha = r_max e^(-5 eps/12) and ceil(ln(r_max/alpha)/ln nu) levels. The variance for
        a length r is O(r_max^2 e^(-5 eps/6)) below r_max e^(-eps/4) and O(r^2 e^(-eps/3)) above. For eps above
        ``MAX_GRID_EPSILON`` the grid stays the same.
        """
        grid = min(check_epsilon(epsilon), MAX_GRID_EPSILON)
        nu = 1.0 + math.exp(-grid / 6.0)
        levels = max(1, math.ceil(5.0 * grid / 12.0 / math.log(nu)))
        alpha = max_radius * math.exp(-5.0 * grid / 12.0)
        return cls(epsilon=epsilon, max_radius=max_radius, levels=levels, nu=nu, alpha=alpha)

    def summary(self, radius: float | None = None) -> dict[str, float]:
        return {"nu": self.nu, "alpha": self.alpha, **GridScalar.summary(self, radius)}

    @property
    def scale(self) -> float:
        """Debiasing factor 1/``weight``: the output is ``scale`` * (randomized grid point - ``offset``)."""
        return 1.0 / self.weight

    @property
    def offset(self) -> float:
        """Debiasing shift: the probability of a uniform redraw times the mean grid point."""
        return self.redraw * self.grid_mean

    @property
    def grid_mean(self) -> float:
        return float(self._points.mean())

    @property
    def grid_variance(self) -> float:
        return float((self._points / self.max_radius).var()) * self.max_radius**2

    def end_points(self, indices: Indices) -> Vector:
        return self._points[indices]

    def lower_index(self, radii: Vector) -> Indices:
        found = np.searchsorted(self._points, radii, side="right") - 1
        return np.minimum(found, self.levels - 1).astype(np.int64)


def check_radii(radii: npt.ArrayLike) -> Vector:
    """Returns lengths as doubles, shape (n,), if all are finite numbers of at least 0."""
    values = np.asarray(radii)
    if values.dtype.kind not in "iuf" or values.ndim != 1:
        raise ConfigurationError(
            f"{values.dtype} of {values.ndim} dimensions given; a one-dimensional array of numbers is needed",
            field="radius",
        )
    values = values.astype(np.float64)
    if not (np.isfinite(values) & (values >= 0.0)).all():
        raise ConfigurationError(
            "a length is negative, NaN or infinite; lengths must be finite and at least 0", field="radius"
        )
    return values
