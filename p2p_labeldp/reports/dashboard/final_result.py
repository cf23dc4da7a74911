"""The result that the dashboard shows when the round is over."""

import math
from typing import Any

from p2p_labeldp.reports import epsilon_scale, privacy_answer, summary
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal.result_table import HELD_OUT, SCOPE, STUDY, UNVERIFIED
from p2p_labeldp.results.result import Result


def closing_of(result: Result) -> dict[str, Any]:
    """Formats the result of a round for the dashboard. Upper bounds are rounded up.

    ``privacy`` answers in words how private the labels are. ``guarantee`` is a list of (adversary, epsilon, delta), and
    ``remarks`` are notes that must be shown with it. The page highlights the remarks that are also in ``warnings``.
    """
    remarks, claims = [], privacy_answer.decided(result)
    if result.study:
        remarks.append(f"{STUDY}: anyone who knows seed {result.seed} can compute every flip")
    if not result.complete:
        remarks.append("the round was stopped early")
    if result.unverified:
        remarks.append(UNVERIFIED)
    if not result.views:
        remarks.append("no cluster had a roster, so no label was released and there is no guarantee")
    warnings = [*remarks, *claims.caveats * claims.outside_proof, *summary.unconverged(result)]
    if (lost := result.turnout or result.conditions) is not None and lost.lost_clusters:
        warnings += summary.conditions(result)
    if claims.rule is not None:
        remarks += [str(claims.rule), *claims.caveats]
    remarks += claims.admission
    warnings += claims.admission if result.open_to_all else []
    remarks += [*summary.gossip(result), *summary.conditions(result), *summary.unconverged(result)]
    if not result.study and result.accuracy.private is not None:
        remarks.append(HELD_OUT)
    return {
        "outcomes": result.outcomes,
        "guarantee": [_row(protection) for protection in privacy_answer.protections(result)],
        "privacy": [(one.claim, one.reason) for one in privacy_answer.statements(result)],
        "scale": epsilon_scale.DESCRIPTION,
        "remarks": [*map(str, remarks), SCOPE],
        "warnings": list(map(str, warnings)),
        "accuracy": None if result.accuracy.private is None else f"{result.accuracy.private:.3f}",
        "seconds": result.seconds.get("total"),
    }


def _row(protection: privacy_answer.Protection) -> tuple[str, str, str]:
    view = protection.guarantee
    epsilon = "no limit" if math.isinf(view.epsilon) else places_up(view.epsilon)
    return protection.adversary, epsilon, digits_up(view.delta)
