"""Converts the ``X`` of ``predict``, a data frame or an array, to the features of a model.

Loaded models and the results of ``simulate``, ``open_round`` and ``federate`` all read their rows here. The values
become the cells that a file would have, so that the model's ``TableReading`` treats them as the command ``predict``
does. A frame is read by the names of its columns, and an array by their order.
"""

import math
import reprlib
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables import NewRows, TableReading, unnamed_values, vector_advice
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.columns.column_readings import (
    MISSING_FOR_PANDAS,
    CategoryColumn,
    ColumnReading,
    Floats,
    ListColumn,
    NumberColumn,
    missing_texts,
)
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import FIELD, Finding
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import columns_of, index_of
from p2p_labeldp.errors import ConfigurationError, renaming_field, warn_caller

NEW_GAPS = "new gaps"
"""Kind of the finding that a column has gaps, although the model has learned from none."""
MISSING_VALUES = (NEW_GAPS, "empty column", "recoded column", unnamed_values.KIND)
UNUSUAL_VALUES = ("outside", "fractions")
_MANY_ROWS = 20  # fewer rows can all lack a value by chance


def converted(X: Any, reading: TableReading, *, decimal: str | None = None, others: bool = False) -> NewRows:
    """Returns the features of all rows of ``X``, with findings. The keywords are those of ``TableReading.apply``.

    Raises:
        ConfigurationError: A column is missing, or a row cannot be converted.
    """
    index: Sequence[object] | None = index_of(X)
    if is_read_by_name(X, reading):
        if (features := _encoded_columns(X, reading)) is not None:
            return _unchanged(features)
        names, columns = _tidy_names(X, reading), list(columns_of(X))
    else:
        array = _used_columns(array_of(X), reading)
        if _needs_no_conversion(array, reading):
            return _unchanged(array.astype(np.float64))
        columns = list(map(_with_truth_values, array.T.tolist(), reading.columns, strict=True))
        names, index = [column.name for column in reading.columns], index or range(len(array))
    rows = _rows_of(names, columns, index)
    with renaming_field({FIELD: "X"}):
        new_rows = reading.apply(rows, decimal=decimal, others=others)
    _refuse_lost_categories(rows, columns, reading)
    if new_rows.problems:
        raise ConfigurationError(f"{new_rows.problems[0]}; correct or remove these rows", field="X")
    gaps = _unexpected_gaps(rows, reading, new_rows.findings)
    recoded = _recoded_columns(rows, reading, new_rows.findings)
    return replace(new_rows, findings=(*new_rows.findings, *gaps, *recoded))


def warn_of(new_rows: NewRows, kinds: Collection[str]) -> None:
    """Warns the caller of the findings of these kinds."""
    warn_caller([finding.text for finding in new_rows.findings if finding.kind in kinds], UserWarning)


def is_read_by_name(X: Any, reading: TableReading) -> bool:
    """Returns whether ``X`` is a frame whose names count.

    They do not if the frame only numbers its columns, or if the model was trained on an array, whose columns it calls
    x0, x1 and so on.
    """
    if not hasattr(X, "columns"):
        return False
    given = [str(name) for name in X.columns]
    names = [column.name for column in reading.columns]
    if not set(names).isdisjoint(given):
        return True
    is_of_array = names == [f"x{place}" for place in range(len(names))]
    return not is_of_array and given != [str(place) for place in range(len(given))]


def array_of(X: Any) -> npt.NDArray[Any]:
    """Returns rows without names as an array. The cells of a list keep their types."""
    if hasattr(X, "toarray"):
        raise ConfigurationError(vector_advice.about_sparse(X), field="X")
    return np.asarray(X, dtype=None if hasattr(X, "shape") else object)


def columns_of_array(array: npt.NDArray[Any], reading: TableReading) -> list[str] | None:
    """Returns the columns that an array of this width has: those of the model, or all of the training table."""
    orders = ([column.name for column in reading.columns], list(reading.frame_names))
    return next((names for names in orders if array.ndim == 2 and array.shape[1] == len(names)), None)


def finite_numbers(values: Any) -> npt.NDArray[np.float64] | None:
    """Returns the values as an array of floats; None if any is a text, missing or infinite."""
    try:
        numbers = np.asarray(values, dtype=np.float64)
    except TypeError, ValueError:
        return None
    return numbers if (np.abs(numbers) < MAX_NUMBER).all() else None


def _unchanged(features: npt.NDArray[np.float64]) -> NewRows:
    return NewRows(features=features, kept=np.arange(len(features)), problems=())


def _encoded_columns(frame: Any, reading: TableReading) -> npt.NDArray[np.float64] | None:
    """Returns the features if a frame has them all, among them some that only the encoding makes."""
    columns = {str(name): name for name in frame.columns}
    derived = set(reading.features) - {column.name for column in reading.columns}
    if not derived or not columns.keys() >= set(reading.features):
        return None
    return finite_numbers(frame[[columns[name] for name in reading.features]])


def _tidy_names(frame: Any, reading: TableReading) -> list[str]:
    """Returns the names of a frame's columns, with those of the training file replaced by those of the model."""
    given = [str(name) for name in frame.columns]
    frame_names = reading.frame_names
    if not {frame_names.get(column.name) for column in reading.columns} <= set(given):
        return given
    tidy = {written: name for name, written in frame_names.items()}
    return [tidy.get(name, name) for name in given]


def _used_columns(array: npt.NDArray[Any], reading: TableReading) -> npt.NDArray[Any]:
    used = [column.name for column in reading.columns]
    names = columns_of_array(array, reading)
    if names is None:
        raise ConfigurationError(
            f"shape {array.shape} given; give a data frame with the columns {reprlib.repr(used)}, or an array of shape"
            f" (rows, {len(used)})",
            field="X",
        )
    places = {name: place for place, name in enumerate(names)}
    return array if names == used else array[:, [places[name] for name in used]]


def _needs_no_conversion(array: npt.NDArray[Any], reading: TableReading) -> bool:
    """Returns whether an array already holds the features. This spares wide embeddings the slow way through texts."""
    are_plain = all(isinstance(one, NumberColumn) and not (one.marked or one.texts) for one in reading.columns)
    return are_plain and array.dtype.kind in "biuf" and finite_numbers(array) is not None


def _with_truth_values(values: list[Any], column: ColumnReading) -> list[Any]:
    """Restores a column of True and False, which an array of numbers holds as 1 and 0."""
    if not isinstance(column, CategoryColumn) or not {"true", "false"} <= set(map(str.lower, column.categories)):
        return values
    return [bool(value) if isinstance(value, int | float) and value in (0, 1) else value for value in values]


def _rows_of(names: list[str], columns: list[list[Any]], index: Sequence[object] | None) -> Rows:
    return Rows(names=unique(names)[0], columns=list(map(_cells_of, columns)), separator=",", notes=[], index=index)


def _cells_of(values: list[Any]) -> Cells:
    """Marks the numbers as a workbook does, so that the decimal sign is detected only in strings such as "1,5"."""
    cells = Cells.of(map(cell_text, values))
    strings = {cell_text(value) for value in values if isinstance(value, str)}
    return Cells(cells.texts, cells.codes, np.array([text not in strings for text in cells.texts], dtype=np.bool_))


def _refuse_lost_categories(rows: Rows, columns: list[list[Any]], reading: TableReading) -> None:
    """Refuses a column in which pandas seems to have read a category, such as "None", as a missing value."""
    for column in reading.columns:
        if not isinstance(column, CategoryColumn):
            continue
        name = rows.find(column.name) or ""
        lost = sorted(MISSING_FOR_PANDAS.intersection(column.categories).difference(rows.column(name).texts))
        values = columns[rows.names.index(name)] if lost else ()
        if any(not isinstance(value, str) and not cell_text(value) for value in values):
            raise ConfigurationError(
                f"{column.name!r} has missing values, but not its category {lost[0]!r}, which pandas reads as missing;"
                " read the file with keep_default_na=False, or write '' for the values that are really missing",
                field="X",
            )


def _unexpected_gaps(rows: Rows, reading: TableReading, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Finds gaps in columns that had none in the training, and columns that have become empty."""
    filled = {finding.column for finding in findings if finding.kind == "gaps"}
    already_named = {finding.column for finding in findings if finding.kind == unnamed_values.KIND}
    for column in (column for column in reading.columns if column.name not in already_named):
        name = rows.find(column.name) or ""
        cells = rows.column(name)
        if isinstance(column, NumberColumn):
            if name not in filled:
                continue
            gaps = np.isnan(column.values(cells))[cells.codes]
            had_gaps = column.marked
        elif isinstance(column, ListColumn):  # an empty cell is an answer
            continue
        else:
            gaps = missing_texts(cells, {**{text: text for text in column.categories}, **column.texts})[cells.codes]
            had_gaps = column.gaps
        if gaps.any() and not had_gaps:
            text = f"a value is missing in {name!r}, which had no gaps in the training; fill it in for a sound score"
            yield Finding(text=f"{text}: {rows.places(gaps)}", column=name, kind=NEW_GAPS)
        elif gaps.all() and len(rows) >= _MANY_ROWS:
            text = f"{name!r} is missing in all {len(rows):,} rows, so the model scores them without it; fill it in"
            yield Finding(text=text, column=name, kind="empty column")


def _recoded_columns(rows: Rows, reading: TableReading, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Finds the columns in which most categories are unknown. A model of private updates expects only a few of them.

    Raises:
        ConfigurationError: A column has several values, and none is known, so they must be written in another way.
    """
    with_others = {finding.column: finding for finding in findings if finding.kind == "other category"}
    for column in reading.columns:
        if isinstance(column, CategoryColumn) and column.name in with_others and len(rows) >= _MANY_ROWS:
            cells = rows.column(rows.find(column.name) or "")
            is_given = ~missing_texts(cells)
            is_unknown = (column.places(cells) < 0) & is_given
            text = f"{with_others[column.name].text}; write them as {reprlib.repr(list(column.categories))}"
            if is_unknown.sum() == is_given.sum() > 1:
                raise ConfigurationError(f"{text}, or as missing values if they are other categories", field="X")
            if is_unknown[cells.codes].mean() > 0.5:
                yield Finding(text=text, column=column.name, kind="recoded column")


def maybe_encoded(X: Any, reading: TableReading) -> Floats | None:
    """Returns ``X`` as numbers if it has no names and the width of the encoded features; otherwise None."""
    if is_read_by_name(X, reading):
        return None
    array = array_of(X)
    return finite_numbers(array) if array.shape[1:] == (len(reading.features),) else None


def is_encoded(array: Floats, reading: TableReading) -> bool | None:
    """Returns whether an array of ``maybe_encoded`` holds encoded features. None if its values do not show this.

    Encoded features, such as ``noisy.features``, can have the same width as the columns of the training table. For
    example, a column with the codes 1 and 2 becomes one feature with the values 0 and 1, and an identifier that is left
    out can make room for a feature that marks gaps. So the values must decide: each reading gets a number of misfits,
    which is infinite if the reading is impossible.
    """
    try:
        as_table = converted(array, reading, decimal=".")
    except ConfigurationError:
        of_table = math.inf
    else:
        if np.array_equal(as_table.features, array):
            return True
        of_table = sum(finding.kind == "outside" for finding in as_table.findings) + _left_out_flags(array, reading)
    of_features = _misfits_of_features(array, reading)
    return None if of_features == of_table else of_features < of_table


def _misfits_of_features(array: Floats, reading: TableReading) -> float:
    """Counts the numbers with values far outside their range. Infinite if no mean of encoded rows is like these.

    Means count, because an explainer takes one as its background row.
    """
    ends = np.cumsum([len(column.features) for column in reading.columns])
    misfits = 0
    for column, features in zip(reading.columns, np.split(array, ends[:-1], axis=1), strict=True):
        if isinstance(column, NumberColumn):
            values, flags = features[:, 0], features[:, 1:]
            is_possible = _are_shares(flags) and np.allclose(values[(flags == 1).any(axis=1)], column.median)
            misfits += bool(column.outside(values).any())
        else:
            is_possible = _are_shares(features) and bool((features.sum(axis=1).round(9) <= 1).all())
        if not is_possible:
            return math.inf
    return misfits


def _left_out_flags(array: Floats, reading: TableReading) -> int:
    """Counts the left-out columns that would have the values 0 and 1, as no identifier and no constant column has."""
    used = {column.name for column in reading.columns}
    columns = zip(columns_of_array(array, reading) or (), array.T, strict=True)
    return sum(name not in used and len(values) > 2 and set(values.tolist()) == {0, 1} for name, values in columns)


def _are_shares(values: npt.NDArray[Any]) -> bool:
    return bool(((values >= 0) & (values <= 1)).all())
