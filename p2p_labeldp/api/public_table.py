"""Reads the table of public features that ``open_round`` is given, and describes its columns for the peers.

A frame with strings or missing values is read like the file of the command ``learner``. A table of numbers is used as
it is, because its peers can give lists, which rely on the number and the order of its columns.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from msgspec.structs import replace

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import Choices, TableReading, second_header, unused_readings, vector_advice
from p2p_labeldp.data.user_tables.choices import READ, SECOND_HEADER
from p2p_labeldp.data.user_tables.columns.column_readings import Floats, NumberColumn
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.findings import FIELD, Finding, left_out_warnings
from p2p_labeldp.data.user_tables.own_row import real_names
from p2p_labeldp.data.user_tables.table import Look, look_at, rows_of
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network import own_features

_FIELD = "features"
_NO_ROWS = f"the table has no rows; give the peers' rows or similar ones, or {public_round.NO_ROWS_REMEDY}"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class PublicTable:
    """A table as the learner uses it.

    Args:
        rows: The features, shape (n, d).
        reading: The classes, and how a peer's values become features.
        warnings: Sentences about columns that are left out.
        questions: The findings that stop a new round, such as columns with labels or personal cells.
    """

    rows: Floats
    reading: TableReading
    warnings: Sequence[str] = ()
    questions: Sequence[Finding] = ()


def read(features: Any, label_space: LabelSpace, *, keep: tuple[str, ...] = ()) -> PublicTable:
    """Reads a frame, an array or a list of rows. ``keep`` is as in ``Choices``. Raises ``ConfigurationError``."""
    is_frame = hasattr(features, "columns")
    try:
        rows = np.asarray(features, dtype=np.float64)
    except (TypeError, ValueError) as exc:
        if is_frame:
            return _of_frame(features, label_space, keep)
        problem = f"not all features are numbers: {exc}; give a data frame if some columns have text"
        raise ConfigurationError(vector_advice.about_form(features) or problem, field=_FIELD) from exc
    if is_frame and not len(rows):
        raise ConfigurationError(_NO_ROWS, field=_FIELD)
    if rows.ndim != 2 or not rows.size:
        raise ConfigurationError(f"shape {rows.shape} given; (n, d) is needed", field=_FIELD)
    if np.isinf(rows).any():
        raise ConfigurationError("a value is infinite; give a finite number, or NaN if it is unknown", field=_FIELD)
    if is_frame and real_names(features.columns) and np.isnan(rows).any():
        return _of_frame(features, label_space, keep)
    warnings = _about_kept_numbers(features, keep) if is_frame and keep else []
    return _of_numbers(features, rows, label_space, warnings, keep)


def _about_kept_numbers(frame: Any, keep: tuple[str, ...]) -> list[str]:
    """A frame without texts is used as it is, even where its type is that of categories."""
    texts = rows_of(frame)
    names = dict.fromkeys(filter(None, map(texts.find, keep)))
    advice = "for codes, put a letter before each"
    return [
        f"{name!r} is kept as one number, and not as categories; {advice}"
        for name in names
        if unused_readings.can_be_codes(texts.column(name))
    ]


def _of_frame(frame: Any, label_space: LabelSpace, keep: tuple[str, ...]) -> PublicTable:
    if not len(frame):
        raise ConfigurationError(_NO_ROWS, field=_FIELD)
    choices = Choices(decimal=".", keep=(SECOND_HEADER, *keep))
    texts = rows_of(frame)
    with renaming_field({FIELD: _FIELD, READ: _FIELD}):
        inspection = look_at(texts, label=None, choices=choices)
        rows, reading = public_round.extract_features(inspection, choices, classes=label_space.classes)
    unused_readings.warn(choices, texts, inspection.columns, inspection.findings)
    about_header = second_header.warnings_among(second_header.about_frame(texts))
    return PublicTable(
        rows=rows,
        reading=reading,
        warnings=[*about_header, *left_out_warnings(inspection.findings)],
        questions=_questions(reading, rows, keep, inspection),
    )


def _of_numbers(
    features: Any, rows: Floats, label_space: LabelSpace, warnings: Sequence[str], keep: tuple[str, ...]
) -> PublicTable:
    """Keeps every column in its place. So a missing value in an array gets the median, but no feature that marks it."""
    names = [str(name) for name in getattr(features, "columns", ())]
    plain = public_round.numbers(names or rows.shape[1], label_space)
    types = [str(kind).lower() for kind in features.dtypes] if names and hasattr(features, "dtypes") else []
    truth_columns = {place for place, kind in enumerate(types) if kind.startswith("bool")}
    columns = tuple(
        _number_column(name, rows[:, place], has_truth_values=place in truth_columns)
        for place, name in enumerate(plain.features)
    )
    fits_a_message = bool(own_features.encode_description(columns))  # otherwise the names alone may still fit
    reading = replace(plain, columns=columns) if fits_a_message else plain
    return PublicTable(
        rows=np.where(np.isnan(rows), [column.median for column in columns], rows),
        reading=reading,
        warnings=warnings,
        questions=_questions(reading, rows, keep),
    )


def _questions(reading: TableReading, rows: Floats, keep: Sequence[str], read: Look | None = None) -> list[Finding]:
    findings = release_questions.of_public_table(reading, rows, keep=keep, rows=read.rows if read else None)
    findings = [*(read.findings if read else ()), *findings]
    return [finding for finding in findings if finding.stops_release]


def _number_column(name: str, values: Floats, *, has_truth_values: bool) -> NumberColumn:
    known = values[~np.isnan(values)] + 0.0  # turns -0 into 0, so that the order of the rows does not show
    if not len(known):
        raise ConfigurationError(f"column {name!r} has no value; fill it in, or remove it", field=_FIELD)
    return NumberColumn(
        name=name,
        texts={"False": 0.0, "True": 1.0} if has_truth_values else {},
        median=float(np.median(known)),
        usual=(float(known.min()), float(known.max())),
    )
