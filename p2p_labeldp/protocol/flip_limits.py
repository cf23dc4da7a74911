"""Negotiates the flip probability, so that the learner signs no roster that a member must refuse.

With more than two classes, versions up to 0.5.0 had a looser bound, and therefore flipped more labels for the same
epsilon. Today's smaller flip probability gives a better model, but two kinds of peers would refuse it:

- A peer of those versions calculates with the looser bound, and finds that the roster misses its target.
- A peer can have a limit that the larger flip probability met, above all one on the local epsilon.

So a peer sends its ``FlipLimits`` when it requests the manifest, and an older peer is known by sending none. Each
cluster gets a flip probability that is high enough for all its members, but never more than version 0.5.0 planned. No
peer can therefore make the model worse than it was.

Anyone can send limits, so processing them must be cheap, or it would allow a denial of service. The learner therefore
does not calculate the epsilon of a roster for each of them. A limit that the round's target does not meet is met
through the local epsilon, which bounds all others.

A peer derives its limits in ``peer.checks.sent_limits``. A learner that ignores them gains nothing, because each peer
still checks its roster.
"""

from collections.abc import Collection

from p2p_labeldp.accounting import looser_rosters, planning
from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.mechanisms.log_odds import factor_of
from p2p_labeldp.protocol.messages import FlipLimits


def choose_flip_probability(plan: RosterPlan, target_epsilon: float, limits: Collection[FlipLimits | None]) -> float:
    """Returns the flip probability for a roster whose members have sent these ``limits``; None stands for sending none.

    It is at least that of ``plan``, the smallest that meets ``target_epsilon``. A member that would have refused the
    flip probability of 0.5.0 too does not count, because more noise would only harm the model.
    """
    if plan.num_classes == 2 or not plan.pool:  # every version has the same bound for these
        return plan.flip_probability
    needs = [_flips_needed_by(member_limits, plan, target_epsilon) for member_limits in limits]
    if all(enough <= plan.flip_probability for _, enough in needs):
        return plan.flip_probability
    earlier_flip = looser_rosters.planned_flip(plan.size, plan.holding_minimum, target_epsilon, plan.num_classes)
    wanted_flips = [min(enough, earlier_flip) for necessary, enough in needs if necessary <= earlier_flip]
    return max([plan.flip_probability, *wanted_flips])


def _flips_needed_by(limits: FlipLimits | None, plan: RosterPlan, target_epsilon: float) -> tuple[float, float]:
    """Returns two flip probabilities: below the first, a member of 0.5.0 with these limits refused its roster, and from
    the second on, the member accepts it.

    They differ for a limit on colluders, because their epsilon can be a little smaller than the local one.
    """
    if limits is None:
        return 0.0, 1.0
    necessary = limits.least_flip
    has_target = plan.rule is Rule.MALICIOUS or limits.trust_learner
    if limits.epsilon is not None and not (has_target and target_epsilon <= limits.epsilon):
        necessary = max(necessary, planning.flip_for_local_epsilon(limits.epsilon, plan.num_classes))
    if limits.colluder_epsilon is None:
        return necessary, necessary
    necessary = max(necessary, _min_flip_against_a_colluder(limits.colluder_epsilon, plan))
    return necessary, max(necessary, planning.flip_for_local_epsilon(limits.colluder_epsilon, plan.num_classes))


def _min_flip_against_a_colluder(epsilon: float, plan: RosterPlan) -> float:
    """Returns a flip probability below which a single colluder breaks (``epsilon``, 1/s^2).

    The colluder selects the victim with probability 1/s. So the delta of the flip alone, 1 - f - e^eps f/(K - 1), must
    not exceed 1/s.
    """
    return (1 - 1 / plan.size) / (1 + factor_of(epsilon) / (plan.num_classes - 1))
