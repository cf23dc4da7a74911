"""Page of the command ``look``: how a table is read, and what to settle first.

The page shows counts and cell texts of the table. It omits notes that depend on individual labels, and it has no line
numbers, so it can be shown to anyone who may see the features.
"""

from __future__ import annotations

from dataclasses import replace
from html import escape

from p2p_labeldp.data.user_tables import Finding, Look
from p2p_labeldp.data.user_tables.findings import saved_notes, short
from p2p_labeldp.reports.html import markup
from p2p_labeldp.reports.html.style import STYLE

MOST = 500  # columns that are shown


def render(file: str, found: Look, next_step: str, next_command: str) -> str:
    """Returns the HTML page that shows how a table is read.

    Args:
        file: Name of the table's file.
        found: The table's columns, remarks and open questions.
        next_step: What to do next.
        next_command: The command for it; empty if there is none.
    """
    title = f"How {short(file, 80)} is read"
    public = [finding for finding in found.findings if not finding.reads_labels]
    hidden = len(found.findings) - len(public)
    more = f" {len(found.columns) - MOST} more columns are not shown." if len(found.columns) > MOST else ""
    parts = [
        f"<h1>{escape(title)}</h1>",
        f"<p>{len(found.rows):,} rows, {len(found.columns)} columns. The file is not changed.{more}</p>",
        _remarks("To settle before a run", [finding for finding in public if finding.open], "warning"),
        markup.table(
            ("column", "read as", "missing"),
            [
                (short(one.name, 60), str(replace(one, missing=0)), str(one.missing or ""))
                for one in found.columns[:MOST]
            ],
            caption="Columns",
        ),
        _remarks("To know", [finding for finding in public if not finding.open], ""),
    ]
    if hidden:
        parts.append(f"<p>Remarks that depend on single labels are on the screen only: {hidden}.</p>")
    parts.append(f"<h2>Next</h2><p>{escape(next_step)}</p>")
    if next_command:
        parts.append(f'<pre class="command"><code>{escape(next_command)}</code></pre>')
    return markup.document(title, parts, style=STYLE + _STYLE)


_STYLE = """
.command { white-space: pre-wrap; overflow-wrap: anywhere; border: 1px solid var(--rule); padding: .8rem; }
"""


def _remarks(title: str, findings: list[Finding], kind: str) -> str:
    if not findings:
        return ""
    items = "".join(f'<li class="{kind}">{escape(note)}</li>' for note in saved_notes(findings)[:MOST])
    attribute = f' class="{kind}s"' if kind else ""
    return f"<h2>{escape(title)}</h2><ul{attribute}>{items}</ul>"
