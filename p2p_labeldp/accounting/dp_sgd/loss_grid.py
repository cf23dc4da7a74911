"""Composes privacy loss distributions in little time and memory, on a grid that gets coarser as the losses grow.

dp-accounting composes on one fixed grid. Training with little noise has losses in the thousands, which then need tens
of millions of points, although nobody needs such an epsilon to four decimals. So before each convolution, the spacing
is doubled until the result has about ``POINTS`` points. Any two grids are then nested.

A loss between two points is divided between them, so that its probability under *both* data sets stays the same. Delta
is then unchanged at the points and larger between them, so the coarser distribution dominates the finer one (Doroshenko
et al., "Connect the dots", 2022). Rounding all losses up would be safe too, but its errors add up over the steps.

The library has no public way to read the masses of a distribution, so this module alone uses its private attributes.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.dp_sgd import gaussian

if TYPE_CHECKING:
    from dp_accounting.pld.pld_pmf import DensePLDPmf
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

POINTS = 300_000
"""A result has up to twice as many points, unless ``_ADDED_VARIANCE`` needs more."""
_ADDED_VARIANCE = 5e-4
"""Fraction by which a coarser grid may raise the variance of the loss. Epsilon rises by about as much, or less."""
_FEW_POINTS = 1000
"""Largest number of sums that dp-accounting adds up one by one, which has other rounding errors than a convolution."""
_BLOCK = 1000
"""Number of copies that are composed at once if all are too many. Their sum can then get a coarser grid."""


class Points(NamedTuple):
    """The finite losses of a distribution with their probabilities, and the probability of an infinite loss."""

    losses: Floats
    masses: Floats
    infinite: float


def repeated(losses: PrivacyLossDistribution, times: int) -> PrivacyLossDistribution:
    """Returns a distribution that dominates ``times`` independent copies of the symmetric distribution ``losses``."""
    if times == 1:
        return losses
    masses = _masses(losses)
    if times > _BLOCK:
        masses = _without_excess(masses)
    # The library's bounds on the tails of the sum are about so many points apart.
    variance = _moments(masses)[1] / masses._discretization**2
    width = 4 * masses.size + 20 * math.sqrt(times * variance) + times * variance / masses.size
    if times > _BLOCK and width >= max(2 * POINTS, 8 * masses.size):  # otherwise blocks would save nothing
        blocks, rest = divmod(times, _BLOCK)
        losses = symmetric(masses)
        total = repeated(repeated(losses, _BLOCK), blocks)
        return composed(total, repeated(losses, rest)) if rest else total
    interval = _interval_for(masses, min(width, times * masses.size))
    return symmetric(_coarsened(masses, interval).self_compose(times))


def repeated_on_own_grid(losses: PrivacyLossDistribution, times: int) -> PrivacyLossDistribution:
    """Like ``repeated``, but with the grid of ``losses`` and the digits that dp-accounting alone would give."""
    masses = _masses(losses)
    if masses.size ** min(times, _FEW_POINTS) <= _FEW_POINTS:
        losses = _from_points(masses, masses._discretization)
    return losses.self_compose(times)


def composed(first: PrivacyLossDistribution, second: PrivacyLossDistribution) -> PrivacyLossDistribution:
    """Returns a distribution that dominates two independent symmetric ones together."""
    both = _masses(first), _masses(second)
    interval = max(_interval_for(masses, masses.size) for masses in both)
    one, other = (symmetric(_coarsened(masses, interval)) for masses in both)
    return one.compose(other)


def epsilon(losses: PrivacyLossDistribution, delta: float) -> float:
    """Returns epsilon at ``delta``, rounded up. The library's own method overflows if that is a little above 700."""
    if losses.get_delta_for_epsilon(math.inf) > delta:
        return math.inf
    return gaussian.least_epsilon(losses.get_delta_for_epsilon, delta)


def refined(losses: PrivacyLossDistribution, interval: float) -> PrivacyLossDistribution:
    """Returns the same distribution on the finer grid from which it came. It stores only the points that it had."""
    masses = _masses(losses)
    return losses if masses._discretization == interval else _from_points(masses, interval)


def symmetric(masses: DensePLDPmf) -> PrivacyLossDistribution:
    """Returns the distribution that has these masses for both orders of the two data sets."""
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

    return PrivacyLossDistribution(masses)


def points(losses: PrivacyLossDistribution) -> Points:
    """Returns the points of a symmetric distribution, without those to which rounding gave a negative mass."""
    masses = _masses(losses)
    places = np.flatnonzero(masses._probs > 0)
    return Points((places + masses._lower_loss) * masses._discretization, masses._probs[places], masses._infinity_mass)


def bytes_of(losses: PrivacyLossDistribution) -> int:
    """Returns the memory of a symmetric distribution's masses, for a cache."""
    return 8 * int(losses._pmf_remove.size)


def _masses(losses: PrivacyLossDistribution) -> DensePLDPmf:
    assert losses._symmetric
    return losses._pmf_remove.to_dense_pmf()


def _from_points(masses: DensePLDPmf, interval: float) -> PrivacyLossDistribution:
    """Returns the distribution in the library's sparse form, on a grid whose spacing divides that of ``masses``."""
    from dp_accounting.pld.pld_pmf import SparsePLDPmf

    factor = round(masses._discretization / interval)
    points = {(masses._lower_loss + place) * factor: mass for place, mass in enumerate(masses._probs.tolist())}
    return symmetric(SparsePLDPmf(points, interval, masses._infinity_mass, pessimistic_estimate=True))


def _moments(masses: DensePLDPmf) -> tuple[float, float]:
    """Returns the mean of the absolute finite loss, and the variance of that loss."""
    losses = (np.arange(masses.size) + float(masses._lower_loss)) * masses._discretization
    variance = masses._probs @ (losses - masses._probs @ losses) ** 2
    return float(masses._probs @ np.abs(losses)), max(0.0, float(variance))


def _interval_for(masses: DensePLDPmf, width: float) -> float:
    """Returns the spacing on which to compute a result that has ``width`` points on the grid of ``masses``."""
    interval: float = masses._discretization
    if width < 2 * POINTS:
        return interval
    # A spacing d adds at most d^2 / 4 to the variance. It also adds at most d |loss|, because 0 is on every grid.
    size, variance = _moments(masses)
    allowed = _ADDED_VARIANCE * variance
    widest = min(interval * width / POINTS, max(2 * math.sqrt(allowed), allowed / size if size > 0 else 0.0))
    while 2 * interval <= widest:
        interval *= 2
    return interval


def _without_excess(masses: DensePLDPmf) -> DensePLDPmf:
    """Takes the probability above 1 from the smallest losses, so that no upper tail falls below the true one.

    Rounding leaves an excess of about 1e-8 in one step, which a billion steps would raise to a factor of e^10.
    """
    from dp_accounting.pld.pld_pmf import DensePLDPmf

    excess = masses._probs.sum() + masses._infinity_mass - 1
    if excess <= 0:
        return masses
    cumulated = np.cumsum(masses._probs)
    cut = int(np.argmax(cumulated > excess))
    kept = np.append(cumulated[cut] - excess, masses._probs[cut + 1 :])
    first = masses._lower_loss + cut
    return DensePLDPmf(masses._discretization, first, kept, masses._infinity_mass, pessimistic_estimate=True)


def _coarsened(masses: DensePLDPmf, interval: float) -> DensePLDPmf:
    """Returns a distribution that dominates ``masses``, on a grid whose spacing is a multiple of theirs."""
    from dp_accounting.pld.pld_pmf import DensePLDPmf

    factor = round(interval / masses._discretization)
    if factor == 1:
        return masses
    first, offset = divmod(int(masses._lower_loss), factor)
    below, excess = np.divmod(np.arange(masses.size) + offset, factor)
    raised = masses._probs * (np.expm1(-excess * masses._discretization) / math.expm1(-interval))  # keeps E e^-loss
    size = int(below[-1]) + 2
    coarse = np.bincount(below, masses._probs - raised, size) + np.bincount(below + 1, raised, size)
    return DensePLDPmf(interval, first, coarse, masses._infinity_mass, pessimistic_estimate=True)
