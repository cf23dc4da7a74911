"""Builds the report page of one or several runs: one HTML file without scripts that loads nothing and can be printed.

The page only has totals, sizes and times (see ``saved_run``). So it can be shown to anyone who may know that the round
took place.
"""

from __future__ import annotations

from collections.abc import Sequence
from html import escape

from p2p_labeldp.reports.html import markup, run_comparison, sections
from p2p_labeldp.reports.html.style import STYLE
from p2p_labeldp.reports.plots import Band
from p2p_labeldp.results.saved_run import SavedRun

_FOOTER = (
    "<footer><p>This page has totals only. It shows no person's label, and not who received whose label.</p>"
    "<p>Guarantees are calculated for the worst case and rounded up. The method is described by Esfandiari,"
    " Mirrokni, Syed and Vassilvitskii, <cite>Label differential privacy via clustering</cite> (arXiv 2110.02159)."
    " This page describes a run. It does not decide whether the protection is sufficient.</p></footer>"
)


def render(runs: Sequence[SavedRun], measured: Sequence[Sequence[Band]]) -> str:
    """Returns the HTML report of the runs.

    Args:
        runs: One or more runs.
        measured: Epsilons that the command ``measure`` saved for each run; may be empty.
    """
    title = "Label privacy report: " + ", ".join(run.name for run in runs)
    parts = [f"<h1>{escape(title)}</h1>"]
    if len(runs) > 1:
        parts.append(run_comparison.comparison(runs))
    for number, (run, bands) in enumerate(zip(runs, measured, strict=True), start=1):
        parts.append(sections.section(run, f"r{number}", bands, headed=len(runs) > 1))
    parts.append(_FOOTER)
    return markup.document(title, parts, style=STYLE)
