"""Rosters that a peer must refuse, each with its reason."""

import math

from p2p_labeldp.accounting import planning
from p2p_labeldp.events import Outcome, Reason
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_round import (
    LEARNER,
    keys,
    roster,
    state_id,
)

FLIP = planning.plan_roster(5, target_epsilon=1.0, tolerated_loss=0.05, rule="0.2.0").flip_probability
MISMATCH = (Outcome.REFUSED, Reason.ROSTER_MISMATCH)
POLICY = (Outcome.REFUSED, Reason.POLICY)
POOL_FLIP = planning.plan_roster(5, 1.0, 0.05, pool=True).flip_probability
REFUSED = {
    "signed by another key": (lambda: roster(signer=keys(7)), MISMATCH),
    "changed after signing": (lambda: altered(roster()), MISMATCH),
    "no roster at all": (lambda: LEARNER.sign("roster", b"\xc0"), MISMATCH),
    "of another round": (lambda: roster(round_id=bytes(32)), MISMATCH),
    "of another cluster": (lambda: roster(cluster=1), MISMATCH),
    "empty": (lambda: roster(members=()), MISMATCH),
    "with a member twice": (lambda: roster((1, 2, 3, 3, 4, 5)), MISMATCH),
    "without the peer itself": (lambda: roster((2, 3, 4, 5)), MISMATCH),
    "without a mate that the peer must find": (lambda: roster((1, 2, 3, 4)), MISMATCH),
    "unsorted": (lambda: roster((1, 3, 2, 4, 5)), MISMATCH),
    "with a flip too small for the target": (lambda: roster(flip_probability=0.99 * FLIP), POLICY),
    "with no flip": (lambda: roster(flip_probability=0.0), POLICY),
    "with a flip above a half": (lambda: roster(flip_probability=0.6), MISMATCH),
    "with a flip that is not a number": (lambda: roster(flip_probability=math.nan), MISMATCH),
    "with another delta": (lambda: roster(delta=1 / 16), POLICY),
    "with a smaller delta": (lambda: roster(delta=1e-9), POLICY),
    "with a delta that is not a number": (lambda: roster(delta=math.nan), POLICY),
    "with a smaller holding minimum": (lambda: roster(holding_minimum=4), POLICY),
    "with a larger holding minimum": (lambda: roster(holding_minimum=6), POLICY),
    "with no holding minimum": (lambda: roster(holding_minimum=0), MISMATCH),
    "with an unknown adversary": (lambda: roster(adversary="friendly"), MISMATCH),
    "with state ids and no adversary": (lambda: roster(states=bytes(40)), MISMATCH),
    "with too few state ids": (lambda: roster(adversary="malicious", states=state_id(1) * 4), MISMATCH),
    "with another state id": (lambda: roster(adversary="malicious", states=bytes(40)), MISMATCH),
    "with a flip too small for a pool": (
        lambda: roster(adversary="curious", flip_probability=0.98 * POOL_FLIP),
        POLICY,
    ),
}
