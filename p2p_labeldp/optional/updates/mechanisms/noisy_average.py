"""Average of a round's reports with Gaussian noise, computed by the learner.

Definition. From the reports Z_1, ..., Z_n of a round release

    (Z_1' + ... + Z_n') / c + N(0, sigma^2 I),   Z' = Z min(1, rho / |Z|),

where rho is the clipping norm and c the expected number of reports. The actual number is private, so it cannot be the
divisor. A round without reports releases noise like any other. One report more or less changes the sum by at most rho,
in the Euclidean norm of all coordinates together.

Each Z' is rounded to a public grid towards zero, and the sum is exact (``noise_grid``). So the last digits of a release
reveal nothing, and the order of the reports does not matter. Without noise (sigma = 0) nothing is private: reports are
then added as they are.

Source: Bhowmick et al., arXiv 1812.00984, section 4 (the central guarantee by subsampled Gaussian noise).
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.noise_grid import LARGEST_SUM, NoiseGrid
from p2p_labeldp.mechanisms.rounded_gaussian import SCALE_BITS, Integers
from p2p_labeldp.optional.updates.mechanisms.norms import Vector, clip


@dataclass(frozen=True, slots=True, kw_only=True)
class NoisyAverage:
    """Clips and averages the reports of a round, and adds Gaussian noise.

    Args:
        projection: Norm rho to which reports are clipped, above 0.
        expected_cohort: Expected number of reports in a round, q N, above 0.
        sigma: Standard deviation of the noise on each coordinate of the average, at least 0; 0 is not private.
    """

    dimension: int
    projection: float
    expected_cohort: float
    sigma: float

    def __post_init__(self) -> None:
        check_number(self.projection, "projection", above=0)
        check_number(self.expected_cohort, "expected_cohort", above=0)
        check_number(self.sigma, "sigma", least=0)

    def check_reports(self, count: int) -> None:
        """Raises ``ConfigurationError`` if the integer sum of ``count`` reports could overflow. The smaller sigma is,
        the finer the grid and the larger the integers."""
        least = count * self.projection / self.expected_cohort * 2.0**SCALE_BITS / LARGEST_SUM
        if 0 < self.sigma <= least:
            raise ConfigurationError(
                f"{self.sigma:g} given; for {count} reports sigma must be above {least:.3g}, or 0 for no noise",
                field="sigma",
            )

    def shrink(self, report: Vector) -> Vector:
        """Returns the report, scaled down to the norm ``projection`` if it is longer; see ``clip``."""
        return clip(report, self.projection, self.dimension)

    def total(self, reports: Iterable[Vector]) -> Integers | Vector:
        """Clips each report to the norm ``projection`` and adds the reports up.

        Returns:
            The sum, shape (d,), as integers in steps of the noise grid, so the order of the reports does not matter.
            Without noise, it is a floating-point sum in the given order.

        Raises:
            ConfigurationError: A report is invalid, or there are too many for so little noise.
        """
        if self.sigma == 0:
            return sum((self.shrink(report) for report in reports), np.zeros(self.dimension))
        grid = self._grid
        longest = math.floor((Fraction(self.projection) / Fraction(grid.step)) ** 2)
        total = np.zeros(self.dimension, dtype=np.int64)
        for count, report in enumerate(reports, 1):
            self.check_reports(count)
            shrunk = self.shrink(report)
            steps = grid.to_grid(shrunk)
            while _sum_of_squares(steps, longest) > longest:  # the norm was rounded down when the report was shrunk
                shrunk = shrunk * (1 - 1e-9)
                steps = grid.to_grid(shrunk)
            total += steps
        return total

    def add_noise(self, total: Integers | Vector, rng: np.random.Generator) -> Vector:
        """Adds noise to the sum of the reports and divides by their expected number. For ``rng`` see ``noise_grid``."""
        noisy = total if self.sigma == 0 else self._grid.release(total.astype(np.int64, copy=False), rng)
        return noisy / self.expected_cohort

    def release(self, reports: Iterable[Vector], rng: np.random.Generator) -> Vector:
        """Returns the noisy average of the reports, shape (d,)."""
        return self.add_noise(self.total(reports), rng)

    @property
    def _grid(self) -> NoiseGrid:
        return NoiseGrid(self.sigma * self.expected_cohort)


def _sum_of_squares(steps: Integers, limit: int) -> int:
    """Returns the sum of the squares of ``steps``. It uses integers that are wide enough for ``limit``."""
    if limit < LARGEST_SUM:
        return int(np.dot(steps, steps))
    return int(np.dot(steps.astype(object), steps.astype(object)))  # Python's integers have no largest value
