"""The event that tells a peer's owner which guarantee its roster gives. The peer has accepted that roster by then."""

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.defaults import MAX_DELTA
from p2p_labeldp.events import Guaranteed, Name
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.peer.checks.roster_check import Approval
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.roster import OpenedRoster


def event_of(
    accepted: OpenedRoster, approval: Approval, context: PeerRoundContext, *, peer: Name, now: float
) -> Guaranteed:
    """Returns the event for a roster, from what ``roster_check`` has found it to cost."""
    opened = context.opened
    signed = accepted.roster
    return Guaranteed(
        peer=peer,
        at=now,
        size=len(accepted.members),
        holding_minimum=signed.holding_minimum,
        num_classes=len(opened.label_space),
        flip_probability=None if signed.is_for_sum else signed.flip_probability,
        epsilon=opened.manifest.target_epsilon,
        delta=_delta_of(accepted, opened.manifest.target_epsilon, len(opened.label_space)),
        local_epsilon=approval.local_epsilon,
        colluders=approval.colluders,
        open_to_all=admission.is_open_to_all(opened.manifest.enrolment_key, learner=opened.learner),
        releases=approval.spent.releases,
        total_epsilon=approval.spent.epsilon,
        total_local_epsilon=approval.spent.local_epsilon,
        adversary=signed.adversary,
        by_letter=sum(map(context.needs_relay_to, accepted.members)),
        has_port=context.has_port,
    )


def _delta_of(accepted: OpenedRoster, target_epsilon: float | None, num_classes: int) -> float:
    """Returns the roster's own delta, or the smaller default one if it has the flips for its target at that delta."""
    if target_epsilon is None or accepted.delta <= MAX_DELTA:
        return accepted.delta
    parameters = len(accepted.members), accepted.holding_minimum, accepted.flip_probability, target_epsilon
    fits = planning.roster_fits(*parameters, MAX_DELTA, num_classes=num_classes, rule=Rule.of(accepted.adversary))
    return MAX_DELTA if fits else accepted.delta
