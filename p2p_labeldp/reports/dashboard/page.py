"""Builds the page, and formats the result that it shows when the round is over.

The page is one HTML document with its style sheet and script, which loads no other files. Its Content-Security-Policy
allows only this style sheet and script, by their digests, and events from the same server.
"""

import base64
import hashlib
import math
from dataclasses import dataclass
from functools import cache
from importlib import resources
from typing import Any

from p2p_labeldp.reports import epsilon_scale, losses, privacy_answer, summary
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal.result_table import HELD_OUT, SCOPE, SEEDED, UNVERIFIED
from p2p_labeldp.results.result import Result

SCRIPTS = ("drawing", "panels", "timeline", "gossip", "graph", "page")
"""Files of the script, in the order of their dependencies."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Page:
    """The dashboard's HTML document in UTF-8, and its Content-Security-Policy."""

    body: bytes
    policy: str


@cache
def page() -> Page:
    """Builds the dashboard's page, with its style sheet and scripts inline."""
    files = resources.files(__package__)
    html, style = (files.joinpath(name).read_text("utf-8") for name in ("page.html", "page.css"))
    script = "\n".join(files.joinpath(f"{name}.js").read_text("utf-8") for name in SCRIPTS)
    policy = (
        f"default-src 'none'; script-src {_digest(script)}; style-src {_digest(style)}; connect-src 'self';"
        " img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
    return Page(body=html.replace("/*style*/", style).replace("/*script*/", script).encode(), policy=policy)


def _digest(text: str) -> str:
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def closing_of(result: Result) -> dict[str, Any]:
    """Formats the result of a round for the dashboard. Upper bounds are rounded up.

    ``privacy`` answers in words how private the labels are. ``guarantee`` is a list of (adversary, epsilon, delta), and
    ``remarks`` are notes that must be shown with it. The page highlights the remarks that are also in ``warnings``.
    ``network`` says what a simulated bad network did, and comes first.
    """
    remarks = []
    claims = privacy_answer.decided(result)
    if result.seed is not None:
        remarks.append(f"{SEEDED}: anyone who knows seed {result.seed} can compute every flip")
    if not result.complete:
        remarks.append("the round was stopped early")
    if result.unverified:
        remarks.append(UNVERIFIED)
    if not result.views:
        remarks.append("no cluster had a roster, so no label was released and there is no guarantee")
    caveats = claims.caveats if claims.outside_proof else []
    warnings = [*remarks, *caveats, *summary.unconverged(result)]
    if result.turnout is not None and result.turnout.lost_clusters:
        warnings += losses.of_real_round(result)
    remarks += [*summary.question(result), *summary.shares(result)]
    if claims.rule is not None:
        remarks += [str(claims.rule), *claims.caveats]
    remarks += [*map(str, claims.about_masks), *claims.admission]
    warnings += claims.admission if result.open_to_all else []
    remarks += [*summary.gossip(result), *losses.of_real_round(result), *summary.unconverged(result)]
    if result.seed is None and result.accuracy.private is not None:
        remarks.append(HELD_OUT)
    bad_network = losses.of_bad_network(result)
    return {
        "network": bad_network,
        "outcomes": losses.outcomes(result) if bad_network else result.outcomes,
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
