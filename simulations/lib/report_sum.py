"""Sum of many privatised reports, exact or with the right mean and covariance only.

Definition. From updates w_1, ..., w_n the learner gets Z_1' + ... + Z_n', Z_i the report by ``separated`` and Z' = Z
min(1, rho / |Z|). There are three modes:

- "exact" draws every Z_i.
- "moments" draws the lengths S_i as the peers do, shrinks them, and replaces the sum of the n directions by one
  Gaussian vector. Given S_i, all reports have norm |S_i| / m, so shrinking gives S_i' = S_i min(1, rho m / |S_i|) and
  the mean S_i' u_i. If PrivUnit2 is at its exact optimum, its covariance is isotropic, and that of the report is S_i'^2
  (1/m^2 - 1)/d I, or S_i'^2 / (m^2 d) I for an update of zeros, whose direction is uniform. So the Gaussian vector
  gives the sum the right mean and covariance for every n. This mode is not a private mechanism. It shows how a model
  would have turned out.
- "clipped" adds the updates, clipped to r_max, without privacy.

An update that is not finite is refused and counts as an update of zeros, as it does for real peers.

Source: Bhowmick et al., arXiv 1812.00984. The covariance at the optimum is derived in this project (``privunit``).
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

import numpy as np

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.optional.updates.mechanisms.norms import CHUNK, Floats, Measured, Vector, check_update, clip, euclidean
from p2p_labeldp.optional.updates.mechanisms.privunit import PrivUnit2
from p2p_labeldp.optional.updates.mechanisms.separated import Separated

Mode = Literal["exact", "moments", "clipped"]

_ISOTROPIC = 1e-6
"""Variances along and across the direction count as equal if they differ by less than this share. Rounding causes
1e-9."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Summed:
    """Sum of a cohort's reports, shape (d,), their number, and the number of updates that were not finite."""

    total: Vector
    reports: int
    refused: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportSum:
    """Simulates the sum of a cohort's privatised and clipped reports.

    Args:
        projection: Norm rho to which reports are clipped, above 0.
        mode: "exact" draws every report, "moments" approximates the sum by a Gaussian, and "clipped" adds no noise.
            "moments" needs a direction whose covariance is isotropic.
    """

    mechanism: Separated
    projection: float
    mode: Mode

    def __post_init__(self) -> None:
        check_number(self.projection, "projection", above=0)
        if self.mode not in ("exact", "moments", "clipped"):
            raise ConfigurationError(f"{self.mode!r} given; it must be exact, moments or clipped", field="mode")
        if self.mode == "moments":
            self._variances()

    def of(self, updates: Iterable[Floats], rng: np.random.Generator) -> Summed:
        """Returns the simulated sum of the reports for ``updates``, each of shape (d,), added in their order."""
        total = np.zeros(self.mechanism.dimension)
        reports = refused = 0
        variance = 0.0
        directed, uniform = self._variances() if self.mode == "moments" else (0.0, 0.0)
        most = self.projection * self.mechanism.direction.m
        for update in updates:
            reports += 1
            values = check_update(update, total.shape)
            try:
                measured = euclidean(values, total.size)
            except ConfigurationError:  # the shape was checked, so an entry is not finite
                refused += 1
                measured = Measured(values=np.zeros(total.size), norm=0.0, exponent=0)
            if self.mode == "exact":
                report = self.mechanism.direction.release(measured, self._magnitude(measured, rng), rng)
                total += clip(report, self.projection, report.size)
            elif self.mode == "clipped":
                _add(total, measured, min(measured.radius, self.mechanism.magnitude.max_radius))
            else:
                magnitude = max(-most, min(most, self._magnitude(measured, rng)))
                _add(total, measured, magnitude)
                variance += magnitude * magnitude * (directed if measured.norm > 0.0 else uniform)
        if variance > 0.0:
            total += math.sqrt(variance) * rng.standard_normal(total.size)
        return Summed(total=total, reports=reports, refused=refused)

    def _magnitude(self, measured: Measured, rng: np.random.Generator) -> float:
        magnitude = self.mechanism.magnitude
        return magnitude.privatise(min(measured.radius, magnitude.max_radius), rng)

    def _variances(self) -> tuple[float, float]:
        """Returns the variance per coordinate of a privatised direction: for a non-zero update, and for zeros."""
        direction = self.mechanism.direction
        if not isinstance(direction, PrivUnit2):
            raise ConfigurationError(
                "'moments' given; this mode needs PrivUnit2 as the direction mechanism; use mode 'exact'", field="mode"
            )
        along, across = direction.covariance
        if abs(along - across) > _ISOTROPIC * across:
            raise ConfigurationError("'moments' given; it needs PrivUnit2 with calibration 'exact'", field="mode")
        return across, direction.second_moment / direction.dimension


def _add(total: Vector, measured: Measured, length: float) -> None:
    """Adds a vector with the given signed length in the direction of ``measured``. An update of zeros adds nothing."""
    if measured.norm == 0.0:
        return
    factor = length / measured.norm
    for start in range(0, total.size, CHUNK):  # in chunks that stay in the processor's cache
        window = slice(start, start + CHUNK)
        part = measured.values[window].astype(np.float64)
        part *= factor
        total[window] += part
