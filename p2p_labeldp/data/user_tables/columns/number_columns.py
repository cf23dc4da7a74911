"""Reads numeric columns, including cells with units and censored values such as <0.3.

A *reading* is the fitted encoder that turns the cells of a column into features. ``number_column`` decides on a
reading, and ``known_numbers`` applies a saved one. Both give the notes of ``_notes``.
"""

import datetime
import re
from collections.abc import Sequence

import msgspec
import numpy as np

from p2p_labeldp.data.user_tables.choices import READ
from p2p_labeldp.data.user_tables.columns import missing_codes
from p2p_labeldp.data.user_tables.columns.category_columns import MOST_TEXTS, category_column
from p2p_labeldp.data.user_tables.columns.column_readings import UNKNOWN, Floats, NumberColumn
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.identifier_columns import is_identifier
from p2p_labeldp.data.user_tables.columns.number_formats import Number, number, unit_of
from p2p_labeldp.data.user_tables.columns.printed_lists import items_of
from p2p_labeldp.data.user_tables.columns.refusals import says_missing
from p2p_labeldp.data.user_tables.columns.scales import named_steps, value_labels
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import Wording, remedy
from p2p_labeldp.user_io.wording import counted

type _Forms = dict[int, Number | None]
_CODE = re.compile(r"^(\d+[eE]\d+|0\d\d+)$", re.MULTILINE)
"""Names that look like numbers: room 1E2, product 0100. Programs write a number's exponent with a sign."""
MAX_CODES = 20  # different texts, up to which such names are categories
DATES = (36_526, 54_789)  # 2000 to 2049, as spreadsheets count days
MAX_DAYS = 4_400  # twelve years: incomes and postal codes of this size usually differ by more
_COMMON = 0.3  # fraction of the rows above which a string counts as common
_TRIED_ROWS = 200  # among so many, a column in which half the values are numbers all but certainly shows one


def number_column(column: Column) -> Decision | None:
    """Reads a column as numbers, or returns None if it holds something else."""
    reading = NumberColumn(name=column.name, decimal=column.decimal, texts=_replacements(column), unit="")
    if column.choice.kind != "number" and (_has_hardly_any_number(column, reading) or _has_tuples(column)):
        return None
    reading, labelled = _with_steps(column, reading, named_steps(column, reading))
    values = reading.values(column.cells)
    unusual = _unusual(column, reading, values)
    if column.choice.kind != "number" and not _is_numeric(column, values, unusual):
        return None
    if words := [code for code, form in unusual.items() if form is None]:
        return _question(column, words)
    if column.choice.kind != "number" and column.cells.typed is None and (decision := _codes(column)):
        return decision
    return _numbers(column, reading, values, unusual, labelled)


def known_numbers(column: Column, reading: NumberColumn) -> tuple[list[Floats], list[Finding]]:
    """Converts a column by a saved reading. Returns its features, and notes and questions."""
    reading, labelled = _with_steps(column, reading, value_labels(column, reading))
    values = reading.values(column.cells, column.decimal)
    findings = [*labelled, *_notes(column, reading, values, _unusual(column, reading, values))]
    if not reading.outside(values).any():  # the known range has admitted such a code, so it is no question
        codes = missing_codes.far_codes(values[column.cells.codes], column.cells, reading.texts)
        findings += [column.note(code.evidence(column.name), kind=missing_codes.MISSING_CODE) for code in codes]
    if (gaps := np.isnan(values)).any():
        text = f"{column.name!r}: gaps are filled with {reading.median:.6g} in {column.places(gaps)}"
        findings.append(column.note(text, kind="gaps"))
    return reading.columns(column.cells, values), findings


def _numbers(column: Column, reading: NumberColumn, values: Floats, unusual: _Forms, notes: list[Finding]) -> Decision:
    """Converts a numeric column to a feature, or leaves it out if it is an identifier or has several units."""
    name = column.name
    rows = len(column.cells)
    known = ~np.isnan(values)
    distinct = values[known]
    gaps = int(column.counts[~known].sum())
    if not len(distinct):
        return column.left_out("it is empty")
    unit = min((form.unit for form in unusual.values() if form and form.unit), default="")
    if not column.keep and not unit and is_identifier(name, np.unique(distinct), rows=rows, has_label=column.has_label):
        keep = Wording(quoted(["--keep", name]), python="naming it in data.keep uses it,")
        hint = remedy(" (" + keep + " if it is not one)")
        return column.left_out("an identifier", hint=hint, offers_keep=True, is_identifier=True)
    if gaps:
        text = f"{name!r}: the median fills {counted(gaps, 'gap')}, and an extra feature marks such rows"
        notes.append(column.note(text, kind="gaps"))
    by_row = values[column.cells.codes]
    reading = msgspec.structs.replace(
        reading,
        median=float(np.median(by_row[~np.isnan(by_row)] if gaps else by_row)) + 0.0,  # rows can have both -0 and 0
        marked=gaps > 0,
        unit=unit,
        range=(float(distinct.min()) + 0.0, float(distinct.max()) + 0.0),
    )
    notes += [*_notes(column, reading, values, unusual), *_dates(column, distinct)]
    if questions := [finding for finding in notes if finding.open]:
        return Decision(summary=column.summary("left out", why="it has several units"), findings=questions)
    return Decision(
        summary=column.summary("number", extremes=reading.range, missing=gaps - column.missing),
        reading=reading,
        features=reading.columns(column.cells, values),
        findings=notes,
    )


def _notes(column: Column, reading: NumberColumn, values: Floats, unusual: _Forms) -> list[Finding]:
    """Returns a note on each value that is changed or doubtful, and a question about several units."""
    name = column.name
    outside = reading.outside(values)
    notes = [*_units(column, reading, values, unusual), *_limits(column, values, unusual)]
    if reading.range and outside.any():
        text = f"{name!r}: {values[outside][0]:.15g} is far outside {reading.range[0]:.6g} to {reading.range[1]:.6g}"
        return [*notes, column.note(f"{text}, the known range: {column.places(outside)}", kind="outside")]
    return notes


def _with_steps(column: Column, reading: NumberColumn, steps: dict[str, float]) -> tuple[NumberColumn, list[Finding]]:
    """Extends a reading by the numbers of a scale's named ``steps``, with a note."""
    if not steps:
        return reading, []
    shown = [text for text in steps if any(map(str.isalpha, text))] or [text for text in steps if text != "(0)"][:1]
    listed = ", ".join(f"{text!r} as {steps[text]:.15g}" for text in shown)
    note = column.note(f"{column.name!r}: value labels are read as their numbers, {listed}", kind="value labels")
    return msgspec.structs.replace(reading, texts={**steps, **reading.texts}), [note]


def _replacements(column: Column) -> dict[str, float | None]:
    """Returns the user's ``--read`` replacements for this column as numbers. None means a missing value."""
    replacements: dict[str, float | None] = {}
    for text, meant in column.choice.texts.items():
        value = number(meant, column.decimal or ".") if meant else None
        if meant and value is None and column.choice.kind == "number":
            raise ConfigurationError(f"{column.name}:{text}={meant} given; {meant!r} is not a number", field=READ)
        if value is not None or not meant:
            replacements[text] = None if value is None else value.value
    return replacements


def _unusual(column: Column, reading: NumberColumn, values: Floats) -> _Forms:
    """Finds the texts that are not plain numbers.

    Maps the index of each to its parsed form, or to None for a non-numeric string.
    """
    forms: _Forms = {}
    if column.cells.plain and not (values == UNKNOWN).any():
        return forms
    for code in np.flatnonzero(~np.isnan(values)).tolist():
        text = column.cells.texts[code]
        if values[code] == UNKNOWN:
            forms[code] = None
        elif not text.removeprefix("-").replace(".", "", 1).isdecimal() and text not in reading.texts:
            form = number(text, "")
            if form is not None and (form.limit or form.unit):
                forms[code] = form
    return forms


def _has_hardly_any_number(column: Column, reading: NumberColumn) -> bool:
    """Tries some rows, to spare a column of very many texts the parser. If half were numbers, these would show it."""
    if column.cells.plain or len(column.cells.texts) <= MOST_TEXTS:
        return False
    tried = column.cells.rows(np.random.default_rng(0).integers(len(column.cells), size=_TRIED_ROWS))
    values = reading.values(tried)[tried.codes]
    return not np.isfinite(values).any() and 2 * int((values == UNKNOWN).sum()) > _TRIED_ROWS


def _has_tuples(column: Column) -> bool:
    """Returns whether a cell is a tuple of one tick, such as (2,), which the parser would read as -2."""
    return not column.cells.plain and any(text.endswith(",)") and items_of(text) for text in column.cells.texts)


def _is_numeric(column: Column, values: Floats, unusual: _Forms) -> bool:
    """Whether at least half of the rows with a value have numbers. Words such as 'unknown' count for neither side.

    Texts with a unit can be categories too, such as '5 mg' beside 'placebo'. They are numbers if many of them differ.
    """
    units = {code: form.unit for code, form in unusual.items() if form and form.unit}
    measured = len(units) == len(unusual) or len(units) > MAX_CODES
    odd = [code for code in unusual if code not in units or not (measured or units[code] == "%")]
    return 2 * int(column.counts[odd].sum()) <= int(column.counts[~np.isnan(values)].sum())


def _question(column: Column, words: list[int]) -> Decision:
    """Leaves out a numeric column that also contains strings, with a question to the user."""
    name = column.name
    answers = [code for code in words if not says_missing(column.cells.texts[code])]
    example = (answers or words)[0]
    text = column.cells.texts[example]
    more = "" if len(words) == 1 else f" and {counted(len(words) - 1, 'other text')}"
    options = [f"{column.say_read(f'{text}=NUMBER')} for its value"] if answers else []
    options.append(f"{column.say_read(f'{text}=')} if it is missing")
    if _can_be_categories(column):
        options.append(column.say_read("category"))
    options.append(f"or {quoted(['--leave-out', name])}")
    problem = f"column {name!r} holds numbers, but {text[:40]!r}"
    advice = f"{more}; put a number or nothing there" + remedy(f"; or {', '.join(options)}")
    finding = column.note(
        f"{problem} in {column.place(example)}" + advice,
        *_suggestion(column, words, has_answers=bool(answers)),
        open=True,
        saved="its numbers are mixed with texts",
        logged=problem + advice,
        kind="words",
    )
    return Decision(summary=column.summary("left out", why="it mixes numbers with texts"), findings=[finding])


def _suggestion(column: Column, words: list[int], *, has_answers: bool) -> Sequence[str]:
    """Returns the options for the strings among numbers. They never turn a possible answer into a missing value.

    There are none if only the user can say what number a string stands for.
    """
    are_common = column.counts[words].sum() > _COMMON * len(column.cells)
    if (has_answers or are_common) and _can_be_categories(column) and column.choice.kind is None:
        return column.read_as("category")
    if len(words) > MAX_CODES:
        return "--leave-out", column.name
    if has_answers:
        return ()
    texts = sorted(column.cells.texts[code] for code in words)
    return [argument for text in texts for argument in column.read_as(f"{text}=")]


def _can_be_categories(column: Column) -> bool:
    return int(column.present.sum()) <= MAX_CODES


def _codes(column: Column) -> Decision | None:
    """Reads a column of codes that look like numbers (1E2, 0100) as categories. Returns None for a numeric column.

    With more than ``MAX_CODES`` distinct texts, codes like 0100 are numbers, and codes like 1E2 need ``--keep``.
    """
    matches = _CODE.findall("\n".join(column.cells.texts))
    if not matches:
        return None
    if int(column.present.sum()) <= MAX_CODES:
        decision = category_column(column)
        hint = remedy(f"; {column.say_read('number')} reads numbers")
        text = f"{column.name!r}: {matches[0]!r} is read as a name" + hint
        decision.findings.append(column.note(text, saved="its codes are read as names" + hint, kind="codes"))
        return decision
    if any(code[0] != "0" for code in matches):
        hint = remedy(f" ({column.say_read('number')} if it is a number)")
        return category_column(column, hint=hint, why="codes with an E between digits")
    return None


def _units(column: Column, reading: NumberColumn, values: Floats, unusual: _Forms) -> list[Finding]:
    name = column.name
    texts = column.cells.texts
    spelt = {form.unit: code for code, form in reversed(unusual.items()) if form and form.unit}
    codes = sorted({unit_of(unit): spelt[unit] for unit in sorted(spelt, key=lambda unit: -spelt[unit])}.values())
    if len(codes) > 1:
        examples = " and ".join(f"{texts[code]!r} in {column.place(code)}" for code in codes[:2])
        problem = f"column {name!r} has several units: "
        advice = "; convert them to one" + remedy(f"; or {quoted(['--leave-out', name])}")
        logged = problem + " and ".join(repr(texts[code]) for code in codes[:2]) + advice
        text, saved = problem + examples + advice, "it has several units"
        return [column.note(text, "--leave-out", name, open=True, saved=saved, logged=logged, kind="several units")]
    saved = "its numbers are read without their unit"
    notes = [
        column.note(f"{name!r}: {texts[i]!r} is read as {values[i]:.15g}", saved=saved, kind="unit") for i in codes
    ]
    if reading.range and reading.range[1] > 1 and unit_of(reading.unit or "") == "%":
        bare = np.isfinite(values)
        bare[list(unusual)] = False
        small = bare & (values > 0) & (values <= 1)
        # Beside larger numbers without %, a small one is doubtful only if it is far below all others.
        others = values[np.isfinite(values) & (values > 0) & ~small]
        if small.any() and (values[bare].max() <= 1 or others.min() > 10 * values[small].max()):
            doubt = "it is in percent, but has numbers up to 1 without %; if they are fractions, multiply by 100"
            said = f"{name!r}: {doubt}"
            notes.append(column.note(f"{said}: {column.places(small)}", saved=doubt, logged=said, kind="fractions"))
    return notes


def _limits(column: Column, values: Floats, unusual: _Forms) -> list[Finding]:
    codes = [code for code, form in unusual.items() if form is not None and form.limit]
    if not codes:
        return []
    text = column.cells.texts[codes[0]]
    more = "" if len(codes) == 1 else f", and {counted(len(codes) - 1, 'other text')} alike"
    note = f"{column.name!r}: {text!r} in {column.how_often([codes[0]])} is read as {values[codes[0]]:.15g}{more}"
    saved = f"a limit or estimate is read as its number in {column.how_often(codes)}"
    note += remedy(f"; {column.say_read(f'{text}=')} reads it as missing")
    answer = column.read_as("category") if _merges_steps(column, values, codes) else ()
    return [column.note(note, *answer, saved=saved, kind="limit")]


def _merges_steps(column: Column, values: Floats, limits: list[int]) -> bool:
    """Returns whether a limit among a few whole numbers gets the value of another answer, as >3 does beside 3."""
    known = values[np.isfinite(values)]
    is_shared = any((known == values[code]).sum() > 1 for code in limits[:MAX_CODES])
    is_scale = _can_be_categories(column) and (known % 1 == 0).all() and np.ptp(known) < len(known)
    return bool(is_shared and is_scale and column.choice.kind is None)


def _dates(column: Column, values: Floats) -> list[Finding]:
    """Returns a note if the values look like spreadsheet dates, which count days from the end of 1899."""
    first, last = float(values.min()), float(values.max())
    if not (DATES[0] <= first < last <= DATES[1] and last - first <= MAX_DAYS and (values % 1 == 0).all()):
        return []
    days = [datetime.date(1899, 12, 30) + datetime.timedelta(days=day) for day in (first, last)]
    note = f"{column.name!r}: {first:.0f} to {last:.0f} can be dates of a spreadsheet, {days[0]} to {days[1]}"
    hint = remedy(f"; {quoted(['--leave-out', column.name])} removes them")
    return [column.note(f"{note}; they are read as a number of days" + hint, kind="dates")]
