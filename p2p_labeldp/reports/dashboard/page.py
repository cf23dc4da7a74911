"""Builds the page, and formats the result that it shows when the round is over.

The page is one HTML document with its style sheet and script, which loads no other files. Its Content-Security-Policy
allows only this style sheet and script, by their digests, and events from the same server.
"""

import base64
import hashlib
from dataclasses import dataclass
from functools import cache
from importlib import resources
from typing import Any

from p2p_labeldp.reports import losses, summary
from p2p_labeldp.reports.html.text_sections import tree_of
from p2p_labeldp.reports.terminal import result_table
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
    """Formats the result of a round for the dashboard.

    ``summary`` and ``details`` are the short and the verbose answer of the terminal, as trees of ``text_sections``.
    """
    has_bad_network = bool(losses.of_bad_network(result))
    return {
        "summary": tree_of(result_table.sections(result)),
        "details": tree_of(result_table.sections(result, verbose=True)),
        "has_bad_network": has_bad_network,
        "has_model": bool(result.outcomes.get("reported")),
        "outcomes": losses.outcomes(result) if has_bad_network else result.outcomes,
        "duration": summary.duration(result),
    }
