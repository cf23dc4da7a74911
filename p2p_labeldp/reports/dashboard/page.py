"""Builds the page, and formats the result that it shows when the round is over.

The page is one HTML document with its style sheet and script, which loads no other files. Its Content-Security-Policy
allows only this style sheet and script, by their digests, and events from the same server.
"""

import base64
import hashlib
import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from importlib import resources
from typing import Any

from p2p_labeldp.reports import losses, privacy_answer, summary
from p2p_labeldp.reports.html.text_sections import tree_of
from p2p_labeldp.reports.terminal import result_table
from p2p_labeldp.reports.terminal.layout import Bullets, Marked, Part, TextSection, is_warning
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.result import Result
from p2p_labeldp.results.rounding import digits_up, places_up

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

    ``summary`` and ``details`` are the short and the verbose answer of the terminal, as trees of ``text_sections``.
    The other keys are for programs that follow the page's events. ``guarantee`` is a list of (adversary, epsilon,
    delta), and ``privacy`` answers in words as a list of (claim, reason), whose ratings the ``scale`` explains.
    ``remarks`` must be shown with them, and ``warnings`` are those remarks that deserve a highlight. ``network`` has
    the lines on what a simulated bad network did.
    """
    details = result_table.sections(result, verbose=True)
    sentences = [text for section in details for part in section.parts for text in _sentences(part)]
    bad_network = losses.of_bad_network(result)
    warnings = _warnings(result, details)
    return {
        "summary": tree_of(result_table.sections(result)),
        "details": tree_of(details),
        "has_bad_network": bool(bad_network),
        "network": bad_network,
        "outcomes": losses.outcomes(result) if bad_network else result.outcomes,
        "seconds": result.seconds.get("total"),
        "duration": summary.duration(result),
        "guarantee": [_row(protection) for protection in privacy_answer.protections(result)],
        "privacy": [(one.claim, one.reason) for one in privacy_answer.statements(result)],
        "scale": epsilon_scale.DESCRIPTION,
        "remarks": [*(text for text in warnings if text not in sentences), *sentences],
        "warnings": warnings,
        "accuracy": None if result.accuracy.private is None else f"{result.accuracy.private:.3f}",
    }


def _warnings(result: Result, details: Sequence[TextSection]) -> list[str]:
    """Returns the warnings of the verbose answer, and what it says elsewhere against the guarantee or the turnout."""
    warnings = [str(part) for section in details for part in section.parts if is_warning(part)]
    claims = privacy_answer.decided(result)
    if result.seed is not None:
        warnings.insert(0, f"{result_table.SEEDED}: anyone who knows seed {result.seed} can compute every flip")
    if claims.learner is None:
        warnings += map(str, privacy_answer.statements(result))  # there is no guarantee
    if claims.outside_proof:
        warnings += map(str, claims.caveats)
    if result.turnout is not None and result.turnout.lost_clusters:
        warnings += losses.of_real_round(result)
    return warnings


def _sentences(part: Part) -> list[str]:
    if isinstance(part, Bullets):
        return list(map(str, part.items))
    return [str(part)] if part and isinstance(part, str | Marked) else []


def _row(protection: privacy_answer.Protection) -> tuple[str, str, str]:
    view = protection.guarantee
    epsilon = "no limit" if math.isinf(view.epsilon) else places_up(view.epsilon)
    return protection.adversary, epsilon, digits_up(view.delta)
