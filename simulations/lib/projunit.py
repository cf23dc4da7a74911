"""ProjUnit: projects a direction to k random dimensions and privatises it there.

Definition. W is a public random k x d matrix that is drawn independently of the direction u. The peer reports R =
PrivUnitG(Wu / |Wu|) in R^k, which is epsilon-locally private given W. The learner estimates Z = W^T R / c, which is
unbiased over W and R, with c = E|Wu|. G is the gamma function:

    "rotation"   W = sqrt(d/k) times k rows of a uniform random rotation,
                 c = sqrt(d/k) G((k+1)/2) G(d/2) / (G(k/2) G((d+1)/2))
    "gaussian"   entries N(0, 1/k), c = sqrt(2/k) G((k+1)/2) / G(k/2)

With k of at least about 50 epsilon, the error exceeds that of PrivUnitG in d dimensions by a few per cent, and a report
has only k numbers. W is a dense matrix of k d entries, so the mechanism is for moderate d.

Source: Asi, Feldman, Nelson, Nguyen, Talwar, "Fast Optimal Locally Private Mean Estimation via Random Projections",
NeurIPS 2023 (arXiv 2306.04444). c and the error are derived in this project.
"""

import math
from dataclasses import dataclass
from typing import Literal

import numpy as np

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates.mechanisms.norms import Update, Vector, euclidean
from p2p_labeldp.optional.updates.mechanisms.privunit_gaussian import PrivUnitG
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import check_dimension, log_beta_half

Projection = Literal["rotation", "gaussian"]

MAX_ENTRIES = 5 * 10**7
"""Largest number of entries of the projection matrix, 0.4 GB."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProjUnit:
    """Privatises a direction after a random projection to fewer dimensions; create it with ``calibrated``.

    Args:
        inner: Mechanism for the projected vector, which has k <= d dimensions.
        projection: Kind of the random matrix.
    """

    dimension: int
    inner: PrivUnitG
    projection: Projection = "rotation"

    def __post_init__(self) -> None:
        check_dimension(self.dimension)
        if self.inner.dimension > self.dimension:
            raise ConfigurationError(
                f"{self.inner.dimension} given; it must be between 1 and the dimension, {self.dimension}",
                field="projected",
            )
        if self.projection not in ("rotation", "gaussian"):
            raise ConfigurationError(f"{self.projection!r} given; it must be rotation or gaussian", field="projection")

    @classmethod
    def calibrated(
        cls, *, dimension: int, epsilon: float, projected: int | None = None, projection: Projection = "rotation"
    ) -> ProjUnit:
        """Returns the ``epsilon``-locally private mechanism on ``projected`` dimensions.

        The default is max(50, 50 epsilon), but at most ``dimension``.
        """
        if projected is None:
            inner = PrivUnitG.calibrated(dimension=1, epsilon=epsilon)  # checks epsilon
            projected = min(check_dimension(dimension), max(50, math.ceil(50 * inner.epsilon)))
        inner = PrivUnitG.calibrated(dimension=projected, epsilon=epsilon)
        return cls(dimension=dimension, inner=inner, projection=projection)

    @property
    def projected(self) -> int:
        """Number k of dimensions after the projection."""
        return self.inner.dimension

    @property
    def epsilon(self) -> float:
        """Local epsilon that is guaranteed for one report; at least ``epsilon_exact``."""
        return self.inner.epsilon

    @property
    def epsilon_exact(self) -> float:
        """Exact epsilon of a report for a fixed projection matrix."""
        return self.inner.epsilon_exact

    @property
    def c(self) -> float:
        """Expected length of a projected unit vector, E|Wu|. Dividing by it makes the estimate unbiased."""
        k, d = self.projected, self.dimension
        log_c = -log_gamma_step(k)
        log_c += log_gamma_step(d) if self.projection == "rotation" else 0.5 * math.log(2.0 / d)
        return math.exp(log_c + 0.5 * math.log(d / k))

    @property
    def output_norm(self) -> float:
        """Infinite, as for PrivUnitG: outputs are unbounded."""
        return math.inf

    @property
    def variance(self) -> float:
        """Mean squared error of the estimate Z of a direction u, over the random projection W and the report R.

        Let S = E|R|^2. For the rotation, E|W^T R|^2 = (d/k) S. For the Gaussian matrix, the part of W^T R along u has
        second moment E<R, Wu/|Wu|>^2, because E|Wu|^2 = 1, and the part across it, which is independent of Wu, has
        (d-1)/k S.
        """
        k, d = self.projected, self.dimension
        if self.projection == "rotation":
            second = d / k * self.inner.second_moment
        else:
            second = (d - 1) / k * self.inner.second_moment + self.inner.covariance[0] + 1.0
        return second / self.c**2 - 1.0

    def summary(self) -> dict[str, float]:
        """Returns the parameters of the projection and of PrivUnitG by name, and the estimate's mean squared error."""
        return {"projected": self.projected, "c": self.c, **self.inner.summary(), "variance": self.variance}

    def draw_projection(self, public: np.random.Generator) -> Vector:
        """Draws the projection matrix W, shape (k, d), from random numbers that peer and learner share. W must not
        depend on the update, and has at most ``MAX_ENTRIES`` entries."""
        k, d = self.projected, self.dimension
        if k * d > MAX_ENTRIES:
            raise ConfigurationError(
                f"{k} x {d} given; the projection matrix can have at most {MAX_ENTRIES} entries", field="projected"
            )
        if self.projection == "gaussian":
            return public.standard_normal((k, d)) / math.sqrt(k)
        q, r = np.linalg.qr(public.standard_normal((d, k)))
        q *= np.where(np.diagonal(r) < 0.0, -1.0, 1.0)  # makes the factorisation unique, so that the rows are uniform
        rows: Vector = np.ascontiguousarray(q.T) * math.sqrt(d / k)
        return rows

    def privatise(self, update: Update, matrix: Vector, rng: np.random.Generator) -> Vector:
        """Projects an update with ``matrix`` and returns its privatised direction, shape (projected,)."""
        values = euclidean(update, self.dimension).values  # scaled if its squares would overflow
        return self.inner.privatise(self._checked(matrix) @ values.astype(np.float64), rng)

    def estimate(self, report: Vector, matrix: Vector) -> Vector:
        """Returns the learner's estimate of update/|update|, shape (d,). It is unbiased over matrix and report."""
        if np.shape(report) != (self.projected,) or not np.isfinite(report).all():
            raise ConfigurationError(
                f"shape {np.shape(report)} given; {self.projected} finite numbers are needed", field="report"
            )
        return self._checked(matrix).T @ report / self.c

    def _checked(self, matrix: Vector) -> Vector:
        if matrix.shape != (self.projected, self.dimension):
            raise ConfigurationError(
                f"shape {matrix.shape} given; {(self.projected, self.dimension)} is needed", field="matrix"
            )
        return matrix


def log_gamma_step(n: int) -> float:
    """Returns lgamma(n/2) - lgamma((n+1)/2). It uses the beta function, because the subtraction would lose digits."""
    return log_beta_half(0.5 * n) - 0.5 * math.log(math.pi)
