"""Page of the command ``look``: how a table is read, and what to settle first.

The page shows counts and cell texts of the table. It omits notes that depend on individual labels, and it has no line
numbers, so it can be shown to anyone who may see the features.
"""

from dataclasses import replace

from p2p_labeldp.data.user_tables import Look
from p2p_labeldp.data.user_tables.findings import saved_notes, short
from p2p_labeldp.reports.html import markup

MOST = 500  # columns that are shown


def render(file: str, found: Look, next_step: str, next_command: str) -> str:
    """Returns the HTML page that shows how the table in ``file`` is read. ``next_command`` can be empty."""
    public = [finding for finding in found.findings if not finding.reads_labels]
    return markup.filled(
        "look.html",
        title=f"How {short(file, 80)} is read",
        found=found,
        columns=[(short(one.name, 60), replace(one, missing=0), one.missing or "") for one in found.columns[:MOST]],
        to_settle=saved_notes([finding for finding in public if finding.open])[:MOST],
        to_know=saved_notes([finding for finding in public if not finding.open])[:MOST],
        hidden=len(found.findings) - len(public),
        next_step=next_step,
        next_command=next_command,
    )
