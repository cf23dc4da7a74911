"""Finds the header of a table and the titles above it, and collects the columns below it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from statistics import multimode

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells, cleaned, plain
from p2p_labeldp.data.user_tables.findings import FIELD
from p2p_labeldp.data.user_tables.identifier_columns import is_identifier, is_numbered, may_be_identifier
from p2p_labeldp.data.user_tables.number_formats import number
from p2p_labeldp.data.user_tables.other_lines import real_rows
from p2p_labeldp.data.user_tables.records import Part, Record, Records, collected
from p2p_labeldp.data.user_tables.spellings import folded
from p2p_labeldp.errors import ConfigurationError

SAMPLE = 200  # lines by which separator and header are found
MOST_ABOVE = 20  # records above the header, at most
ROW_NAMES = "row name"


@dataclass(frozen=True, slots=True, kw_only=True)
class Header:
    """The header of a table: its position in the file and its column names.

    Args:
        place: Number of records above it.
        line: Number of the line on which it ends.
        names: The names, as written.
        notes: Notes for the user, for example about a title above the header.
        longer_rows: Whether most rows have one field more than the header in the file.
    """

    place: int
    line: int
    names: list[str]
    notes: list[str] = field(default_factory=list)
    longer_rows: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """Columns below a header, with their names and places in a record, the line of each row, and notes for the user."""

    names: list[str]
    columns: list[Cells]
    lines: npt.NDArray[np.int64]
    notes: list[str]
    places: Sequence[int] = ()


def header_of(records: Sequence[tuple[int, Record]], width: int, label: str | None = None) -> Header:
    """Finds the header among the first records.

    The header is the first record with several fields that contains ``label``. Failing that, it is the first record
    that looks like column names (``_can_be_header``), or otherwise the very first record.

    Args:
        records: The first records that are not empty, with their lines.
        width: Number of fields of most records.
        label: A column that the header is known to have.
    """
    cells = [[" ".join(_text(cell).split()) for cell in record] for _, record in records]
    candidates = list(enumerate(cells[:MOST_ABOVE]))
    place = None
    if label is not None:
        place = next((i for i, names in candidates if len(names) > 1 and folded(label) in map(folded, names)), None)
    if place is None:
        place = next((i for i, names in candidates if _can_be_header(names, width, first=i == 0)), 0)
    names = cells[place]
    if names and all(number(name, "") for name in names if name):
        raise ConfigurationError(
            f"the first line holds numbers ({', '.join(names[:3])}, ...) and no names; add a header line", field=FIELD
        )
    notes = []
    if place:
        first = next((name for name in cells[0] if name), "")
        notes.append(
            f"the header is in line {records[place][0]}; line {records[0][0]} ({first[:40]!r}) is taken for a"
            " title above it"
        )
    width, below = len(names), cells[place + 1 :]
    longer = width > 1 and names[-1] != "" and multimode(map(len, below))[:1] == [width + 1]
    if longer and any(any(record[width:]) for record in below):  # otherwise a separator ends each row
        names = [ROW_NAMES, *names]
    return Header(place=place, line=records[place][0], names=names, notes=notes, longer_rows=longer)


def _can_be_header(names: list[str], width: int, *, first: bool) -> bool:
    filled = [name for name in names if name]
    if len(filled) < 2 or 2 * len(filled) < width or len(names) < width - 1:
        return False
    return first or (len(set(filled)) == len(filled) and not any(number(name, "") for name in filled))


def _text(cell: object) -> str:
    return cleaned(cell) if isinstance(cell, str) else plain(cell)


def table_of(parts: Iterable[Part], header: Header, *, separator: str = "", classes: Sequence[str] = ()) -> Table:
    """Collects the rows below the header into columns, without lines such as totals and footnotes.

    Args:
        parts: All records of the file in batches, including the header.
        header: Position and column names of the header.
        separator: Name of the field separator, for error messages.
        classes: The classes that the user gives. They are neither missing values nor marks of a row of totals.

    Raises:
        ConfigurationError: A line has more or fewer fields than the header, or there are no rows.
    """
    notes = list(header.notes)
    found = collected(_below(parts, header.line), len(header.names))
    if found.ragged:
        notes += _footers(found, len(header.names), separator)
    if not len(found.lines):
        raise ConfigurationError("the file has a header and no rows; each person needs one row", field=FIELD)
    if header.longer_rows:
        notes.append(_further_field(found, header.names))
    used = [place for place, name in enumerate(header.names) if name or any(found.columns[place].texts)]
    names, more = unique([header.names[place] or f"column {place + 1}" for place in used])
    columns, lines = [found.columns[place] for place in used], found.lines
    kept, removed = real_rows(columns, [header.names[place] for place in used], lines, classes=classes)
    if not kept.any():
        raise ConfigurationError("the file has a header and no rows; each person needs one row", field=FIELD)
    if not kept.all():
        columns, lines = [column.rows(kept) for column in columns], lines[kept]
    return Table(names=names, columns=columns, lines=lines, notes=[*notes, *more, *removed], places=used)


def _further_field(found: Records, names: list[str]) -> str:
    """Returns a note on rows that have one field more than the header. Raises an error if it can be either end.

    With the wrong end, every name moves by one column, and the labels become a public feature.
    """
    first, last = found.columns[0], found.columns[-1]
    distinct = len(first.texts) == len(first)
    if names[0] == ROW_NAMES:
        usual = 2 * int(last.counts()[[text != "" for text in last.texts]].sum()) > len(last)
        if usual and (distinct or first.texts == [""]):
            return "the header has one field fewer than the rows, as R writes it: the first column is read as row names"
    elif not distinct or is_numbered(names[0]) or not _like_row_names(first):
        return "the rows end with a separator and the header does not: the empty last field is no column"
    raise ConfigurationError(
        "the header has one field fewer than the rows, and it is not certain which column has no name; add a name at"
        " the start of the header line if the first field names the row, otherwise at its end",
        field=FIELD,
    )


def _like_row_names(distinct: Cells) -> bool:
    """Returns whether distinct texts are names or running numbers, and not measurements."""
    numbers = [number(text, "") for text in distinct.texts]
    values = np.array([one.value for one in numbers if one is not None])
    return not len(values) or is_identifier("", values, rows=len(numbers)) or may_be_identifier(values)


def _below(parts: Iterable[Part], line: int) -> Iterator[Part]:
    for records, ends in parts:
        if ends[0] > line:
            yield records, ends
        elif ends[-1] > line:
            first = int(np.searchsorted(ends, line, side="right"))
            yield records[first:], ends[first:]


def _footers(found: Records, width: int, separator: str) -> list[str]:
    """Returns a note on skipped footers: lines below the table with a single text, such as its source.

    Raises an error for any other line that does not have ``width`` fields.
    """
    last = int(found.lines[-1]) if len(found.lines) else 0
    wrong = [
        (line, record)
        for line, record in found.ragged
        if line < last
        or sum(bool(_text(cell)) for cell in record) > 1
        or (width == 2 and not _text(record[0]).startswith("```"))
    ]
    if wrong:
        line, record = wrong[0]
        more = f" ({len(wrong) - 1} other lines have the same problem)" if len(wrong) > 1 else ""
        raise ConfigurationError(
            f"line {line} has {len(record)} field{'s' if len(record) > 1 else ''} and the header {width}{more}; put "
            f"quotes around a field that holds a {separator}, or correct the line",
            field=FIELD,
        )
    line, record = found.ragged[0]
    text = next(_text(cell) for cell in record if _text(cell))
    return [f"line {line} ({text[:40]!r}) is left out: it is below the table"]


def unique(names: list[str]) -> tuple[list[str], list[str]]:
    """Makes repeated column names unique by appending a number. Returns the names, and a note for each change."""
    taken, found, notes = set(names), [], []
    seen: Counter[str] = Counter()
    for name in names:
        seen[name] += 1
        if seen[name] == 1:
            found.append(name)
            continue
        number = seen[name]
        while f"{name} {number}" in taken:
            number += 1
        taken.add(f"{name} {number}")
        found.append(f"{name} {number}")
        notes.append(
            f"{name!r} is the name of {names.count(name)} columns; one of them is called '{name} {number}' here"
        )
    return found, notes
