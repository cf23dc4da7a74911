"""Computes the ``Guarantee`` against each adversary (*view*), for a cluster of s members with flip probability f.

- ``learner``: the learner alone, at delta (1/s^2 unless given).
- ``learner+t``: with t members that follow the protocol and keep query logs. One of them asks the victim with
  probability p = 1 - (1-1/s)^t, about t/s, so epsilon at 1/s^2 is nearly the local one. The default delta is therefore
  p (1-f) + 1/s^2. To compare this epsilon with the learner's, give the learner's delta (see ``one_delta``).
- ``learner+all``: with all other members, or with one that asks every member: the local epsilon, at delta 0.
- ``mates``: members without the learner. Labels are encrypted, so they learn nothing from the exchange. The coalition's
  guarantee covers anything that the learner publishes.

Clusters are disjoint, and a label is in one of them: several clusters cost the worst of them, not the sum.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from p2p_labeldp.accounting import cluster, coalition, multiclass, repeated_rounds, shuffle
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster
from p2p_labeldp.accounting.distributions.exact_loss import is_exact
from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.planning import RosterPlan, roster_delta, roster_epsilon, roster_fits
from p2p_labeldp.accounting.ranges import check_count, check_delta, check_flip
from p2p_labeldp.accounting.two_class_rosters import LARGEST_BLOCKS
from p2p_labeldp.errors import ConfigurationError, UnsupportedComposition
from p2p_labeldp.mechanisms.kinds import MethodCode
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

RESAMPLE = "resample"
PERMUTE = "permute"
LOCAL_METHOD = "local: randomized response"
MATES_METHOD = "encryption: boxes only the learner opens"


@dataclass(frozen=True, slots=True, kw_only=True)
class FullCluster:
    """A cluster in which all members answer, and what it reports. If members can be missing, it is a ``RosterPlan``.

    Args:
        exchange: ``resample``, or ``permute`` (a trusted shuffler).
        rounds: Number of rounds, R.
        fresh: Whether each round draws new flips.

    Raises:
        UnsupportedComposition: No accountant covers this combination of arguments.
    """

    cluster_size: int
    flip_probability: float
    num_classes: int = 2
    exchange: str = RESAMPLE
    reports: int | None = None
    rounds: int = 1
    fresh: bool = False

    def __post_init__(self) -> None:
        check_count(self.cluster_size, "cluster_size")
        check_flip(self.flip_probability, self.num_classes)
        if self.exchange not in (RESAMPLE, PERMUTE):
            raise ConfigurationError(f"{self.exchange} given; it must be {RESAMPLE} or {PERMUTE}", field="exchange")
        check_count(self.rounds, "rounds")
        if self.reports is not None:
            check_count(self.reports, "reports")
        if self.exchange == PERMUTE and not self.is_one_report_each:
            raise UnsupportedComposition(
                "a permutation can be accounted for only with one report per member and without fresh flips"
            )
        if self.flips_again and self.num_classes > 2:
            raise UnsupportedComposition("rounds with fresh flips can be accounted for only with two classes")

    @property
    def flips_again(self) -> bool:
        """Whether a label is flipped more than once."""
        return self.fresh and self.rounds > 1

    @property
    def is_one_report_each(self) -> bool:
        """Whether each member reports once in a round, and no label is flipped again."""
        return self.reports in (None, self.cluster_size) and not self.flips_again

    @property
    def reports_of_same_flips(self) -> int:
        """Number of reports from one set of flipped labels. Rounds that reuse the flips count as one long round."""
        return (self.reports or self.cluster_size) * (1 if self.fresh else self.rounds)


def views(full: FullCluster, *, delta: float | None = None, colluders: Sequence[int] = (1,)) -> list[Guarantee]:
    """Returns the guarantees against ``learner``, each ``learner+t``, ``learner+all`` and ``mates``, in this order.

    Args:
        delta: Delta against the learner and against each coalition. Default: 1/s^2 for the learner. A coalition's
            default is larger by (1-f) times the probability that a colluder selects the victim.
        colluders: Numbers t of colluding members, one for each ``learner+t``. Values of 0, or of s and more, are
            skipped.

    Raises:
        ClusterTooSmall: The cluster has only one member, and no delta is given.
        UnsupportedComposition: No accountant covers colluders in this cluster.
    """
    size = full.cluster_size
    full = replace(full, flip_probability=check_flip(full.flip_probability, full.num_classes))
    learner_delta = roster_delta(size) if delta is None else check_delta(delta)
    local = local_epsilon(full.flip_probability, full.num_classes) * (full.rounds if full.fresh else 1)
    alone = _against_learner(full, learner_delta)
    coalition_delta = None if delta is None else learner_delta
    coalitions = [_against_coalition(full, t, coalition_delta) for t in _coalition_sizes(colluders, size)]
    return all_views(alone, coalitions, local)


def roster_views(
    *,
    plan: RosterPlan,
    target_epsilon: float | None = None,
    colluders: Sequence[int] = (1,),
    coalition_delta: float | None = None,
) -> list[Guarantee]:
    """Returns the guarantees of a planned roster. They hold whichever members are missing or late.

    Args:
        plan: The parameters that the learner signed.
        target_epsilon: Returned as the epsilon against the learner if the roster meets it, which saves a search.
        colluders: Numbers of colluding members. Each gets a guarantee.
        coalition_delta: Delta of these guarantees. Default: that of ``views``.
    """
    size = plan.size
    holding = plan.holding_minimum
    f = plan.flip_probability
    classes = plan.num_classes
    rule = plan.rule
    least_epsilon = partial(roster_epsilon, size, holding, f, num_classes=classes, rule=rule)
    if target_epsilon is not None and roster_fits(
        size, holding, f, target_epsilon, plan.delta, num_classes=classes, rule=rule
    ):
        alone = target_epsilon
    else:
        alone = least_epsilon(plan.delta)
    coalitions = []
    for t in _coalition_sizes(colluders, size):
        hit = 1 - (1 - 1 / size) ** t
        delta = min(hit * (1 - f) + plan.delta, math.nextafter(1.0, 0.0))
        if coalition_delta is not None:
            delta = coalition_delta
        method = "bound: coalition in the roster"
        coalitions.append(Guarantee(view=f"learner+{t}", epsilon=least_epsilon(delta, t), delta=delta, method=method))
    return all_views(guarantee_against_learner(plan, alone), coalitions, local_epsilon(f, classes))


def all_views(learner: Guarantee, coalitions: Sequence[Guarantee], local: float) -> list[Guarantee]:
    """Appends the guarantees against ``learner+all``, which has the ``local`` epsilon, and against ``mates``."""
    everyone = Guarantee(view="learner+all", epsilon=local, delta=0.0, method=LOCAL_METHOD, method_code="local")
    members = Guarantee(view="mates", epsilon=0.0, delta=0.0, method=MATES_METHOD, method_code="encryption")
    return [learner, *coalitions, everyone, members]


def _coalition_sizes(colluders: Sequence[int], size: int) -> list[int]:
    return [t for t in sorted(set(colluders)) if 0 < check_count(t, "colluders", least=0) < size]


def guarantee_against_learner(plan: RosterPlan, epsilon: float) -> Guarantee:
    """Returns a roster's guarantee against the learner alone, given its ``epsilon``."""
    exact = plan.num_classes == 2 and not (plan.pool and plan.size > LARGEST_BLOCKS)
    code: MethodCode = "exact" if exact else "bound"
    method = (
        f"certified bound: resampling, {plan.num_classes} classes" if plan.num_classes > 2 else f"{code}: resampling"
    )
    members = f"{plan.holding_minimum} or more of {plan.size}"
    method += f", agreed pool of {members}" if plan.pool else f", {members} holding an answer"
    return Guarantee(view="learner", epsilon=epsilon, delta=plan.delta, method=method, method_code=code)


def worst_of_clusters(guarantees: Iterable[Guarantee]) -> Guarantee:
    """Combines the guarantees of disjoint clusters against one adversary, by taking the largest eps and delta."""
    stated = list(guarantees)
    if len({guarantee.view for guarantee in stated}) != 1:
        raise ConfigurationError(
            "give at least one guarantee; all must hold against the same adversary (view)", field="guarantees"
        )
    return Guarantee(
        view=stated[0].view,
        epsilon=max(guarantee.epsilon for guarantee in stated),
        delta=max(guarantee.delta for guarantee in stated),
        method=f"worst of {len(stated)} disjoint clusters",
    )


def _against_learner(full: FullCluster, delta: float) -> Guarantee:
    size = full.cluster_size
    f = full.flip_probability
    reports = full.reports_of_same_flips
    code = _method_code(full)
    if full.num_classes > 2:
        classes = Classes(cluster_size=size, num_classes=full.num_classes, flip_probability=f, reports=reports)
        if full.exchange == PERMUTE:
            epsilon = multiclass.shuffled_epsilon(classes, delta)
            method = f"{code}: permutation"
        else:
            epsilon = multiclass.epsilon(classes, delta)
            method = f"certified bound: resampling, {full.num_classes} classes"
    elif full.exchange == PERMUTE:
        epsilon = shuffle.epsilon(cluster_size=size, flip_probability=f, delta=delta)
        method = f"{code}: permutation"
    elif full.flips_again:
        epsilon = repeated_rounds.fresh_rounds_epsilon(
            cluster_size=size, flip_probability=f, rounds=full.rounds, delta=delta, reports=reports
        )
        code = "bound"
        method = f"composition: {full.rounds} fresh rounds"
    else:
        epsilon = cluster.epsilon(cluster_size=size, flip_probability=f, delta=delta, reports=reports)
        method = f"{code}: resampling"
    return Guarantee(view="learner", epsilon=epsilon, delta=delta, method=method, method_code=code)


def _method_code(full: FullCluster) -> MethodCode:
    """``exact``, or ``bound`` for more than two classes and for a cluster that is too large for an exact value."""
    reports = None if full.exchange == PERMUTE else full.reports_of_same_flips
    large = Cluster(pool=full.cluster_size, reports=reports, flip_probability=min(full.flip_probability, 0.5))
    return "exact" if full.num_classes == 2 and is_exact(large) else "bound"


def _against_coalition(full: FullCluster, coalition_size: int, delta: float | None) -> Guarantee:
    if not full.is_one_report_each:
        raise UnsupportedComposition(
            "coalitions can be accounted for only with one report per member and without fresh flips"
        )
    size = full.cluster_size
    view = f"learner+{coalition_size}"
    if full.exchange == PERMUTE:  # members know their own flips; the shuffler hides the rest
        rest = replace(full, cluster_size=size - coalition_size, reports=None, rounds=1)
        return replace(_against_learner(rest, roster_delta(size) if delta is None else delta), view=view)
    group = Coalition(
        cluster_size=size,
        colluders=coalition_size,
        flip_probability=full.flip_probability,
        rounds=full.rounds,
        num_classes=full.num_classes,
    )
    if delta is None:
        delta = min(group.hit * (1 - full.flip_probability) + roster_delta(size), math.nextafter(1.0, 0.0))
    code: MethodCode = "exact" if coalition.is_exact(group) else "bound"
    epsilon = coalition.epsilon(group, delta)
    method = f"{code}: coalition with query logs"
    return Guarantee(view=view, epsilon=epsilon, delta=delta, method=method, method_code=code)
