"""A table as its file holds it: names of columns, and cells of text."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.spellings import folded
from p2p_labeldp.data.user_tables.printed_names import PrintedColumns
from p2p_labeldp.user_io.wording import straightened

_MOST_PLACES = 10  # lines that one message names


@dataclass(frozen=True, slots=True, kw_only=True)
class Rows:
    """A table as it was read from a file, with every cell still a text.

    Args:
        names: Names of the columns, each once.
        columns: Their cells. Lists of texts are accepted too.
        separator: The character between fields; empty for formats without one, such as workbooks.
        notes: How the file was read, where it was not obvious. They name lines and quote them, so they are never saved.
        lines: Line on which each row ends, counted from 1 at the top of the file; None if there is no file.
        hidden_rows: Indices of the rows that a workbook hides, by hand or by a filter.
        hidden_columns: Names of the columns that a workbook hides.
        may_hide_cells: Whether the file is a workbook of which it cannot be found out what it hides.
        value_labels: By column, the number behind each text that a statistics file shows in its place.
        unnamed_columns: Number of columns at the start that have no name in the file.
        frame_names: By column, its name in a data frame that pandas reads from the file, if that is known.
        index: The index of a data frame, by which messages name its rows.
        categorical: Names of the columns that have the type of categories in a data frame.
        stored_lists: Names of the columns that have the type of lists in a Parquet or Feather file.
        stored_texts: Names of the columns that have the type of texts in such a file, or in a statistics file.
        unreadable: By name, why a column of the file has no cells here.
    """

    names: list[str]
    columns: list[Cells]
    separator: str
    notes: list[str]
    lines: Sequence[int] | None = None
    hidden_rows: Sequence[int] = ()
    hidden_columns: tuple[str, ...] = ()
    may_hide_cells: bool = False
    value_labels: Mapping[str, Mapping[str, float]] = field(default_factory=dict)
    unnamed_columns: int = 0
    frame_names: Mapping[str, str] = field(default_factory=dict)
    index: Sequence[object] | None = None
    categorical: tuple[str, ...] = ()
    stored_lists: tuple[str, ...] = ()
    stored_texts: tuple[str, ...] = ()
    unreadable: Mapping[str, str] = field(default_factory=dict)
    _exact: dict[str, int] = field(init=False, repr=False, compare=False, default_factory=dict)
    _loose: dict[str, str | None] = field(init=False, repr=False, compare=False, default_factory=dict)
    _alike: dict[str, str | None] = field(init=False, repr=False, compare=False, default_factory=dict)
    _printed: list[PrintedColumns] = field(init=False, repr=False, compare=False, default_factory=list)

    def __post_init__(self) -> None:
        """Converts columns that were given as lists of texts to ``Cells``, and indexes the names."""
        columns = [column if isinstance(column, Cells) else Cells.of(column) for column in self.columns]
        object.__setattr__(self, "columns", columns)
        for place, name in enumerate(self.names):
            self._exact.setdefault(name, place)
            self._loose[folded(name)] = None if folded(name) in self._loose else name
            plain = folded(straightened(name))
            self._alike[plain] = None if plain in self._alike else name

    def place(self, row: int) -> str:
        """Returns the location of a row for a message, such as "line 7". ``row`` counts from 0."""
        if self.index is not None:
            key = self.index[row]
            return f"index {key!r}" if isinstance(key, str) else f"index {key}"
        return f"row {row + 1}" if self.lines is None else f"line {self.lines[row]}"

    def places(self, chosen: npt.NDArray[np.bool_]) -> str:
        """Returns the locations of the first rows that a mask selects, such as "line 7, line 9"."""
        rows = np.flatnonzero(chosen)
        more = f" and {len(rows) - _MOST_PLACES:,} more" if len(rows) > _MOST_PLACES else ""
        return ", ".join(map(self.place, rows[:_MOST_PLACES].tolist())) + more

    @classmethod
    def of_header(cls, names: Iterable[object]) -> Rows:
        """Returns a table without cells, in which names can be looked up."""
        return cls(names=list(map(str, names)), columns=[], separator=";", notes=[])

    def find(self, name: str) -> str | None:
        """Returns a column's name as the table spells it, or None.

        Case, spaces, invisible characters and the forms of quotes and dashes count only where they must.
        """
        if name in self._exact:
            return name
        if (column := self._loose.get(folded(name), self._alike.get(folded(straightened(name))))) is not None:
            return column
        if not self._printed:  # it is seldom needed
            self._printed.append(PrintedColumns(self.names))
        return self._printed[0].find(name)

    def column(self, name: str) -> Cells:
        """Returns the cells of the column with this name, which must exist."""
        return self.columns[self._exact[name]]

    def visible(self) -> Rows:
        """Returns the table without its hidden rows."""
        return self.taken(np.delete(np.arange(len(self)), list(self.hidden_rows)))

    def taken(self, kept: npt.NDArray[np.int64]) -> Rows:
        """Returns the rows with these indices, in this order. None of them counts as hidden."""
        lines = None if self.lines is None else np.asarray(self.lines)[kept].tolist()
        index = None if self.index is None else [self.index[row] for row in kept.tolist()]
        columns = [column.rows(kept) for column in self.columns]
        return replace(self, columns=columns, lines=lines, index=index, hidden_rows=())

    def __len__(self) -> int:
        return len(self.columns[0])
