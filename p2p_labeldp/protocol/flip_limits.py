"""Negotiates the flip probability, so that the learner signs no roster that a member must refuse.

With more than two classes, the smallest flip probability that meets the target has a large local epsilon. A peer with a
limit on that, on colluders or on its budget can need more flips, and so can one that releases its label again.

So a peer sends its ``FlipLimits`` when it requests the manifest, and each cluster gets a flip probability that is high
enough for all its members. More flips make the model worse, so there is a *ceiling*, above which no peer can raise
them. It is the flip probability that meets the target by a looser bound (``accounting.looser_rosters``).

A peer with the default limits needs a delta of 1/400, and a cluster of fewer than 20 members has a larger one. With
such a member, the cluster gets the flips with which its target holds at 1/400, for any number of classes. The ceiling
of a small cluster is at least that high.

Anyone can send limits, so processing them must be cheap, or it would allow a denial of service. The learner therefore
does not calculate the epsilon of a roster for each of them. A limit that the round's target does not meet is met
through the local epsilon, which bounds all others.

A peer derives its limits in ``peer.checks.sent_limits``. A learner that ignores them gains nothing, because each peer
still checks its roster.
"""

from collections.abc import Collection
from functools import lru_cache

from p2p_labeldp.accounting import looser_rosters, planning
from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.defaults import MAX_DELTA, MAX_EPSILON
from p2p_labeldp.mechanisms.log_odds import factor_of
from p2p_labeldp.protocol.messages import FlipLimits


def choose_flip_probability(plan: RosterPlan, target_epsilon: float, limits: Collection[FlipLimits]) -> float:
    """Returns the flip probability for a roster whose members have sent these ``limits``.

    It is at least that of ``plan``, the smallest that meets ``target_epsilon``. A member that would refuse even the
    ceiling does not count, because more noise would only harm the model.
    """
    if not limits or not plan.pool:
        return plan.flip_probability
    needs = [_flips_needed_by(member_limits, plan, target_epsilon) for member_limits in limits]
    if all(enough <= plan.flip_probability for _, enough in needs):
        return plan.flip_probability
    ceiling = _flip_for_default_delta(plan, target_epsilon)
    if plan.num_classes > 2:  # two classes have no looser bound
        looser = looser_rosters.planned_flip(plan.size, plan.holding_minimum, target_epsilon, plan.num_classes)
        ceiling = max(ceiling, looser)
    wanted_flips = [min(enough, ceiling) for necessary, enough in needs if necessary <= ceiling]
    return max([plan.flip_probability, *wanted_flips])


def _flips_needed_by(limits: FlipLimits, plan: RosterPlan, target_epsilon: float) -> tuple[float, float]:
    """Returns two flip probabilities: below the first, a member with these limits refuses its roster, and from the
    second on, it accepts it.

    They differ for a limit on colluders, because their epsilon can be a little smaller than the local one, and for the
    default limits, because these do not need the target itself at their delta.
    """
    necessary = limits.least_flip
    has_target = plan.rule is Rule.MALICIOUS or limits.trust_learner
    epsilon = MAX_EPSILON if limits.epsilon is None else limits.epsilon
    if not (has_target and target_epsilon <= epsilon):
        necessary = max(necessary, planning.flip_for_local_epsilon(epsilon, plan.num_classes))
    enough = necessary
    if limits.epsilon is None:
        enough = max(enough, _flip_for_default_delta(plan, target_epsilon))
    if limits.colluder_epsilon is None:
        return necessary, enough
    necessary = max(necessary, _min_flip_against_a_colluder(limits.colluder_epsilon, plan))
    return necessary, max(enough, planning.flip_for_local_epsilon(limits.colluder_epsilon, plan.num_classes))


@lru_cache(maxsize=256)
def _flip_for_default_delta(plan: RosterPlan, target_epsilon: float) -> float:
    """Returns the flip probability at which the target holds at the default delta, if a default peer accepts it."""
    if plan.delta <= MAX_DELTA or target_epsilon > MAX_EPSILON:
        return plan.flip_probability
    return planning.least_roster_flip(
        plan.size, plan.holding_minimum, target_epsilon, MAX_DELTA, num_classes=plan.num_classes, rule=plan.rule
    )


def _min_flip_against_a_colluder(epsilon: float, plan: RosterPlan) -> float:
    """Returns a flip probability below which a single colluder breaks (``epsilon``, 1/s^2).

    The colluder selects the victim with probability 1/s. So the delta of the flip alone, 1 - f - e^eps f/(K - 1), must
    not exceed 1/s.
    """
    return (1 - 1 / plan.size) / (1 + factor_of(epsilon) / (plan.num_classes - 1))
