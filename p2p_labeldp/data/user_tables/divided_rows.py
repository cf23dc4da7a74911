"""Divides the rows of a file into held-out and protected ones, before any cell is examined.

The ordinary reader looks at all rows to check the encoding, and to find the separator and lines such as totals. If
features are private, that is a leak: one protected cell could change how the others are read, or how many rows there
are. So here the header alone gives the form of the file, the position of a row decides whether it is held out, and only
the held-out rows are examined further. A protected row is read by rules that look at no other row, and it is never left
out.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.choices import Choices, chosen_rows
from p2p_labeldp.data.user_tables.columns.label_column import checked_name
from p2p_labeldp.data.user_tables.files import csv_reader, encodings, table_layout
from p2p_labeldp.data.user_tables.files.file_kinds import Content, content
from p2p_labeldp.data.user_tables.files.records import Body, Record, collected
from p2p_labeldp.data.user_tables.findings import UnsettledTable, table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import MIN_ROWS
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import decoding

type _Positions = npt.NDArray[np.int64]
type Words = Callable[[int], npt.NDArray[np.uint64]]
"""Returns a random 64-bit word for each of so many positions. The rows with the smallest words are held out."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Divided:
    """The ``held_out`` rows in the order of the file, if there are any, and the shuffled ``protected`` rows."""

    held_out: Rows | None
    protected: Rows


def positions(present: _Positions, *, share: float, words: Words) -> tuple[_Positions, _Positions]:
    """Divides the positions that are ``present``. Returns the held-out ones sorted, and the others shuffled.

    The shuffle matters because tables are often sorted by their label, and a peer's number is not secret.
    """
    order = present[np.argsort(words(int(present.max(initial=0)) + 1)[present], kind="stable")]
    count = math.ceil(len(order) * share)
    if (share and count < MIN_ROWS) or len(order) - count < 2:
        raise ConfigurationError(
            f"{share:g} of {len(order)} rows holds out {count} and leaves {len(order) - count}; at least"
            f" {MIN_ROWS} held-out and 2 protected rows are needed, so change this share or use more rows",
            field="data.test_share",
        )
    return np.sort(order[:count]), order[count:]


def read(path: str | Path, *, label: str, choices: Choices, share: float, words: Words) -> Divided:
    """Reads a file of any kind, and holds out a ``share`` of its rows.

    Raises:
        ConfigurationError: The file is not a table, or has too few rows.
    """
    found = content(path, member=choices.sheet)
    divided = of_content(found, label=label, choices=choices, share=share, words=words)
    if found.kind == "text" and choices.encoding is None:
        held_out = divided.held_out.columns if divided.held_out else []
        checked = chain(divided.protected.names, *(cells.texts for cells in held_out))
        if not encodings.shows_utf8(found.data, checked):
            encodings.require_for([*(choices.classes or ()), *choices.read], "the protected rows")
    return divided


def of_text(text: str, *, label: str, choices: Choices, share: float, words: Words) -> Divided:
    """Like ``read``, for the marked text of a file. Only the header and the held-out rows must fit the encoding."""
    with encodings.explained(choices.encoding):
        body = csv_reader.body_of(text, encoding=choices.encoding, separator=choices.separator, label=label)
        return _of_body(body, label=label, choices=choices, share=share, words=words)


def of_content(found: Content, *, label: str, choices: Choices, share: float, words: Words) -> Divided:
    """Like ``read``, for a file that is already in memory."""
    if found.kind == "text":
        with encodings.explained(choices.encoding):
            text = decoding.marked_text_of(found.data, choices.encoding)
        return of_text(text, label=label, choices=choices, share=share, words=words)
    if found.kind == "workbook":
        from p2p_labeldp.data.user_tables.files.workbooks import body_of

        body = body_of(found, sheet=choices.sheet, label=label)
        return _of_body(body, label=label, choices=choices, share=share, words=words)
    # Such a file states its columns, and has no lines other than rows.
    from p2p_labeldp.data.user_tables.files.statistics_files import read_statistics_file

    return of_rows(read_statistics_file(found, leave_out=choices.leave_out), share=share, words=words)


def of_rows(rows: Rows, *, share: float, words: Words) -> Divided:
    """Holds out a ``share`` of rows that are known to be rows, such as those of a data frame."""
    held_out, protected = positions(np.arange(len(rows)), share=share, words=words)
    return Divided(held_out=isolate_rows(rows, held_out) if len(held_out) else None, protected=rows.taken(protected))


def isolate_rows(rows: Rows, kept: _Positions) -> Rows:
    """Returns the rows at these positions, as if the table had no others. Notes take their examples from them."""
    taken = rows.taken(kept)
    return replace(taken, columns=[column.by_first_row() for column in taken.columns])


def _of_body(body: Body, *, label: str, choices: Choices, share: float, words: Words) -> Divided:
    present = np.array([i for i, record in enumerate(body.records) if any(map(_has_value, record))], dtype=np.int64)
    if not len(present):
        raise table_error("the file has a header and no rows; each person needs one row")
    held_out, protected = positions(_participating_positions(body, present, choices), share=share, words=words)
    # Records are counted, not lines, because a line break within a protected cell would change the later numbers.
    lines = held_out + body.line + 1
    records = [body.records[i] for i in held_out.tolist()]
    if body.separator:  # of a text file
        for line, record in zip(lines.tolist(), records, strict=True):
            decoding.check(" ".join(record), choices.encoding, first_line=line)
    if records:
        _check_header(body, records[: table_layout.SAMPLE], label)
    sample = [(body.line, body.header), *zip(lines[: table_layout.SAMPLE].tolist(), records, strict=False)]
    header = table_layout.header_of(sample, len(body.header), place=0)
    names, _ = table_layout.unique([name or f"column {place + 1}" for place, name in enumerate(header.names)])

    held_out_rows = None
    if records:
        separator = csv_reader.SEPARATORS.get(body.separator, "space")
        table = table_layout.table_of([(records, lines)], header, separator=separator, classes=choices.classes or ())
        hidden = {place + len(names) - len(body.header) for place in body.hidden_columns}
        held_out_rows = Rows(
            names=table.names,
            columns=table.columns,
            lines=table.lines.tolist(),
            separator=body.separator,
            notes=table.notes,
            unnamed_columns=table.unnamed_columns(header),
            frame_names=table.frame_names(replace(header, written=body.written_header or body.header)),
            hidden_columns=tuple(name for name, at in zip(table.names, table.places, strict=True) if at in hidden),
            may_hide_cells=body.may_hide_cells,
        )

    protected_records = [_fit_to_width(body.records[i], len(names)) for i in protected.tolist()]
    columns = collected([(protected_records, protected)], len(names)).columns
    others = Rows(names=names, columns=columns, separator=body.separator, notes=[], may_hide_cells=body.may_hide_cells)
    return Divided(held_out=held_out_rows, protected=others)


def _check_header(body: Body, held_out: list[Record], label: str) -> None:
    """Raises an error if the line that names the label is a person's row. The error neither quotes nor locates it."""
    cells = table_layout.texts_of([*body.above, body.header, *held_out])
    place = table_layout.checked_header_place(cells, len(body.above), len(body.header), label, look_below=False)
    if place == len(body.above):
        return
    if place is not None:
        names, _ = table_layout.unique(cells[place])
        records = [_fit_to_width(record, len(names)) for record in held_out]
        columns = collected([(records, np.arange(len(records)))], len(names)).columns
        checked_name(label, Rows(names=names, columns=columns, separator=body.separator, notes=[]))
    raise table_error(table_layout.NO_HEADER)


def _participating_positions(body: Body, present: _Positions, choices: Choices) -> _Positions:
    """Returns the positions of the rows that take part. If a workbook hides some, the user must say whether they do."""
    if not body.hidden_rows:
        return present
    lines = (present + body.line + 1).tolist()
    marks = Rows(names=[""], columns=[[""] * len(lines)], separator="", notes=[], lines=lines)  # type: ignore[list-item]  # only its line numbers are used
    hidden = np.flatnonzero(np.isin(present, body.hidden_rows)).tolist()
    shown, findings = chosen_rows(replace(marks, hidden_rows=hidden), choices)
    if any(finding.open for finding in findings):
        # Without the number of hidden rows, which is the size of a class if the filter is on the label.
        raise UnsettledTable(replace(finding, text=finding.saved) for finding in findings)
    return np.array(shown.lines, dtype=np.int64) - body.line - 1


def _has_value(cell: object) -> bool:
    return bool(str(cell).strip())


def _fit_to_width(record: Record, width: int) -> Sequence[object]:
    """Returns a protected record with ``width`` fields. If its fields cannot be matched to columns, all are empty."""
    if len(record) > width and not any(map(_has_value, record[width:])):
        record = record[:width]
    elif len(record) == width + 1:
        record = record[1:]  # R writes the name of the row first
    if len(record) != width:
        return [""] * width
    return list(map(_storable, record))


def _storable(cell: object) -> object:
    if isinstance(cell, str):
        return cell.replace(decoding.UNDECODABLE, "\ufffd")  # the mark could not be encoded again
    # True equals 1, so a column would store both under the text of the one that comes first.
    return str(cell) if isinstance(cell, bool) else cell
