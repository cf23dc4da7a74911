"""HTML fragments and number formats that all sections of the report page use."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from html import escape

from p2p_labeldp.reports import explanations
from p2p_labeldp.reports.html import svg_charts
from p2p_labeldp.reports.html.svg_charts import Drawing
from p2p_labeldp.reports.rounding import digits_up, places_up

HYPHEN = "\N{NON-BREAKING HYPHEN}"
"""A hyphen at which no line ends."""


def epsilon(value: float) -> str:
    """Formats an epsilon with three decimals, rounded up. Infinity becomes "unlimited"."""
    return "unlimited" if math.isinf(value) else places_up(value)


def delta(value: float) -> str:
    """Formats a delta, rounded up, followed by "(1 in N)". The exponent gets a non-breaking hyphen."""
    if value == 0:
        return "0"
    return f"{digits_up(value).replace('-', HYPHEN)} ({explanations.one_in(value)})"


def figure(drawn: Drawing, *, key: str, title: str, said: str, caption: str | None = None) -> str:
    """Returns a figure with its caption.

    Args:
        drawn: The chart.
        key: Id of the figure, unique on its page.
        title: Title for screen readers.
        said: Description for screen readers.
        caption: Text below the figure; by default the description.
    """
    svg = svg_charts.framed(drawn, key=key, title=title, description=said)
    return f"<figure>{svg}<figcaption>{escape(said if caption is None else caption)}</figcaption></figure>"


def table(heads: Sequence[str], rows: Iterable[Sequence[str]], *, caption: str) -> str:
    """Returns an HTML table. Its first column has the names of the rows."""
    top = "".join(f'<th scope="col">{escape(head)}</th>' for head in heads) if any(heads) else ""
    body = "".join(
        f'<tr><th scope="row">{escape(row[0])}</th>' + "".join(f"<td>{escape(cell)}</td>" for cell in row[1:]) + "</tr>"
        for row in rows
    )
    head = f"<thead><tr>{top}</tr></thead>" if top else ""
    return f'<div class="table"><table><caption>{escape(caption)}</caption>{head}<tbody>{body}</tbody></table></div>'


def document(title: str, parts: Iterable[str], *, style: str) -> str:
    """Returns a complete HTML page. Its content security policy forbids scripts and loading other files."""
    policy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:"
    head = (
        '<meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">'
        f'<meta http-equiv="Content-Security-Policy" content="{policy}"><meta name="color-scheme" content="light dark">'
        f'<title>{escape(title)}</title><link rel="icon" href="data:,"><style>{style}</style>'
    )
    body = "\n".join(part for part in parts if part)
    return f'<!DOCTYPE html>\n<html lang="en"><head>{head}</head>\n<body><main>\n{body}\n</main></body></html>\n'
