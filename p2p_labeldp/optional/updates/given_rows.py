"""Like ``table_split``, for rows that a program gives as an array or a data frame.

A *reading* is the fitted encoding of a table: its column types, ranges, medians and classes.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from p2p_labeldp.data.user_tables import Choices, TableReading, divided_rows, protected_rows, vector_advice
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.choices import UNLABELLED_ROWS
from p2p_labeldp.data.user_tables.columns import label_column
from p2p_labeldp.data.user_tables.columns.column_readings import Floats, NumberColumn
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.data.user_tables.disclosure import danger_wording, gate, public_column, release_questions
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import rows_of
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import table_split
from p2p_labeldp.optional.updates.public_rows import PublicRows, Source
from p2p_labeldp.optional.updates.table_split import TableSplit

_FLOATS = (float, np.floating)  # a union would be built anew for each cell


def split(
    given: Any,
    y: Any,
    *,
    public: tuple[Any, Any] | None,
    classes: Sequence[Any] | None,
    share: float,
    seed: int | None,
    keep: tuple[str, ...] = (),
    leave_out_unlabelled: bool = False,
) -> tuple[TableSplit, list[Any]]:
    """Holds out a ``share`` of the rows, or takes the ``public`` features and labels in their place.

    Returns the rows, and the classes as the values that the caller uses for them. The last two arguments are as in
    ``user_tables.from_arrays``.

    Raises:
        ConfigurationError: The shapes do not match, or the unprotected rows are ambiguous or too few.
    """
    is_frame = hasattr(given, "columns")
    table, labels = _convert_features_and_labels(given, y, is_frame, "X")
    held_out, order = divided_rows.positions(np.arange(len(labels)), share=share, words=table_split.words_of(seed))
    source: Source = "held-out rows" if public is None else "public rows"
    if public is None:
        public_table = _select_rows(table, held_out)
        public_labels = labels[held_out]
    else:
        public_table, public_labels = _convert_features_and_labels(*public, is_frame, "public")
    names = None if classes is None else tuple(map(text_of, classes))
    choices = Choices(classes=names, decimal=".", keep=keep, leave_out=(UNLABELLED_ROWS,) * leave_out_unlabelled)
    if is_frame:
        label = unique([*table.names, "y"])[0][-1]  # a feature can be called y
        public_table = replace(public_table, categorical=table.categorical)  # declared types, and no private cell
        public_rows = _add_label_column(public_table, public_labels, label)
        private_rows = _add_label_column(table.taken(order), labels[order], label)
        divided = table_split.of_rows(public_rows, private_rows, label=label, choices=choices, source=source)
    else:
        divided = _of_arrays(public_table, public_labels, table[order], labels[order], choices, source)
    if not leave_out_unlabelled:
        lost = label_column.about_lost_class(list(map(text_of, public_labels)), name="y", classes=names)
        divided = replace(divided, findings=(*lost, *divided.findings))
    class_values = map(_without_type, public_labels.tolist()) if classes is None else classes
    values_by_name = {normalised(text_of(value)): value for value in class_values}
    return divided, [values_by_name[normalised(name)] for name in divided.public.reading.classes]


def text_of(value: object) -> str:
    """Returns the text of a cell or a class. It does not show the type of the column, which other cells decide."""
    text = cell_text(_without_type(value))
    return text.capitalize() if text.lower() in ("true", "false") else text


def _without_type(value: Any) -> Any:
    """Returns a whole float as an integer. In pandas, one missing value turns all integers of a column into floats."""
    is_whole = isinstance(value, _FLOATS) and float(value).is_integer() and abs(float(value)) < 1e15
    return int(value) if is_whole else value


def _convert_features_and_labels(features: Any, y: Any, is_frame: bool, field: str) -> tuple[Any, Any]:
    """Returns features as ``Rows`` or as numbers, and labels as objects, so that no label changes another's type."""
    if is_frame and not hasattr(features, "columns"):
        raise ConfigurationError("a data frame is needed, because X is one", field=field)
    table = rows_of(features, text_of) if is_frame else numbers(features, field)
    labels = np.asarray(y, dtype=object).ravel()
    if (is_frame and not len(features.columns)) or len(table) != len(labels):
        raise ConfigurationError(
            f"{len(features)} rows and {len(labels)} labels given; each row needs a label", field=field
        )
    return table, labels


def _select_rows(table: Any, rows: Any) -> Any:
    if isinstance(table, Rows):
        return replace(divided_rows.isolate_rows(table, rows), lines=(rows + 1).tolist())
    return table[rows]


def _add_label_column(rows: Rows, labels: Any, name: str) -> Rows:
    return replace(rows, names=[*rows.names, name], columns=[*rows.columns, Cells.of(map(text_of, labels))])


def _of_arrays(
    known: Floats, known_labels: Any, features: Floats, labels: Any, choices: Choices, source: Source
) -> TableSplit:
    with table_split.naming(source, len(known)):
        indices, space, _ = label_column.labels(list(map(text_of, known_labels)), name="y", classes=choices.classes)
    public = PublicRows.of_arrays(known[indices >= 0], indices[indices >= 0], classes=space.classes, source=source)
    rows = Rows(names=["y"], columns=[Cells.of(map(text_of, labels))], separator="", notes=[], lines=range(len(labels)))
    rows = protected_rows.taking_part(rows, label="y", choices=choices)
    warnings = table_split.about_unlabelled(int((indices < 0).sum()), public, choices)
    return TableSplit(
        public=public,
        features=filled(features[rows.lines], public.reading),
        labels=protected_rows.labels_of(rows, public.reading, choices=choices, otherwise=public.commonest),
        findings=_findings_on(public, keep=choices.keep),
        left_out=tuple(warnings),
    )


def _findings_on(public: PublicRows, *, keep: tuple[str, ...]) -> tuple[Finding, ...]:
    """Looks for codes such as 999, and in held-out rows also for several rows of one person."""
    features, names = np.array(public.features), public.reading.features
    kept = release_questions.kept_names(keep, names)
    labels = np.array(public.labels) if public.source == "held-out rows" else None
    dangers = gate.examine(gate.Publication(columns=public_column.of_array(features, names), labels=labels))
    findings = danger_wording.about((one for one in dangers if one.kind is gate.DangerKind.FAR_CODE), kept)
    findings += release_questions.of_sample(dangers, kept)
    return tuple(findings)


def numbers(given: Any, field: str) -> Floats:
    """Returns ``X`` as an array of shape (n, d), or raises ``ConfigurationError`` about the argument ``field``."""
    if hasattr(given, "toarray"):
        raise ConfigurationError(vector_advice.about_sparse(given), field=field)
    try:
        table = np.asarray(given, dtype=np.float64)
    except TypeError, ValueError, OverflowError:
        problem = vector_advice.about_form(given) or "numbers are needed; give a data frame if some columns have text"
        raise ConfigurationError(problem, field=field) from None  # the cause would quote the cell
    if table.ndim != 2 or not table.shape[1]:
        raise ConfigurationError(f"shape {table.shape} given; (rows, features) is needed", field=field)
    return table


def is_of_array(reading: TableReading) -> bool:
    """Returns whether a reading was made for an array, whose columns have no names of their own."""
    return all(isinstance(one, NumberColumn) and one.range is None for one in reading.columns)


def filled(features: Floats, reading: TableReading) -> Floats:
    """Returns the features of an array, with the public median in place of each NaN or extremely large value."""
    if not is_of_array(reading):
        raise ConfigurationError("an array given, but the model was trained on named columns; give a frame", field="X")
    if features.shape[1] != len(reading.columns):
        raise ConfigurationError(f"{features.shape[1]} features given; {len(reading.columns)} are needed", field="X")
    medians = [one.median for one in reading.columns if isinstance(one, NumberColumn)]
    return np.where(np.abs(features) < MAX_NUMBER, features, medians)
