"""Builds the page: one HTML document with its style sheet and script, which loads no other files.

Its Content-Security-Policy allows only this style sheet and script, by their digests, and events from the same server.
"""

import base64
import hashlib
from dataclasses import dataclass
from functools import cache
from importlib import resources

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
