"""The limits that a peer sends to the learner, so that it gets a roster that it can accept.

They come from the peer's options and from the parameters of its earlier releases, and never from a label.
``protocol.flip_limits`` says what the learner does with them.
"""

from p2p_labeldp.accounting import planning
from p2p_labeldp.protocol.messages import FlipLimits
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy


def derive_from_policy(policy: Policy, ledger: Ledger, label_id: str, *, num_classes: int) -> FlipLimits:
    """Returns the limits of a peer. Those that do not depend on its roster become one flip probability."""

    def is_accepted(flip: float) -> bool:
        spent = ledger.spent(label_id, num_classes=num_classes, flip_probability=flip)
        return policy.against_all_releases(spent.local_epsilon) is None and ledger.is_within_budget(spent)

    least_flip = ledger.flip_probability(label_id)  # a label that is released again must keep its flip
    if least_flip is None:
        least_flip = 0.0 if is_accepted(0.0) else planning.least_flip(is_accepted, num_classes)
    if policy.colluders == 0:  # both limits are then against the learner alone
        epsilon = min(limit for limit in (policy.epsilon, policy.colluder_epsilon) if limit is not None)
        return FlipLimits(least_flip, epsilon, None, policy.trust_learner)
    return FlipLimits(least_flip, policy.epsilon, policy.colluder_epsilon, policy.trust_learner)
