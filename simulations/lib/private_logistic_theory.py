"""The setting of ``private_logistic.py``, its exact excess risk, and the error that the sandwich formula predicts."""

import math
from functools import lru_cache

import numpy as np
import numpy.typing as npt
from scipy.special import expit, roots_gegenbauer, xlogy

from p2p_labeldp.optional.updates.mechanisms.scalar import GridScalar
from p2p_labeldp.optional.updates.mechanisms.separated import Separated

DIMENSION, PEOPLE = 500, 100_000
SIGNAL = 10.0  # |theta*|
EPSILON_MAGNITUDE = 10.0
SHARES = {"d/16": 16, "d/8": 8, "d/4": 4, "d/2": 2, "d": 1}
Reals = npt.NDArray[np.float64]


@lru_cache
def sphere_nodes(dimension: int) -> tuple[Reals, Reals]:
    """Returns nodes and weights for the distribution of one coordinate on the unit sphere, with density proportional to
    (1-t^2)^((d-3)/2)."""
    nodes, weights = roots_gegenbauer(40, dimension / 2 - 1)
    return nodes, weights / weights.sum()


@lru_cache
def mechanism(level: str) -> Separated:
    """Returns the mechanism that privatises a gradient."""
    return Separated.calibrated(
        dimension=DIMENSION,
        epsilon_direction=DIMENSION / SHARES[level],
        epsilon_magnitude=EPSILON_MAGNITUDE,
        max_radius=1.0,
    )


def variances(private: Separated, radii: Reals) -> Reals:
    """Returns Var S of each norm by interpolation, with a hundred nodes for each of its 29 quadratic pieces."""
    grid = np.linspace(0.0, 1.0, 2901)
    return np.interp(radii, grid, _variance_grid(private.magnitude))


@lru_cache
def _variance_grid(magnitude: GridScalar) -> Reals:
    return np.array([magnitude.variance(float(r)) for r in np.linspace(0.0, 1.0, 2901)])


def sandwich(private: Separated | None, signal: float = SIGNAL) -> float:
    """Returns tr(H^-1 S H^-1) at theta*. Both matrices are multiples of I, except in the direction of theta*."""
    t, w = sphere_nodes(DIMENSION)
    p = expit(signal * t)
    across_part = (1 - t * t) / (DIMENSION - 1)
    curvature = p * (1 - p)
    h_along, h_across = w @ (curvature * t * t), w @ (curvature * across_part)
    moment, spread = np.zeros_like(t), np.zeros_like(t)  # E r^2 + Var S, and the isotropic part
    for probability, r in ((p, 1 - p), (1 - p, p)):
        second = r * r + (variances(private, r) if private else 0.0)
        moment += probability * second
        spread += probability * second * (private.direction.variance if private else 0.0) / DIMENSION
    s_along = w @ (moment * t * t + spread)
    s_across = w @ (moment * across_part + spread)
    return float(s_along / h_along**2 + (DIMENSION - 1) * s_across / h_across**2)


def predicted_distance(private: Separated | None, people: int = PEOPLE) -> float:
    """Returns the root mean squared distance to theta* by the sandwich formula."""
    return math.sqrt(sandwich(private) / people)


def break_even(signal: float) -> float:
    """Returns eps1 / d at which the error of the sandwich formula is |theta*|, or inf if it is larger even without
    privacy."""
    if sandwich(None, signal) / PEOPLE >= signal**2:
        return math.inf
    low, high = 1e-3, 10.0
    for _ in range(30):
        middle = math.sqrt(low * high)
        private = Separated.calibrated(
            dimension=DIMENSION,
            epsilon_direction=middle * DIMENSION,
            epsilon_magnitude=EPSILON_MAGNITUDE,
            max_radius=1.0,
        )
        low, high = (middle, high) if sandwich(private, signal) / PEOPLE > signal**2 else (low, middle)
    return high


def excess_risk(theta: Reals, truth: Reals) -> float:
    """Returns E log-loss at theta, minus that at theta*."""
    t, w = sphere_nodes(DIMENSION)
    v, w_rest = sphere_nodes(DIMENSION - 1)
    u = truth / np.linalg.norm(truth)
    along = float(theta @ u)
    rest = float(np.linalg.norm(theta - along * u))
    p = expit(SIGNAL * t)[:, None]
    score = along * t[:, None] + rest * np.sqrt(1 - t * t)[:, None] * v[None, :]
    loss = p * np.logaddexp(0, -score) + (1 - p) * np.logaddexp(0, score)
    return float(w @ (loss + xlogy(p, p) + xlogy(1 - p, 1 - p)) @ w_rest)
