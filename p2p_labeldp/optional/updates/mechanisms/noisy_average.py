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
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from itertools import batched, chain

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.noise_grid import LARGEST_SUM, NoiseGrid
from p2p_labeldp.mechanisms.rounded_gaussian import SCALE_BITS, Integers
from p2p_labeldp.optional.updates.mechanisms.norms import Vector, batch_size, check_update, clip_rows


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

    def total(self, reports: Iterable[Vector]) -> Integers | Vector:
        """Clips each report to the norm ``projection`` and adds the reports up.

        Returns:
            The sum, shape (d,), as integers in steps of the noise grid, so the order of the reports does not matter.
            Without noise, it is a floating-point sum in the given order.

        Raises:
            ConfigurationError: A report is invalid, or there are too many for so little noise.
        """
        if self.sigma == 0:
            return sum(chain.from_iterable(self._clipped(reports)), np.zeros(self.dimension))
        grid = self._grid
        longest = math.floor((Fraction(self.projection) / Fraction(grid.step)) ** 2)
        total = np.zeros(self.dimension, dtype=np.int64)
        count = 0
        for shrunk in self._clipped(reports):
            count += len(shrunk)
            self.check_reports(count)
            steps = grid.to_grid(shrunk)
            while (is_long := _exceed(steps, longest)).any():  # the norm was rounded down when the report was shrunk
                shrunk[is_long] *= 1 - 1e-9
                steps = grid.to_grid(shrunk)
            total += steps.sum(axis=0)
        return total

    def add_noise(self, total: Integers | Vector, rng: np.random.Generator) -> Vector:
        """Adds noise to the sum of the reports and divides by their expected number. For ``rng`` see ``noise_grid``."""
        noisy = total if self.sigma == 0 else self._grid.release(total.astype(np.int64, copy=False), rng)
        return noisy / self.expected_cohort

    def release(self, reports: Iterable[Vector], rng: np.random.Generator) -> Vector:
        """Returns the noisy average of the reports, shape (d,)."""
        return self.add_noise(self.total(reports), rng)

    def _clipped(self, reports: Iterable[Vector]) -> Iterator[Vector]:
        """Yields the reports as the rows of a few arrays, each clipped to the norm ``projection``."""
        for batch in batched(reports, batch_size(self.dimension), strict=False):
            rows = np.array([check_update(report, (self.dimension,)) for report in batch])
            yield clip_rows(rows, self.projection, self.dimension)

    @property
    def _grid(self) -> NoiseGrid:
        return NoiseGrid(self.sigma * self.expected_cohort)


def _exceed(steps: Integers, limit: int) -> npt.NDArray[np.bool_]:
    """Returns whether each row's sum of squares is above ``limit``, in integers that are wide enough for that."""
    wide = steps if limit < LARGEST_SUM else steps.astype(object)  # Python's integers have no largest value
    return np.asarray((wide * wide).sum(axis=1) > limit)
