"""Builds the report page of runs of private updates. It shows only what their shared results hold."""

from collections.abc import Sequence

from p2p_labeldp.reports import updates_summary
from p2p_labeldp.reports.html import markup
from p2p_labeldp.updates.shared_result import SharedResult


def render(runs: Sequence[tuple[str, SharedResult]], faults: Sequence[str | None] = ()) -> str:
    """Returns the HTML report of results, each given with the name of its directory.

    ``faults`` says for each run why it does not pass ``verify``, or has None. The page shows no epsilon of such a run.
    """
    title = "Private updates report: " + ", ".join(name for name, _ in runs)
    return markup.filled(
        "updates.html", title=title, runs=runs, faults=faults or [None] * len(runs), summary=updates_summary
    )
