"""Warns of ``--read`` options that have no effect, because the user would otherwise rely on them.

The warnings quote the options, and so cells of the table. They go to the screen or the caller, and are never saved.
"""

from collections.abc import Iterable, Iterator

from p2p_labeldp.data.user_tables.choices import ColumnChoice, column_choices
from p2p_labeldp.data.user_tables.columns.category_columns import GROUP_THE_VALUES
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.findings import ColumnSummary, Finding
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import warn_caller


def warn(read: Iterable[str], rows: Rows, columns: Iterable[ColumnSummary], findings: Iterable[Finding]) -> None:
    """Warns of each entry of ``read`` that did not change how ``rows`` were read, as ``columns`` describe that."""
    warn_caller(_sentences(list(read), rows, columns, findings), UserWarning)


def _sentences(
    read: list[str], rows: Rows, columns: Iterable[ColumnSummary], findings: Iterable[Finding]
) -> Iterator[str]:
    unsettled = {finding.column for finding in findings if finding.open}
    summaries = {column.name: column for column in columns if column.name not in unsettled}
    applied = column_choices(read, rows, absent=True)
    for entry in read:
        [(name, choice)] = column_choices([entry], rows, absent=True).items()
        if name in summaries and (reason := _why_unused(choice, applied[name], summaries[name])):
            yield f"the reading {entry!r} has no effect, because {reason}"


def _why_unused(choice: ColumnChoice, applied: ColumnChoice, column: ColumnSummary) -> str | None:
    """Returns the reason and the remedy. ``choice`` is one option, and ``applied`` has all options for its column."""
    if choice.kind not in (None, applied.kind) or not choice.texts.items() <= applied.texts.items():
        return "a later one contradicts it; give only one of them"
    has_removed_the_column = bool(choice.texts) and column.why in ("it is empty", "it never changes")
    if column.kind == "left out" and not has_removed_the_column:
        advice = GROUP_THE_VALUES if choice.kind == "category" and "different texts" in column.why else ""
        return f"the column is left out ({column.why}){advice}"
    if column.kind == "label" and choice.kind == "number":
        return "a label always has classes; leave this reading out"
    words = [meant for meant in choice.texts.values() if meant and number(meant, "") is None]
    if column.kind == "number" and words:
        return f"the column holds numbers, and {words[0]!r} is none; for a missing value, write nothing after the ="
    return None
