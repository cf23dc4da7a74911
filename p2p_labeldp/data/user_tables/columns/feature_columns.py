"""Decides how each feature column of a table is read. The decisions never depend on labels.

A numeric column becomes one feature. Its missing values are replaced by the median and marked in an extra feature. A
column of a few texts becomes a 0/1 column for each text, or one column if there are two. A list of choices becomes one
for each choice. Five kinds of columns are left out, each with a note: hidden ones, the index of a data frame, those
that never change, identifiers, and those of too many texts, unless the user asks for them. A question is asked where
only the owner of the table can know the answer: numbers mixed with strings, numbers that can be lists, and mostly empty
columns other than check boxes.
"""

from dataclasses import dataclass, field

import numpy as np

from p2p_labeldp.data.user_tables import kept_reading
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import Choices, ColumnChoice, column_choices, columns_named
from p2p_labeldp.data.user_tables.columns import digit_lists, list_columns
from p2p_labeldp.data.user_tables.columns.category_columns import FREE_TEXT, category_column
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, Floats
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.decimal_signs import decimal_signs
from p2p_labeldp.data.user_tables.columns.decisions import MAX_MISSING, Column, Decision
from p2p_labeldp.data.user_tables.columns.digit_lists import CellMeaning
from p2p_labeldp.data.user_tables.columns.identifier_columns import (
    are_personal_numbers,
    are_whole,
    has_personal_texts,
    is_named_as_personal,
    named_as_index,
)
from p2p_labeldp.data.user_tables.columns.kept_columns import kept_column
from p2p_labeldp.data.user_tables.columns.number_columns import number_column
from p2p_labeldp.data.user_tables.files.header_evidence import is_short
from p2p_labeldp.data.user_tables.files.records import check_features
from p2p_labeldp.data.user_tables.findings import (
    AS_ASKED,
    ColumnSummary,
    Finding,
    ManyTextsSummary,
    UnsettledTable,
    columns_to_keep,
    quoted,
    table_error,
)
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import Wording, joined, remedy

_MOST_NAMED = 20  # columns that one question names
_MOST_REASONS = 5  # columns for which an error says why they were left out


@dataclass(slots=True, kw_only=True)
class Features:
    """Features that were derived from a table's columns, with notes on how each column was read.

    ``names``, ``columns`` (shape (n,) each) and ``source`` (the name of the table's column) have one item for each
    feature. ``readings`` has one for each column that is used, and ``summaries`` one for each column except the label.
    ``notes`` are the texts of those ``findings`` that are not questions.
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
    """Converts all columns except the label to features, as ``examine`` does. Questions raise ``UnsettledTable``."""
    result = examine(rows, label=label, choices=choices)
    if any(finding.open for finding in result.findings):
        raise UnsettledTable(result.findings)
    return result


def examine(rows: Rows, *, label: str, choices: Choices, part: bool = False) -> Features:
    """Converts all columns except the label to features. For an ambiguous column, records a question to the user.

    If the rows are only a ``part`` of the table, ``choices`` can name texts that they lack.
    """
    left_out = columns_named(choices.leave_out, rows, "data.leave_out")
    kept = columns_named(choices.keep, rows, "data.keep")
    choice_of_column = column_choices(choices.read, rows, absent=part)
    candidates = {name: cells for name, cells in zip(rows.names, rows.columns, strict=True) if name != label}
    asked_for = kept | {name for name, choice in choice_of_column.items() if choice.kind == "category"}
    for name in rows.categorical:
        choice_of_column.setdefault(name, ColumnChoice(kind="category"))
    used = {name: choice_of_column.get(name, ColumnChoice()) for name in candidates if name not in left_out}
    lists = digit_lists.list_columns(rows, used, decimal=choices.decimal)
    decimals, findings = decimal_signs(
        {name: candidates[name] for name in used if name not in lists},
        given=choices.decimal,
        separator=rows.separator,
    )
    hidden = set(rows.hidden_columns) - kept
    index = index_columns(rows) - kept

    of_round = _columns_of_resumed_round(rows, label, choices)

    result = Features(findings=findings if of_round is None else [])
    for name, cells in candidates.items():
        choice = with_signs(cells, choice_of_column.get(name, ColumnChoice()))
        decimal = decimals.get(name, ".")
        column = Column(
            name,
            cells,
            rows,
            decimal=decimal,
            choice=choice,
            keep=name in kept,
            has_label=bool(label),
            is_asked_for=name in asked_for,
        )
        if name in left_out:
            result.summaries.append(column.summary("left out", why=AS_ASKED))
            continue
        if of_round is not None and (as_begun := kept_column(column, of_round.get(name), decimal=choices.decimal)):
            decision = as_begun
        elif name in hidden:
            decision = _leave_out_hidden(column)
        elif name in index:
            decision = _leave_out_index(column)
        else:
            decision = _decide_by_content(column, digits=lists.get(name))
        result.summaries.append(decision.summary)
        result.findings += decision.findings
        if decision.reading is not None:
            result.readings.append(decision.reading)
            for feature, values in zip(decision.reading.features, decision.features, strict=True):
                result.add(feature, values, name)
            example = remedy(f", for example with --leave-out {name[:4] + '*'!r}")
            check_features(len(rows), len(result.columns), "use fewer rows, or leave columns out" + example)

    empty_shares = {summary.name: summary.missing / max(len(rows), 1) for summary in result.summaries}
    result.findings = _merge_questions_on_empty_columns(result.findings, empty_shares)
    result.notes = [finding.text for finding in result.findings if not finding.open]
    if not result.columns and not any(finding.open for finding in result.findings):
        other = f" other than {label!r}" if label else ""
        raise table_error(f"no column{other} can be a feature" + _why_none_is_left(result, rows, left_out))
    return result


def _columns_of_resumed_round(rows: Rows, label: str, choices: Choices) -> dict[str, ColumnReading] | None:
    """Returns the columns with which a round began, by their names; None unless a learner resumes one."""
    kept = kept_reading.current()
    if kept is None:
        return None
    return {rules.name: rules for rules in kept.columns_of(rows, label=label, choices=choices)}


def _why_none_is_left(result: Features, rows: Rows, as_asked: set[str]) -> str:
    """Returns the end of the error for a table without features: which columns were left out and why, and advice."""
    reasons = [f"left out {name!r}: {why}" for name, why in rows.unreadable.items()]
    reasons += [finding.wording for finding in result.findings if finding.kind == "left out"]
    reasons += [f"left out {name!r}: as asked" for name in rows.names if name in as_asked]
    shown = reasons[:_MOST_REASONS]
    if len(reasons) > len(shown):
        shown.append(f"left out {len(reasons) - len(shown)} more")
    text = joined("", ("; " + reason for reason in shown))
    if rows.unreadable or any(one.has_advice for one in result.findings) or columns_to_keep(result.findings):
        return text
    has_texts = any(isinstance(summary, ManyTextsSummary) for summary in result.summaries)
    return text + (FREE_TEXT if has_texts else "; add a column whose values vary")


def with_signs(cells: Cells, choice: ColumnChoice) -> ColumnChoice:
    """Makes a minus a category, not a missing value, in a column of test results such as -, + and ++.

    The same holds for a scale from -- over 0 to ++.
    """
    if len(cells.texts) > MAX_CATEGORIES or choice.kind == "number":
        return choice
    numbers = set(filter(str.isdecimal, cells.texts))
    is_scale = numbers == {"0"} and "+" in cells.texts
    if numbers and not is_scale:
        return choice
    minus: dict[str, str] = {text: text for text in ("-", "--") if text in cells.texts}
    if minus and any(text.endswith(("+", "+)")) or text.casefold().startswith("pos") for text in cells.texts):
        return ColumnChoice(kind="category", texts={**minus, **choice.texts})
    return choice


def _leave_out_hidden(column: Column) -> Decision:
    keep = ("--keep", column.name)
    leave_out = ("--leave-out", column.name)
    hint = remedy(f"; {quoted(leave_out)} confirms this, {quoted(keep)} makes it public")
    return column.left_out("it is hidden in the workbook", *leave_out, hint=hint, offers_keep=True)


def _leave_out_index(column: Column) -> Decision:
    keep = remedy(f" ({quoted(['--keep', column.name])} if not)")
    hint = ", which can show an earlier order of the rows and so their labels" + keep
    return column.left_out("the index of a data frame", hint=hint, offers_keep=True)


def _decide_by_content(column: Column, *, digits: CellMeaning | None) -> Decision:
    """``digits`` says whether the column lists choices in digits."""
    present = len(column.cells) - column.missing
    if not present:
        in_workbook = column.rows.lines is not None and not column.rows.separator
        hint = "; if it has formulas, open the workbook and save it" if in_workbook else ""
        return column.left_out("it is empty", hint=hint)
    if column.present.sum() == 1 and not column.missing:
        return column.left_out("it never changes")
    is_list_of_answers = not column.has_label and is_short(len(column.cells))  # a question can have fewer than another
    if column.has_many_gaps and not (column.keep or is_list_of_answers):
        return _unless_personal(column, _mostly_empty_column(column, digits=digits))
    if column.choice.kind == "category":
        return category_column(column)
    if digits is CellMeaning.LISTS:
        return list_columns.list_column(column, list_columns.of_digits(column))
    if digits is CellMeaning.EITHER:
        return digit_lists.question_about_lists(column)
    return _unless_personal(column, number_column(column) or _column_of_texts(column))


def _mostly_empty_column(column: Column, *, digits: CellMeaning | None) -> Decision:
    """Asks about a column with many empty cells, unless it clearly has check boxes, where such a cell is an answer."""
    if (boxes := _as_check_boxes(column, digits=digits)) is not None:
        return boxes
    why = f"empty in {_percent_above_limit(column.missing / len(column.cells))} of the rows"
    if column.name in column.rows.stored_lists:  # a call that reads such a file need not answer a question about it
        return column.left_out(why, hint=_keep_with_gaps(column.name), offers_keep=True)
    question = column.note(why, "--leave-out", column.name, open=True, kind="mostly empty")
    return Decision(summary=column.summary("left out", why=why), findings=[question])


def _as_check_boxes(column: Column, *, digits: CellMeaning | None) -> Decision | None:
    if column.choice.kind is not None or digits is CellMeaning.EITHER:
        return None
    lists = list_columns.of_digits(column) if digits is CellMeaning.LISTS else list_columns.of_words(column)
    if lists is None or list_columns.evidence_for(column, lists) is not list_columns.CheckBoxEvidence.CLEAR:
        return None
    decision = list_columns.list_column(column, lists)
    if decision.reading is None:
        return decision
    is_list = decision.summary.kind == "list"  # a short ranking has categories, and an empty cell is no answer there
    is_personal = has_personal_texts(column.name, decision.summary.categories or (), rows=len(column.cells))
    return decision if is_list and not is_personal else None


def _keep_with_gaps(name: str) -> str:
    return remedy("; " + Wording(quoted(["--keep", name]), python="data.keep") + " uses it with its gaps")


def _column_of_texts(column: Column) -> Decision:
    lists = list_columns.of_words(column)
    return category_column(column) if lists is None else list_columns.list_column(column, lists)


def _unless_personal(column: Column, decision: Decision) -> Decision:
    """Leaves out a column that identifies people, unless the user has said how to read it. Adds doubts on numbers."""
    if decision.reading is None or column.keep or column.choice.kind is not None:
        return decision
    if decision.summary.kind == "number":
        decision.findings += digit_lists.doubts_about_numbers(column)
    if _identifies_people(column, decision):
        keep = Wording(quoted(["--keep", column.name]), python="the type 'category' keeps it,")
        hint = remedy(" (" + keep + " if its values may be public)")
        return column.left_out("it identifies people", hint=hint, offers_keep=True, is_identifier=True)
    return decision


def _identifies_people(column: Column, decision: Decision) -> bool:
    """Returns whether a small table has a name or a contact for each person. Some of them can have answered twice."""
    distinct = int(column.present.sum())
    rows = len(column.cells) - column.missing
    if distinct > MAX_CATEGORIES or 2 * distinct <= rows:
        return False
    if decision.summary.kind == "number":
        values = np.unique(decision.features[0])
        return is_named_as_personal(column.name) and are_whole(values) and are_personal_numbers(column.name, values)
    return has_personal_texts(column.name, list(column.rows_of_texts()), rows=rows)


def _percent_above_limit(share: float) -> str:
    """Writes a share with enough decimals to show that it is above ``MAX_MISSING``."""
    decimals = next((places for places in range(6) if round(100 * share, places) > 100 * MAX_MISSING), 6)
    return f"{share:.{decimals}%}"


def _merge_questions_on_empty_columns(findings: list[Finding], empty_shares: dict[str, float]) -> list[Finding]:
    """Merges the questions about columns with too many empty cells into one question."""
    empty = [item for item in findings if item.kind == "mostly empty"]
    if not empty:
        return findings
    names = [str(item.column) for item in empty]
    answer = tuple(argument for item in empty for argument in item.answer)
    more = " ..." if len(empty) > _MOST_NAMED else ""
    python = "remove them from X" if names[1:] else "remove it from X"
    if len(empty) == 1:
        text = f"column {names[0]!r} is {empty[0].text}, more than {MAX_MISSING:.0%}; fill it in, or "
    else:
        listed = (
            ", ".join(f"{name!r} ({_percent_above_limit(empty_shares[name])})" for name in names[:_MOST_NAMED]) + more
        )
        text = f"{len(names)} columns are empty in more than {MAX_MISSING:.0%} of the rows: {listed}; fill them in, or "
    text += Wording(quoted(answer[: 2 * _MOST_NAMED]) + more, python=python)
    text += _keep_with_gaps("COLUMN" if names[1:] else names[0])
    first = findings.index(empty[0])
    question = Finding(
        text=text,
        column=None if names[1:] else names[0],
        answer=answer,
        open=True,
        kind="mostly empty",
        offers_keep=True,
    )
    return [*findings[:first], question, *(item for item in findings[first:] if item.kind != "mostly empty")]


def index_columns(rows: Rows) -> set[str]:
    """Returns the names of the columns that hold an unnamed index.

    A row keeps its index when the frame is filtered or shuffled. So the index shows the row's place in an earlier
    table, and if that table had its cases first, it shows the label. The owner rarely knows of this column, because
    pandas and R add it when they write a file. Its values need not look like identifiers: they can have gaps, repeat,
    or be the keys with which the frames of the classes were joined. So it is recognised by its name and place.

    Some invented names are also usual for measurements: X and V1 for the first column in R, and in pandas index, or
    level_1 behind a named level. Such a column counts only if it has a different whole number in every row.
    """
    index_names = set(named_as_index(rows.names, unnamed=rows.unnamed_columns))
    for place, (name, cells) in enumerate(zip(rows.names, rows.columns, strict=True)):
        doubtful = name in ("index", f"level_{place}") or (place == 0 and name in ("X", "V1"))
        if doubtful and cells.counts().max(initial=0) == 1 and all(map(str.isdecimal, cells.texts)):
            index_names.add(name)
    return index_names
