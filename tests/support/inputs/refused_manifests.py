"""Ways in which a manifest can disagree with what a peer expects."""

from p2p_labeldp.data.labels import Example
from support.rounds.hand_driven_round import (
    LEARNER,
    address,
    keys,
)

DISAGREEMENTS = [
    ("class 0 is 'yes' instead of 'no'", {"classes": ("yes", "no")}, {}),
    ("a label space of 3 classes instead of 2", {"classes": ("no", "yes", "perhaps")}, {}),
    ("class 1 is 'maybe' instead of 'yes'", {"classes": ("no", "maybe")}, {}),
    ("minimum size 2 below 3", {"minimum_size": 2}, {}),
    ("the round is a deployment, but this peer joins only local runs", {"study": False}, {}),
    ("the round is a local run, but this peer joins only deployments", {}, {"is_local": False}),
    ("2 features instead of 1", {}, {"example": Example(features=(1.0,), label=0)}),
    (f"learner {LEARNER.peer_id.hex()} instead of {keys(7).peer_id.hex()}", {}, {"learner": address(7)}),
]
