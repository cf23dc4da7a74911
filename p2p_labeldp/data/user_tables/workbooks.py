"""Reads workbooks of Excel and LibreOffice."""

from __future__ import annotations

import io
import re
import zipfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import compress, islice
from typing import TYPE_CHECKING

import numpy as np

from p2p_labeldp.data.user_tables.file_kinds import SHEET, Content
from p2p_labeldp.data.user_tables.findings import FIELD
from p2p_labeldp.data.user_tables.hidden_cells import hidden_in
from p2p_labeldp.data.user_tables.records import MAX_CELLS, Part
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.spellings import folded
from p2p_labeldp.data.user_tables.table_layout import SAMPLE, header_of, table_of
from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from python_calamine import CalamineSheet, CalamineWorkbook

_PART = 500  # rows that are converted at once
_UNCHECKED = "if rows or columns are hidden, they are read too; to have them found, save the workbook anew as .xlsx"
_DIMENSION = re.compile(rb'<dimension ref="(?:[A-Z]+\d+:)?([A-Z]+)(\d+)"')


def read_workbook(content: Content, *, sheet: str | None, label: str | None, classes: Sequence[str] = ()) -> Rows:
    """Reads one sheet of a workbook as a table of texts.

    Args:
        content: The workbook.
        sheet: Name of the sheet; None if only one has a table, or only one has the label's column.
        label: Column that holds the label, if known.
        classes: The classes that the user gives.

    Raises:
        ConfigurationError: The workbook cannot be read, or it is not certain which sheet is meant.
    """
    from python_calamine import CalamineError, CalamineWorkbook, PasswordError

    _check_size(content)
    try:
        book = CalamineWorkbook.from_filelike(io.BytesIO(content.data))
        found, notes = _sheet(book, sheet, label)
        return _table(content, found, label, classes, notes)
    except PasswordError as exc:
        raise ConfigurationError(
            f"{content.name!r} is protected by a password; save a copy without one", field=FIELD
        ) from exc
    except CalamineError as exc:
        raise ConfigurationError(
            f"{content.name!r} can't be read as a workbook; open it in a spreadsheet and save it again", field=FIELD
        ) from exc


def _sheet(book: CalamineWorkbook, name: str | None, label: str | None) -> tuple[CalamineSheet, list[str]]:
    from python_calamine import SheetVisibleEnum

    names = book.sheet_names
    if name is not None:
        if name not in names:
            raise ConfigurationError(f"{name!r} given; the sheets are {', '.join(names[:12])}", field=SHEET)
        return book.get_sheet_by_name(name), []
    sheets = [book.get_sheet_by_name(sheet) for sheet in names]
    tables = [sheet for sheet in sheets if sheet.height > 1 and sheet.width > 1]
    if label is not None and len(tables) > 1:
        tables = [sheet for sheet in tables if _has_column(sheet, label)] or tables
    if not tables:
        raise ConfigurationError("the workbook has no sheet with a table; a header and rows are needed", field=FIELD)
    if len(tables) > 1:
        listed = ", ".join(repr(sheet.name) for sheet in tables[:12])
        raise ConfigurationError(
            f"{len(tables)} sheets hold tables: {listed}; choose one with --sheet NAME", field=SHEET
        )
    note = f"sheet {tables[0].name!r} is read; the workbook has {len(names)} sheets"
    if book.sheets_metadata[names.index(tables[0].name)].visible != SheetVisibleEnum.Visible:
        note += ", and this one is hidden"
    return tables[0], [note] if len(names) > 1 else []


def _has_column(sheet: CalamineSheet, label: str) -> bool:
    first = islice(sheet.iter_rows(), SAMPLE)
    return any(isinstance(cell, str) and folded(cell) == folded(label) for row in first for cell in row)


def _table(content: Content, sheet: CalamineSheet, label: str | None, classes: Sequence[str], notes: list[str]) -> Rows:
    sample = [
        (number, row)
        for number, row in enumerate(islice(sheet.iter_rows(), (sheet.start[0] if sheet.start else 0) + SAMPLE), 1)
        if any(cell != "" for cell in row)
    ]
    header = header_of(sample, sheet.width, label)
    found = table_of(_parts(sheet), header, separator="", classes=classes)
    height, width = (last + 1 for last in sheet.end or (0, 0))
    hidden = hidden_in(content.data, sheet.name, height=height, width=width)
    first = width - len(header.names)  # records begin with the first column that is used
    rows = Rows(
        names=found.names, columns=found.columns, lines=found.lines.tolist(), separator="", notes=[*notes, *found.notes]
    )
    if hidden is None:
        return replace(rows, notes=[*rows.notes, _UNCHECKED])
    return replace(
        rows,
        hidden_rows=np.flatnonzero(hidden.rows[found.lines - 1]).tolist(),
        hidden_columns=tuple(compress(found.names, hidden.columns[first:][list(found.places)])),
    )


def _parts(sheet: CalamineSheet) -> Iterator[Part]:
    rows, line = sheet.iter_rows(), 0  # empty rows above the table are among them
    while part := list(islice(rows, _PART)):
        yield part, np.arange(line + 1, line + len(part) + 1, dtype=np.int64)
        line += len(part)


def _check_size(content: Content) -> None:
    """Refuses a sheet whose used area is too large. One stray cell can make it so."""
    if not content.data.startswith(b"PK"):
        return
    with zipfile.ZipFile(io.BytesIO(content.data)) as archive:
        for name in archive.namelist():
            if not (name.startswith("xl/worksheets/") and name.endswith(".xml")):
                continue
            with archive.open(name) as file:
                found = _DIMENSION.search(file.read(4096))
            if found is None:
                continue
            letters, height = found[1].decode(), int(found[2])
            width = 0
            for letter in letters:
                width = 26 * width + ord(letter) - ord("A") + 1
            if width * height > MAX_CELLS:
                raise ConfigurationError(
                    f"a sheet reaches to cell {letters}{height}, which makes more than {MAX_CELLS:,} cells; delete "
                    "the empty rows and columns after the table, or save it as CSV",
                    field=FIELD,
                )
