"""Makes the guarantees against increasingly strong adversaries comparable."""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from p2p_labeldp.results.result import ViewResult

LEARNER = "learner"


def ordered(views: Iterable[ViewResult]) -> list[ViewResult]:
    """Loosens the guarantees so that a stronger adversary does not seem to learn less.

    Each guarantee is calculated at a delta of its own. Thus the learner with one member can have a smaller epsilon than
    the learner alone, at a much larger delta, and readers take collusion for an improvement. A guarantee also holds for
    every larger epsilon and delta, so each adversary gets at least the numbers of the weaker one before it. A delta of
    0 stays: the local epsilon needs no delta, and readers who rely on it must see that.

    Args:
        views: Guarantees against the learner alone, then with more and more members. Guarantees against other
            adversaries stay unchanged.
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
