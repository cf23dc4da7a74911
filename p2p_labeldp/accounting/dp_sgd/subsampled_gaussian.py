"""Privacy accounting for DP-SGD: Gaussian noise on Poisson batches, composed by dp-accounting.

There are two neighbouring relations. *Add or remove* adds or removes one example, and most published figures use it.
*Replace* changes one example or its label, as label differential privacy requires. It gives a larger epsilon, because
the clipped gradient can reverse: the pair is (1-q) N(0) + q N(1) against (1-q) N(0) + q N(-1), in units of the clipping
norm.

The privacy loss distribution (PLD) rounds losses up to a grid, so it gives an upper bound. Renyi differential privacy
(RDP) gives an older bound for add or remove. It is looser, unless epsilon is so small that the grid matters.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from p2p_labeldp.accounting.dp_sgd import loss_grid, renyi, step_losses
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.errors import ConfigurationError, check_number

if TYPE_CHECKING:
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

Relation = Literal["replace", "add_or_remove"]

INTERVAL = 1e-4
"""Grid spacing if the largest loss of one step is between 1 and ``RANGE``. It shrinks in proportion below 1."""
RANGE = 12.0
"""Loss above which the grid gets coarser, to limit time and memory. Noise multipliers below 0.9 reach it."""
POINTS = 60_000
MOST_POINTS = 500_000
"""Usual and maximum number of points on each side of the coarser grid.

T steps on a grid with spacing d raise epsilon by up to 3 T d^2. So d is at most ``INTERVAL`` sqrt(FINE_STEPS/T), unless
that needs more than the maximum number of points.
"""
FINE_STEPS = 10_000
_COARSER = 16
"""Factor of the spacing for a quick bound. The coarse grid is a part of the fine one, so its epsilon is no smaller."""
LEAST_DELTA = 1e-12
"""Smallest supported delta. Below it, truncation in dp-accounting makes every epsilon infinite or wrong."""
CONVOLUTION_ERROR = 2e-16
"""Error per step, added to delta: composing T steps raises rounded Fourier coefficients to the T-th power.

Measured against the exact Gaussian mechanism it was up to 4e-17, and deltas below it came out too small, or negative.
"""

PRECISION = 2e-3
LEAST_NOISE = 0.25
MOST_NOISE = 1000.0
"""Search range for the noise multiplier. Below 0.25, which is unusual in training, one step's losses fill the grid."""
_MIN_BRACKET_RATIO = 1 + 1e-6
"""Ratio of the two ends of the range at which the search stops."""
_NEAR_MIN_NOISE = math.sqrt(LEAST_NOISE * math.sqrt(LEAST_NOISE * math.sqrt(LEAST_NOISE)))
"""The third multiplier of a bisection from 1 towards ``LEAST_NOISE``. Few targets need less noise, and evaluations
there are the slowest."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SubsampledGaussian:
    """Privacy accountant for T steps of the Gaussian mechanism on Poisson batches.

    Args:
        noise_multiplier: Standard deviation of the noise divided by the clipping norm.
        sampling_probability: q in (0, 1]. Each example is in a batch independently with this probability.
        steps: Number of steps, T.
    """

    noise_multiplier: float
    sampling_probability: float
    steps: int

    def __post_init__(self) -> None:
        check_count(self.steps, "steps")
        check_number(self.noise_multiplier, "noise_multiplier", above=0)
        check_number(self.sampling_probability, "sampling_probability", above=0, most=1)

    def pld_epsilon(self, delta: float, *, relation: Relation = "replace") -> float:
        """Returns an upper bound on epsilon at ``delta`` >= 1e-12, from privacy loss distributions.

        It is infinite if the rounding error of composing all steps reaches ``delta``. All steps are composed on one
        grid, which must not change, because runs have signed this epsilon and ``verify`` computes it again.
        """
        remaining_delta = check_supported_delta(delta) - CONVOLUTION_ERROR * self.steps
        if remaining_delta <= 0:
            return math.inf

        def epsilon_of(change: step_losses.Change, interval: float) -> float:
            total = loss_grid.repeated_on_own_grid(self._step(change, interval), self.steps)
            return float(total.get_epsilon_for_delta(remaining_delta))

        if relation == "replace":
            return epsilon_of("REPLACE", self._interval)
        removed = epsilon_of("REMOVE", self._interval)
        # Without sampling, adding an example has the same losses. With it, they are nearly always smaller, and the
        # bound from a coarser grid shows that in a fraction of the time.
        if self.sampling_probability == 1 or epsilon_of("ADD", _COARSER * self._interval) <= removed:
            return removed
        return max(removed, epsilon_of("ADD", self._interval))

    def losses(self, finest: float | None = None) -> PrivacyLossDistribution:
        """Returns a privacy loss distribution that dominates all steps, for a replaced example.

        The spacing of its grid is ``finest`` times a power of two, as in ``loss_grid``. By default ``finest`` is the
        spacing of ``pld_epsilon``.
        """
        interval = self._interval if finest is None else finest
        lowest, highest = step_losses.loss_range(self.noise_multiplier, self.sampling_probability, "REPLACE")
        while highest - lowest > MOST_POINTS * interval:
            interval *= 2
        return loss_grid.repeated(self._step("REPLACE", interval), self.steps)

    def rdp_epsilon(self, delta: float) -> float:
        """Bounds epsilon at ``delta`` for adding or removing one example, using Renyi orders up to 10^6."""
        return renyi.epsilon(
            noise_multiplier=self.noise_multiplier,
            sampling_probability=self.sampling_probability,
            steps=self.steps,
            delta=check_supported_delta(delta),
        )

    def _step(self, change: step_losses.Change, interval: float) -> PrivacyLossDistribution:
        return loss_grid.symmetric(
            step_losses.on_grid(self.noise_multiplier, self.sampling_probability, change, interval)
        )

    @property
    def _interval(self) -> float:
        reach = 0.5 / self.noise_multiplier**2 + 10.0 / self.noise_multiplier  # mean loss + 10 standard deviations
        if reach <= RANGE:
            return INTERVAL * min(1.0, reach)
        coarse = min(reach / POINTS, INTERVAL * math.sqrt(FINE_STEPS / self.steps))
        return max(INTERVAL, reach / MOST_POINTS, coarse)


def least_noise(spent: Callable[[float], float], epsilon: float) -> float:
    """Returns a noise multiplier at which the decreasing function ``spent`` is 99.8% to 100% of ``epsilon``.

    ``spent`` maps a noise multiplier to its epsilon. The result is never below ``LEAST_NOISE``, even if that much noise
    spends less than 99.8%. Log epsilon is almost linear in log noise, so a few secant steps replace a longer bisection.
    The returned multiplier was itself evaluated and meets the target.

    Raises:
        ConfigurationError: No multiplier up to 1000 meets the target.
    """
    check_number(epsilon, "epsilon", above=0)
    aim = epsilon * (1 - PRECISION / 2)
    low, high = LEAST_NOISE, 1.0
    at_low = math.inf
    at_high = spent(high)
    while at_high > epsilon:
        low = high
        at_low = at_high
        high = min(2 * high, MOST_NOISE)
        if low >= MOST_NOISE:
            raise ConfigurationError(
                f"{epsilon} given; the noise cannot be calibrated to it at this delta; choose a larger epsilon or "
                "delta",
                field="epsilon",
            )
        at_high = spent(high)
    while at_high < epsilon * (1 - PRECISION) and high > low * _MIN_BRACKET_RATIO:
        if high == _NEAR_MIN_NOISE and low == LEAST_NOISE and spent(_end_of_bisection()) < epsilon * (1 - PRECISION):
            return _end_of_bisection()  # even that is more than enough, so all further steps would lead there
        middle = math.sqrt(low * high)
        if math.isfinite(at_low) and at_high > 0:
            fraction = math.log(at_low / aim) / math.log(at_low / at_high)
            chord = low * (high / low) ** fraction
            middle = chord if low < chord < high else middle
        at_middle = spent(middle)
        if at_middle <= epsilon:
            high = middle
            at_high = at_middle
        else:
            low = middle
            at_low = at_middle
    return high


def _end_of_bisection() -> float:
    """Returns the multiplier at which ``least_noise`` stops if every one that it tries is more than enough."""
    high = 1.0
    while high > LEAST_NOISE * _MIN_BRACKET_RATIO:
        high = math.sqrt(LEAST_NOISE * high)
    return high


def check_supported_delta(delta: float) -> float:
    """Returns ``delta`` if it is below 1 and large enough for dp-accounting."""
    return check_number(delta, "delta", least=LEAST_DELTA, below=1)
