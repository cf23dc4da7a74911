"""The limits that a peer sends to the learner, so that it gets a roster that it can accept.

They come from the peer's options and from the parameters of its earlier releases, and never from a label.
``protocol.flip_limits`` says what the learner does with them.
"""

import sys

from p2p_labeldp.accounting import planning
from p2p_labeldp.protocol.messages import FlipLimits
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy

_ANY_EPSILON = sys.float_info.max  # a message has no infinity, and None stands for the default


def derive_from_policy(policy: Policy, ledger: Ledger, label_id: str, *, num_classes: int) -> FlipLimits | None:
    """Returns the limits of a peer. Those that do not depend on its roster become one flip probability.

    With two classes, the learner adapts only the flips of a small cluster: to the default limits, or to a label that
    was released with such flips. Any other peer then sends nothing.
    """
    least_flip = ledger.flip_probability(label_id)  # a label that is released again must keep its flip
    needs_flips = policy.has_default_delta if least_flip is None else ledger.allows_another_roster
    if num_classes == 2 and not needs_flips:
        return None

    def is_accepted(flip: float) -> bool:
        spent = ledger.spent(label_id, num_classes=num_classes, flip_probability=flip)
        return policy.against_all_releases(spent.local_epsilon) is None and ledger.is_within_budget(spent)

    if least_flip is None:
        least_flip = 0.0 if is_accepted(0.0) else planning.least_flip(is_accepted, num_classes)
    epsilon = _ANY_EPSILON if policy.epsilon is None else policy.epsilon
    colluder_epsilon = policy.colluder_epsilon
    if policy.colluders == 0 and colluder_epsilon is not None:  # both limits are then against the learner alone
        epsilon, colluder_epsilon = min(epsilon, colluder_epsilon), None
    is_default = policy.has_default_delta and epsilon == policy.epsilon
    return FlipLimits(least_flip, None if is_default else epsilon, colluder_epsilon, policy.trust_learner)
