"""Reads the columns that a study asks for from a table. Error messages never contain a label."""

from __future__ import annotations

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.labels import Example
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.sites.study import Study

FIELD = "data.csv"  # as in the errors of the table's reader


def reading_of(study: Study, *, fill_gaps: bool) -> TableReading:
    """Returns the rules for reading the study's columns from a table.

    An empty cell gets the feature's ``missing`` value. If the feature has no such value, the cell becomes NaN, or with
    ``fill_gaps`` the middle of the feature's range.
    """
    columns = []
    for name, feature in study.features.items():
        gap = sum(feature.range) / 2 if fill_gaps else math.nan
        columns.append(NumberColumn(name=name, median=gap if feature.missing is None else feature.missing))
    return TableReading(label=study.label, classes=study.classes, columns=tuple(columns))


def features_of(rows: Rows, study: Study, decimal: str | None = None) -> npt.NDArray[np.float64]:
    """Returns the study's feature columns from a table, as an array of shape (rows, features).

    Raises:
        ConfigurationError: A column is missing, or a cell has no number in the range of its feature.
    """
    found = reading_of(study, fill_gaps=False).apply(rows, decimal=decimal)
    if found.problems:
        raise ConfigurationError(f"{found.problems[0]}; correct the cell", field=FIELD)
    for (name, feature), column in zip(study.features.items(), found.features.T, strict=True):
        low, high = feature.range
        for row in np.flatnonzero(~((low <= column) & (column <= high))):
            given = "empty" if math.isnan(column[row]) else f"{column[row]:g}"
            needed = f"{low:g} to {high:g} {feature.unit}".rstrip()
            raise ConfigurationError(
                f"{rows.place(int(row))}: {name!r} is {given}; the study needs {needed}", field=FIELD
            )
    return found.features


def examples_of(rows: Rows, study: Study, decimal: str | None = None) -> list[Example]:
    """Returns one example for each row, or raises ``ConfigurationError``."""
    if not 1 <= len(rows) <= study.max_rows:
        raise ConfigurationError(f"{len(rows)} rows given; the invitation allows 1 to {study.max_rows}", field=FIELD)
    if study.label not in rows.names:
        raise ConfigurationError(
            f"the table has no column {study.label!r}; give the label column this name", field=FIELD
        )
    classes = {name.casefold(): index for index, name in enumerate(study.classes)}
    examples = []
    for row, features in enumerate(features_of(rows, study, decimal).tolist()):
        label = classes.get(rows.column(study.label)[row].casefold())
        if label is None:
            raise ConfigurationError(
                f"{rows.place(row)}: {study.label!r} must be one of {', '.join(study.classes)}", field=FIELD
            )
        examples.append(Example(features=tuple(features), label=label))
    return examples
