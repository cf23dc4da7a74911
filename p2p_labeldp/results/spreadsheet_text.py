"""Writes users' text so that a spreadsheet shows it instead of calculating it."""

from collections.abc import Iterable

from p2p_labeldp.data.user_tables.column_readings import is_missing
from p2p_labeldp.data.user_tables.number_formats import number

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
