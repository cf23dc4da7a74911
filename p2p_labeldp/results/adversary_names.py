"""Printed names of the adversaries that guarantees hold against. Saved files have the names of their views instead."""

from __future__ import annotations

NAMES = {
    "learner": "learner alone",
    "learner+1": "learner and 1 member that follows the protocol",
    "learner+site": "learner and a site, or the study's office",
    "learner+relay": "learner and a relay",
    "learner+all": "learner and a malicious member, or all",
    "mates": "members without the learner",
    "curator": "trusted curator",
}
"""Name of each adversary of resampling, by the name of its view."""


def name_of(view: str, mechanism: str) -> str:
    """Returns the name of an adversary.

    One view means different adversaries in different mechanisms. ``learner+1`` allows for a malicious member of a
    masked sum. In resampling it does not, because a malicious member can request every label.

    Args:
        view: Name of its view.
        mechanism: ``permute`` for a trusted shuffler, otherwise the kind of the mechanism.
    """
    helpers, masked = view.removeprefix("learner+"), mechanism.startswith("masked_")
    if helpers == "all" and mechanism != "resampling":
        if masked:
            return "learner and any number of malicious members"
        return "learner and the shuffler, or all members" if mechanism == "permute" else "learner and all other peers"
    if masked and helpers.isdigit():
        return "learner and 1 malicious member" if helpers == "1" else f"learner and {helpers} malicious members"
    return NAMES.get(view, f"learner and {helpers} members that follow the protocol")
