"""The events of a small round in which nothing went wrong."""

from p2p_labeldp.events import Accepted, Answered, Asked, Ended, Flipped, Outcome

ROUND, ROSTER = "aa" * 32, "bb" * 32


def flipped(peer, label, **changes):
    values = {"label_id": str(peer), "flip_probability": 0.1, "round_id": ROUND, "roster": ROSTER}
    return Flipped(peer=peer, flipped_label=label, **{**values, **changes})


def asked(peer, mate):
    return Asked(peer=peer, mate=mate)


def ended(peer, outcome=Outcome.REPORTED, reason=None):
    return Ended(peer=peer, outcome=outcome, reason=reason)


WELL = [
    *(flipped(0, 1), flipped(1, 0)),
    *(asked(0, 1), asked(1, 1), Answered(peer=1, asker=0), Answered(peer=1, asker=1)),
    *(Accepted(peer=0, cluster=0, label=0), Accepted(peer=1, cluster=0, label=0)),
    *(ended(0), ended(1)),
]
REPORTS = {0: 0, 1: 0}
