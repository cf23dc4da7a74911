"""PrivUnitInfinity: privatises a vector with entries between -1 and 1.

Definition. Let u be in [-1, 1]^d. Round it to signs: +1 at j with probability (1 + u_j)/2, independently. With
probability p draw V uniformly from the sign vectors that agree with the rounded vector in at least k entries, otherwise
uniformly from the other sign vectors. Release Z = V / m with E[Z | u] = u, where with b_j = C(d, j)/2^d

    P_k = sum of b_j over j >= k,   M_k = C(d-1, k-1)/2^d,   m = M_k [p/P_k - (1-p)/(1-P_k)].

The exact epsilon is that in ``direction``, because u only affects the output through the rounded vector. For a given
epsilon, m_k = (e^eps - 1) M_k / (1 + (e^eps - 1) P_k). m_(k+1) > m_k exactly if m_k > 2k/d - 1, so the best threshold
is the first k with m_k <= 2k/d - 1. It is found by bisection.

Source: Bhowmick et al., arXiv 1812.00984 (PrivUnit-infinity). The optimum for the exact epsilon is derived in this
project.
"""

import math
from bisect import bisect_left
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_integer
from p2p_labeldp.mechanisms.log_odds import check_epsilon, draw_rare_events, just_below, log_expm1, log_sigmoid
from p2p_labeldp.optional.updates.mechanisms.binomial_tail import log_point, tail_weights
from p2p_labeldp.optional.updates.mechanisms.direction import DirectionMechanism
from p2p_labeldp.optional.updates.mechanisms.norms import (
    CHUNK,
    Measured,
    Update,
    Vector,
    check_update,
    maximum,
    maximum_rows,
)
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import check_dimension


@dataclass(frozen=True, slots=True, kw_only=True)
class PrivUnitInfinity(DirectionMechanism):
    """Privatises a vector in [-1, 1]^d as a scaled vector of random signs.

    Args:
        threshold_agreements: Outputs are more likely if they share at least this many signs with the randomly rounded
            input; above d/2 and at most d.
    """

    threshold_agreements: int

    def __post_init__(self) -> None:
        DirectionMechanism.__post_init__(self)
        d = self.dimension
        check_integer(self.threshold_agreements, "threshold_agreements", least=d // 2 + 1, most=d)

    @classmethod
    def calibrated(cls, *, dimension: int, epsilon: float) -> PrivUnitInfinity:
        """Returns the ``epsilon``-locally private mechanism with the smallest error (epsilon 1e-6 to 1e5)."""
        check_dimension(dimension)
        target = just_below(check_epsilon(epsilon))

        def reached(k: int) -> bool:
            return math.exp(_log_constant(dimension, k, target)) <= (2 * k - dimension) / dimension

        k = bisect_left(range(dimension), True, lo=dimension // 2 + 1, key=reached)
        return cls(dimension=dimension, epsilon=float(epsilon), threshold_agreements=k, epsilon_exact=target)

    @property
    def log_cap_mass(self) -> float:
        return _log_tail(self.dimension, self.threshold_agreements)[0]

    @property
    def log_complement(self) -> float:
        return math.log1p(-math.exp(self.log_cap_mass))

    @property
    def log_m(self) -> float:
        return _log_constant(self.dimension, self.threshold_agreements, self.epsilon_exact)

    @property
    def squared_length(self) -> float:
        return float(self.dimension)

    @property
    def variance(self) -> float:
        """Mean squared Euclidean error for an input of signs, d (1/m^2 - 1). Another input u has d/m^2 - |u|^2."""
        return self.dimension * math.expm1(-2.0 * self.log_m)

    @property
    def threshold(self) -> dict[str, float]:
        return {"threshold_agreements": self.threshold_agreements, "m": self.m}

    def in_cap(self, outputs: Vector, points: Vector) -> npt.NDArray[np.bool_]:
        """Returns whether each output shares at least ``threshold_agreements`` signs with each of ``points``.

        Raises:
            ConfigurationError: A point has an entry other than -1 or 1, so it has no single cap.
        """
        if not np.all(np.abs(points) == 1.0):
            raise ConfigurationError("an entry is not -1 or 1; each point must be a corner of the cube", field="points")
        agreements = 0.5 * (self.dimension + np.sign(outputs) @ points.T)
        return np.asarray(agreements >= self.threshold_agreements)

    def measure(self, update: Update) -> Measured:
        return maximum(update, self.dimension)

    def unit_rows(self, updates: Update) -> tuple[Vector, Vector]:
        return maximum_rows(updates, self.dimension)

    def privatise(self, update: Update, rng: np.random.Generator) -> Vector:
        """Privatises one vector in [-1, 1]^d. Returns an unbiased estimate of it, shape (d,), float64.

        Raises:
            ConfigurationError: An entry is outside [-1, 1]. Use ``Separated`` for updates of any size.
        """
        measured = self.measure(update)
        _refuse_outside(measured.norm)
        return self.release(Measured(values=measured.values, norm=1.0, exponent=0), 1.0, rng)

    def release(self, measured: Measured, scale: float, rng: np.random.Generator) -> Vector:
        """Divides the update by its norm, privatises it and multiplies by ``scale``. Zeros get uniform signs."""
        d = self.dimension
        norm = measured.norm if measured.norm > 0.0 else 1.0
        positive = np.empty(d, dtype=np.bool_)
        for start in range(0, d, CHUNK):
            point = np.divide(measured.values[start : start + CHUNK], norm, dtype=np.float64)
            np.less(2.0 * rng.random(point.size) - 1.0, point, out=positive[start : start + CHUNK])
        disagreements = d - int(self.agreements(1, rng)[0])
        positive ^= _draw_subset(d, disagreements, rng)
        amplitude = scale * self.output_norm
        return np.where(positive, amplitude, -amplitude)

    def privatise_many(self, updates: Update, rng: np.random.Generator) -> Vector:
        points = check_update(updates, (-1, self.dimension))
        _refuse_outside(float(np.abs(points).max(initial=0.0)))
        agreements = self.agreements(len(points), rng)
        kept = np.where(np.arange(self.dimension) < agreements[:, None], self.output_norm, -self.output_norm)
        signs: Vector = np.where(2.0 * rng.random(points.shape) - 1.0 < points, 1.0, -1.0)
        signs *= rng.permuted(kept, axis=1)
        return signs

    def agreements(self, count: int, rng: np.random.Generator) -> npt.NDArray[np.int64]:
        """Draws the number of entries in which the output has the sign of the rounded input, shape (count,)."""
        d = self.dimension
        threshold = self.threshold_agreements
        is_below = draw_rare_events(log_sigmoid(-self.log_odds), count, rng)
        drawn = np.empty(count, dtype=np.int64)
        pending = np.flatnonzero(is_below)
        while pending.size:  # at least half of the proposals are below k
            proposal = rng.binomial(d, 0.5, pending.size)
            accepted = proposal < threshold
            drawn[pending[accepted]] = proposal[accepted]
            pending = pending[~accepted]
        cumulative_weights = np.cumsum(tail_weights(d, threshold))
        count_above = count - int(is_below.sum())
        steps = np.searchsorted(cumulative_weights, rng.random(count_above) * cumulative_weights[-1], side="right")
        drawn[~is_below] = threshold + np.minimum(steps, cumulative_weights.size - 1)
        return drawn


def _draw_subset(d: int, size: int, rng: np.random.Generator) -> npt.NDArray[np.bool_]:
    """Draws a uniform subset of ``size`` out of ``d`` indices, as a Boolean mask.

    Each index is first selected independently. Given its size, this selection is uniform, and it stays uniform when
    uniformly drawn indices are added or removed to reach the right size. Drawing without replacement takes four
    times as long.
    """
    chosen = np.empty(d, dtype=np.bool_)
    for start in range(0, d, CHUNK):
        places = chosen[start : start + CHUNK]
        np.less(rng.random(places.size), size / d, out=places)
    surplus = int(np.count_nonzero(chosen)) - size
    if surplus:
        pool = np.flatnonzero(chosen if surplus > 0 else ~chosen)
        chosen[pool[rng.choice(pool.size, abs(surplus), replace=False, shuffle=False)]] = surplus < 0
    return chosen


@lru_cache(maxsize=64)  # every report needs it three times
def _log_tail(d: int, k: int) -> tuple[float, float]:
    """Returns log Pr[K >= k] and log(Pr[K >= k] / Pr[K = k]) for K ~ Bin(d, 1/2)."""
    log_sum = math.log(float(tail_weights(d, k).sum()))
    return min(log_point(d, k) + log_sum, math.log(0.5)), log_sum


def _log_constant(d: int, k: int, level: float) -> float:
    """Returns the log of the debiasing constant m_k for the threshold ``k`` and the exact epsilon ``level``.

    In the module's notation, m_k = (k/d) (b_k/P_k) / (1 + 1/((e^level - 1) P_k)), because M_k = b_k k/d.
    """
    log_tail, log_sum = _log_tail(d, k)
    return math.log(k / d) + log_sigmoid(log_expm1(level) + log_tail) - log_sum


def _refuse_outside(largest: float) -> None:
    if not largest <= 1.0:
        raise ConfigurationError(
            f"an entry has the absolute value {largest}; entries must be from -1 to 1", field="update"
        )
