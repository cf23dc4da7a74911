"""Finds the rules for a table's columns in unprotected rows, and applies them to protected rows.

A protected cell must not show in anything but its own row's features. So it causes no note, no question and no error,
and what cannot be read gets a fixed value: a number counts as missing, an unknown category as none of the known ones,
an unknown choice is ignored, and an unknown or empty label counts as the most frequent class of the unprotected rows.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import (
    READ,
    UNLABELLED_ROWS,
    Choices,
    ColumnChoice,
    check_column,
    column_choices,
    columns_named,
)
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    UNKNOWN,
    CategoryColumn,
    ColumnReading,
    Floats,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)
from p2p_labeldp.data.user_tables.columns.dates import same_dates
from p2p_labeldp.data.user_tables.columns.label_column import (
    MAX_MISSING,
    checked_name,
    labelled_rows,
    places_among,
)
from p2p_labeldp.data.user_tables.columns.label_questions import FIELD
from p2p_labeldp.data.user_tables.columns.replacements import with_replacements
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.files.records import check_features
from p2p_labeldp.data.user_tables.findings import Finding, UnsettledTable, quoted, saved_notes
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at
from p2p_labeldp.data.user_tables.table_reading import TableReading
from p2p_labeldp.data.user_tables.user_table import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import Wording

_ABOUT_LABELS = ("classes", "no label", "lost class", "rare class", "class names", "disclosure")
"""Kinds of notes that are true of a round of labels only, where features are public and labels are flipped."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NumberForm:
    """How numbers are read in a protected file whose form can differ from that of the unprotected rows.

    Each cell is read alone. Most numbers show their decimal sign, as 4,78 does. One such as 4,780 is read with
    ``sign``. But if it has one of the ``doubtful`` signs, and only the other reading is near the column's range, it
    gets that reading.
    """

    sign: str
    doubtful: str = ""

    def values(self, rules: NumberColumn, cells: Cells) -> Floats:
        """Returns one number for each of ``cells.texts``, as ``NumberColumn.values`` does."""
        usual = rules.values(cells, self.sign)
        other = rules.values(cells, "," if self.sign == "." else ".")
        doubted = np.array([any(sign in text for sign in self.doubtful) for text in cells.texts], dtype=np.bool_)
        better = (usual == UNKNOWN) | (doubted & rules.outside(usual) & np.isfinite(other) & ~rules.outside(other))
        return np.where(better, other, usual)


def examined(
    rows: Rows, *, label: str, choices: Choices, recoded: Collection[str] = (), are_held_out: bool = False
) -> UserTable:
    """Reads unprotected rows as a table. Its ``reading`` also has the user's ``--read`` for texts that they lack.

    In the ``recoded`` columns, the texts of ``--read`` are replaced only in the protected rows. If the rows
    ``are_held_out``, people who repeat in them do so in the protected rows too, so that question stays.

    Raises:
        ConfigurationError: The rows are ambiguous (``UnsettledTable``), or have no column of this name.
    """
    label = checked_name(label, rows)
    choice_of_column = column_choices(choices.read, rows, absent=True)
    kept = columns_named(choices.keep, rows, "data.keep")
    numbering = [name for name in _row_numbers(rows) if name != label and name not in kept]
    for_these = {
        name: ColumnChoice(kind=one.kind) if name in recoded else one for name, one in choice_of_column.items()
    }
    known = replace(choices, read=_present(for_these, rows), leave_out=(*choices.leave_out, *numbering))
    look = look_at(rows, label=label, choices=known)
    missing = next(column.missing for column in look.columns if column.kind == "label") / len(look.rows)
    if missing > MAX_MISSING and UNLABELLED_ROWS not in choices.leave_out:
        option = Wording(
            f"add {quoted(['--leave-out', UNLABELLED_ROWS])}", python=f"name {UNLABELLED_ROWS!r} in data.leave_out"
        )
        raise ConfigurationError(
            f"column {label!r} is empty in {missing:.0%} of the rows, and protected rows without a label would count as"
            " the most frequent class; remove such rows, or " + option + ", which does not hide who has a label",
            field=FIELD,
        )
    findings = [one for one in look.findings if one.open or one.kind not in _ABOUT_LABELS]
    if are_held_out and look.table is not None:
        findings += release_questions.of_sample(look.table.dangers, look.table.kept)
    for reason in (f"{name!r}: it numbers the rows" for name in numbering):
        findings.append(Finding(text=f"left out {reason}", kind="left out", why_left_out=reason))
    if look.table is None or look.table.reading is None:
        raise UnsettledTable(findings)
    columns = tuple(
        _with_texts(one, choice_of_column.get(one.name, ColumnChoice()).texts) for one in look.table.reading.columns
    )
    reading = msgspec.structs.replace(look.table.reading, columns=columns)
    return replace(look.table, reading=reading, findings=tuple(findings), dangers=(), notes=saved_notes(findings))


def _present(choice_of_column: Mapping[str, ColumnChoice], rows: Rows) -> tuple[str, ...]:
    """Returns the ``--read`` options that apply to these rows. The ordinary reader refuses a text that no row has."""
    kinds = [f"{name}:{choice.kind}" for name, choice in choice_of_column.items() if choice.kind]
    texts = [(name, *pair) for name, choice in choice_of_column.items() for pair in choice.texts.items()]
    return (*kinds, *(f"{name}:{text}={meant}" for name, text, meant in texts if text in rows.column(name).texts))


def _row_numbers(rows: Rows) -> list[str]:
    """Finds columns that count the lines. In a sample of rows their values have gaps, and look like measurements."""
    lines = range(len(rows)) if rows.lines is None else rows.lines
    return [
        name
        for name, cells in zip(rows.names, rows.columns, strict=True)
        if all(text.isdecimal() and len(text) < 20 for text in cells.texts)
        and len({int(text) - line for text, line in zip(cells, lines, strict=True)}) == 1
    ]


def _with_texts(column: ColumnReading, texts: Mapping[str, str]) -> ColumnReading:
    further = {text: meant for text, meant in texts.items() if text not in column.texts}
    if not further:
        return column
    if isinstance(column, ManyCategoryColumn) or (isinstance(column, ListColumn) and OTHER in column.choices):
        return with_replacements(column, further)
    if not isinstance(column, NumberColumn):
        return msgspec.structs.replace(column, texts={**column.texts, **further})
    numbers = dict(column.texts)
    for text, meant in further.items():
        [value] = NumberColumn(name=column.name, decimal="").values(Cells.of([meant])).tolist()
        if value == UNKNOWN:
            raise ConfigurationError(f"{meant!r} given for column {column.name!r}; a number is needed", field=READ)
        numbers[text] = None if np.isnan(value) else value
    return msgspec.structs.replace(column, texts=numbers)


def taking_part(rows: Rows, *, label: str, choices: Choices) -> Rows:
    """Returns all protected rows, or only those with a label if the user leaves out the others."""
    if UNLABELLED_ROWS not in choices.leave_out:
        return rows
    name = check_column(label, rows, FIELD)
    choice = _label_choice(rows, name, choices)
    return rows.taken(labelled_rows(rows.column(name), classes=choices.classes, choice=choice))


def _label_choice(rows: Rows, name: str, choices: Choices) -> ColumnChoice:
    # The options are parsed without the cells, so that a protected text cannot decide where an option is split.
    return column_choices(choices.read, rows.taken(np.arange(0)), absent=True).get(name, ColumnChoice())


def features_of(rows: Rows, reading: TableReading, form: NumberForm | None = None) -> Floats:
    """Returns finite features for every row, shape (n, d). A row's features depend on no other row.

    Without ``form``, the rows are from the same file as those that gave the ``reading``.
    """
    check_features(len(rows), len(reading.features), "use fewer rows, or leave columns out")
    features: list[Floats] = []
    for rules in reading.columns:
        cells = rows.column(check_column(rules.name, rows, "data.csv"))
        if isinstance(rules, NumberColumn):
            values = rules.values(cells) if form is None else form.values(rules, cells)
            features += rules.columns(cells, np.where(np.isfinite(values), values, np.nan))
        elif isinstance(rules, ListColumn):
            features += rules.columns(cells, others=True)
        else:
            features += with_own_dates(rules, cells).columns(cells, others=True)
    return np.stack(features, axis=1)


def with_own_dates(rules: CategoryColumn, cells: Cells) -> CategoryColumn:
    """Extends the rules by dates that protected cells write in another format."""
    # Each text is read alone, because the date of another row must not settle the order of day and month.
    dates = {text: same for text in cells.texts for same in same_dates([text], rules.categories)[0].values()}
    return msgspec.structs.replace(rules, texts={**dates, **rules.texts})


def labels_of(rows: Rows, reading: TableReading, *, choices: Choices, otherwise: int) -> npt.NDArray[np.uint8]:
    """Returns the index of each row's class, shape (n,). A row without one of the classes gets ``otherwise``."""
    places = label_places(rows, reading, choices=choices)
    cells = rows.column(check_column(reading.label, rows, FIELD))
    return np.where(places < 0, otherwise, places).astype(np.uint8)[cells.codes]


def label_places(rows: Rows, reading: TableReading, *, choices: Choices) -> npt.NDArray[np.int64]:
    """Returns the index of the class of each distinct text of the label column, or -1 if it is none of the classes."""
    name = check_column(reading.label, rows, FIELD)
    choice = _label_choice(rows, name, choices)
    meant = {normalised(text): label for text, label in choice.texts.items()}
    texts = [meant.get(normalised(text), text) for text in rows.column(name).texts]
    return np.array(places_among(texts, reading.classes), dtype=np.int64)
