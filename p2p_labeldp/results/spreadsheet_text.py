"""Writes users' text so that a spreadsheet shows it instead of calculating it."""

import csv
import io
from collections.abc import Iterable, Mapping, Sequence

from p2p_labeldp.data.user_tables.columns.column_readings import is_missing
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.user_io.wording import printable

FORMULA = ("=", "+", "-", "@", "\t", "\r", "＝", "＋", "－", "＠")
"""First characters of formulas. Some spreadsheets also take the wide forms."""


def as_text(cell: str) -> str:
    """Returns a cell for a CSV file. A text that could be a formula gets an apostrophe; numbers stay numbers."""
    if not cell.startswith(FORMULA) or is_missing(cell) or number(cell, "") is not None:
        return cell
    return f"'{cell}"


def as_texts(cells: Iterable[str]) -> list[str]:
    """Escapes each cell that a spreadsheet could take for a formula; see ``as_text``."""
    return [as_text(cell) for cell in cells]


def as_csv(records: Sequence[Mapping[str, object]]) -> str:
    """Returns a CSV file with one line for each record. The header has all their keys, in the order of appearance.

    Each cell stands under its key, whatever the order within its record. It is empty if the record lacks that key.
    """
    columns = list(dict.fromkeys(key for record in records for key in record))
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(map(_cell, columns))
    for record in records:
        writer.writerow(_cell(record.get(column)) for column in columns)
    return text.getvalue()


def _cell(value: object) -> object:
    return as_text(printable(value)) if isinstance(value, str) else value
