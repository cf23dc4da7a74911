"""Adds up releases of the same label: dp-accounting convolves their privacy loss distributions.

Releases must be independent given the labels: each has random values of its own. Each distribution dominates its
release for every data set. So their convolution dominates the composition, also if a release was chosen after the
results of others (Zhu, Dong, Wang 2022, theorem 10). Basic composition adds up the epsilons at equal fractions of
delta. It is used where it gives a smaller epsilon: for a tiny delta, and for losses too large for dp-accounting's grid.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from functools import lru_cache, reduce
from typing import TYPE_CHECKING

from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.dp_sgd import loss_grid
from p2p_labeldp.accounting.ledger import privacy_profile
from p2p_labeldp.accounting.ledger.releases import Release
from p2p_labeldp.accounting.ranges import check_delta, check_epsilon
from p2p_labeldp.errors import UnsupportedComposition

if TYPE_CHECKING:
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

LEAST_DELTA = 1e-12
"""Smallest delta for convolution. Below it, truncation in dp-accounting makes every epsilon infinite."""

Counts = Mapping[Release, int]
"""Number of independent releases of each kind."""


def epsilon(releases: Counts, view: str, delta: float) -> float:
    """Returns the smallest known bound on epsilon at ``delta`` for all releases together; 0 if nothing was released."""
    target = check_delta(delta)
    count = sum(releases.values())
    if count <= 1:
        return max((release.epsilon(view, target) for release in releases), default=0.0)
    basic = sum(times * own_epsilon(release, view, target / count) for release, times in releases.items())
    remaining = target - rounding(releases, view)
    if target < LEAST_DELTA or remaining <= 0 or basic == 0:
        return basic
    return min(basic, loss_grid.epsilon(losses(releases, view), remaining))


def delta(releases: Counts, view: str, epsilon: float) -> float:
    """Returns the smallest delta at ``epsilon`` that is known to hold for all releases together."""
    target = check_epsilon(epsilon)
    count = sum(releases.values())
    if count <= 1:
        return max((release.delta(view, target) for release in releases), default=0.0)
    return min(1.0, float(losses(releases, view).get_delta_for_epsilon(target)) + rounding(releases, view))


def losses(releases: Counts, view: str) -> PrivacyLossDistribution:
    """Returns the privacy loss distribution of all releases together.

    Raises:
        UnsupportedComposition: ``releases`` is empty.
    """
    if not releases:
        raise UnsupportedComposition("nothing was released, so there is no privacy loss to compose")
    return _compose_losses(frozenset(releases.items()), view)


def rounding(releases: Counts, view: str) -> float:
    """Returns the amount by which rounding can lower a delta that is computed from ``losses``."""
    return sum(times * release.rounding(view) for release, times in releases.items())


def exported(releases: Counts, view: str) -> PrivacyLossDistribution:
    """Returns ``losses`` on dp-accounting's default grid, because that library composes only equal grids."""
    return loss_grid.refined(losses(releases, view), privacy_profile.INTERVAL)


@array_cache(megabytes=50, size_of=loss_grid.bytes_of)
def _compose_losses(releases: frozenset[tuple[Release, int]], view: str) -> PrivacyLossDistribution:
    distributions = []
    for release, times in releases:
        once = _cached_loss_distribution(release, view)
        if once.get_delta_for_epsilon(math.inf) >= 1 - LEAST_DELTA:  # dp-accounting cannot compose only infinite losses
            return privacy_profile.no_privacy()
        distributions.append(loss_grid.repeated(once, times))
    return reduce(loss_grid.composed, distributions)


@lru_cache(maxsize=1024)
def own_epsilon(release: Release, view: str, delta: float) -> float:
    """Returns a release's epsilon. It is kept, because it can take a tenth of a second, and many labels share it."""
    return release.epsilon(view, delta)


@array_cache(megabytes=50, size_of=loss_grid.bytes_of)
def _cached_loss_distribution(release: Release, view: str) -> PrivacyLossDistribution:
    """Keeps a release's distribution, because a roster's takes seconds, and each further release needs it again."""
    return release.losses(view)


def kinds[AnyRelease: Release](releases: Sequence[AnyRelease]) -> list[AnyRelease]:
    """Replaces releases that differ only in their clusters by one that bounds them all. Keeps length and order."""
    distinct: list[AnyRelease] = []
    indices = []
    for release in releases:
        for index, known in enumerate(distinct):
            joined = known if known == release else known.joined(release)
            if joined is not None:
                distinct[index] = joined
                break
        else:
            index = len(distinct)
            distinct.append(release)
        indices.append(index)
    return [distinct[index] for index in indices]
