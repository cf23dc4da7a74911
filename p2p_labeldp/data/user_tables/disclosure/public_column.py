"""The one form in which the gate sees a column, whether it comes from a file, a data frame or an array."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import (
    ColumnReading,
    Floats,
    ListColumn,
    NumberColumn,
    missing_texts,
)
from p2p_labeldp.data.user_tables.columns.identifier_columns import are_whole, look_like_amounts
from p2p_labeldp.data.user_tables.disclosure import grid
from p2p_labeldp.data.user_tables.rows import Rows

type Indices = npt.NDArray[np.integer]
_TRIED_ROWS = 256  # texts that decide whether a column has numbers
_RELATED = 0.5  # a correlation of ranks
_UNEVEN = 1.63  # Kolmogorov's distance times the root of the values, which random codes exceed once in 100 times


@dataclass(frozen=True, eq=False)
class PublicColumn:
    """One column, with a number for each row.

    Args:
        name: The name that the user knows.
        values: Shape (n,). A text is its index in ``texts``, and a gap is NaN.
        texts: The different texts; empty for a column of numbers.
        choices: For a list of choices, whether each one is ticked. The ``values`` then number the combinations.
        cells: The cells from which the numbers were read; None for an array.
        explained: The cells of which the user has said what they mean.
    """

    name: str
    values: Floats
    texts: Sequence[str] = ()
    choices: Sequence[Floats] = ()
    cells: Cells | None = None
    explained: Collection[str] = ()

    @classmethod
    def of_cells(cls, name: str, cells: Cells) -> PublicColumn:
        """Returns a column for which no reading has been chosen."""
        is_gap = missing_texts(cells)
        known = np.flatnonzero(~is_gap).tolist()
        numbers = NumberColumn(name=name, decimal="." if cells.plain else "")
        tried = Cells.of(cells.texts[code] for code in known[:_TRIED_ROWS])
        if 2 * np.isfinite(numbers.values(tried)).sum() >= len(tried):
            values = numbers.values(cells)
            return cls(name, np.where(np.isfinite(values), values, np.nan)[cells.codes])
        known.sort(key=cells.texts.__getitem__)
        known.sort(key=list(map(len, cells.texts)).__getitem__)  # P9 comes before P10
        ranks = np.full(len(cells.texts), np.nan)
        ranks[known] = np.arange(len(known))
        return cls(name, ranks[cells.codes], texts=[cells.texts[code] for code in known])

    @cached_property
    def _counted(self) -> tuple[Floats, Indices]:
        ordered = np.sort(self.values)
        ordered = ordered[: np.searchsorted(ordered, np.nan)]
        starts = np.flatnonzero(np.append(True, ordered[1:] != ordered[:-1])[: len(ordered)])
        return ordered[starts], np.diff(starts, append=len(ordered))

    @property
    def distinct(self) -> Floats:
        """The different values in rising order, without the gap."""
        return self._counted[0]

    @property
    def sizes(self) -> Indices:
        """The number of rows with each of the ``distinct`` values."""
        return self._counted[1]

    @cached_property
    def places(self) -> Indices:
        """The index of each row's value in ``distinct``. A gap comes after all others."""
        return np.searchsorted(self.distinct, self.values)

    @cached_property
    def steps(self) -> Floats | None:
        """The ``distinct`` values as whole numbers without a unit or an origin; None if they lie on no grid."""
        return grid.steps(self.distinct)

    @property
    def is_even(self) -> bool:
        """Whether the ``distinct`` values are spread evenly, as codes are that were counted or drawn at random."""
        positions = (self.distinct - self.distinct[0]) / np.ptp(self.distinct)
        return bool(np.abs(positions - np.linspace(0, 1, len(positions))).max() < _UNEVEN / np.sqrt(len(positions)))

    @cached_property
    def has_amounts(self) -> bool:
        """Whether it has numbers that are no codes, because they thin out towards the largest, or lie on no grid."""
        if self.texts or not len(self.distinct):
            return False
        return look_like_amounts(self.distinct) or (self.steps is None and not are_whole(self.distinct))

    @property
    def filled_rows(self) -> int:
        """The number of rows that have a value."""
        return len(self.values) - int(np.count_nonzero(np.isnan(self.values)))

    def rises_or_falls_with(self, other: PublicColumn) -> bool:
        """Returns whether the ranks of two columns are related, as those of amounts are, and not those of codes."""
        return len(other.distinct) > 1 and bool(abs(np.corrcoef(self.places, other.places)[0, 1]) >= _RELATED)

    def rows(self, chosen: Indices) -> PublicColumn:
        """Returns the column with only these rows."""
        return replace(self, values=self.values[chosen], choices=[one[chosen] for one in self.choices], cells=None)

    def with_choices(self) -> Iterator[PublicColumn]:
        """Yields the column, and each of its choices as a column of the same name."""
        yield self
        yield from (PublicColumn(self.name, ticks) for ticks in self.choices)


def of_array(features: Floats, names: Sequence[str]) -> list[PublicColumn]:
    """Returns the columns of an array of shape (n, d)."""
    by_columns = np.asfortranarray(features, dtype=np.float64)
    return [PublicColumn(name, values) for name, values in zip(names, by_columns.T, strict=True)]


def of_features(
    readings: Iterable[ColumnReading], features: Iterable[Floats], rows: Rows | None = None
) -> list[PublicColumn]:
    """Returns the columns as their ``features`` show them. The ``readings`` have made these from the ``rows``."""
    remaining = iter(features)
    columns = []
    for reading in readings:
        own = [next(remaining) for _ in reading.features]
        if isinstance(reading, NumberColumn):
            values = np.where(own[1] == 1, np.nan, own[0]) if reading.marked else own[0]
            cells = None if rows is None else rows.column(reading.name)
            columns.append(PublicColumn(reading.name, values, cells=cells, explained=reading.texts))
        elif isinstance(reading, ListColumn):
            combinations = np.unique(row_hashes(own), return_inverse=True)[1].astype(np.float64)
            columns.append(PublicColumn(reading.name, combinations, texts=reading.choices, choices=own))
        else:
            first = len(reading.categories) - len(own)  # two categories share one feature
            values = np.zeros(len(own[0]))
            for place, feature in enumerate(own, first):
                values += place * feature
            values[values == len(reading.answers)] = np.nan
            columns.append(PublicColumn(reading.name, values, texts=reading.answers))
    return columns


def row_hashes(columns: Iterable[Floats]) -> npt.NDArray[np.uint64]:
    """Returns a 64-bit hash of each row. Two of 5 million different rows agree with a probability below 1e-6."""
    total = np.zeros(1, dtype=np.uint64)
    for values in columns:
        mixed = (total ^ (values + 0.0).view(np.uint64)) * np.uint64(0x9E3779B97F4A7C15)  # adding 0 makes -0 zero
        total = mixed ^ (mixed >> np.uint64(32))
    return total
