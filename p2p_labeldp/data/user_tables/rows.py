"""A table as its file holds it: names of columns, and cells of text."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from p2p_labeldp.data.user_tables.cells import Cells


@dataclass(frozen=True, slots=True, kw_only=True)
class Rows:
    """A table as it was read from a file, with every cell still a text.

    Args:
        names: Names of the columns, each once.
        columns: Their cells. Lists of texts are accepted too.
        separator: The character between fields; empty for formats without one, such as workbooks.
        notes: How the file was read, where it was not obvious.
        lines: Line on which each row ends, counted from 1 at the top of the file; None if there is no file.
    """

    names: list[str]
    columns: list[Cells]
    separator: str
    notes: list[str]
    lines: Sequence[int] | None = None

    def __post_init__(self) -> None:
        """Converts columns that were given as lists of texts to ``Cells``."""
        columns = [column if isinstance(column, Cells) else Cells.of(column) for column in self.columns]
        object.__setattr__(self, "columns", columns)

    def place(self, row: int) -> str:
        """Returns the location of a row for a message, such as "line 7". ``row`` counts from 0."""
        return f"row {row + 1}" if self.lines is None else f"line {self.lines[row]}"

    def column(self, name: str) -> Cells:
        """Returns the cells of the column with this name, which must exist."""
        return self.columns[self.names.index(name)]

    def __len__(self) -> int:
        return len(self.columns[0])
