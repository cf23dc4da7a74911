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

A period with changing people can have thousands of options, so all but a few get upper bounds from ``coarse_sums``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from typing import TYPE_CHECKING

import numpy as np

from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.ledger import largest_total, privacy_profile, sum_of_releases
from p2p_labeldp.accounting.ledger.coarse_sums import CoarseSums
from p2p_labeldp.accounting.ledger.option_table import Option, OptionTable
from p2p_labeldp.accounting.ledger.privacy_profile import CONVOLUTION_ERROR, EPSILONS
from p2p_labeldp.accounting.ledger.releases import LEARNER, Release

if TYPE_CHECKING:
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

MOST_COMBINATIONS = 16
"""Largest number of combinations that are listed."""
_MOST_GROWTH = 1.005
"""Factor by which joining may enlarge the area under a profile. Epsilon of many releases grows about as much."""
_FEW_PROFILES = 4
"""Number of options up to which each is added up in full for its profile."""
_COMPARED_POINTS = 64
"""Number of epsilons at which the profiles of many options are compared."""
_TAIL = 1e-13
"""Delta below which a joined profile counts as infinite loss. The errors of convolutions leave no smaller values."""


class WorstOf(Release, frozen=True, kw_only=True):
    """Bounds the releases of a label that had one of several options. It is never saved."""

    options: frozenset[Option]

    def epsilon(self, view: str, delta: float) -> float:
        return float(largest_total.epsilons(_table(self.options), view, np.array([delta]))[0])

    def delta(self, view: str, epsilon: float) -> float:
        return float(largest_total.deltas(_table(self.options), view, np.array([epsilon]))[0])

    def losses(self, view: str) -> PrivacyLossDistribution:
        """Returns the distribution of the pointwise maximum of the options' profiles, which dominates each of them."""
        if len(self.options) > _FEW_PROFILES:
            profile = CoarseSums(_table(self.options), view).envelope().delta(EPSILONS)[0]
            return privacy_profile.losses(profile, negligible=_TAIL + profile[-1])
        profile = np.maximum.reduce([_profile(option, view) for option in self.options])
        return privacy_profile.losses(profile, negligible=_TAIL)

    def rounding(self, view: str) -> float:
        table = _table(self.options)
        return float((table.counts @ np.array([kind.rounding(view) for kind in table.kinds])).max())


def candidates(tables: Sequence[OptionTable]) -> OptionTable:
    """Returns options, such that every choice of one option from the table of each period is bounded by one of them.

    If only one period has several options, as in an account that was never saved, nothing is joined.
    """
    certain: Counter[Release] = Counter()
    for table in tables:
        if len(table) == 1:
            certain.update(table.releases(0))
    uncertain = [table for table in tables if len(table) > 1]
    if len(uncertain) == 1:
        return uncertain[0].plus(certain)
    listed: Sequence[Option] = [frozenset()]
    joined: list[Release] = []
    for options in map(_without_covered, uncertain):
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
        certain.update([*joined, WorstOf(options=frozenset(listed))])
        listed = [frozenset()]
    return OptionTable.of(listed).plus(certain)


def _combinations(first: Sequence[Option], second: Sequence[Option]) -> list[Option]:
    """Returns each sum of an option of ``first`` and one of ``second``; none if there would be too many."""
    if max(len(first), len(second)) > MOST_COMBINATIONS:
        return []
    pairs = (Counter(dict(one)) + Counter(dict(other)) for one in first for other in second)
    sums = OptionTable.of(frozenset(pair.items()) for pair in pairs).largest()
    return [sums.option(row) for row in range(len(sums))] if len(sums) <= MOST_COMBINATIONS else []


def _without_covered(table: OptionTable) -> Sequence[Option]:
    """Joins each option with a weaker one whose profile nearly covers its own.

    Any choice gives an upper bound against every adversary. It is made for the learner, whom a budget concerns.
    """
    options = [table.option(row) for row in range(len(table))]
    if len(options) > _FEW_PROFILES:
        sums = CoarseSums(table, LEARNER)
        epsilons = np.linspace(0.0, sums.reach, _COMPARED_POINTS)
        profiles = np.concatenate([batch.delta(epsilons) for batch in sums.profiles(np.arange(len(table)), 0)])
    else:
        epsilons = EPSILONS
        profiles = np.array([_profile(option, LEARNER) for option in options])
    widths = np.append(np.diff(epsilons), 0.0)
    areas = profiles @ widths
    rest = np.argsort(-areas, kind="stable")
    joined: list[Option] = []
    while len(rest):
        weakest = rest[0]
        is_covered = np.maximum(profiles[rest], profiles[weakest]) @ widths <= _MOST_GROWTH * areas[weakest]
        group = frozenset(options[row] for row in rest[is_covered])
        joined.append(options[weakest] if len(group) == 1 else frozenset({(WorstOf(options=group), 1)}))
        rest = rest[~is_covered]
    return joined


@lru_cache(maxsize=256)
def _table(options: frozenset[Option]) -> OptionTable:
    return OptionTable.of(options).largest()


@array_cache(megabytes=16)
def _profile(option: Option, view: str) -> Floats:
    """Returns delta of the option's releases at each of ``EPSILONS``."""
    counts = dict(option)
    deltas = sum_of_releases.losses(counts, view).get_delta_for_epsilon(EPSILONS)
    profile: Floats = np.clip(deltas, 0.0, 1.0) + CONVOLUTION_ERROR * sum(counts.values())
    return profile
