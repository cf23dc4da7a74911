"""Guarantee of each cluster of a round, and the weakest guarantee against each adversary.

With *resampling*, each roster is accounted for under its own rule, which allows for members that are missing
(``accounting.planning``). With a *permutation*, a trusted shuffler loses no label, so ``tolerated_loss`` has no effect.
Its flip probability is the given one, or the smallest whose exact epsilon at delta = 1/s^2 is within the target.

Epsilon against a coalition needs a search for each roster, and a round can have hundreds of them. Above
``SEARCHED_SIZE`` only a few values are tried, and above ``TRIED_SIZE`` the local epsilon is used, which holds
against every coalition. In both cases the method says ``bound``.
"""

import math
from collections.abc import Iterable, Sequence
from functools import lru_cache

from p2p_labeldp.accounting import multiclass, planning, shuffle
from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.views import (
    PERMUTE,
    FullCluster,
    all_views,
    guarantee_against_learner,
    roster_views,
    views,
    worst_of_clusters,
)
from p2p_labeldp.config import Config
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results.result import ClusterResult, ViewResult

SEARCHED_SIZE = 100
"""Largest roster for which the epsilon of a coalition is searched. Signed statements depend on it."""
MANY = 5
"""Minimum number of rosters for which guarantees are calculated in one batch instead of one by one."""
NOT_SEARCHED = "bound: coalition in the roster, not searched"
TRIED_SIZE = 1000
"""Largest roster for which the values of ``TRIED`` are tested as a coalition's epsilon."""
TRIED = (1.0, 1.1, 1.5)
"""Candidates for a coalition's epsilon, as multiples of the epsilon against the learner alone."""


def of_clusters(
    rosters: Iterable[CollectedRoster], config: Config, num_classes: int, *, without_pool: Rule = Rule.VERSION_0_2
) -> list[ClusterResult]:
    """Returns the guarantee of each roster, calculated from its size, flip probability and minimum pool size.

    ``without_pool`` is the rule of a stored roster that names no adversary. The roster does not say which version
    signed it, but its statement does.
    """
    known = list(rosters)
    target = config.mechanism.target_epsilon
    permuted = config.exchange.kind == PERMUTE
    within_target: dict[RosterPlan, float] = {}
    if not permuted and target is not None and len(known) > 1:  # one batch is faster than a check of each roster
        plans = list({_plan(roster, num_classes, without_pool) for roster in known})
        fits = planning.rosters_fit(plans, target, [plan.delta for plan in plans])
        within_target = {plan: target for plan, holds in zip(plans, fits, strict=True) if holds}

    def epsilon(roster: CollectedRoster) -> float:
        size = roster.size
        flip = roster.flip_probability
        if permuted:
            return shuffled_epsilon(size, flip, roster.delta, num_classes)
        if (plan := _plan(roster, num_classes, without_pool)) in within_target:
            return within_target[plan]
        return _resampling_epsilon(plan, roster.delta, target)

    return [
        ClusterResult(
            id=roster.cluster,
            size=roster.size,
            flip_probability=roster.flip_probability,
            epsilon=epsilon(roster),
            delta=roster.delta,
            local_epsilon=randomized_response.local_epsilon(roster.flip_probability, num_classes),
            adversary=None if permuted else roster.adversary,
        )
        for roster in known
    ]


def of_views(
    rosters: Sequence[CollectedRoster],
    clusters: Sequence[ClusterResult],
    config: Config,
    num_classes: int,
    *,
    without_pool: Rule = Rule.VERSION_0_2,
) -> list[ViewResult]:
    """Returns the guarantee of the worst cluster against each adversary; nothing without rosters.

    Adversaries are the learner alone, the learner with one member or with everyone, and members without the learner.
    ``clusters`` is what ``of_clusters`` returns for the other arguments.
    """
    with_one: dict[RosterPlan, Guarantee] = {}
    if config.exchange.kind != PERMUTE and num_classes == 2:
        alone = {
            _plan(roster, 2, without_pool): stated.epsilon for roster, stated in zip(rosters, clusters, strict=True)
        }
        with_one = _with_one_member(tuple(alone.items()))
    by_view: dict[str, list[Guarantee]] = {}
    for roster, cluster in zip(rosters, clusters, strict=True):
        if config.exchange.kind == PERMUTE:
            guarantees = _permuted_views(roster.size, roster.flip_probability, num_classes)
        elif (plan := _plan(roster, num_classes, without_pool)) in with_one:
            guarantees = _all_views(plan, cluster.epsilon, with_one[plan])
        else:
            guarantees = _roster_views(plan, cluster.epsilon)
        for guarantee in guarantees:
            by_view.setdefault(guarantee.view, []).append(guarantee)
    return [worst_view(guarantees) for guarantees in by_view.values()]


def against_learner_alone(
    rosters: Sequence[CollectedRoster], clusters: Sequence[ClusterResult], num_classes: int
) -> list[ViewResult]:
    """Returns only the first entry of ``of_views`` for resampling. It needs no search, unlike that of a coalition."""
    guarantees = [
        guarantee_against_learner(_plan(roster, num_classes, Rule.VERSION_0_2), cluster.epsilon)
        for roster, cluster in zip(rosters, clusters, strict=True)
    ]
    return [worst_view(guarantees)] if guarantees else []


@lru_cache(maxsize=1024)
def plan_permutation(size: int, target_epsilon: float, num_classes: int = 2) -> RosterPlan:
    """Plans a shuffled cluster with the smallest flip probability (five significant digits) that meets the target.

    Raises:
        ClusterTooSmall: The cluster has one member.
    """
    delta = planning.roster_delta(size)
    limit = delta * (1 - planning.MARGIN)

    def holds(flip: float) -> bool:
        if num_classes > 2:
            classes = Classes(cluster_size=size, num_classes=num_classes, flip_probability=flip)
            return multiclass.shuffled_delta(classes, target_epsilon) <= limit
        [loss] = shuffle.profile(cluster_size=size, flip_probability=flip, epsilons=[target_epsilon])
        return loss.delta <= limit

    flip = planning.least_flip(holds, num_classes)
    # Takes one or two steps, because epsilon is rounded.
    while shuffled_epsilon(size, flip, delta, num_classes) > target_epsilon:
        flip = planning.next_flip(flip, num_classes)
    return _plan_with(size, size, flip, num_classes, Rule.ALL_ANSWER)


def plan_for_permutation(
    size: int, target_epsilon: float | None, flip_probability: float | None, num_classes: int = 2
) -> RosterPlan:
    """Returns the roster plan for a trusted shuffler. A missing flip probability is derived from ``target_epsilon``."""
    if flip_probability is None:
        assert target_epsilon is not None  # a configuration has one of the two
        return plan_permutation(size, target_epsilon, num_classes)
    return _plan_with(size, size, flip_probability, num_classes, Rule.ALL_ANSWER)


def _plan(roster: CollectedRoster, num_classes: int, without_pool: Rule) -> RosterPlan:
    rule = without_pool if roster.adversary is None else Rule.of(roster.adversary)
    return _plan_with(roster.size, roster.holding_minimum, roster.flip_probability, num_classes, rule)


@lru_cache(maxsize=1024, typed=True)  # most rosters of a round are alike, and a plan checks its fields when it is made
def _plan_with(size: int, holding_minimum: int, flip_probability: float, num_classes: int, rule: Rule) -> RosterPlan:
    return RosterPlan(
        size=size,
        delta=planning.roster_delta(size),
        holding_minimum=holding_minimum,
        flip_probability=flip_probability,
        num_classes=num_classes,
        rule=rule,
    )


@lru_cache(maxsize=4)
def _with_one_member(rosters: tuple[tuple[RosterPlan, float], ...]) -> dict[RosterPlan, Guarantee]:
    """Returns guarantees against the learner with one member, for the rosters of a table with ``MANY`` clusters.

    Each roster comes with its epsilon against the learner alone. Only the largest epsilon of all clusters is reported.
    So the epsilon computed for one roster is reused for every roster for which it is a valid bound. The largest
    epsilon is exact.
    """
    guarantees: dict[RosterPlan, Guarantee] = {}
    epsilons = dict(rosters)
    pending = [plan for plan in epsilons if plan.size <= SEARCHED_SIZE and plan.flip_probability > 0]
    if len(pending) < MANY:
        pending = []
    while pending:
        deltas = [_delta_with_one(plan) for plan in pending]
        first = pending[0]
        roster = (first.size, first.holding_minimum, first.flip_probability)
        epsilon = planning.roster_epsilon(*roster, deltas[0], 1, rule=first.rule)
        fits = planning.rosters_fit(pending, epsilon, deltas, 1)
        fits[0] = True
        for plan, delta, holds in zip(pending, deltas, fits, strict=True):
            if holds:
                guarantees[plan] = Guarantee(
                    view="learner+1", epsilon=epsilon, delta=delta, method="bound: coalition in the roster"
                )
        pending = [plan for plan, holds in zip(pending, fits, strict=True) if not holds]
    for alone in {epsilon for epsilon in epsilons.values() if 0 < epsilon < math.inf}:
        pending = [p for p, e in epsilons.items() if e == alone and SEARCHED_SIZE < p.size <= TRIED_SIZE]
        for factor in TRIED if len(pending) >= MANY else ():
            deltas = [_delta_with_one(plan) for plan in pending]
            fits = planning.rosters_fit(pending, factor * alone, deltas, 1)
            for plan, delta, holds in zip(pending, deltas, fits, strict=True):
                if holds and factor * alone < randomized_response.local_epsilon(plan.flip_probability):
                    guarantees[plan] = Guarantee(
                        view="learner+1", epsilon=factor * alone, delta=delta, method=NOT_SEARCHED
                    )
            pending = [plan for plan in pending if plan not in guarantees]
    return guarantees


def _delta_with_one(plan: RosterPlan) -> float:
    """Returns the delta against the learner with one colluding member, as in ``accounting.views``.

    That member requests the victim's flipped label with probability 1/s.
    """
    return min((1 - plan.flip_probability) / plan.size + plan.delta, math.nextafter(1.0, 0.0))


@lru_cache(maxsize=1024)
def shuffled_epsilon(size: int, flip_probability: float, delta: float, num_classes: int) -> float:
    """Returns epsilon against the learner alone if a trusted shuffler permutes the cluster's flipped labels."""
    if num_classes > 2:
        classes = Classes(cluster_size=size, num_classes=num_classes, flip_probability=flip_probability)
        return multiclass.shuffled_epsilon(classes, delta)
    return shuffle.epsilon(cluster_size=size, flip_probability=flip_probability, delta=delta)


@lru_cache(maxsize=1024)
def _resampling_epsilon(plan: RosterPlan, delta: float, target: float | None) -> float:
    """Returns ``target`` if the roster meets this epsilon, otherwise the roster's computed epsilon.

    If the target is met, the exact epsilon is only slightly smaller, and would need a search.
    """
    roster = (plan.size, plan.holding_minimum, plan.flip_probability)
    classes = plan.num_classes
    if target is not None and planning.roster_fits(*roster, target, delta, num_classes=classes, rule=plan.rule):
        return target
    return planning.roster_epsilon(*roster, delta, num_classes=classes, rule=plan.rule)


@lru_cache(maxsize=1024)
def _permuted_views(size: int, flip_probability: float, num_classes: int) -> list[Guarantee]:
    return views(
        FullCluster(cluster_size=size, flip_probability=flip_probability, exchange=PERMUTE, num_classes=num_classes)
    )


@lru_cache(maxsize=1024)
def _roster_views(plan: RosterPlan, epsilon: float) -> list[Guarantee]:
    """Returns ``accounting.views.roster_views``, with a faster bound for coalitions in large rosters."""
    known = None if epsilon in (0.0, math.inf) else epsilon  # already calculated for the cluster
    if plan.size <= SEARCHED_SIZE:
        return roster_views(plan=plan, target_epsilon=known)
    return _all_views(plan, epsilon, _tried_with_one_member(plan, epsilon))


def _all_views(plan: RosterPlan, epsilon: float, with_one: Guarantee) -> list[Guarantee]:
    local = randomized_response.local_epsilon(plan.flip_probability, plan.num_classes)
    return all_views(guarantee_against_learner(plan, epsilon), [with_one], local)


def _tried_with_one_member(plan: RosterPlan, alone: float) -> Guarantee:
    """Returns a quick bound on epsilon against the learner with one colluding member.

    Tries the multiples ``TRIED`` of ``alone``, the epsilon against the learner alone. Returns the first that is a valid
    bound, or otherwise the local epsilon.
    """
    local = randomized_response.local_epsilon(plan.flip_probability, plan.num_classes)
    if plan.size <= TRIED_SIZE and math.isfinite(local):
        delta = _delta_with_one(plan)
        roster = (plan.size, plan.holding_minimum, plan.flip_probability)
        classes = plan.num_classes
        for epsilon in (factor * alone for factor in TRIED):
            if epsilon < local and planning.roster_fits(
                *roster, epsilon, delta, 1, num_classes=classes, rule=plan.rule
            ):
                return Guarantee(view="learner+1", epsilon=epsilon, delta=delta, method=NOT_SEARCHED)
    return Guarantee(view="learner+1", epsilon=local, delta=0.0, method="bound: the local value", method_code="local")


def worst_view(guarantees: list[Guarantee]) -> ViewResult:
    """Returns the weakest guarantee of all clusters, naming the method that gave the largest epsilon."""
    worst = worst_of_clusters(guarantees)
    largest = max(guarantees, key=lambda guarantee: guarantee.epsilon)
    method = largest.method if len(guarantees) == 1 else f"{largest.method}; {worst.method}"
    return ViewResult(
        view=worst.view, epsilon=worst.epsilon, delta=worst.delta, method=method, method_code=largest.method_code
    )
