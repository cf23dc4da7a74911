"""Warns of ``--read`` and ``--keep`` options that have no effect, because the user would otherwise rely on them.

That includes ``--keep`` for codes in digits. It does not make them categories, as it does with words, because no rule
can tell the numbers of clinics from ages.

The warnings quote the options, and so cells of the table. They go to the screen or the caller, and are never saved.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import Choices, ColumnChoice, column_choices, columns_named
from p2p_labeldp.data.user_tables.columns.category_columns import GROUP_THE_VALUES
from p2p_labeldp.data.user_tables.columns.column_readings import missing_texts
from p2p_labeldp.data.user_tables.columns.decisions import MAX_MISSING
from p2p_labeldp.data.user_tables.columns.missing_codes import MISSING_CODE
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.findings import AS_ASKED, ColumnSummary, Finding, ManyTextsSummary, quoted
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.user_io.remedies import remedy

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.user_table import UserTable


def warn(
    choices: Choices,
    rows: Rows,
    columns: Iterable[ColumnSummary],
    findings: Sequence[Finding],
    table: UserTable | None = None,
) -> None:
    """Warns of each option that did not change how ``rows`` were read, as ``columns`` describe that.

    A column of a ``table`` can also be kept to answer a question about it.
    """
    unsettled = {finding.column for finding in findings if finding.open}
    summaries = {column.name: column for column in columns if column.name not in unsettled}
    groups = table.group_column if table else None  # it has the replacements, although it is no feature
    about_read = _about_read(choices.read, rows, {name: one for name, one in summaries.items() if name != groups})
    about_numbers = dict(_about_kept_numbers(choices, rows, summaries))
    answered = {name for danger in table.dangers for name in danger.columns} if table else set()
    answered |= {str(finding.column) for finding in findings if finding.kind == MISSING_CODE}
    about_codes = [text for name, text in about_numbers.items() if name not in answered]
    warn_caller([*about_read, *_about_keep(choices, rows, summaries), *about_codes], UserWarning)


def _about_keep(choices: Choices, rows: Rows, summaries: Mapping[str, ColumnSummary]) -> Iterator[str]:
    """A name that stands in both lists is left to ``config.hidden_columns``, which knows where each comes from."""
    for entry in dict.fromkeys(choices.keep):
        names = columns_named([entry], rows, "data.keep") if entry not in choices.leave_out else set()
        named = [column for column in summaries.values() if column.name in names]
        has_effect = any(column.kind not in ("label", "left out") for column in named)
        for column in named:
            is_excepted = has_effect and (column.kind == "label" or column.why == AS_ASKED)  # from a pattern
            if column.kind == "label" and not is_excepted:
                yield f"keeping {column.name!r} has no effect, because it is the label, which is never a feature"
            elif column.kind == "left out" and not is_excepted:
                yield f"keeping {column.name!r} has no effect, because {_why_left_out(column)}"


def _about_kept_numbers(
    choices: Choices, rows: Rows, summaries: Mapping[str, ColumnSummary]
) -> Iterator[tuple[str, str]]:
    """A pattern such as ``*`` is not meant for one column, and ``--read COLUMN:number`` has settled the question."""
    said = column_choices(choices.read, rows, absent=True)
    for name in dict.fromkeys(filter(None, map(rows.find, choices.keep))):
        is_number = name in summaries and summaries[name].kind == "number"
        if is_number and said.get(name, ColumnChoice()).kind is None and can_be_codes(rows.column(name)):
            as_codes = quoted(["--read", f"{name}:category"])
            as_number = quoted(["--read", f"{name}:number"])
            options = f"; for codes, use {as_codes}, and to confirm the number, {as_number}"
            python = (
                f"; for codes, use the type 'category' in a frame, or {name + ':category'!r} in data.read for a file"
            )
            yield name, f"{name!r} is kept as one number, and not as categories" + remedy(options, python=python)


def can_be_codes(cells: Cells) -> bool:
    """Returns whether a user may have kept these numbers in order to get categories.

    A column with many gaps needs ``--keep`` in any case, so there only a leading zero suggests that.
    """
    counts = cells.counts()[~missing_texts(cells)]
    values_repeat = 3 * counts[counts > 1].sum() > counts.sum()
    if len(counts) <= 2 or not values_repeat:
        return False
    has_many_gaps = len(cells) - counts.sum() > MAX_MISSING * len(cells)
    return not has_many_gaps or any(text.startswith("0") and text[1:].isdecimal() for text in cells.texts)


def _why_left_out(column: ColumnSummary) -> str:
    advice = GROUP_THE_VALUES if isinstance(column, ManyTextsSummary) else ""
    return f"the column is left out ({column.why}){advice}"


def _about_read(read: Sequence[str], rows: Rows, summaries: Mapping[str, ColumnSummary]) -> Iterator[str]:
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
        return _why_left_out(column)
    if column.kind == "label" and choice.kind == "number":
        return "a label always has classes; leave this reading out"
    words = [meant for meant in choice.texts.values() if meant and number(meant, "") is None]
    if column.kind == "number" and words:
        return f"the column holds numbers, and {words[0]!r} is none; for a missing value, write nothing after the ="
    return None
