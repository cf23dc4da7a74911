"""The adversaries that guarantees hold against: their printed names, their order, and those of a study among sites.

Saved files have the names of their views, such as ``learner+1``.
"""

from collections.abc import Iterable

import msgspec

from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.results.result import ViewResult

LEARNER, SITE, RELAY = "learner", "learner+site", "learner+relay"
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
    """Returns the name of an adversary. ``mechanism`` is ``permute`` for a trusted shuffler, otherwise the kind.

    One view means different adversaries in different mechanisms. ``learner+1`` allows for a malicious member of a
    masked sum. In resampling it does not, because a malicious member can request every label.
    """
    helpers, masked = view.removeprefix("learner+"), kinds.is_masked(mechanism)
    if helpers == "all" and mechanism != "resampling":
        if masked:
            return "learner and any number of malicious members"
        return "learner and the shuffler, or all members" if mechanism == "permute" else "learner and all other peers"
    if masked and helpers.isdigit():
        return "learner and 1 malicious member" if helpers == "1" else f"learner and {helpers} malicious members"
    return NAMES.get(view, f"learner and {helpers} members that follow the protocol")


def ordered(views: Iterable[ViewResult]) -> list[ViewResult]:
    """Loosens the guarantees so that a stronger adversary does not seem to learn less.

    Each guarantee is calculated at a delta of its own. Thus the learner with one member can have a smaller epsilon than
    the learner alone, at a much larger delta, and readers take collusion for an improvement. A guarantee also holds for
    every larger epsilon and delta, so each adversary gets at least the numbers of the weaker one before it. A delta of
    0 stays: the local epsilon needs no delta, and readers who rely on it must see that.

    ``views`` begin with the learner alone, then have more and more members. Those without the learner stay unchanged.
    """
    stated: list[ViewResult] = []
    epsilon = delta = 0.0
    for view in views:
        if view.view.startswith(LEARNER):
            epsilon, delta = max(epsilon, view.epsilon), max(delta, view.delta)
            stated.append(msgspec.structs.replace(view, epsilon=epsilon, delta=delta if view.delta else 0.0))
        else:
            stated.append(view)
    return stated


def among_sites(views: Iterable[ViewResult], *, relay: bool) -> list[ViewResult]:
    """Adapts a round's guarantees to a study among sites: a colluding site or relay replaces the colluding member.

    A site can have many rows and take part in several attempts, so the bound for one colluding member does not apply. A
    relay sees who exchanges messages with whom. Against the learner with either of them, the local epsilon holds.
    """
    found = []
    for view in views:
        if view.view == "learner+all":
            found += [msgspec.structs.replace(view, view=name, method="bound") for name in (SITE, RELAY)[: 1 + relay]]
        if view.view != "learner+1":
            found.append(view)
    return found
