"""Reads a text table, and finds out its separator and the line of its header.

A file that is called CSV does not say how it was written. A German spreadsheet, for example, exports this:

    Export of 3 May
    age;weight;smoker
    54;71,5;no
    61;80,2;yes

A reader that expected commas and a header in the first line would find the wrong columns. So ``parse`` tries the comma,
the semicolon, the tab and the bar on the first lines of the file. Here the semicolon splits the header and all rows
into three fields, while the comma splits only the rows. The result has the columns ``age``, ``weight`` and ``smoker``,
and a note for the user that line 1 was taken for a title.

If several separators are possible, the reader prefers one that gives nearly all rows the same number of fields, and
then one whose header names the label. Among these it takes the one that finds the header earliest, and then the one
that gives the most fields. But a title such as ``Study A, wave 2`` is early too, and decimal commas divide the rows
like it. So a header loses if another separator finds clear names in a line that this one would take for a row. A comma
also loses a tie, because names often have one.

The reader tries the space only if no other separator works, because in most files spaces belong to the cells. A table
without a label, such as a questionnaire, can also have a single column.

All cells are still text afterwards. ``feature_columns`` decides that ``71,5`` is a number, and ``label_column`` finds
the classes. Private updates use ``body_of`` instead of ``parse``. Their rows are private, so ``body_of`` finds the
separator and the header from the name of the label column, without examining the rows.
"""

import csv
import io
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain, dropwhile, islice
from statistics import mode
from typing import Self

import numpy as np

from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.files import encodings
from p2p_labeldp.data.user_tables.files.header_evidence import is_short
from p2p_labeldp.data.user_tables.files.records import Body, Part, Record, check_size
from p2p_labeldp.data.user_tables.files.table_layout import (
    MOST_ABOVE,
    SAMPLE,
    Header,
    Known,
    evidence_at,
    header_of,
    names_found,
    table_of,
    texts_of,
)
from p2p_labeldp.data.user_tables.findings import table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import decoding
from p2p_labeldp.user_io.remedies import remedy

SEPARATORS = {",": "comma", ";": "semicolon", "\t": "tab", "|": "bar"}
_PART = 500  # records that are parsed at once
_REGULAR_SHARE = 0.9  # of the lines of a table, more than this have the same number of fields
_MAX_CELL = 1 << 20
MAX_LINE = 8 << 20
"""Maximum length of a line. A row of 100,000 columns needs less than 2 million characters."""
_BLOCK = 1 << 20  # characters that are divided into lines at once
_LINE_END = re.compile(r"\r\n?|\n")
_JOINING_WORDS = frozenset({"to", "or", "and", "-", "–", "bis", "oder", "und"})  # as in "18 to 29" and "65 or more"
_CONTENT = re.compile(r'[^\s,;|"]')  # spreadsheets save empty rows as separators and quotes


def parse(
    data: bytes,
    *,
    encoding: str | None = None,
    separator: str | None = None,
    label: Known = None,
    classes: Sequence[str] = (),
) -> Rows:
    """Parses a delimited text file into a table. ``label`` names columns that help to find the header."""
    if separator is not None and separator not in SEPARATORS:
        raise ConfigurationError(f"{separator!r} given; it must be ',', ';', '|' or a tab", field="data.separator")
    with encodings.explained(encoding):
        text = decoding.text_of(data, encoding)
    notes = []
    sample = list(islice(_lines(text), SAMPLE + 1))
    declared = re.fullmatch(r"\ufeff?sep=(.)\s*", sample[0]) if sample else None  # a line that Excel writes and reads
    skipped = 1 if declared else 0
    if declared:
        separator = separator or declared[1]
        sample[0] = "\n"  # keeps the line numbers
    if not any(map(_CONTENT.search, sample)):
        if any(map(_CONTENT.search, islice(_lines(text), skipped, None))):
            raise table_error(f"the first {SAMPLE} lines are empty; remove them")
        raise table_error("the file is empty; a header line and one row for each person are needed")
    if separator is None and (separator := _separator_of_one_column(sample, label)):
        notes.append("no separator divides the lines, so the table has one column")
    chosen, header = _separator(sample, separator, label)
    if chosen == " " and separator is None and label is None:
        notes.append("the lines are divided at their spaces" + remedy("; with --separator , they are one column"))
    check_size(text.count("\n") - header.line, len(header.names))  # fail before the slow parsing
    parts = _parts(islice(_lines(text), skipped, None), chosen, skipped)
    table = table_of(parts, header, separator=SEPARATORS.get(chosen, "space"), classes=classes)
    notes += table.notes
    header = replace(header, written=_with_leading_spaces(header.written, sample, chosen, line=header.line))
    return Rows(
        names=table.names,
        columns=table.columns,
        lines=table.lines.tolist(),
        separator=chosen,
        notes=notes,
        unnamed_columns=table.unnamed_columns(header),
        frame_names=table.frame_names(header),
    )


def _with_leading_spaces(header: Record, lines: Iterable[str], separator: str, *, line: int) -> Record:
    """Returns the header that ends in this ``line`` with the spaces after its separators, which the parser skips."""
    reader = csv.reader(islice(lines, line), delimiter=separator)
    with suppress(csv.Error):
        for record in reader:
            if reader.line_num == line and len(record) == len(header):
                return record
    return header


def body_of(text: str, *, encoding: str | None, separator: str | None, label: str) -> Body:
    """Parses a delimited text file without examining its rows.

    The header is the first line that names the column ``label``, and the separator is the one that gives it the most
    fields. If no line does, the first line is returned as the header, so that the caller can list its names.

    ``text`` is the marked text of the file in this ``encoding``. Raises ``WrongEncoding`` if the lines up to the header
    do not fit it. The records keep their marks.
    """
    lines = list(io.StringIO(text, newline=""))
    starts = list(islice((i for i, line in enumerate(lines) if _CONTENT.search(line)), MOST_ABOVE))
    if not starts:
        raise table_error("the file is empty; a header line and one row for each person are needed")
    groups = [[separator]] if separator else [list(SEPARATORS), [" "]]
    tries = ((start, _widest(lines[start : start + MOST_ABOVE], group)) for group in groups for start in starts)
    named = ((start, one) for start, (one, names) in tries if len(names) > 1 and names_found(names, label))
    found = next(named, None)
    if found is None and not label.isascii():  # the run is refused anyway, and the encoding may be the cause
        decoding.check("".join(lines[: starts[-1] + 1]), encoding)
    start, chosen = found or (starts[0], _widest(lines[starts[0] :][:MOST_ABOVE], groups[0])[0])
    decoding.check("".join(lines[: start + 1]), encoding)  # a wrong encoding can also confuse the quotes
    parts = _parts(iter(lines[start:]), chosen, start)
    (header, *records), ends = next(parts)
    line = int(ends[0])
    decoding.check("".join(lines[:line]), encoding)
    for more, _ in parts:
        records += more
        check_size(len(records), len(header))
    written = _with_leading_spaces(header, lines, chosen, line=line)
    above = [_widest([title], [chosen])[1] for title in lines[:start]]
    return Body(header=header, line=line, records=records, separator=chosen, written_header=written, above=above)


def _widest(lines: list[str], separators: Sequence[str]) -> tuple[str, Record]:
    """Returns the separator that splits the first record of the lines into the most fields, and these fields."""
    records: dict[str, Record] = dict.fromkeys(separators, ())
    for one in separators:
        with suppress(csv.Error):
            records[one] = next(csv.reader(lines, delimiter=one, skipinitialspace=True))
    return max(records.items(), key=lambda item: len(item[1]))


def _lines(text: str) -> Iterator[str]:
    # A StringIO of the whole text would take four bytes for each character.
    return chain.from_iterable(io.StringIO(block, newline="") for block in _blocks_of_lines(text))


def _blocks_of_lines(text: str) -> Iterator[str]:
    start = 0
    while start < len(text):
        line_end = _LINE_END.search(text, start + _BLOCK)
        end = line_end.end() if line_end else len(text)
        if end - start > _BLOCK + MAX_LINE:
            raise table_error(f"a line is longer than {MAX_LINE >> 20} MiB; save the table with one line for each row")
        yield text[start:end]
        start = end


def _separator_of_one_column(sample: list[str], known: Known) -> str | None:
    """Returns a separator that keeps the lines whole if the table has only one column, and otherwise None."""
    if isinstance(known, str) or len(known or ()) > 1:  # a label needs a feature beside it
        return None
    records_by_separator: dict[str, list[Record]] = {}
    for candidate in [*SEPARATORS, " "]:
        with suppress(ConfigurationError):
            records_by_separator[candidate] = [record for _, record in _sample_records(sample, candidate)]
    words = records_by_separator.pop(" ", [])
    keeping = [one for one, records in records_by_separator.items() if set(map(len, records)) == {1}]
    if not keeping:
        return None
    header, *rows = records_by_separator[keeping[0]]
    if names_found(header, known):
        return keeping[0]
    dividing = [records for records in records_by_separator.values() if _usual_width(records) > 1]
    if dividing:
        has_whole_header = all(len(records[0]) == 1 for records in dividing)
        has_decimal_commas = has_whole_header and all(number(str(cell), ",") for (cell,) in rows)
        return keeping[0] if has_decimal_commas else None
    is_question = str(header[0]).rstrip().endswith("?")
    return keeping[0] if is_question or not _words_form_columns(words) else None


def _usual_width(records: list[Record]) -> int:
    return mode(map(len, records)) if records else 0


def _words_form_columns(records: list[Record]) -> bool:
    """Returns whether lines that were divided at their spaces are a table, unlike "First year" and "Second year"."""
    width = _usual_width(records)
    rows = [record for record in records[1:] if len(record) == width]
    varying_columns = sum(len(set(column)) > 1 for column in zip(*rows, strict=True))
    if width < 2 or (varying_columns < 2 and len(rows) > 1):
        return False
    phrases = sum(width in (3, 4) and row[1] in _JOINING_WORDS for row in rows)
    if 2 * phrases > len(rows):
        return False
    if all(len(record) == width for record in records):
        return True
    # Other lines can be titles or footnotes, or a header without a field for the row names.
    from_first_row = list(dropwhile(lambda record: len(record) != width, records))
    is_regular = len(rows) + 1 > _REGULAR_SHARE * len(from_first_row)
    return is_regular and any(number(str(cell), "") for row in rows for cell in row)


@dataclass(frozen=True, slots=True)
class _Candidate:
    """The first ``records`` of a file under one separator, with their lines, their usual ``width`` and their header."""

    separator: str
    records: list[tuple[int, Record]]
    width: int
    header: Header
    is_regular: bool

    def rank(self, candidates: Iterable[Self], label: Known) -> tuple[int, ...]:
        """The best of the ``candidates`` has the largest rank."""
        is_title = any(map(self._is_title_above, candidates))
        known_names = names_found(self.header.names, label)
        return self.is_regular, known_names, not is_title, -self.header.place, self.width, self.separator != ","

    def _is_title_above(self, other: Self) -> bool:
        """Returns whether this header is only a title, because the ``other`` separator shows a header below it."""
        if other.header.line <= self.header.line or other.header.is_row or not other.is_regular:
            return False
        as_row = next((record for line, record in self.records if line == other.header.line), ())
        if len(as_row) < len(self.header.names):
            return True
        theirs = evidence_at(texts_of(record for _, record in other.records), other.header.place)
        has_clear_names = theirs.names > 1 and not theirs.values and not is_short(len(other.records))
        return theirs.has_words_for_numbers or has_clear_names


def _separator(sample: list[str], requested: str | None, label: Known) -> tuple[str, Header]:
    """Detects the separator from the first lines, and returns it with the header."""
    candidates: list[_Candidate] = []
    errors: list[ConfigurationError] = []
    for candidate in [requested] if requested else [*SEPARATORS, " "]:
        if candidate == " " and candidates:
            break  # R's write.table puts spaces between fields; in other files, spaces belong to the fields
        try:
            records = _sample_records(sample, candidate)
        except ConfigurationError as exc:
            errors.append(exc)
            continue
        if not records:
            continue
        width, count = Counter(len(record) for _, record in records).most_common(1)[0]
        if width < 2 and not requested:
            continue
        header = header_of(records, width, label)
        regular = count > _REGULAR_SHARE * (len(records) - header.place)
        if (len(header.names) >= 2 and (regular or candidate != " ")) or requested:
            candidates.append(_Candidate(candidate, records, width, header, is_regular=regular))
    if candidates:
        best = max(candidates, key=lambda one: one.rank(candidates, label))
        return best.separator, best.header
    if errors:
        raise errors[0]
    raise table_error(
        "no comma, semicolon, tab or bar divides the file's lines; a header line and two columns or more are needed"
    )


def _sample_records(sample: list[str], separator: str) -> list[tuple[int, Record]]:
    """Parses the first lines of a file. Returns the non-empty records with their line numbers."""
    records: list[tuple[int, Record]] = []
    lines = iter(sample)
    try:
        for [record], [line] in _parts(lines, separator, 0, size=1):
            if any(cell.strip() for cell in record):
                records.append((int(line), record))
    except ConfigurationError:
        cut_off = len(sample) > SAMPLE and next(lines, None) is None  # the sample can end within a quoted field
        if not (cut_off and records):
            raise
    return records


def _parts(lines: Iterator[str], separator: str, skipped: int, *, size: int = _PART) -> Iterator[Part]:
    """Parses the lines in batches. Yields the records of each batch, and the line on which each record ends."""
    limit = csv.field_size_limit(_MAX_CELL)
    reader = csv.reader(lines, delimiter=separator, strict=True, skipinitialspace=True)
    line = 0
    try:
        while records := list(islice(reader, size)):
            ends = np.arange(line + 1, line + len(records) + 1, dtype=np.int64)
            if reader.line_num != line + len(records):  # a quoted field holds line breaks
                ends = line + np.cumsum([1 + sum(map(_breaks, record)) for record in records])
            line = reader.line_num
            yield records, ends + skipped
    except csv.Error as exc:
        line = reader.line_num + skipped
        if "field larger" in str(exc):
            problem = f"a field in line {line} is longer than {_MAX_CELL >> 20} MiB"
            raise table_error(f"{problem}; close its quotes, or leave the column out") from exc
        problem = f"the quotes up to line {line} don't match"
        raise table_error(f"{problem}; close them, and double a quote within a field") from exc
    finally:
        csv.field_size_limit(limit)


def _breaks(cell: str) -> int:
    """Counts the line breaks within a field."""
    return cell.count("\n") + cell.count("\r") - cell.count("\r\n")
