"""Rosters that peer 1 of the hand-driven round must refuse, each with its reason."""

import math
from functools import cache, partial
from typing import NamedTuple

import msgspec

from p2p_labeldp.events import Outcome, Reason
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_round import LEARNER, keys, open_roster, planned_flip, roster, state_id
from support.rounds.round_setup import Ending

MISMATCH = Ending(Outcome.REFUSED, Reason.ROSTER_MISMATCH)
POLICY = Ending(Outcome.REFUSED, Reason.POLICY)


class BadRoster(NamedTuple):
    envelope: bytes
    end: Ending
    rejection: str  # a part of what the peer logs; its beginning if it starts with "roster: " or "policy: "


@cache
def bad_rosters(adversary="malicious"):
    """Returns rosters against this adversary, each under the name of its only fault."""
    signed = partial(roster, adversary=adversary)
    flip = planned_flip(adversary=adversary)
    friendly = msgspec.structs.replace(open_roster(signed()).roster, adversary="friendly")
    not_listed = "roster: this peer is not in it"
    small_flip = "policy: the roster's flip probability is too small"
    wrong_delta = "policy: the roster's delta"
    wrong_minimum = "policy: the roster's minimum pool size"
    wrong_states = "the state ids do not fit"
    return {
        "signed by another key": BadRoster(signed(signer=keys(7)), MISMATCH, "not signed by the learner"),
        "changed after signing": BadRoster(altered(signed()), MISMATCH, "signature does not verify"),
        "no roster at all": BadRoster(LEARNER.sign("roster", b"\xc0"), MISMATCH, "record is invalid"),
        "of another round": BadRoster(signed(round_id=bytes(32)), MISMATCH, "another round or cluster"),
        "of another cluster": BadRoster(signed(cluster=1), MISMATCH, "another round or cluster"),
        "empty": BadRoster(signed(members=()), MISMATCH, not_listed),
        "with a member twice": BadRoster(signed((1, 2, 3, 3, 4, 5)), MISMATCH, "listed twice"),
        "without the peer itself": BadRoster(signed((2, 3, 4, 5)), MISMATCH, not_listed),
        "without a known member": BadRoster(
            signed((1, 2, 3, 4)), MISMATCH, "roster: a member that this peer knew in time is not in it"
        ),
        "unsorted": BadRoster(signed((1, 3, 2, 4, 5)), MISMATCH, "roster: its members are out of order"),
        "with a flip too small for the target": BadRoster(signed(flip_probability=0.99 * flip), POLICY, small_flip),
        "with no flip": BadRoster(signed(flip_probability=0.0), POLICY, small_flip),
        "with a flip above a half": BadRoster(signed(flip_probability=0.6), MISMATCH, "above (K - 1)/K"),
        "with a flip that is not a number": BadRoster(signed(flip_probability=math.nan), MISMATCH, "flip_probability"),
        "with another delta": BadRoster(signed(delta=1 / 16), POLICY, wrong_delta),
        "with a smaller delta": BadRoster(signed(delta=1e-9), POLICY, wrong_delta),
        "with a delta that is not a number": BadRoster(signed(delta=math.nan), POLICY, wrong_delta),
        "with a smaller minimum pool size": BadRoster(signed(holding_minimum=4), POLICY, wrong_minimum),
        "with a larger minimum pool size": BadRoster(signed(holding_minimum=6), POLICY, wrong_minimum),
        "with no minimum pool size": BadRoster(signed(holding_minimum=0), MISMATCH, "holding_minimum"),
        "with an unknown adversary": BadRoster(
            LEARNER.sign("roster", msgspec.msgpack.encode(friendly)), MISMATCH, "adversary"
        ),
        "with four state ids": BadRoster(signed(states=state_id(1) * 4), MISMATCH, wrong_states),
        "with five unknown state ids": BadRoster(
            signed(states=bytes(40)),
            MISMATCH,
            "roster: it was signed for another state file" if adversary == "malicious" else wrong_states,
        ),
    }
