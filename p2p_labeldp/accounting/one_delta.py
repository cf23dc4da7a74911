"""Restates the guarantees of one release at one delta, that of the learner alone, so that they can be compared.

A release has an epsilon at every delta, and the larger the delta, the smaller the epsilon. ``views`` by default states
the guarantee against colluders at a much larger delta than that against the learner alone. Its epsilon can then be the
smaller one, although colluders can only add to what the learner knows.

Two facts give an upper bound at the learner's delta from the stated numbers alone. So they also serve for a saved or
signed result, which is not calculated again.

1. Delta is a convex function of e^epsilon, because it is the maximum of P(S) - e^epsilon Q(S) over all events S and
   all neighbouring data sets. A coalition's guarantee (eps, d) is one bound on this function, and the local epsilon L
   at delta 0 is another. The chord between the two lies above the function, so at a delta d' below d

       e^eps' = e^L - (d'/d) (e^L - e^eps)

   holds too. This is close to the smallest such epsilon, because a colluder selects the victim far more often than d'.
2. A guarantee against an adversary holds against every weaker one. So where two bounds cross, because the one for the
   weaker adversary is looser, that adversary gets the epsilon of the stronger one.

A guarantee at a smaller delta holds at the learner's delta as it is. In particular, the local epsilon keeps delta 0.
"""

import math
from collections.abc import Sequence
from typing import Protocol

from p2p_labeldp.accounting.guarantee import Guarantee

_LEARNER = "learner"
_EVERYBODY = "learner+all"
_IMPLIED = "bound: implied by other guarantees"
_ROUNDING = 1e-12  # added to the epsilon of a chord; its rounding error is far smaller


class StatedGuarantee(Protocol):
    """A ``Guarantee``, or its counterpart in a saved result."""

    @property
    def view(self) -> str: ...
    @property
    def epsilon(self) -> float: ...
    @property
    def delta(self) -> float: ...


def at_learner_delta(guarantees: Sequence[StatedGuarantee]) -> list[tuple[float, float]]:
    """Returns (epsilon, delta) for each guarantee, with a delta that is at most that of the learner alone.

    ``guarantees`` begin with the learner alone, and then have more and more members. The returned epsilons never fall
    in this order. The guarantees against parties without the learner stay as they are.
    """
    local = next((one.epsilon for one in guarantees if one.view == _EVERYBODY and one.delta == 0), math.inf)
    pairs = []
    stronger_epsilon, stronger_delta = math.inf, 0.0
    for guarantee in reversed(guarantees):
        epsilon, delta = guarantee.epsilon, guarantee.delta
        if guarantee.view.startswith(_LEARNER):
            delta = min(delta, guarantees[0].delta)
            epsilon = _epsilon_at(delta, guarantee, local)
            if stronger_epsilon < epsilon:
                epsilon, delta = stronger_epsilon, max(delta, stronger_delta)
            stronger_epsilon, stronger_delta = epsilon, delta
        pairs.append((epsilon, delta))
    return pairs[::-1]


def comparable(guarantees: Sequence[Guarantee]) -> list[Guarantee]:
    """Returns the guarantees with the numbers of ``at_learner_delta``."""
    restated = []
    for guarantee, (epsilon, delta) in zip(guarantees, at_learner_delta(guarantees), strict=True):
        if (epsilon, delta) == (guarantee.epsilon, guarantee.delta):
            restated.append(guarantee)
        else:
            restated.append(Guarantee(view=guarantee.view, epsilon=epsilon, delta=delta, method=_IMPLIED))
    return restated


def _epsilon_at(delta: float, guarantee: StatedGuarantee, local: float) -> float:
    """Returns an epsilon at ``delta`` that follows from ``guarantee`` and from the ``local`` epsilon at delta 0."""
    if guarantee.delta <= delta:
        return guarantee.epsilon
    if math.isinf(local) or guarantee.epsilon >= local:
        return local
    share = delta / guarantee.delta
    on_chord = local + math.log1p(share * math.expm1(guarantee.epsilon - local))
    return min(local, on_chord + _ROUNDING)
