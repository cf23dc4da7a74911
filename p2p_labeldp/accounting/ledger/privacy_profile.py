"""Privacy profiles as arrays, and their privacy loss distributions, for composition by dp-accounting.

The profile of a release is delta(epsilon), its hockey-stick divergence. A bound for all neighbouring data sets is the
pointwise maximum of many profiles. This maximum is itself the profile of some pair of distributions (Zhu, Dong, Wang,
"Optimal accounting of differential privacy via characteristic function", 2022, proposition 2), so it can be composed.

Here a profile is an array of delta at the points of ``EPSILONS``. Profiles of disjoint clusters combine by
``np.maximum``. Between two points delta is at most the chord in e^epsilon, since it is convex in it; this is how
dp-accounting builds a distribution from points (Doroshenko et al., "Connect the dots", 2022). Both directions are
covered, so values at negative epsilon follow: delta(-e) = 1 - exp(-e) (1 - delta(e)).
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting import library, multiclass
from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions import fair_bits
from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster, worst_count
from p2p_labeldp.accounting.distributions.exact_loss import accounted
from p2p_labeldp.accounting.distributions.hockey_stick import Pair
from p2p_labeldp.accounting.distributions.lower_tail import TAIL, mixture_pair
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.mechanisms.log_odds import factor_of

if TYPE_CHECKING:
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

INTERVAL = 1e-4
"""Spacing of the grid of privacy losses: dp-accounting's default. Composition needs the same grid everywhere."""
CONVOLUTION_ERROR = 1e-15
"""Error of each convolution, added to delta."""
LARGEST_LOSS = 60.0
"""Largest epsilon of a profile. Larger losses count as infinite."""
_EPSILON_RATIO = 1.005
"""Ratio of consecutive epsilons of a profile, before they are rounded up to the grid. So a profile overstates epsilon
by at most 0.5% plus one grid step."""
_PRECISION = 1e-4
"""Relative tolerance on epsilon in the search for the worst label count."""
MOST_VARIANCE = 2e4
"""Largest variance of the number of positive reports at which the whole profile of a cluster is evaluated."""
_NEGLIGIBLE_DELTA = 1e-16
"""Delta below which the points of a profile are left out."""
_STRIDE = 8
_MIN_EPSILON_FRACTION = 0.005
"""For K > 2 classes, ``pool_delta`` is evaluated at every eighth epsilon, down to this fraction of the last."""


def _grid_steps() -> npt.NDArray[np.int64]:
    steps = [0]
    while steps[-1] * INTERVAL < LARGEST_LOSS:
        steps.append(max(steps[-1] + 1, math.ceil(steps[-1] * _EPSILON_RATIO)))
    return np.array(steps, dtype=np.int64)


_STEPS = _grid_steps()
EPSILONS: Floats = (_STEPS * INTERVAL).astype(np.float64)
"""Epsilons at which a profile is evaluated, from 0 to 60."""


def pure(epsilon: float) -> Floats:
    """Returns the privacy profile of randomized response, which bounds that of every ``epsilon``-private release."""
    wrong = 1 / (1 + factor_of(epsilon))
    profile: Floats = np.maximum(0.0, 1 - wrong - np.exp(EPSILONS) * wrong)
    return profile


def of_pair(pair: Pair) -> Floats:
    """Returns the hockey-stick divergence of ``pair.left`` from ``pair.right`` at each of ``EPSILONS``."""
    left, right, losses = pair.losses()
    order = np.argsort(-losses, kind="stable")  # the rare, revealing outcomes first: sums of small numbers stay exact
    above = np.searchsorted(-losses[order], -EPSILONS, side="left")
    left_above = np.append(0.0, np.cumsum(left[order]))[above]
    right_above = np.append(0.0, np.cumsum(right[order]))[above]
    profile: Floats = np.maximum(left_above - np.exp(EPSILONS) * right_above, 0.0) * (1 + 1e-11) + pair.omitted
    return profile


def is_affordable(cluster: Cluster) -> bool:
    """Returns whether the cluster's profile is cheap to compute. If not, ``of_cluster`` uses a looser bound."""
    return accounted(cluster, MOST_VARIANCE) == cluster


@array_cache(megabytes=16)
def of_cluster(cluster: Cluster) -> Floats:
    """Returns the privacy profile of a two-class cluster of s members against the learner, for the worst labels.

    Branch and bound splits the possible numbers of positive labels into ranges, and bounds the whole profile of each
    range. The result is the maximum of these bounds. The ranges are chosen to make it nearly exact at delta = 1/s^2.
    If the variance of the number of positive reports exceeds ``MOST_VARIANCE``, a looser bound is used, as in
    ``exact_loss``.
    """
    tractable = accounted(cluster, MOST_VARIANCE)
    if tractable is None:
        bound = fair_bits.deltas(cluster.pool, cluster.flip_probability, EPSILONS)
        bound.flags.writeable = False
        return bound
    cluster = tractable
    delta = 1 / max(2, cluster.pool) ** 2
    pairs: dict[tuple[int, int], Pair] = {}

    def evaluate(low: int, high: int, fine: bool, _floor: float) -> tuple[float, int]:
        if fine:
            return math.inf, 0  # cut the block instead
        mixture, exceeded = cluster.block(low, high, TAIL)
        pair = mixture_pair(mixture)
        pairs[low, high] = Pair(left=pair.left, right=pair.right, omitted=pair.omitted + exceeded)
        return pairs[low, high].epsilon(delta), 1

    worst_count(cluster.pool, evaluate, lambda best: _PRECISION * best)
    profile = np.zeros(EPSILONS.size)
    for block in _select_covering_ranges(list(pairs), cluster.pool):
        profile = np.maximum(profile, of_pair(pairs[block]))
    profile.flags.writeable = False
    return profile


def _select_covering_ranges(blocks: list[tuple[int, int]], pool: int) -> list[tuple[int, int]]:
    """Selects ranges (low, high) from ``blocks`` that cover 0 .. pool - 1 without a gap, preferring short ones."""
    last: dict[int, int] = {pool: pool}
    for low, high in sorted(blocks, key=lambda block: (-block[0], block[1])):
        if high + 1 in last and low not in last:
            last[low] = high
    cover = []
    low = 0
    while low < pool:
        cover.append((low, last[low]))
        low = last[low] + 1
    return cover


def of_classes(classes: Classes, *, shuffled: bool = False) -> Floats:
    """Returns the profile of one cluster of more than two classes: the smallest of the bounds in ``multiclass``.

    The true profile is convex in e^epsilon, so it is also below the largest convex function under these bounds.
    """
    bounds = [local(classes), of_pair(multiclass.shuffled(classes))]
    if not shuffled:
        bounds.append(of_pair(multiclass.resampled_bound(classes)))
    profile = np.minimum.reduce(bounds)
    # `pool_delta` is tighter, but takes milliseconds for each epsilon. So it gets only some points, joined by chords.
    end = min(int(np.count_nonzero(profile > _NEGLIGIBLE_DELTA)), EPSILONS.size - 1)
    for index in range(end, -1, -_STRIDE):
        profile[index] = min(profile[index], multiclass.pool_delta(classes, float(EPSILONS[index]), shuffler=shuffled))
        if EPSILONS[index] < _MIN_EPSILON_FRACTION * EPSILONS[end]:
            break
    profile[0] = min(profile[0], multiclass.pool_delta(classes, 0.0, shuffler=shuffled))
    return _lower_convex_envelope(profile)


def local(classes: Classes) -> Floats:
    """Returns the profile of one flipped label: [1 - f - e^epsilon f/(K - 1)]_+."""
    return np.maximum(0.0, 1 - classes.flip_probability - np.exp(EPSILONS) * classes.other)


def _lower_convex_envelope(profile: Floats) -> Floats:
    """Returns the largest profile below ``profile`` that is convex in e^epsilon and equals 1 at e^epsilon = 0.

    Every exact profile has both properties. So if ``profile`` is an upper bound, the result is an upper bound too.
    """
    x = np.append(0.0, np.exp(EPSILONS))
    profile = np.append(1.0, profile)
    corners = [0]
    for index in range(1, profile.size):
        while len(corners) > 1:
            first, second = corners[-2:]
            slope = (profile[second] - profile[first]) / (x[second] - x[first])
            if profile[index] - profile[first] > slope * (x[index] - x[first]):
                break
            corners.pop()
        corners.append(index)
    lower: Floats = np.interp(x[1:], x[corners], profile[corners])
    return lower


def losses(profile: Floats, *, negligible: float = _NEGLIGIBLE_DELTA) -> PrivacyLossDistribution:
    """Converts a profile to a privacy loss distribution.

    Its hockey-stick divergence equals the profile's lower convex envelope at ``EPSILONS``, and is at most its chords in
    between. The envelope is still an upper bound, because the true profile is convex in e^epsilon. The distribution
    ends where delta falls below ``negligible``, and that delta counts as infinite loss.
    """
    library.require()
    from dp_accounting.pld import pld_pmf
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

    profile = _lower_convex_envelope(profile)  # the bounds for rosters have small jumps, so they are not quite convex
    size = min(profile.size, int(np.searchsorted(-profile, -negligible)) + 1)
    steps = _STEPS[:size]
    deltas = np.minimum(profile[:size], 1.0)
    mirrored = 1 - np.exp(-steps[1:] * INTERVAL) * (1 - deltas[1:])
    falling = np.minimum.accumulate(np.concatenate((mirrored[::-1], deltas)))  # rounding can make a delta rise
    masses = pld_pmf.create_pmf_pessimistic_connect_dots(INTERVAL, np.concatenate((-steps[:0:-1], steps)), falling)
    return PrivacyLossDistribution(masses)


def no_privacy() -> PrivacyLossDistribution:
    """Returns the distribution of a release whose loss is always infinite."""
    return losses(np.ones(EPSILONS.size))
