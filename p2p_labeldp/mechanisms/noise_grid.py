"""Releases real numbers with Gaussian noise on a public grid, so that their last digits reveal nothing.

Definition. Let s be the standard deviation of the noise. The grid consists of the multiples of s / 2^24. Real numbers
are rounded to it towards zero, added up as integers, and get the noise floor(G), G a real Gaussian with a standard
deviation of 2^24 steps (``rounded_gaussian``). The result is multiplied by the step once, at the end.

The step depends on public numbers only. So the release is a function of an integer, and that integer is the real
Gaussian mechanism on the integer sum, rounded. Rounding towards zero makes no coordinate larger: a vector within a norm
stays within it. The sum of integers is exact and does not depend on the order.
"""

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.rounded_gaussian import SCALE_BITS, Integers, standard
from p2p_labeldp.randomness import keyed_stream

Vector = npt.NDArray[np.float64]

LARGEST_SUM = 2**62
"""Limit on sums, in grid steps, so that a sum with its noise fits into a 64-bit integer."""


@dataclass(frozen=True, slots=True)
class NoiseGrid:
    """The public grid on which values are released, for noise with this standard deviation on each coordinate."""

    standard_deviation: float

    def __post_init__(self) -> None:
        check_number(self.standard_deviation, "standard_deviation", above=0)

    @property
    def step(self) -> float:
        """Distance of two neighbouring grid points, rounded up so that the noise is never less than stated."""
        return math.nextafter(math.ldexp(self.standard_deviation, -SCALE_BITS), math.inf)

    def to_grid(self, values: Vector) -> Integers:
        """Returns each value as a whole number of grid steps, rounded towards zero, so no absolute value grows.

        Raises:
            ConfigurationError: A value is NaN, infinite, or 2^62 steps or more.
        """
        with np.errstate(over="ignore"):
            steps = values / (self.step * (1 + 2.0**-51))  # the quotient is rounded, so make it smaller first
        if not (np.abs(steps) < LARGEST_SUM).all():  # NaN compares false
            raise ConfigurationError(
                f"an entry is NaN, infinite or too large for noise of standard deviation {self.standard_deviation:g};"
                " add more noise or reduce the values",
                field="values",
            )
        return steps.astype(np.int64)

    def release(self, total: Integers, rng: np.random.Generator) -> Vector:
        """Adds noise to integers, and converts the result to real numbers.

        Args:
            total: Values in grid steps, as from ``to_grid``; any shape, below 2^62 in absolute value.
            rng: Source of the noise. A deployment needs one that is keyed by a secret (``keyed_stream``).
        """
        noise = standard().draw(total.size, lambda count: keyed_stream.random_words(rng, count))
        return (total + noise.reshape(total.shape) + 0.5) * self.step  # half a step more: the noise was rounded down


def enlarged(standard_deviation: float, *, sensitivity: float, rounding: float) -> float:
    """Returns the larger standard deviation that compensates for the sensitivity added by rounding to the grid.

    Args:
        standard_deviation: Standard deviation of the noise, above 0.
        sensitivity: Largest distance of the values of two neighbouring data sets before they are rounded.
        rounding: Largest distance that rounding adds, in grid steps: sqrt(d) for d numbers.

    Raises:
        ConfigurationError: So much noise makes the grid too coarse.
    """
    share = standard_deviation / sensitivity * rounding * 2.0**-SCALE_BITS
    if share >= 0.5:
        raise ConfigurationError(
            f"{standard_deviation:g} given, {standard_deviation / sensitivity:.3g} times the sensitivity; it must be "
            f"at most {0.5 / share * standard_deviation:.3g}",
            field="standard_deviation",
        )
    return standard_deviation / (1 - share)
