"""Collects the records of a file into columns, batch by batch."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells, Encoder
from p2p_labeldp.data.user_tables.findings import table_error

MAX_CELLS = 60_000_000
"""Maximum of rows times columns or features. Reading 40 million cells takes 1.6 GB, a run as much again."""
MAX_COLUMNS = 50_000
"""Maximum number of columns, with those that are left out. Each takes time, however few rows it has."""
MAX_FEATURES = 10_000
"""Maximum number of features that are made from a table's columns. ``protocol.report`` has the limit of one report."""
MAX_ROWS = 2_000_000
"""Maximum number of rows. The time for clustering grows with its square, to about two minutes at this limit."""

type Record = Sequence[Any]
type Part = tuple[Sequence[Record], npt.NDArray[np.int64]]
"""Some records, and the line on which each ends."""


@dataclass(slots=True, kw_only=True)
class Records:
    """All records of a file as columns, with the line on which each row ends, shape (n,).

    ``ragged`` has the records with too few or too many fields, and their lines. They are not in ``columns``.
    """

    columns: list[Cells]
    lines: npt.NDArray[np.int64]
    ragged: list[tuple[int, Record]] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class Body:
    """The header of a file, the ``line`` on which it ends, and all records below it, none of which was examined.

    ``hidden_rows`` are indices of ``records``, and ``hidden_columns`` are places in the header. Neither is
    known of a workbook that ``may_hide_cells``.
    ``written_header`` is the header of a text file with the spaces after its separators. ``above`` has the
    lines above the header.
    """

    header: Record
    line: int
    records: list[Record]
    separator: str = ""
    hidden_rows: Sequence[int] = ()
    hidden_columns: Sequence[int] = ()
    may_hide_cells: bool = False
    written_header: Record = ()
    above: Sequence[Record] = ()


def collected(parts: Iterable[Part], width: int) -> Records:
    """Collects batches of records of ``width`` fields into columns. Small batches are fast: they fit the CPU cache."""
    encoders = [Encoder() for _ in range(width)]
    lines: list[npt.NDArray[np.int64]] = [np.zeros(0, dtype=np.int64)]
    ragged: list[tuple[int, Record]] = []
    rows = 0
    for records, ends in parts:
        if set(map(len, records)) != {width}:
            records, ends = _regular(records, ends, width, ragged)
            if not records:
                continue
        for encoder, cells in zip(encoders, zip(*records, strict=True), strict=True):
            encoder.add(cells)
        lines.append(ends)
        rows += len(records)
        check_size(rows, width)
    return Records(columns=[encoder.cells() for encoder in encoders], lines=np.concatenate(lines), ragged=ragged)


def check_size(rows: int, columns: int) -> None:
    """Refuses a table that would need too much memory or time."""
    if columns > MAX_COLUMNS:
        raise table_error(f"{columns:,} columns; the maximum is {MAX_COLUMNS:,}; remove some")
    possible = min(MAX_ROWS, MAX_CELLS // max(1, columns))
    if rows > possible:
        raise table_error(
            f"{rows:,} rows of {columns} columns; the maximum for so many columns is {possible:,} rows; take a random "
            "sample of the rows, or remove columns from the file"
        )


def check_features(rows: int, features: int, remedy: str) -> None:
    """Refuses a matrix of features that would need too much memory."""
    if features > (possible := min(MAX_FEATURES, MAX_CELLS // max(1, rows))):
        problem = f"more than {possible:,} features, the maximum for {rows:,} rows (each category is a feature)"
        raise table_error(f"{problem}; " + remedy)


def _regular(
    records: Sequence[Record], ends: npt.NDArray[np.int64], width: int, ragged: list[tuple[int, Record]]
) -> Part:
    """Returns the records with ``width`` fields. Empty fields at the end of a record do not count."""
    regular: list[Record] = []
    places: list[int] = []
    for place, record in enumerate(records):
        if len(record) > width and not any(str(cell).strip() for cell in record[width:]):
            record = record[:width]
        if len(record) == width:
            regular.append(record)
            places.append(place)
        elif any(str(cell).strip() for cell in record):
            ragged.append((int(ends[place]), record))
    return regular, ends[places]
