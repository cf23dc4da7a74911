"""Builds the report page of one or several runs: one HTML file without scripts that loads nothing and can be printed.

The page only has totals, sizes and times (see ``saved_run``). So it can be shown to anyone who may know that the round
took place. Its first lines are in ``templates/summary.html``.
"""

from __future__ import annotations

from collections.abc import Sequence

from p2p_labeldp.reports.html import markup, run_comparison, sections
from p2p_labeldp.reports.plots import Band
from p2p_labeldp.results.saved_run import SavedRun


def render(runs: Sequence[SavedRun], measured: Sequence[Sequence[Band]]) -> str:
    """Returns the HTML report of the runs. ``measured`` has, for each run, the epsilons that ``measure`` saved."""
    title = "Label privacy report: " + ", ".join(run.name for run in runs)
    parts = [run_comparison.comparison(runs)] if len(runs) > 1 else []
    for number, (run, bands) in enumerate(zip(runs, measured, strict=True), start=1):
        parts.append(sections.section(run, f"r{number}", bands, headed=len(runs) > 1))
    return markup.filled("report.html", title=title, sections=parts)
