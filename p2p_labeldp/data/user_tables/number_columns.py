"""Reads numeric columns, including cells with units, limits such as <0.3, and codes for missing values."""

from __future__ import annotations

import datetime
import re

import msgspec
import numpy as np

from p2p_labeldp.data.user_tables.category_columns import category_column
from p2p_labeldp.data.user_tables.choices import READ
from p2p_labeldp.data.user_tables.column_readings import UNKNOWN, Floats, NumberColumn
from p2p_labeldp.data.user_tables.decisions import Column, Decision
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.data.user_tables.identifier_columns import is_identifier, may_be_identifier
from p2p_labeldp.data.user_tables.missing_codes import missing_codes
from p2p_labeldp.data.user_tables.number_formats import Number, number
from p2p_labeldp.errors import ConfigurationError

_CODE = re.compile(r"^(\d+[eE]\d+|0\d\d+)$", re.MULTILINE)
"""Names that look like numbers: room 1E2, product 0100. Programs write a number's exponent with a sign."""
MAX_CODES = 20  # different texts, up to which codes are categories
DATES = (36_526, 54_789)  # 2000 to 2049, as spreadsheets count days
MAX_DAYS = 4_400  # twelve years: incomes and postal codes of this size usually differ by more
SAME_UNIT = {"eur": "€", "usd": "$", "gbp": "£", "jpy": "¥", "inr": "₹", "μg": "µg"}


def number_column(column: Column) -> Decision | None:
    """Reads a column as numbers, or returns None if it holds something else."""
    reading = NumberColumn(name=column.name, decimal=column.decimal, texts=_replacements(column))
    values = reading.values(column.cells)
    unusual = _unusual(column, values)
    if column.choice.kind != "number" and not _is_numeric(column, unusual):
        return None
    words = [code for code, form in unusual.items() if form is None]
    if words:
        return _question(column, words)
    if column.choice.kind != "number" and column.cells.typed is None:
        decision = _codes(column)
        if decision is not None:
            return decision
    units = _units(column, unusual)
    if any(finding.open for finding in units):
        return Decision(summary=column.summary("left out", why="it has several units"), findings=units)
    return _numbers(column, reading, values, [*units, *_limits(column, unusual)])


def _numbers(column: Column, reading: NumberColumn, values: Floats, findings: list[Finding]) -> Decision:
    """Converts a numeric column to a feature, or leaves it out if it is an identifier."""
    name = column.name
    known = ~np.isnan(values)
    distinct = values[known]
    absent = int(column.counts[~known].sum()) - column.missing  # words that mean a missing value
    if not len(distinct):
        return column.left_out("it is empty")
    rows = len(column.cells)
    if not column.keep:
        if is_identifier(name, distinct, rows=rows):
            return column.left_out("an identifier", hint=f" ({quoted(['--keep', name])} if it is not one)")
        if len(distinct) == rows - column.missing and may_be_identifier(distinct):
            findings.append(
                column.note(
                    f"{name!r} has a different whole number in every row, like an identifier: features are public; "
                    f"{quoted(['--leave-out', name])} takes it out, {quoted(['--keep', name])} if it is a measurement"
                )
            )
    gaps = column.missing + absent
    if gaps:
        findings.append(
            column.note(f"{name!r}: {gaps} gap{'s' if gaps > 1 else ''} filled with the median, and marked in a column")
        )
    findings += [*_missing_codes(column, values), *_dates(column, distinct)]
    by_row = values[column.cells.codes]
    median = float(np.median(by_row[~np.isnan(by_row)] if gaps else by_row)) + 0.0  # rows can have both -0 and 0
    reading = msgspec.structs.replace(reading, median=median, marked=gaps > 0)
    extremes = float(distinct.min()) + 0.0, float(distinct.max()) + 0.0
    return Decision(
        summary=column.summary("number", extremes=extremes, missing=absent),
        reading=reading,
        features=reading.columns(column.cells, values),
        findings=findings,
    )


def _replacements(column: Column) -> dict[str, float | None]:
    """Returns the user's ``--read`` replacements for this column as numbers. None means a missing value."""
    found: dict[str, float | None] = {}
    for text, meant in column.choice.texts.items():
        value = number(meant, column.decimal or ".") if meant else None
        if meant and value is None and column.choice.kind == "number":
            raise ConfigurationError(f"{column.name}:{text}={meant} given; {meant!r} is not a number", field=READ)
        if value is not None or not meant:
            found[text] = None if value is None else value.value
    return found


def _unusual(column: Column, values: Floats) -> dict[int, Number | None]:
    """Finds the texts that are not plain numbers. Maps the index of each to its parsed form, or to None for a word."""
    found: dict[int, Number | None] = {}
    if column.cells.plain and not (values == UNKNOWN).any():
        return found
    for code in np.flatnonzero(column.present).tolist():
        text = column.cells.texts[code]
        if values[code] == UNKNOWN:
            found[code] = None
        elif not text.replace(".", "", 1).isdecimal() and text not in column.choice.texts:
            form = number(text, column.decimal)
            if form is not None and (form.limit or form.unit):
                found[code] = form
    return found


def _is_numeric(column: Column, unusual: dict[int, Number | None]) -> bool:
    """Whether a column holds numbers: at least half of its rows have plain ones, or all have a unit or currency."""
    rows = len(column.cells) - column.missing
    odd = int(column.counts[list(unusual)].sum()) if unusual else 0
    return 2 * odd <= rows or all(form is not None and form.unit for form in unusual.values())


def _question(column: Column, words: list[int]) -> Decision:
    """Leaves out a numeric column that also contains words, with a question to the user."""
    name, text = column.name, column.cells.texts[words[0]]
    more = "" if len(words) == 1 else f" and {len(words) - 1} other text{'s' * (len(words) > 2)}"
    kinds = int(column.present.sum())
    categories = f", {column.say_read('category')}" if kinds <= MAX_CODES else ""
    texts = sorted(column.cells.texts[code] for code in words[:MAX_CODES])
    answers = [argument for word in texts for argument in column.read_as(f"{word}=")]
    finding = column.note(
        f"column {name!r} holds numbers, but {text[:40]!r} in {column.place(words[0])}{more}; put a number or nothing"
        f" there, {column.say_read(f'{text}=')} if it is missing{categories}, or {quoted(['--leave-out', name])}",
        *(answers if len(words) <= MAX_CODES else ("--leave-out", name)),
        open=True,
        saved="its numbers are mixed with texts",
    )
    return Decision(summary=column.summary("left out", why="it mixes numbers with texts"), findings=[finding])


def _codes(column: Column) -> Decision | None:
    """Reads a column of codes that look like numbers (1E2, 0100) as categories. Returns None for a numeric column.

    With more than ``MAX_CODES`` distinct texts, codes like 0100 count as numeric, and codes like 1E2 are left out.
    """
    texts = column.cells.texts
    found = _CODE.findall("\n".join(texts))
    if not found:
        return None
    if int(column.present.sum()) <= MAX_CODES:
        decision = category_column(column)
        hint = f"{column.say_read('number')} reads numbers"
        text = f"{column.name!r}: {found[0]!r} is read as a name; {hint}"
        decision.findings.append(column.note(text, saved=f"its codes are read as names; {hint}"))
        return decision
    if any(code[0] != "0" for code in found):
        return column.left_out(
            "codes with an E between digits", hint=f" ({column.say_read('number')} if it is a number)"
        )
    return None


def _units(column: Column, unusual: dict[int, Number | None]) -> list[Finding]:
    first: dict[str, int] = {}
    for code, form in unusual.items():
        if form is not None and form.unit:
            first.setdefault(SAME_UNIT.get(form.unit.casefold(), form.unit.casefold()), code)
    if not first:
        return []
    one, *others = first.values()
    text = column.cells.texts[one]
    if not others:
        form = unusual[one]
        assert form is not None
        saved = "its numbers are read without their unit"
        return [column.note(f"{column.name!r}: {text!r} is read as {form.value:.15g}", saved=saved)]
    other = others[0]
    return [
        column.note(
            f"column {column.name!r} has several units: {text!r} in {column.place(one)} and"
            f" {column.cells.texts[other]!r} in {column.place(other)}; convert them to one,"
            f" or {quoted(['--leave-out', column.name])}",
            *("--leave-out", column.name),
            open=True,
            saved="it has several units",
        )
    ]


def _limits(column: Column, unusual: dict[int, Number | None]) -> list[Finding]:
    codes = [code for code, form in unusual.items() if form is not None and form.limit]
    if not codes:
        return []
    form, text = unusual[codes[0]], column.cells.texts[codes[0]]
    assert form is not None
    more = "" if len(codes) == 1 else f", and {len(codes) - 1} other text{'s' * (len(codes) > 2)} alike"
    return [
        column.note(
            f"{column.name!r}: {text!r} in {column.how_often([codes[0]])} is read as {form.value:.15g}{more};"
            f" {column.say_read(f'{text}=')} reads it as missing",
            saved=f"a limit or estimate is read as its number in {column.how_often(codes)}",
        )
    ]


def _dates(column: Column, values: Floats) -> list[Finding]:
    """Returns a note if the values look like spreadsheet dates, which count days from the end of 1899."""
    first, last = float(values.min()), float(values.max())
    if not (DATES[0] <= first < last <= DATES[1] and last - first <= MAX_DAYS and (values % 1 == 0).all()):
        return []
    days = [datetime.date(1899, 12, 30) + datetime.timedelta(days=day) for day in (first, last)]
    return [
        column.note(
            f"{column.name!r}: {first:.0f} to {last:.0f} can be dates of a spreadsheet, {days[0]} to {days[1]}; they"
            f" are read as a number of days, and {quoted(['--leave-out', column.name])} removes them"
        )
    ]


def _missing_codes(column: Column, values: Floats) -> list[Finding]:
    """Returns a note for each value, such as 999, that may be a code for a missing value."""
    numbers = missing_codes(values[~np.isnan(values)])
    if not numbers:
        return []
    suspects = [
        code
        for code in np.flatnonzero(~np.isnan(values)).tolist()
        if column.cells.texts[code] not in column.choice.texts
    ]
    findings = []
    for value in numbers:
        codes = [code for code in suspects if values[code] == value]
        if not codes:
            continue
        others = values[[code for code in suspects if values[code] not in numbers]]
        text = min(column.cells.texts[code] for code in codes)
        findings.append(
            column.note(
                f"{column.name!r}: {text} in {column.how_often(codes)}, all others are {others.min():.15g} to"
                f" {others.max():.15g}; a code for missing? Then {column.say_read(f'{text}=')}",
                *column.read_as(f"{text}="),
            )
        )
    return findings
