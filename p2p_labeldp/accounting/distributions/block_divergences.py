"""The delta of a given number of reports, for many pools at once. ``roster_blocks`` sums these values.

Truncation is accounted for: a distribution whose computed values sum to 1 - x adds at most x (1 - f - e^eps f) to
delta.
"""

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.distributions.binomial import Floats, log_factorials
from p2p_labeldp.mechanisms.log_odds import factor_of

Ints = npt.NDArray[np.int64]

_LARGEST_EXPONENT = 600.0  # a larger factor is cut, which truncates its distribution
_LARGEST_CENTRED = 300.0  # the same in a centred row; the product of two such factors cannot overflow
_NOTICED = 1e-10  # probability whose loss stands out from the rounding of ln N!, which is about 3e-11 for 20,000


def _half_widths(variance: Floats, cut: Floats) -> Ints:
    """Returns the distances from the mean, rounded up, beyond which Bernstein's bound on a tail is at most ``cut``."""
    log = -np.log(cut)
    widths: Ints = np.ceil(log / 3 + np.sqrt(log * log / 9 + 2 * variance * log)).astype(np.int64)
    return widths


def _flipped_ones_distribution(low: Ints, unlike: Ints, flip: Floats, cut: Floats) -> tuple[Ints, Floats]:
    """Distribution of how many of ``low`` - 1 members have flipped label 1, if ``unlike`` have true label 1.

    Returns:
        (start, probabilities), where ``probabilities[i, j]`` is the probability of the count ``start[i] + j``.
    """

    def flipped(members: Ints) -> tuple[Ints, Floats]:
        width = _half_widths(members * flip * (1 - flip), cut)
        first = np.maximum(0, np.floor(members * flip).astype(np.int64) - width)
        last = np.minimum(members, np.ceil(members * flip).astype(np.int64) + width)
        count = first[:, None] + np.arange(int((last - first).max()) + 1)
        distribution = binomial_probabilities(members[:, None], count, flip[:, None])
        distribution[count > last[:, None]] = 0.0  # a row must not depend on the others
        return first, distribution

    start, distribution = flipped(low - 1 - unlike)
    if not unlike.any():
        return start, distribution
    lost, zeros = flipped(unlike)  # of those with label one, these are reported as zeros
    width = zeros.shape[1]
    summed = np.zeros((len(low), distribution.shape[1] + width - 1))
    for column in range(width):
        offset = width - 1 - column
        summed[:, offset : offset + distribution.shape[1]] += zeros[:, column, None] * distribution
    return start + unlike - lost - (width - 1), summed


def divergences(
    low: Ints, unlike: Ints, flip: Floats, epsilon: float, reports: Ints, cut: Floats
) -> tuple[Floats, Floats]:
    """Returns delta(eps) if ``reports[i, j]`` reports are drawn from ``low[i]`` members, for all i and j.

    Apart from the victim and ``unlike`` others, all members have the same label.

    Returns:
        The deltas if this common label is zero, and if it is one. Both are for the victim's label 0 against 1.
    """
    e = factor_of(epsilon)
    keep = (1 - flip - e * flip)[:, None]
    lose = (e * (1 - flip) - flip)[:, None]
    start, distribution = _flipped_ones_distribution(low, unlike, np.maximum(flip, 1e-300), cut)
    # Ones among all flipped labels, the victim's included. A fraction of 1 has no odds: then all N reports are ones.
    ones = start[:, None] + np.arange(distribution.shape[1] + 1)
    usable = (ones >= 0) & (ones < low[:, None])
    fraction = np.where(usable, ones, 0) / low[:, None]
    middle = np.clip(((distribution * ones[:, :-1]).sum(axis=1) + 0.5) / low, 0.25 / low, 1 - 0.25 / low)
    # P(T = t | fraction) = P(T = t | middle) (miss/middle's)^N (odds/middle's)^t
    log_miss = np.where(usable, np.log1p(-fraction), -np.inf) - np.log1p(-middle)[:, None]
    with np.errstate(divide="ignore"):
        log_odds = np.maximum(np.log(fraction) - np.log1p(-fraction), -1e290)
    log_odds -= (np.log(middle) - np.log1p(-middle))[:, None]
    first, last = _window_of_reports(low, distribution, ones, middle, reports, cut)
    count = int((last - first).max()) + 1
    # With thousands of flips, one factor is huge and the other tiny. So the power ``centre`` of the odds changes sides.
    centre = _centres(distribution, fraction, log_miss, log_odds, middle, reports)
    largest = np.where(centre > 0, _LARGEST_CENTRED, _LARGEST_EXPONENT)[:, None, None]
    powers = _powers(log_odds, first - centre, count, largest)
    moved = centre[:, None] * log_odds
    missed = np.exp(np.minimum(reports[:, :, None] * log_miss[:, None, :] + moved[:, None, :], largest))
    t = first[:, None, None] + np.arange(count)
    at_middle = binomial_probabilities(reports[:, :, None], t, middle[:, None, None]) * (t <= last[:, None, None])
    zero = (distribution[:, None] * missed[:, :, :-1]) @ powers[:, :-1] * at_middle
    one = (distribution[:, None] * missed[:, :, 1:]) @ powers[:, 1:] * at_middle
    all_ones = (distribution * (ones[:, 1:] == low[:, None])).sum(axis=1)
    one += all_ones[:, None, None] * (t == reports[:, :, None])
    keep = np.maximum(keep, 0.0)
    rest_of_zeros = np.maximum(keep[..., None] * zero - lose[..., None] * one, 0.0).sum(axis=-1)
    rest_of_ones = np.maximum(keep[..., None] * one - lose[..., None] * zero, 0.0).sum(axis=-1)
    return (
        rest_of_zeros + keep * np.maximum(0.0, 1 - zero.sum(axis=-1)),
        rest_of_ones + keep * np.maximum(0.0, 1 - one.sum(axis=-1)),
    )


def _window_of_reports(
    low: Ints, distribution: Floats, ones: Ints, middle: Floats, reports: Ints, cut: Floats
) -> tuple[Ints, Ints]:
    """Returns the range of the number of reports with label 1, without tails of probability about ``cut``."""
    fewest_reports = reports.min(axis=1)
    max_reports = reports.max(axis=1)
    spread = (distribution * (ones[:, :-1] + 0.5 - (low * middle)[:, None]) ** 2).sum(axis=1) / low**2
    width = _half_widths(max_reports**2 * spread + max_reports * middle * (1 - middle), cut)
    first = np.maximum(0, np.floor(fewest_reports * middle).astype(np.int64) - width)
    last = np.minimum(max_reports, np.ceil(max_reports * middle).astype(np.int64) + width)
    return first, last


def _centres(
    distribution: Floats, fraction: Floats, log_miss: Floats, log_odds: Floats, middle: Floats, reports: Ints
) -> Ints:
    """Returns a typical number of reported ones for each row whose factors must be centred, and 0 for the others.

    Any centre gives an upper bound. But it changes the rounding, which shows in the last digit of a large roster's
    epsilon and can decide whether a plan fits. So a row is centred only if cutting its factors would lose more than
    ``_NOTICED``. Its delta then falls by more than rounding can raise it, and all other rows keep their digits.
    """
    typical = reports[:, reports.shape[1] // 2]
    is_cut = typical[:, None] * np.maximum(log_miss, fraction * log_odds) > _LARGEST_EXPONENT
    lost = (distribution * is_cut[:, :-1]).sum(axis=1)
    return np.where(lost > _NOTICED, np.rint(typical * middle).astype(np.int64), 0)


def _powers(log_odds: Floats, first: Ints, count: int, largest: Floats) -> Floats:
    """Returns odds^t for t = first .. first + count - 1, shape (n, fractions, count). It is cut near e^``largest``.

    Each power is a product of two factors, which saves calls of exp. The fractions are the inner axis of that product,
    because NumPy is slow on a short one.
    """
    eights = first[:, None] + np.arange(0, count, 8)
    coarse = np.exp(np.minimum(eights[:, :, None] * log_odds[:, None, :], largest))
    fine = np.exp(np.minimum(np.arange(8)[:, None] * log_odds[:, None, :], 80.0))
    product = coarse[:, :, None, :] * fine[:, None, :, :]
    powers: Floats = product.reshape(len(first), -1, log_odds.shape[1])[:, :count].mT
    return powers


def binomial_probabilities(trials: Ints, count: Ints, probability: Floats) -> Floats:
    """Returns P(Bin(trials, probability) = count), 0 for a count above ``trials``; all arguments are broadcast."""
    logs = log_factorials(int(max(trials.max(), count.max())))
    rest = np.maximum(trials - count, 0)
    exponent = logs[trials] - logs[count]
    exponent -= logs[rest]  # in place: these are the largest arrays of a check
    exponent += count * np.log(probability)
    exponent += rest * np.log1p(-probability)
    distribution: Floats = np.exp(exponent, out=np.zeros_like(exponent), where=count <= trials)
    return distribution
