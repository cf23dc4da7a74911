"""Reads the columns that a study asks for from a table. Error messages never contain a label."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import Example
from p2p_labeldp.data.user_tables import Choices, TableReading, UnsettledTable, disclosure_warnings
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import chosen_rows
from p2p_labeldp.data.user_tables.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.feature_columns import Features
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.spellings import folded
from p2p_labeldp.data.user_tables.table_layout import ROW_NAMES
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.sites.study import Study

FIELD = "data.csv"  # as in the errors of the table's reader
_REMEDY = "the study asks for it, so talk to the office before you take part"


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


def read_examples(
    path: str, study: Study, choices: Choices, *, used: Callable[[list[Example]], bool] | None = None
) -> tuple[list[Example], list[str]]:
    """Reads a site's table. Returns its examples, and notes and warnings for the screen.

    Args:
        path: The file.
        study: The study.
        choices: The user's options for reading the file.
        used: Whether examples are those with which the site entered a round; None if it has entered none. Such a site
            can only finish with the same examples, so it keeps the reading that gave them.

    Raises:
        ConfigurationError: The table does not fit the study, or the user must say whether hidden rows take part.
    """
    whole = user_tables.read(path, choices=replace(choices, classes=study.classes), label=study.label)
    rows, hidden = chosen_rows(whole, choices)
    if used is not None:
        for reading, warnings in _readings(rows, path, study, choices):
            with suppress(ConfigurationError):
                if used(examples := examples_of(reading, study, choices.decimal)):
                    return examples, warnings
    if any(finding.open for finding in hidden):
        raise UnsettledTable(hidden)
    examples = examples_of(rows, study, choices.decimal)
    notes = [f"note: {text}" for text in (*rows.notes, *(finding.text for finding in hidden))]
    return examples, [*notes, *(f"warning: {text}" for text in _warnings(rows, study, examples))]


def _readings(rows: Rows, path: str, study: Study, choices: Choices) -> Iterator[tuple[Rows, list[str]]]:
    """Yields ``rows``, and then the ways in which version 0.1.0 read the file, each with its warning."""
    again = "warning: this site has entered a round, so it finishes with the table as it was read then"
    yield rows, []
    rows = user_tables.read(path, choices=choices, label=study.label)
    yield rows, [f"{again}: {'with its hidden rows' if rows.hidden_rows else 'some rows are left out'}"]
    # A separator at the end of each row moved the names. Such a site must not finish if its labels became a feature.
    names = [ROW_NAMES, *rows.names]
    if study.label in rows.names and names[rows.names.index(study.label)] not in _sent(rows, study):
        moved = replace(rows, names=names, columns=[*rows.columns, Cells.of([""] * len(rows))])
        yield moved, [f"{again}: each name has the values of the next column, which is wrong; tell the office"]


def _sent(rows: Rows, study: Study) -> list[str]:
    """Returns the study's features, as the table spells them."""
    asked = set(map(folded, study.features))
    return [name for name in rows.names if folded(name) in asked]


def _warnings(rows: Rows, study: Study, examples: list[Example]) -> list[str]:
    """Returns the warnings of ``look`` for the columns that the site sends."""
    features, labels = np.array([one.features for one in examples]), np.array([one.label for one in examples])
    sent = Features(source=_sent(rows, study), columns=list(features.T))
    return [
        *(f"{name!r} is hidden in the workbook; {_REMEDY}" for name in sent.source if name in rows.hidden_columns),
        *disclosure_warnings.warnings(rows, sent, label=study.label, remedy=_REMEDY),
        *disclosure_warnings.diagnostics(features, tuple(study.features), labels, remedy=_REMEDY),
    ]
