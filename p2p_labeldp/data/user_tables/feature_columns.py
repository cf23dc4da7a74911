"""Decides how each feature column of a table is read. The decisions never depend on labels.

A numeric column becomes one feature. Its missing values are replaced by the median and marked in an extra feature. A
column of a few texts becomes a 0/1 column for each text, or one column if there are two. Four kinds of columns are left
out, each with a note: hidden ones, those that never change, identifiers, and those of too many texts. A question is
asked where only the owner of the table can know the answer: numbers mixed with words, and mostly empty columns.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import numpy as np

from p2p_labeldp.data.user_tables.category_columns import MAX_CATEGORIES, category_column
from p2p_labeldp.data.user_tables.choices import Choices, ColumnChoice, check_column, column_choices, columns_named
from p2p_labeldp.data.user_tables.column_readings import MISSING, ColumnReading, Floats, is_missing
from p2p_labeldp.data.user_tables.decimal_signs import decimal_signs
from p2p_labeldp.data.user_tables.decisions import Column, Decision
from p2p_labeldp.data.user_tables.findings import FIELD, ColumnSummary, Finding, UnsettledTable, quoted
from p2p_labeldp.data.user_tables.number_columns import number_column
from p2p_labeldp.data.user_tables.number_formats import MAX_NUMBER
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError

__all__ = [
    "MAX_CATEGORIES",
    "MAX_FEATURES",
    "MAX_MISSING",
    "MAX_NUMBER",
    "MISSING",
    "Choices",
    "Features",
    "Floats",
    "check_column",
    "examine",
    "features",
    "is_missing",
]

MAX_MISSING = 0.3
MAX_FEATURES = 10_000


@dataclass(slots=True, kw_only=True)
class Features:
    """Features that were derived from a table's columns, with notes on how each column was read.

    Args:
        names: Names of the features, length d.
        columns: Their values, shape (n,) each.
        source: Name of the table's column that each feature came from.
        notes: Remarks for the user, one line each.
        readings: Conversion rules for each column that is used.
        summaries: Summary of each column except the label.
        findings: The notes, and the questions that are open.
    """

    names: list[str] = field(default_factory=list)
    columns: list[Floats] = field(default_factory=list)
    source: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    readings: list[ColumnReading] = field(default_factory=list)
    summaries: list[ColumnSummary] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)

    def add(self, name: str, values: Floats, source: str) -> None:
        """Appends a feature that was derived from the table's column ``source``."""
        self.names.append(name)
        self.columns.append(values)
        self.source.append(source)

    def matrix(self) -> Floats:
        """Returns all features, shape (n, d)."""
        return np.ascontiguousarray(np.stack(self.columns, axis=1))


def features(rows: Rows, *, label: str, choices: Choices) -> Features:
    """Converts all columns except the label to features.

    Raises:
        UnsettledTable: The table is ambiguous. The error lists all questions to the user.
        ConfigurationError: ``choices`` names a column that does not exist, or no column can be a feature.
    """
    found = examine(rows, label=label, choices=choices)
    if any(finding.open for finding in found.findings):
        raise UnsettledTable(found.findings)
    return found


def examine(rows: Rows, *, label: str, choices: Choices) -> Features:
    """Converts all columns except the label to features. For an ambiguous column, records a question to the user."""
    left_out = columns_named(choices.leave_out, rows, "data.leave_out")
    kept = columns_named(choices.keep, rows, "data.keep")
    chosen = column_choices(choices.read, rows)
    wanted = {name: cells for name, cells in zip(rows.names, rows.columns, strict=True) if name != label}
    decimals, findings = decimal_signs(
        {name: cells for name, cells in wanted.items() if name not in left_out},
        given=choices.decimal,
        separator=rows.separator,
    )
    found = Features(findings=findings)
    for name, cells in wanted.items():
        column = Column(
            name,
            cells,
            rows,
            decimal=decimals.get(name, "."),
            choice=chosen.get(name, ColumnChoice()),
            keep=name in kept,
        )
        if name in left_out:
            found.summaries.append(column.summary("left out", why="as asked"))
            continue
        decision = _hidden(column) if name in rows.hidden_columns and not column.keep else _decided(column)
        found.summaries.append(decision.summary)
        found.findings += decision.findings
        if decision.reading is not None:
            found.readings.append(decision.reading)
            for feature, values in zip(decision.reading.features, decision.features, strict=True):
                found.add(feature, values, name)
    found.findings = _grouped(found.findings)
    found.notes = [finding.text for finding in found.findings if not finding.open]
    _check_feature_count(found, label)
    return found


def _check_feature_count(found: Features, label: str) -> None:
    if not found.columns and not any(finding.open for finding in found.findings):
        raise ConfigurationError(
            f"no column other than {label!r} can be a feature; add a column whose values vary", field=FIELD
        )
    if len(found.columns) > MAX_FEATURES:
        raise ConfigurationError(
            f"{len(found.columns)} features, but the maximum is {MAX_FEATURES}; leave columns out, for example with "
            f"--leave-out '{found.source[-1][:4]}*'",
            field=FIELD,
        )


def _hidden(column: Column) -> Decision:
    why = "it is hidden in the workbook"
    keep, leave_out = ("--keep", column.name), ("--leave-out", column.name)
    text = f"left out {column.name!r}: {why}; {quoted(leave_out)} confirms this, {quoted(keep)} makes it public"
    return Decision(summary=column.summary("left out", why=why), findings=[column.note(text, *leave_out)])


def _decided(column: Column) -> Decision:
    present = len(column.cells) - column.missing
    if not present:
        return column.left_out("it is empty")
    if column.present.sum() == 1 and not column.missing:
        return column.left_out("it never changes")
    if column.missing > MAX_MISSING * len(column.cells) and not column.keep:
        share = column.missing / len(column.cells)
        why = f"empty in {share:.0%} of the rows"
        return Decision(
            summary=column.summary("left out", why=why),
            findings=[column.note(why, "--leave-out", column.name, open=True)],
        )
    decision = None if column.choice.kind == "category" else number_column(column)
    return decision or category_column(column)


def _grouped(findings: list[Finding]) -> list[Finding]:
    """Merges the questions about columns with too many empty cells into one question."""
    empty = [item for item in findings if item.open and item.text.startswith("empty in ")]
    if not empty:
        return findings
    names = [str(item.column) for item in empty]
    answer = tuple(argument for item in empty for argument in item.answer)
    if len(empty) == 1:
        text = f"column {names[0]!r} is {empty[0].text}, more than {MAX_MISSING:.0%}; fill it in, or {quoted(answer)}"
    else:
        listed = ", ".join(f"{name!r} ({item.text.split()[2]})" for name, item in zip(names, empty, strict=True))
        text = (
            f"{len(names)} columns are empty in more than {MAX_MISSING:.0%} of the rows: {listed}; fill them in, or"
            f" {quoted(answer)}"
        )
    first = findings.index(empty[0])
    question = Finding(text=text, column=names[0] if len(names) == 1 else None, answer=answer, open=True)
    return [*findings[:first], question, *(item for item in findings[first:] if item not in empty)]
