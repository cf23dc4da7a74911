"""Bounds the privacy loss of the worst label of an account that was saved and loaded again.

A saved account has no ids. So its releases fall into *periods*, from one loading to the next. Within a period it is
known which releases share a label, which gives a few *options*: one for each site, say. But a label can have had any
option of each period, so two sites have 2^36 combinations after 36 months.

Two steps keep the work linear. Both replace several options by ``WorstOf``, a single release that bounds them all, so
epsilon is never too small.

1. Options that add nearly nothing to the privacy profile of a weaker one are joined with it. Usually one option is left
   for each period, and so one combination in all.
2. The remaining profiles cross, like those of randomized response and of Gaussian noise. Joining them in each period
   would overstate epsilon by more than a tenth. So their combinations are listed for as many periods as fit into
   ``MOST_COMBINATIONS``, and joined only then. That loses little, because sums of several releases have similar shapes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

import numpy as np

from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.ledger import privacy_profile, sum_of_releases
from p2p_labeldp.accounting.ledger.privacy_profile import CONVOLUTION_ERROR, EPSILONS
from p2p_labeldp.accounting.ledger.releases import LEARNER, Release

if TYPE_CHECKING:
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

type Option = frozenset[tuple[Release, int]]
"""The kinds of releases that contain one label, each with its number."""
MOST_COMBINATIONS = 16
"""Largest number of combinations that are listed. Each costs a convolution."""
_MOST_GROWTH = 1.005
"""Factor by which joining may enlarge the area under a profile. Epsilon of many releases grows about as much."""
_TAIL = 1e-13
"""Delta below which a joined profile counts as infinite loss. The errors of convolutions leave no smaller values."""


class WorstOf(Release, frozen=True, kw_only=True):
    """Bounds the releases of a label that had one of several options. It is never saved."""

    options: frozenset[Option]

    def epsilon(self, view: str, delta: float) -> float:
        return max(sum_of_releases.epsilon(dict(option), view, delta) for option in self.options)

    def delta(self, view: str, epsilon: float) -> float:
        return max(sum_of_releases.delta(dict(option), view, epsilon) for option in self.options)

    def losses(self, view: str) -> PrivacyLossDistribution:
        """Returns the distribution of the pointwise maximum of the options' profiles, which dominates each of them."""
        profile = np.maximum.reduce([_profile(option, view) for option in self.options])
        return privacy_profile.losses(profile, negligible=_TAIL)

    def rounding(self, view: str) -> float:
        return max(sum_of_releases.rounding(dict(option), view) for option in self.options)


def candidates(periods: Sequence[Sequence[Option]]) -> list[Counter[Release]]:
    """Returns counts of releases, such that every choice of one option from each period is bounded by one of them.

    If only one period has several options, as in an account that was never saved, nothing is joined.
    """
    if sum(len(options) > 1 for options in periods) > 1:
        periods = [_without_covered(options) for options in periods]
    certain: Counter[Release] = Counter()
    listed: Sequence[Option] = [frozenset()]
    joined: list[Release] = []
    for options in periods:
        if len(options) == 1:
            certain.update(dict(options[0]))
        elif len(listed) == 1:
            listed = options
        elif combined := _combinations(listed, options):
            listed = combined
        else:
            joined.append(WorstOf(options=frozenset(listed)))
            listed = options
    if joined:  # the sum is long, so that a convolution for each of the last options would be slow, and gain little
        return [certain + Counter([*joined, WorstOf(options=frozenset(listed))])]
    return [certain + Counter(dict(option)) for option in listed]


def largest(options: Iterable[Option]) -> list[Option]:
    """Returns the distinct options, without those whose releases are all part of another option."""
    counts = {option: Counter(dict(option)) for option in options}
    totals = [(count.total(), count) for count in counts.values()]
    return [
        option
        for option, (total, count) in zip(counts, totals, strict=True)
        if not any(total < other_total and count < other for other_total, other in totals)
    ]


def _combinations(first: Sequence[Option], second: Sequence[Option]) -> list[Option]:
    """Returns each sum of an option of ``first`` and one of ``second``; none if there would be too many."""
    if max(len(first), len(second)) > MOST_COMBINATIONS:
        return []
    sums = largest(frozenset((Counter(dict(one)) + Counter(dict(other))).items()) for one in first for other in second)
    return sums if len(sums) <= MOST_COMBINATIONS else []


def _without_covered(options: Sequence[Option]) -> Sequence[Option]:
    """Joins each option with a weaker one whose profile nearly covers its own.

    Any choice gives an upper bound against every adversary. It is made for the learner, whom a budget concerns.
    """
    if len(options) == 1:
        return options
    profiles = {option: _profile(option, LEARNER) for option in options}
    areas = {option: _area(profile) for option, profile in profiles.items()}
    groups: dict[Option, set[Option]] = {}
    for option in sorted(options, key=areas.__getitem__, reverse=True):
        covering = (
            weaker
            for weaker in groups
            if _area(np.maximum(profiles[weaker], profiles[option])) <= _MOST_GROWTH * areas[weaker]
        )
        groups.setdefault(next(covering, option), set()).add(option)
    return [
        weakest if len(group) == 1 else frozenset({(WorstOf(options=frozenset(group)), 1)})
        for weakest, group in groups.items()
    ]


def _area(profile: Floats) -> float:
    return float(profile[:-1] @ np.diff(EPSILONS))


@array_cache(megabytes=16)
def _profile(option: Option, view: str) -> Floats:
    """Returns delta of the option's releases at each of ``EPSILONS``."""
    counts = dict(option)
    deltas = sum_of_releases.losses(counts, view).get_delta_for_epsilon(EPSILONS)
    profile: Floats = np.clip(deltas, 0.0, 1.0) + CONVOLUTION_ERROR * sum(counts.values())
    return profile
