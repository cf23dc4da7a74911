"""Upper bound on the delta of a roster with more than two classes, whichever members are missing.

A roster names s members, and they agree on a pool of p = h..s of them. Each member of the pool selects one of the s,
and ``multiclass_pool`` bounds the delta of their reports. The roster's delta is the largest bound of any p.

Not every p has to be evaluated. Revealing a member's flipped label, or adding a peer that reports, can only help the
learner. So an experiment in which p1 peers select, but only p0 members hide the victim, bounds all pools from p0 to p1.
The range of sizes with the largest bound is split in half, until that bound meets the target or the range has one size.

With colluders, either one of them selects the victim, which costs the delta of randomized response alone, or they leave
a smaller roster in which some flipped labels are known (``roster_colluders``). The known members then do not hide the
victim.

Rosters without an agreed pool use the same search, with the bound of ``looser_class_bound``.
"""

import heapq
import math
from collections.abc import Sequence
from functools import lru_cache
from typing import Protocol

from p2p_labeldp.accounting.added_delta import added_delta, bias_exponent, needs_bias_factor
from p2p_labeldp.accounting.looser_class_bound import LooserBounds
from p2p_labeldp.accounting.multiclass_pool import PoolBound
from p2p_labeldp.accounting.ranges import ROUGH
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.roster_colluders import remainder
from p2p_labeldp.accounting.rule import Rule


class ClassRoster:
    """Computes a proven upper bound on the delta of one roster with K classes, in one case."""

    has_looser_bound = False
    """Whether an agreed pool gets the bound of ``looser_class_bound``, which the other cases always have."""

    def __init__(self, size: int, holding: int, colluders: int, num_classes: int, case: Case, rule: Rule) -> None:
        self.size = size
        self.holding = holding
        self.num_classes = num_classes
        self.case = case
        rest = remainder(size, holding, colluders, case, rule)
        self.members = rest.members
        self.least = rest.least
        self.known = rest.known
        self.hit = rest.hit
        # Without an agreed pool, the largest delta is usually slightly above the roster's minimum.
        self.likely_worst_pool = rest.least if case in (Case.LATE, Case.POOL) else holding + (size - holding) // 4

    def fits(self, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether the bound at ``epsilon`` is at most ``delta``. Stops as soon as this is decided."""
        return self.failing_pool(flip_probability, epsilon, delta) is None

    def failing_pool(self, flip_probability: float, epsilon: float, delta: float) -> int | None:
        """Returns the number of answering members with the largest bound on delta, or None if all meet ``delta``."""
        bounds = self._bounds_for(flip_probability, epsilon, delta)
        if bounds.local <= delta:
            return None
        allowed = (delta - bounds.added - self.hit * bounds.local) / (1 - self.hit)
        bound, pool = self._find_worst_pool(bounds, allowed)
        return pool if bound > allowed else None

    def excess(self, pool: int, flip_probability: float, epsilon: float, delta: float) -> float:
        """Returns ln(bound on delta / ``delta``) if ``pool`` members answer; -inf if randomized response suffices."""
        bounds = self._bounds_for(flip_probability, epsilon, delta)
        if bounds.local <= delta:
            return -math.inf
        total = self._total_delta(bounds, bounds.bound(pool, pool))
        return math.log(total / delta) if delta > 0 else math.inf

    def is_excess_final(self, flip_probability: float, delta: float) -> bool:
        """Returns True, because the bound for several pools is at least that for each of them."""
        return True

    def deltas(self, flip_probability: float, epsilons: Sequence[float], *, rough: bool = False) -> list[float]:
        """Returns an upper bound on the roster's delta at each of the ``epsilons``, whichever members fail to answer.

        If ``rough`` is set, the search for the worst pool can end with a bound that is up to 0.3 % larger.
        """
        return [self._delta(flip_probability, epsilon, ROUGH if rough else 0.0) for epsilon in epsilons]

    def _delta(self, flip_probability: float, epsilon: float, tolerance: float) -> float:
        bounds = _pool_bounds(self, flip_probability, epsilon)
        if bounds.local == 0:
            return 0.0
        delta = self._max_total_delta(bounds, tolerance)
        sharper_bounds = self._bounds_for(flip_probability, epsilon, delta)
        if sharper_bounds is not bounds:
            delta = min(delta, self._max_total_delta(sharper_bounds, tolerance))
        return delta

    def _bounds_for(self, flip_probability: float, epsilon: float, delta: float) -> _Bounds:
        """Returns the bounds that suit a target ``delta``. They differ in how they cover biased random numbers."""
        bounds = _pool_bounds(self, flip_probability, epsilon)
        exponent = bias_exponent(self.size, flip_probability, self.num_classes)
        if isinstance(bounds, _AgreedPools) and needs_bias_factor(bounds.added, exponent, epsilon, delta):
            return _pool_bounds_with_factor(self, flip_probability, epsilon, exponent)
        return bounds

    def _max_total_delta(self, bounds: _Bounds, tolerance: float) -> float:
        likely = bounds.bound(self.likely_worst_pool, self.likely_worst_pool)
        worst_bound, _ = self._find_worst_pool(bounds, likely + tolerance * self._total_delta(bounds, likely))
        return min(bounds.local, self._total_delta(bounds, worst_bound))

    def _total_delta(self, bounds: _Bounds, bound: float) -> float:
        return self.hit * bounds.local + (1 - self.hit) * bound + bounds.added

    def _find_worst_pool(self, bounds: _Bounds, enough: float) -> tuple[float, int]:
        """Returns the largest bound on delta over all numbers of answering members, and the number that has it.

        Stops early, with a looser bound, once it is certain that no bound exceeds ``enough``.
        """
        first = self.least if self.case in (Case.LATE, Case.POOL) else 1
        last = self.least if self.case is Case.LATE else self.members
        blocks = [(-bounds.bound(first, last), first, last)]
        while True:
            bound, first, last = heapq.heappop(blocks)
            if first == last or -bound <= enough:
                return -bound, last
            middle = (first + last) // 2
            for half in ((first, middle), (middle + 1, last)):
                heapq.heappush(blocks, (max(-bounds.bound(*half), bound), *half))


class _Bounds(Protocol):
    """Bounds on one roster's delta by the size of its pool, at a fixed flip probability and epsilon."""

    local: float
    """Delta of randomized response alone."""
    added: float
    """The terms of ``added_delta``."""

    def bound(self, first: int, last: int) -> float:
        """Returns a bound on delta that holds if between ``first`` and ``last`` members answer."""


@lru_cache(maxsize=4)  # a search asks about one pool, then about all
def _pool_bounds(roster: ClassRoster, flip_probability: float, epsilon: float) -> _Bounds:
    if roster.case is Case.POOL and not roster.has_looser_bound:
        return _AgreedPools(roster, flip_probability, epsilon)
    return LooserBounds(roster, flip_probability, epsilon)


@lru_cache(maxsize=4)
def _pool_bounds_with_factor(roster: ClassRoster, flip_probability: float, epsilon: float, exponent: float) -> _Bounds:
    return _PoolsWithBiasFactor(roster, flip_probability, epsilon, exponent)


class _AgreedPools:
    """The ``_Bounds`` of a roster whose members agree on one pool."""

    def __init__(self, roster: ClassRoster, flip_probability: float, epsilon: float) -> None:
        self._known = roster.known
        pools = self._count_unknown_labels(roster.least), self._count_unknown_labels(roster.members)
        self._pool = PoolBound(roster.num_classes, flip_probability, epsilon, pools=pools, selectable=roster.members)
        self.local = self._pool.local
        self.added = added_delta(
            roster.size, roster.holding, flip_probability, epsilon, roster.num_classes, case=Case.POOL
        )

    def bound(self, first: int, last: int) -> float:
        return self._pool.delta(self._count_unknown_labels(first), selections=last)

    def _count_unknown_labels(self, pool: int) -> int:
        """Returns how many members of a pool have flipped labels that the learner does not know. The victim is one."""
        return max(1, pool - self._known)


class _PoolsWithBiasFactor:
    """The ``_Bounds`` of ``_AgreedPools``, with biased random numbers as the factor e^``exponent``."""

    def __init__(self, roster: ClassRoster, flip_probability: float, epsilon: float, exponent: float) -> None:
        self._unbiased = _AgreedPools(roster, flip_probability, epsilon - 2 * exponent)
        self._factor = math.exp(exponent)
        self.local = _pool_bounds(roster, flip_probability, epsilon).local
        # The factor also applies if a colluder selects the victim, for which the roster itself counts only ``local``.
        self.added = roster.hit * (self._factor * self._unbiased.local - self.local)

    def bound(self, first: int, last: int) -> float:
        return self._factor * self._unbiased.bound(first, last)
