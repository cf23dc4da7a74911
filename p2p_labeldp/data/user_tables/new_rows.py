"""Examines a table whose reading is settled: new rows for a model, or the rows of a site for a study.

Decimal signs and numbers are examined by the same functions as in a training table.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.column_readings import MAX_NAMED, UNKNOWN, Floats, NewRows, NumberColumn, TableReading
from p2p_labeldp.data.user_tables.decimal_signs import decimal_signs
from p2p_labeldp.data.user_tables.decisions import Column
from p2p_labeldp.data.user_tables.findings import FIELD, UnsettledTable, without_options
from p2p_labeldp.data.user_tables.number_columns import known_numbers
from p2p_labeldp.data.user_tables.number_formats import number
from p2p_labeldp.data.user_tables.records import check_features
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError


def examine(rows: Rows, reading: TableReading, *, decimal: str | None) -> NewRows:
    """Converts rows to features by a saved reading; see ``TableReading.apply``."""
    names = {column.name: rows.find(column.name) or "" for column in reading.columns}
    if absent := [name for name, found in names.items() if name and not found]:
        raise ConfigurationError(
            f"the table has no column {', '.join(map(repr, absent[:10]))}{', ...' if len(absent) > 10 else ''}; the"
            f" model needs {'it' if len(absent) == 1 else 'them'}",
            field=FIELD,
        )
    check_features(len(rows), len(reading.features), "split the table")
    numbers = {names[column.name]: column for column in reading.columns if isinstance(column, NumberColumn)}
    decimals, findings = decimal_signs(
        {name: rows.column(name) for name in numbers},
        given=decimal,
        separator=rows.separator,
        expected=lambda name: _expected_sign(numbers[name], rows.column(name)),
    )
    features: list[Floats] = []
    known = np.ones(len(rows), dtype=np.bool_)
    problems: list[str] = []
    for rules in reading.columns:
        name = names[rules.name]
        cells = rows.column(name)
        if isinstance(rules, NumberColumn):
            column = Column(name, cells, rows, decimal=decimals[name], choice=ColumnChoice(), keep=True)
            values, more = known_numbers(column, rules)
            findings += [replace(finding, text=without_options(finding.text), answer=()) for finding in more]
        else:
            values = rules.columns(cells)
        unknown = values[0] == UNKNOWN
        for code in np.unique(cells.codes[unknown])[:MAX_NAMED].tolist():
            why = _why(cells.texts[code], rules.unit if isinstance(rules, NumberColumn) else None, name in numbers)
            problems.append(f"{rules.name} {why}: {rows.places(cells.codes == code)}")
        known &= ~unknown
        features += values
    if any(finding.open for finding in findings):
        raise UnsettledTable(findings)
    matrix = np.stack(features, axis=1)[known]
    return NewRows(features=matrix, kept=np.flatnonzero(known), problems=tuple(problems), findings=tuple(findings))


def _expected_sign(rules: NumberColumn, cells: Cells) -> str:
    """Returns the only decimal sign that puts the cells into the known range, or else a sign that the training had.

    A point does not count as such a sign, because it is the default. Without a range it is all that is known.
    """
    fitting = [sign for sign in ".," if not rules.outside(rules.values(cells, sign)).any()]
    if len(fitting) == 1:
        return fitting[0]
    return rules.decimal if rules.decimal == "," or rules.range is None else ""


def _why(text: str, unit: str | None, numeric: bool) -> str:
    """Says why a text cannot be converted."""
    if not numeric:
        return f"{text[:40]!r} was not in the training table" if text else "is empty"
    form = number(text, "")
    return f"{text[:40]!r} " + (f"is in {form.unit}, not in {unit}" if form and form.unit and unit else "is no number")
