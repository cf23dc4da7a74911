"""Releases of a label, as a peer's ledger records them."""

from p2p_labeldp.events import Flipped
from support.rounds.hand_driven_round import OPENED, open_roster, planned_flip, roster

SIX_MEMBERS = (1, 2, 3, 4, 5, 6)


def release(*, adversary="malicious", **changes):
    """Returns the event by which peer 1 of the hand-driven round has released its label in the roster of five."""
    fields = {
        "peer": 1,
        "label_id": "1",
        "flip_probability": planned_flip(adversary=adversary),
        "flipped_label": 1,
        "round_id": OPENED.round_id.hex(),
        "roster": open_roster(roster(adversary=adversary)).digest.hex(),
        "label_space": OPENED.label_space.digest,
    }
    return Flipped(**(fields | changes))


def release_at_the_flip_of_six(*, adversary="malicious", **changes):
    """Returns a release that differs from one among ``SIX_MEMBERS`` only by its roster."""
    return release(adversary=adversary, flip_probability=planned_flip(SIX_MEMBERS, adversary=adversary), **changes)
