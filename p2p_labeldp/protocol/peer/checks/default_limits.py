"""The limits of a real peer whose owner has set none. Every command and function that starts one gets them here.

The learner chooses the parameters of a round, so without a limit it could ask for the true label. The default of
epsilon gives way only to the owner's own ``--max-epsilon``, so that a further limit never admits a larger epsilon. The
default of delta holds wherever that of epsilon does, unless the owner has set a delta too.

A roster of s members states its epsilon at delta 1/s^2, which is above the default if s is below 20. The peer accepts
such a roster only if it has so many flips that the default epsilon also holds at the default delta. It asks the learner
for these (``sent_limits``), and checks them itself.

The local epsilon of a label gets no default. One that admits all usual rounds would protect little, and a peer with
such a limit is never merged (``joining.own_cluster``).

Simulated peers get no defaults, because their user has chosen the round, and holds all its labels.
"""

import math
from typing import Any

from p2p_labeldp.defaults import MAX_DELTA, MAX_EPSILON, MAX_REPORT_EPSILON, MAX_TOTAL_EPSILON
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.protocol.peer.checks.limits import PeerLimits
from p2p_labeldp.protocol.peer.checks.offers import OfferedRoster
from p2p_labeldp.user_io.objections import needed, unfit


def for_owner(given: PeerLimits, *, updates: bool = False) -> dict[str, Any]:
    """Returns the values that complete the ``given`` limits, by the names of their fields.

    ``updates`` says whether the peer takes part in private updates.
    """
    if given.epsilon == math.inf:  # the way to accept any round
        return {"epsilon": None}
    if updates:  # neither of their two limits replaces the other
        of_updates = {"epsilon": MAX_REPORT_EPSILON, "local_epsilon": MAX_TOTAL_EPSILON}
        return {name: value for name, value in of_updates.items() if getattr(given, name) is None}
    values: dict[str, Any] = {}
    if given.epsilon is None:
        values["epsilon"] = MAX_EPSILON
        if given.delta is None:
            values["delta"] = MAX_DELTA
    if given.mechanism is None and not _limits_a_masked_sum(given):
        values["mechanism"] = "resampling"
    return values


def _limits_a_masked_sum(given: PeerLimits) -> bool:
    """With one malicious member more than a sum tolerates, the learner can read almost every label.

    A limit against the learner alone does not prevent that, and neither does a budget, which counts the same epsilon.
    """
    return given.local_epsilon is not None or bool(given.colluders)


def against_manifest(defaulted: frozenset[str], manifest: Manifest) -> str | None:
    """Returns why a round of labels announces more than these ``defaulted`` limits allow, or None if it does not.

    The peer then stays out, so that its owner can still join the same round with the options that the text names.
    """
    problems = []
    needs: dict[str, float | str] = {}
    if "mechanism" in defaulted and manifest.masking is not None:
        problems.append("mechanism masked_counts instead of resampling")
        needs["--mechanism"] = "masked_counts"
    if "epsilon" in defaulted and manifest.target_epsilon is not None and manifest.target_epsilon > MAX_EPSILON:
        problems.append(f"epsilon {manifest.target_epsilon:.12g} above {MAX_EPSILON:g}")
        needs["--max-epsilon"] = manifest.target_epsilon
    return unfit(", and ".join(problems), *needed(needs)) if needs else None


def against_small_roster(roster: OfferedRoster) -> str | None:
    """Returns why a roster that has the default epsilon at its own delta lacks it at the default one, or None."""
    if roster.delta <= MAX_DELTA or roster.meets(MAX_EPSILON, colluders=0, delta=MAX_DELTA):
        return None
    return unfit(
        f"delta above {MAX_DELTA:g} at epsilon {MAX_EPSILON:g}, because the roster has too few flips for only"
        f" {roster.size} members",
        *needed({"--max-delta": roster.delta}),
    )
