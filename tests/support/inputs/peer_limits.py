"""Limits that a peer can set, with rosters that break them."""

from p2p_labeldp.accounting import planning
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol.peer.policy import Policy
from support.rounds.hand_driven_round import open_round, peer_awaiting_roster, peer_given_roster, roster

FLIP = planning.plan_roster(5, target_epsilon=1.0, tolerated_loss=0.05, rule="0.2.0").flip_probability
LOCAL = local_epsilon(FLIP)
COALITION = planning.roster_epsilon(5, 5, FLIP, 1 / 25, 1, rule="0.2.0")  # with one colluding member
LIMITS = {
    "the local view": (
        {"local_epsilon": 2.0},
        {"local_epsilon": LOCAL},
        f"policy: local epsilon {LOCAL:.6g} above 2",
    ),
    "the learner's view": ({"epsilon": 0.99}, {"epsilon": 1.0}, "policy: epsilon above 0.99 at delta 0.04"),
    "a coalition": (
        {"colluders": 1, "colluder_epsilon": 0.99 * COALITION},
        {"colluders": 1, "colluder_epsilon": 1.01 * COALITION},
        f"policy: epsilon with 1 colluding member above {0.99 * COALITION:g} at delta 0.04",
    ),
    "a coalition of all": (
        {"colluders": 5, "colluder_epsilon": 1.0},
        {"colluders": 5, "colluder_epsilon": 1.001 * LOCAL},  # the local epsilon is within the limit
        "policy: epsilon with 5 colluding members above 1, because the roster has only 5 members",
    ),
}


def wanting(limits, *, label=0, **parameters):
    """Returns a peer with these limits that got the roster of an honest learner."""
    opened = open_round(**parameters)
    return peer_given_roster(
        roster(opened=opened), driver=peer_awaiting_roster(opened=opened, label=label, policy=Policy(**limits))
    )
