"""Finds the header of a table and the titles above it, and collects the columns below it."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from statistics import multimode

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells, cleaned, plain
from p2p_labeldp.data.user_tables.columns.identifier_columns import ROW_NAMES, is_identifier, may_be_identifier
from p2p_labeldp.data.user_tables.columns.name_words import names_codes
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.files.header_evidence import HeaderEvidence, evidence_of
from p2p_labeldp.data.user_tables.files.other_lines import real_rows
from p2p_labeldp.data.user_tables.files.records import Part, Record, Records, check_size, collected
from p2p_labeldp.data.user_tables.findings import FIELD, table_error
from p2p_labeldp.data.user_tables.printed_names import PrintedColumns, visible_form
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import label_details
from p2p_labeldp.user_io.wording import counted

NO_ROWS = "no rows"  # code of the error
NO_HEADER = (
    "the table has no header, because its first line looks like the rows below it; add a header line, with names that"
    " differ from the values"
)
SAMPLE = 200  # lines by which separator and header are found
MOST_ABOVE = 20  # records above the header, at most
_COMPARED_CELLS = 200_000  # the header of a very wide table is compared with fewer rows, to save time
_PROSE = re.compile(r"\w:? \w|^```")
type Known = str | Sequence[str] | None
"""The name or names of columns that a header is known to have."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Header:
    """The header of a table: the number of records above it, the line on which it ends, and its names.

    ``longer_rows`` says whether most rows have one field more than the header in the file. ``written`` has the fields
    of the header before their spaces were tidied. ``is_row`` says that there is no header, but only a person's row.
    """

    place: int
    line: int
    names: list[str]
    notes: list[str] = field(default_factory=list)
    longer_rows: bool = False
    written: Record = ()
    is_row: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """Columns below a header, with their names and places in a record, the line of each row, and notes for the user."""

    names: list[str]
    columns: list[Cells]
    lines: npt.NDArray[np.int64]
    notes: list[str]
    places: Sequence[int] = ()

    def unnamed_columns(self, header: Header) -> int:
        """Returns the number of columns at the start for which the header has no name."""
        return next((count for count, place in enumerate(self.places) if header.names[place]), len(self.places))

    def frame_names(self, header: Header) -> dict[str, str]:
        """Returns by column the name that pandas gives it: with all its spaces, and a number if it is repeated."""
        occurrences: Counter[str] = Counter()
        by_place = {}
        first = len(header.names) - len(header.written)  # 1 if the rows begin with a row name
        for place, cell in enumerate(header.written):
            name = (cell.lstrip("\ufeff") if isinstance(cell, str) else plain(cell)) or f"Unnamed: {place}"
            by_place[first + place] = f"{name}.{occurrences[name]}" if occurrences[name] else name
            occurrences[name] += 1
        return {
            name: by_place[place] for name, place in zip(self.names, self.places, strict=False) if place in by_place
        }


def header_of(
    records: Sequence[tuple[int, Record]], width: int, label: Known = None, *, place: int | None = None
) -> Header:
    """Finds the header among the first non-empty records, given with their lines. Most have ``width`` fields.

    Only the records with the most names of ``label`` count. The header is the first that looks like column names,
    unless a fuller one follows: then the first is a title. If none looks like names, it is the first of them. A
    caller that knows which record is the header gives its ``place``. Either choice is then compared with the rows.
    """
    check_size(0, width)
    compared_lines = max(2 * MOST_ABOVE, _COMPARED_CELLS // max(width, 1))
    cells = texts_of(record for _, record in records[:compared_lines])
    if place is None:
        place = _header_place(cells, width, label)
    checked_place = checked_header_place(cells, place, width, label)
    if checked_place is not None:
        place = checked_place
    names = cells[place]
    if names and all(number(name, "") for name in names if name):
        cells_shown = label_details.detail(f" ({', '.join(names[:3])}, ...)")  # one can be a label
        raise table_error(f"the first line holds numbers{cells_shown} and no names; add a header line")
    notes = []
    if place:
        first = next((name for name in cells[0] if name), "")
        notes.append(
            f"the header is in line {records[place][0]}; line {records[0][0]} ({first[:40]!r}) is taken for a"
            " title above it"
        )
    width = len(names)
    below = [record for _, record in records[place + 1 :]]
    longer = width > 1 and names[-1] != "" and multimode(map(len, below))[:1] == [width + 1]
    if longer and any(_text(cell) for record in below for cell in record[width:]):
        names = [ROW_NAMES, *names]  # otherwise a separator ends each row
    line, written = records[place]
    is_row = checked_place is None
    return Header(place=place, line=line, names=names, notes=notes, longer_rows=longer, written=written, is_row=is_row)


def texts_of(records: Iterable[Record]) -> list[list[str]]:
    """Returns the cells of records as texts with tidy spaces."""
    return [[" ".join(_text(cell).split()) for cell in record] for record in records]


def checked_header_place(
    cells: list[list[str]], place: int, width: int, known: Known, *, look_below: bool = True
) -> int | None:
    """Returns ``place`` if that line can be the header, otherwise the place of the true one, or None without any.

    The search by name finds the wrong line if the user gives a class in place of the label's column. The true header
    is then above it, or below it if a title has that class. Without ``look_below``, only lines above are considered.
    """
    line = cells[place]
    has_all_names = known and not isinstance(known, str) and names_found(line, known) == len(known)
    if has_all_names or width < 2:
        return place
    own = evidence_at(cells, place, known)
    # A title can name a class too, as in "Result:,positive,,".
    lacks_names = any(sum(map(bool, row[1:])) > sum(map(bool, line[1:])) for row in cells if len(row) == len(line))
    may_be_title = (
        look_below and isinstance(known, str) and lacks_names and sum(names_found(row, known) for row in cells) > 2
    )
    other_lines = cells[:MOST_ABOVE] if may_be_title else cells[:place]
    others = {
        i: evidence_at(cells, i) for i, other in enumerate(other_lines) if _can_be_header(other, width, first=True)
    }
    better = [i for i, other in others.items() if other.names > own.names and not other.is_row]
    is_below_row = any(other.is_row for i, other in others.items() if i < place)
    if own.names_by_numbers and not (own.is_row or is_below_row or may_be_title):
        return place  # a title would win the vote, because it has words above all columns
    is_doubtful = own.possible_values >= own.names or may_be_title or not _can_be_header(line, width, first=True)
    if better and is_doubtful:
        return max(better, key=lambda i: others[i].names)
    return None if own.is_row or (is_below_row and is_doubtful) else place


def evidence_at(cells: list[list[str]], place: int, known: Known = None) -> HeaderEvidence:
    """Compares a line with the rows below it, which can begin with a row name or end with a separator."""
    width = len(cells[place])
    below = [row for row in cells[place + 1 :] if len(row) in (width, width + 1)]
    has_row_names = any(row[-1] for row in below if len(row) > width)
    rows = [row[-width:] if has_row_names else row[:width] for row in below]
    return evidence_of(cells[place], rows, label_place=_label_place(cells[place], known))


def _label_place(line: list[str], known: Known) -> int | None:
    name = PrintedColumns(line).find(known) if isinstance(known, str) else None
    return None if name is None else line.index(name)


def names_found(record: Record, known: Known) -> int:
    """Counts the known names in a record."""
    names = [known] if isinstance(known, str) else known or ()
    if not names:
        return 0
    columns = PrintedColumns(cell for cell in record if isinstance(cell, str))
    return len({visible_form(name) for name in names if columns.has(name)})


def _header_place(cells: list[list[str]], width: int, known: Known) -> int:
    hits = [names_found(names, known) if len(names) > 1 else 0 for names in cells[:MOST_ABOVE]]
    best = [i for i, count in enumerate(hits) if count == max(hits)]
    first_wide = next((i for i in best if _can_be_header(cells[i], width, first=True)), best[0])
    may_have_numbers = {best[0]}
    if first_wide != best[0] and _is_named_by_numbers(cells, first_wide, known):
        may_have_numbers.add(first_wide)
    likely = (i for i in best if _can_be_header(cells[i], width, first=i in may_have_numbers))
    first = next(likely, best[0])
    filled = sum(map(bool, cells[first][1:])) + 1  # a column of row numbers often has no name
    for later in likely if filled < width else ():
        above_numbers = any(number(cell, "") for record in cells[later + 1 : later + 2] for cell in record)
        if sum(map(bool, cells[later])) > filled and (max(hits) or (later <= first + 2 and above_numbers)):
            return later
    return first


def _is_named_by_numbers(cells: list[list[str]], place: int, known: Known) -> bool:
    evidence = evidence_at(cells, place, known)
    return evidence.names_by_numbers and not evidence.is_row


def _can_be_header(names: list[str], width: int, *, first: bool) -> bool:
    filled = [name for name in names if name]
    if len(filled) < 2 or 2 * len(filled) < width or len(names) < width - 1:
        return False
    return first or (len(set(filled)) == len(filled) and not any(number(name, "") for name in filled))


def _text(cell: object) -> str:
    return cleaned(cell) if isinstance(cell, str) else plain(cell)


def table_of(parts: Iterable[Part], header: Header, *, separator: str = "", classes: Sequence[str] = ()) -> Table:
    """Collects the rows below the header into columns, without lines such as totals and footnotes.

    ``parts`` are all records of the file, with the header. ``separator`` is the name of the field separator, for error
    messages. The user's ``classes`` are neither missing values nor marks of a row of totals.
    """
    if header.is_row:
        raise table_error(NO_HEADER)
    notes = list(header.notes)
    body = collected(_below(parts, header.line), len(header.names))
    if body.ragged:
        notes += _footers(body, len(header.names), separator)
    if not len(body.lines):
        raise _no_rows_error()
    if header.longer_rows:
        notes.append(_further_field(body, header.names))
    used = [place for place, name in enumerate(header.names) if name or any(body.columns[place].texts)]
    names, more = unique([header.names[place] or f"column {place + 1}" for place in used])
    columns = [body.columns[place] for place in used]
    lines = body.lines
    kept, removed = real_rows(columns, [header.names[place] for place in used], lines, classes=classes)
    if not kept.any():
        raise _no_rows_error()
    if not kept.all():
        columns = [column.rows(kept) for column in columns]
        lines = lines[kept]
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
    elif not distinct or names_codes(names[0]) or not _like_row_names(first):
        return "the rows end with a separator and the header does not: the empty last field is not a column"
    raise table_error(
        "the header has one name too few; add it at the start if the first field names the row, otherwise at the end"
    )


def _like_row_names(distinct: Cells) -> bool:
    """Returns whether distinct texts are names or running numbers, and not measurements."""
    numbers = [number(text, "") for text in distinct.texts]
    values = np.unique([one.value for one in numbers if one is not None])
    return (
        not len(values) or is_identifier("", values, rows=len(numbers)) or may_be_identifier(values, rows=len(numbers))
    )


def _below(parts: Iterable[Part], line: int) -> Iterator[Part]:
    for records, ends in parts:
        if (first := int(np.searchsorted(ends, line, side="right"))) < len(ends):
            yield records[first:], ends[first:]


def _footers(found: Records, width: int, separator: str) -> list[str]:
    """Returns a note on skipped footers: lines below the table, such as its source.

    Raises an error for any other line that does not have ``width`` fields, such as a last row that was cut off.
    """
    last = int(found.lines[-1]) if len(found.lines) else 0

    def is_footer(record: Record) -> bool:
        texts = [text for text in map(_text, record) if text]
        if len(texts) == 1 and width != 2:
            return True
        numbers = [number(text, "") is not None for text in texts]
        apart = found.ragged[0][0] > last + 1  # an empty line lies between
        return not any(numbers[:1] if apart else numbers) and (apart or any(map(_PROSE.search, texts)))

    wrong = [(line, record) for line, record in found.ragged if line < last or not last or not is_footer(record)]
    if wrong:
        line, record = wrong[0]
        more = f" ({len(wrong) - 1} other lines have the same problem)" if len(wrong) > 1 else ""
        remedy = f"put quotes around a field that holds a {separator}" if len(record) > width else "add what is missing"
        raise table_error(
            f"line {line} has {counted(len(record), 'field')} and the header {width}{more}; "
            f"{remedy}, or remove the line"
        )
    line, record = found.ragged[0]
    text = next(filter(None, map(_text, record)), "")
    return [f"line {line} ({text[:40]!r}) is left out: it is below the table"]


def unique(names: list[str]) -> tuple[list[str], list[str]]:
    """Makes repeated column names unique by appending a number. Returns the names, and a note for each change."""
    taken = Counter(names)
    unique_names = []
    notes = []
    occurrences: Counter[str] = Counter()
    for name in names:
        occurrences[name] += 1
        if occurrences[name] == 1:
            unique_names.append(name)
            continue
        number = occurrences[name]
        while f"{name} {number}" in taken:
            number += 1
        taken[f"{name} {number}"] = 1
        unique_names.append(f"{name} {number}")
        notes.append(f"{name!r} is the name of {taken[name]} columns; one of them is called {unique_names[-1]!r} here")
    return unique_names, notes


def _no_rows_error() -> ConfigurationError:
    return ConfigurationError("the file has a header and no rows; each person needs one row", field=FIELD, code=NO_ROWS)
