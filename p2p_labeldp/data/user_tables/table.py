"""Reads a user's whole table: features, labels and notes."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables import kept_reading, second_header, unused_readings, vector_advice
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.choices import (
    READ,
    SECOND_HEADER,
    UNLABELLED_ROWS,
    Choices,
    ColumnChoice,
    chosen_rows,
    column_choices,
    kept_by_name,
)
from p2p_labeldp.data.user_tables.columns import feature_columns, group_column, label_column, label_questions
from p2p_labeldp.data.user_tables.columns.category_columns import FREE_TEXT
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.data.user_tables.disclosure import (
    danger_wording,
    gate,
    public_column,
    release_questions,
    table_publication,
)
from p2p_labeldp.data.user_tables.disclosure.gate import DangerKind, Publication
from p2p_labeldp.data.user_tables.files import table_files
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import (
    FIELD,
    ColumnSummary,
    Finding,
    saved_notes,
    table_error,
)
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table_reading import TableReading
from p2p_labeldp.data.user_tables.user_table import UserTable
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.user_io.wording import counted

MIN_ROWS = 10
"""Minimum number of rows with a label. Fewer are not enough to form a cluster and to test a model."""
_CATEGORICAL = ("categor", "enum")  # types of columns in pandas and polars
_LAYOUT = "remarks on the form of the file, such as titles or totals that were left out, are on the screen only"
_LOGGED_LAYOUT = "there are remarks on the form of the file, such as titles or totals that are left out"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Look:
    """Result of examining a table: how each column is read, with notes and open questions.

    Args:
        rows: The table as its file holds it, without the hidden rows unless the user keeps them.
        label: Name of the label column; None if it is not chosen yet.
        columns: How each column is read, in the order of the file.
        findings: Notes and questions for the user.
        table: The table, if no question is open and a label is chosen.
        all_rows: The table with its hidden rows; None means ``rows``.
        labelled: Mask of the ``rows`` that have a label, and so are in ``table``.
    """

    rows: Rows
    label: str | None
    columns: tuple[ColumnSummary, ...]
    findings: tuple[Finding, ...]
    table: UserTable | None = None
    all_rows: Rows | None = None
    labelled: npt.NDArray[np.bool_] | None = None

    @property
    def questions(self) -> tuple[Finding, ...]:
        """The open questions, which the user must answer before a run."""
        return tuple(finding for finding in self.findings if finding.open)

    def again(self, choices: Choices) -> Look:
        """Examines the same table with other options. The file is not read again."""
        return look_at(self.all_rows or self.rows, label=self.label, choices=choices)


def load(path: str | Path, *, label: str, choices: Choices | None = None) -> UserTable:
    """Reads a table from a file and converts it to features and labels.

    Args:
        path: The file, of any kind that ``table_files`` reads.
        label: Name of the column whose values are protected.
        choices: The user's options for reading it.

    Raises:
        UnsettledTable: The table is ambiguous. The error lists all questions to the user.
        ConfigurationError: The file cannot be read, or a named column does not exist.
    """
    return _require_settled_table(look(path, label=label, choices=choices))


def _require_settled_table(examination: Look) -> UserTable:
    if examination.table is None:
        raise release_questions.error_for(examination.findings)
    return examination.table


def look(path: str | Path, *, label: str | None = None, choices: Choices | None = None) -> Look:
    """Examines a table file and reports how each column is read. Ambiguities become questions, not errors.

    The arguments and the other errors are those of ``load``. ``label`` is None if it is not chosen yet.
    """
    options = choices or Choices()
    result = look_at(table_files.read(path, choices=options, label=label), label=label, choices=options)
    unused_readings.warn(options, result.rows, result.columns, result.findings, result.table)
    return result


def look_at(rows: Rows, *, label: str | None, choices: Choices) -> Look:
    """Examines a table that is already in memory; see ``look``."""
    chosen, hidden = chosen_rows(rows, choices)
    chosen, about_header = _people_among(chosen, choices, has_label=label is not None)
    if label is None and SECOND_HEADER not in choices.keep:
        about_header += second_header.about_frame(chosen)
    if len(chosen) == 1:
        raise table_error(f"the table has 1 row; {MIN_ROWS} or more are needed")
    notes = [*about_layout(rows, has_label=label is not None), *hidden, *about_header]
    if label is None:
        features = feature_columns.examine(chosen, label="", choices=choices)
        dangers = gate.examine(table_publication.of(chosen, features, None))
        findings = (*notes, *danger_wording.beside_offers(features.findings, dangers))
        return Look(rows=chosen, label=None, columns=tuple(features.summaries), findings=findings, all_rows=rows)
    label = label_column.checked_name(label, rows)
    return replace(_examine(chosen, chosen.column(label), label=label, choices=choices, notes=notes), all_rows=rows)


def about_layout(rows: Rows, *, has_label: bool) -> list[Finding]:
    """Returns the notes on the form of the file. A line that they name and quote can be a person's, with a label."""
    logged = _LOGGED_LAYOUT if has_label else ""
    return [Finding(text=note, saved=_LAYOUT, logged=logged, kind="layout") for note in rows.notes]


def _people_among(rows: Rows, choices: Choices, *, has_label: bool) -> tuple[Rows, list[Finding]]:
    """Returns the rows without further lines of the header, or those with which a resumed round began."""
    kept = kept_reading.current()
    if kept is not None and (people := kept.rows_of(rows, choices)) is not None:
        return people, []
    return second_header.without_second_header(rows, choices, has_label=has_label)


def _examine(
    rows: Rows,
    cells: Cells,
    *,
    label: str,
    choices: Choices,
    notes: Sequence[Finding] = (),
    removed: Rows | None = None,
) -> Look:
    """Reads the labels and the features, and adds their notes and questions to the ``notes`` on the file.

    ``removed`` has further columns of these rows, which are only searched for the codes of people.
    """
    groups = group_column.checked_name(rows, choices, label=label, removed=removed)
    options = column_choices(choices.read, rows).get(label)
    about_labels = label_column.examine(cells, name=label, classes=choices.classes, choice=options, place=rows.place)
    kept = label_column.labelled_rows(cells, classes=choices.classes, choice=options or ColumnChoice())
    taking_part = rows if len(kept) == len(rows) else rows.taken(kept)
    labelled = int((about_labels.indices >= 0).sum())
    space = about_labels.space
    if space is not None and labelled < MIN_ROWS:
        raise table_error(
            f"{counted(labelled, 'row')} with a label; {MIN_ROWS} or more are needed, and a useful "
            "model needs several hundred"
        )
    features = _features(rows, taking_part, kept, label=label, choices=group_column.for_features(choices, rows, groups))
    # Until the classes are settled, the texts of the labels stand for them, so that no answer precedes its dangers.
    labels = about_labels.indices[kept] if space is not None else cells.codes[kept]
    left_out = [] if removed is None else [removed.taken(kept)]
    dangers = gate.examine(table_publication.of(taking_part, features, labels, label=label, further=left_out))
    if any(finding.open for finding in features.findings):  # an answer can add a column that tells the rows apart
        dangers = tuple(one for one in dangers if one.kind not in (DangerKind.EQUAL_ROWS, DangerKind.COPIES))
    of_reader = [*notes, *about_labels.findings, *danger_wording.beside_offers(features.findings, dangers)]
    if UNLABELLED_ROWS not in choices.leave_out and not any(note.kind == "lost class" for note in notes):
        of_reader += label_column.about_many_gaps(about_labels.missing, len(cells), name=label)
    findings = [*of_reader, *danger_wording.about(dangers, kept_by_name(choices, rows))]
    summary = ColumnSummary(
        name=label, kind="label", categories=space.classes if space else None, missing=about_labels.missing
    )
    columns = {column.name: column for column in (*features.summaries, summary)}
    result = Look(
        rows=rows,
        label=label,
        columns=tuple(columns[name] for name in rows.names if name in columns),
        findings=tuple(findings),
    )
    if result.questions or space is None:
        return result
    reading = TableReading.of(rows, label=label, classes=space.classes, columns=features.readings)
    if label in rows.stored_texts:
        reading = reading.with_values(space.classes)
    table = UserTable(
        features=features.matrix(),
        labels=about_labels.indices[kept].astype(np.uint8),
        label_space=space,
        names=tuple(features.names),
        notes=saved_notes(findings),
        reading=reading.with_shares_of(features.columns),
        columns=result.columns,
        findings=tuple(of_reader),
        dangers=dangers,
        kept=kept_by_name(choices, rows),
    )
    if groups is not None:
        table = group_column.added_to(table, rows, groups, choices, kept)
    return replace(result, table=table, labelled=np.isin(np.arange(len(rows)), kept))


def _features(
    rows: Rows, labelled: Rows, kept: npt.NDArray[np.int64], *, label: str, choices: Choices
) -> feature_columns.Features:
    """Returns the features of the ``labelled`` rows, which have the indices ``kept`` among all ``rows``.

    A few rows without a label still count for medians and categories. Many such rows are usually of another kind, such
    as follow-up visits in which most cells are empty. They would make good columns look empty, so they are not read.
    """
    if len(kept) == len(rows):
        return feature_columns.examine(rows, label=label, choices=choices)
    if len(rows) - len(kept) <= label_column.MAX_MISSING * len(rows) and UNLABELLED_ROWS not in choices.leave_out:
        features = feature_columns.examine(rows, label=label, choices=choices)
        if not any(finding.kind == "mostly empty" for finding in features.findings):
            return replace(features, columns=[column[kept] for column in features.columns])
    return feature_columns.examine(labelled, label=label, choices=choices, part=True)


def from_arrays(
    features: npt.ArrayLike,
    labels: npt.ArrayLike,
    *,
    classes: tuple[str, ...] | None = None,
    label: str = "y",
    keep: tuple[str, ...] = (),
    leave_out_unlabelled: bool = False,
    removed: Any = None,
    groups: str | None = None,
) -> UserTable:
    """Builds a table from arrays as in scikit-learn: X of shape (n, d) and y of shape (n,).

    Args:
        features: Finite numbers, or a data frame, whose columns are read like those of a file.
        labels: Label of each row, as numbers or texts.
        classes: The classes; read from ``labels`` if not given.
        label: Name that the labels had as a column of the data frame.
        keep: As in ``Choices``. The columns of an array are called x0, x1 and so on.
        leave_out_unlabelled: Whether the caller has confirmed that rows without a label take no part.
        removed: A data frame of the columns that were left out. They still show whether a person has several rows.
        groups: The column of a data frame whose values are the clusters.

    Raises:
        ConfigurationError: The shapes do not match, a feature value is missing, or the classes are invalid.
    """
    cells = [cell_text(one) for one in np.asarray(labels, dtype=object).ravel().tolist()]
    if hasattr(features, "toarray"):
        raise ConfigurationError(vector_advice.about_sparse(features), field="X")
    rows = rows_of(features) if hasattr(features, "columns") else None
    try:
        table = np.asarray(features if rows is None else (), dtype=np.float64)
    except (TypeError, ValueError) as exc:
        problem = "numbers are needed; give a data frame if some columns have text" + FREE_TEXT
        raise ConfigurationError(vector_advice.about_form(features) or problem, field="X") from exc
    shape = table.shape if rows is None else (len(features), len(rows.names))  # type: ignore[arg-type]  # a frame
    if len(shape) != 2 or 0 in shape or shape[0] != len(cells):
        raise ConfigurationError(f"shapes {shape} and ({len(cells)},) given; (n, d) and (n,) are needed", field="X, y")
    lost = [] if leave_out_unlabelled else label_column.about_lost_class(cells, name=label, classes=classes)
    with renaming_field({FIELD: "X", READ: "X", label_questions.FIELD: "y", label_questions.CLASSES: "y"}):
        if rows is not None:
            label = unique([*rows.names, label])[0][-1]  # a feature can be called y
            labelled_table = replace(rows, names=[*rows.names, label], columns=[*rows.columns, Cells.of(cells)])
            label_column.refuse_row_as_names(labelled_table, label=label)
            leave_out = (UNLABELLED_ROWS,) if leave_out_unlabelled else ()
            choices = Choices(classes=classes, decimal=".", keep=keep, leave_out=leave_out, groups=groups)
            notes = [*second_header.about_frame(labelled_table), *lost]
            result = _examine(
                rows,
                Cells.of(cells),
                label=label,
                choices=choices,
                notes=notes,
                removed=None if removed is None else rows_of(removed),
            )
            unused_readings.warn(choices, rows, result.columns, result.findings, result.table)
            return _require_settled_table(result)
        indices, label_space, findings = label_column.settled(cells, name="y", classes=classes)
    if not (np.abs(table) < MAX_NUMBER).all():
        raise ConfigurationError("a value is missing or infinite; fill it in, or give a data frame", field="X")
    has_label = indices >= 0
    labelled = np.ascontiguousarray(table[has_label])
    names = tuple(f"x{i}" for i in range(table.shape[1]))
    kept = release_questions.kept_names(keep, names)
    findings += lost
    dangers = gate.examine(Publication(columns=public_column.of_array(labelled, names), labels=indices[has_label]))
    return UserTable(
        features=labelled,
        labels=indices[has_label].astype(np.uint8),
        label_space=label_space,
        names=names,
        notes=saved_notes([*findings, *danger_wording.about(dangers, kept)]),
        findings=tuple(findings),
        dangers=dangers,
        kept=kept,
    )


def rows_of(frame: Any, text_of: Callable[[object], str] | None = None) -> Rows:
    """Converts a data frame to a table of texts, so that it is read like a file. Each column keeps its own type.

    ``text_of`` converts a cell, by default as ``cell_text`` does.
    """
    columns = [Cells.of(map(text_of or cell_text, values)) for values in columns_of(frame)]
    names, _ = unique([str(name) for name in frame.columns])
    types = zip(names, getattr(frame, "dtypes", ()), strict=False)
    categorical = tuple(name for name, kind in types if str(kind).lower().startswith(_CATEGORICAL))
    return Rows(names=names, columns=columns, separator=";", notes=[], index=index_of(frame), categorical=categorical)


def index_of(frame: Any) -> list[object] | None:
    """Returns the index of a data frame; None if it has none, as in polars."""
    index: Any = getattr(frame, "index", None)
    return index.tolist() if hasattr(index, "tolist") else None


def columns_of(frame: Any) -> Iterator[list[Any]]:
    """Yields the values of each column of a data frame."""
    series = [one for _, one in frame.items()] if hasattr(frame, "items") else [frame[name] for name in frame.columns]
    return (one.to_list() if hasattr(one, "to_list") else list(one) for one in series)
