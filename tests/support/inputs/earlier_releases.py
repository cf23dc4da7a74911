"""Releases of a label, as a peer's ledger records them."""

from p2p_labeldp.events import Flipped
from support.rounds.hand_driven_round import (
    OPENED,
    open_roster,
    open_round,
    peer_awaiting_roster,
    peer_given_roster,
    roster,
)

ROSTER = open_roster()
FLIP = ROSTER.roster.flip_probability
OTHER = open_round(nonce=b"\1" * 16)  # the same learner's next round, with the same parameters
OTHER_ROSTER = roster((1, 2, 3, 4, 5, 6))


def release(*, opened=OPENED, envelope=None, flipped=1, label_id="1", **changes):
    """A release before a restart."""
    accepted = ROSTER if envelope is None else open_roster(envelope, opened=opened)
    values = {
        "peer": 1,
        "label_id": label_id,
        "flip_probability": FLIP,
        "flipped_label": flipped,
        "round_id": opened.round_id.hex(),
        "roster": accepted.digest.hex(),
        "label_space": opened.label_space.digest,
    }
    return Flipped(**{**values, **changes})


def six(**changes):
    """Returns a peer that got the roster of six members instead of that of five."""
    return peer_given_roster(OTHER_ROSTER, driver=peer_awaiting_roster(members=(1, 2, 3, 4, 5, 6), **changes))


SIX_FLIP = open_roster(OTHER_ROSTER).roster.flip_probability
