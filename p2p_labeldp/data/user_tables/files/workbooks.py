"""Reads workbooks of Excel and LibreOffice."""

from __future__ import annotations

import io
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import compress, islice
from typing import TYPE_CHECKING, Any

import numpy as np

from p2p_labeldp.data.user_tables.cells import Percent
from p2p_labeldp.data.user_tables.files.file_kinds import SHEET, SHEET_OPTION, Content
from p2p_labeldp.data.user_tables.files.hidden_cells import FAULTY, hidden_in
from p2p_labeldp.data.user_tables.files.records import Body, Part, check_size
from p2p_labeldp.data.user_tables.files.sheet_surveys import Survey, surveys
from p2p_labeldp.data.user_tables.files.table_layout import SAMPLE, Known, header_of, names_found, table_of
from p2p_labeldp.data.user_tables.findings import table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from python_calamine import CalamineSheet, CalamineWorkbook

_PART = 500  # rows that are converted at once
_FRACTIONS = "a cell that shows 35% is read as 0.35; to have it read as 35, save the workbook anew as .xlsx"
_FREE_CELLS = 4_000_000  # area up to which a sheet may be almost empty; each cell of it takes 32 bytes
_SPARSE = 100  # largest ratio of a larger area to its cells with a value


def read_workbook(content: Content, *, sheet: str | None, label: Known, classes: Sequence[str] = ()) -> Rows:
    """Reads one sheet of a workbook as a table of texts, or raises ``ConfigurationError``.

    ``sheet`` can be None if only one sheet has a table, or if one has the most columns of ``label``.
    """
    with _open_sheet(content, sheet, label) as (worksheet, survey, notes):
        rows = _table(content, worksheet, label, classes, survey)
        return replace(rows, notes=[*notes, *rows.notes])


def body_of(content: Content, *, sheet: str | None, label: str) -> Body:
    """Reads a sheet without examining its rows. The header is the first row that names the column ``label``."""
    with _open_sheet(content, sheet, label) as (worksheet, survey, _):
        if worksheet.start is None or worksheet.end is None:
            raise ConfigurationError(f"sheet {worksheet.name!r} is empty; choose the one with the table", field=SHEET)
        height, width = (last + 1 for last in worksheet.end)
        first = width - worksheet.width
        records = [row for part, _ in _parts(worksheet, (survey or Survey()).percent, first, []) for row in part]
    top = worksheet.start[0]
    place = next((i for i, row in enumerate(records[: top + SAMPLE]) if names_found(row, label)), top)
    hidden = hidden_in(content.data, worksheet.name, height=height, width=width)
    return Body(
        header=records[place],
        line=place + 1,
        records=records[place + 1 :],
        above=records[:place],
        hidden_rows=() if hidden is None else np.flatnonzero(hidden.rows[place + 1 :]).tolist(),
        hidden_columns=() if hidden is None else np.flatnonzero(hidden.columns[first:]).tolist(),
        may_hide_cells=hidden is None,
    )


@contextmanager
def _open_sheet(
    content: Content, sheet: str | None, label: Known
) -> Iterator[tuple[CalamineSheet, Survey | None, list[str]]]:
    """Yields the chosen sheet, its survey and notes, and turns the library's errors into ``ConfigurationError``."""
    from python_calamine import CalamineError, CalamineWorkbook, PasswordError

    surveyed: dict[str, Survey] = {}
    with suppress(*FAULTY):  # also the binary formats
        surveyed = surveys(content.data, sheet)
    for name, survey in surveyed.items():
        _check_size(name, survey)
    try:
        book = CalamineWorkbook.from_filelike(io.BytesIO(content.data))
        worksheet, notes = _sheet(book, sheet, label)
        yield worksheet, surveyed.get(worksheet.name), notes
    except PasswordError as exc:
        raise table_error(f"{content.name!r} is protected by a password; save a copy without one") from exc
    except CalamineError as exc:
        raise table_error(
            f"{content.name!r} can't be read as a workbook; open it in a spreadsheet and save it again"
        ) from exc


def _sheet(book: CalamineWorkbook, name: str | None, label: Known) -> tuple[CalamineSheet, list[str]]:
    from python_calamine import SheetVisibleEnum

    # A merged range has its value in its first cell, whether or not the library loads the list of these ranges.
    load_sheet = partial(book.get_sheet_by_name, load_merged_cells=False)
    names = book.sheet_names
    if name is not None:
        if name not in names:
            raise ConfigurationError(f"{name!r} given; the sheets are {', '.join(names[:12])}", field=SHEET)
        return load_sheet(name), []
    sheets = [load_sheet(sheet) for sheet in names]
    tables = [sheet for sheet in sheets if sheet.height > 1 and sheet.width > 1]
    if label is not None and len(tables) > 1:
        hits = [max(names_found(row, label) for row in islice(_rows(sheet), SAMPLE)) for sheet in tables]
        tables = [sheet for sheet, count in zip(tables, hits, strict=True) if count == max(hits)]
    if not tables:
        raise table_error("the workbook has no sheet with a table; a header and rows are needed")
    if len(tables) > 1:
        listed = ", ".join(repr(sheet.name) for sheet in tables[:12])
        raise ConfigurationError(
            f"{len(tables)} sheets hold tables: {listed}; choose one with " + SHEET_OPTION, field=SHEET
        )
    note = f"sheet {tables[0].name!r} is read; the workbook has {len(names)} sheets"
    if book.sheets_metadata[names.index(tables[0].name)].visible != SheetVisibleEnum.Visible:
        note += ", and this one is hidden"
    return tables[0], [note] if len(names) > 1 else []


def _table(content: Content, sheet: CalamineSheet, label: Known, classes: Sequence[str], survey: Survey | None) -> Rows:
    first_rows = islice(_rows(sheet), sheet.start[0] + SAMPLE) if sheet.start else ()
    sample = [(number, row) for number, row in enumerate(first_rows, 1) if any(cell != "" for cell in row)]
    if not sample:
        raise ConfigurationError(f"sheet {sheet.name!r} is empty; choose the one with the table", field=SHEET)
    header = header_of(sample, sheet.width, label)
    height, width = (last + 1 for last in sheet.end or (0, 0))
    first = width - len(header.names)  # records begin with the first column that is used
    notes: list[str] = []
    table = table_of(_parts(sheet, (survey or Survey()).percent, first, notes), header, separator="", classes=classes)
    hidden = hidden_in(content.data, sheet.name, height=height, width=width)
    notes += table.notes
    if survey is None:
        notes.append(_FRACTIONS)
    rows = Rows(names=table.names, columns=table.columns, lines=table.lines.tolist(), separator="", notes=notes)
    rows = replace(rows, unnamed_columns=table.unnamed_columns(header), frame_names=table.frame_names(header))
    if hidden is None:
        return replace(rows, may_hide_cells=True)
    return replace(
        rows,
        hidden_rows=np.flatnonzero(hidden.rows[table.lines - 1]).tolist(),
        hidden_columns=tuple(compress(table.names, hidden.columns[first:][list(table.places)])),
    )


def _parts(sheet: CalamineSheet, percent: Mapping[int, list[int]], first: int, notes: list[str]) -> Iterator[Part]:
    """Yields the rows in batches, with their percentages. Adds a note to ``notes`` if one is stored as a text."""
    rows = _rows(sheet)  # empty rows above the table are among them
    line = 0
    while part := list(islice(rows, _PART)):
        for number, row in enumerate(part, line + 1) if percent else ():
            for place in (column - first for column in percent.get(number, ())):
                cell = row[place] if 0 <= place < len(row) else None
                if isinstance(cell, int | float) and not isinstance(cell, bool):
                    row[place] = Percent(cell)
                elif isinstance(cell, str) and not notes and re.fullmatch(r"-?\d[.,]\d+", cell):
                    notes.append(f"line {number}: {cell!r} is a text in a percent cell, so it is not multiplied by 100")
        yield part, np.arange(line + 1, line + len(part) + 1, dtype=np.int64)
        line += len(part)


def _rows(sheet: CalamineSheet) -> Iterator[list[Any]]:
    """Yields the rows of a sheet. Refuses a number that is too large for the date or duration that it shows."""
    line = 1
    try:
        for row in sheet.iter_rows():
            yield row
            line += 1
    except BaseException as exc:  # a Rust panic in the library is not an Exception, and its class has no module
        if not isinstance(exc, OverflowError) and type(exc).__name__ != "PanicException":
            raise
        raise table_error(
            f"line {line} of sheet {sheet.name!r} has a date or a duration that is out of range; correct that cell, or"
            " format it as a number"
        ) from exc


def _column_letters(number: int) -> str:
    """Returns a spreadsheet's name for a column: A for 1, and AA for 27."""
    letters = ""
    while number:
        number, letter = divmod(number - 1, 26)
        letters = chr(ord("A") + letter) + letters
    return letters


def _check_size(name: str, survey: Survey) -> None:
    """Refuses a sheet whose used area is too large. One stray cell can make it so."""
    if survey.height * survey.width > max(_FREE_CELLS, _SPARSE * survey.cells):
        letters = _column_letters(survey.width)
        raise table_error(
            f"sheet {name!r} reaches to cell {letters}{survey.height}, but is almost empty; delete the rows and columns"
            " after the table"
        )
    check_size(survey.height - 1, survey.width)
