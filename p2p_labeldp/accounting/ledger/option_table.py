"""Counts the releases of each kind that can contain one label, for thousands of labels at once.

An *option* is what one label can have been in. People who attend different releases have different options, so there
can be as many options as people.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.ledger.releases import Release

type Option = frozenset[tuple[Release, int]]
"""The kinds of releases that contain one label, each with its number."""
type Rows = npt.NDArray[np.intp]
"""Indices of some options of a table."""
_MOST_COMPARED = 32
"""Number of options with which all others are compared. Comparing all pairs would take quadratic time."""


@dataclass(frozen=True, slots=True, eq=False)
class OptionTable:
    """Several options.

    Args:
        kinds: The distinct kinds of releases.
        counts: A row for each option, with its number of releases of each kind.
    """

    kinds: tuple[Release, ...]
    counts: npt.NDArray[np.int32]

    @classmethod
    def of(cls, options: Iterable[Option]) -> OptionTable:
        """Returns the table of these options, in their order."""
        rows = [dict(option) for option in options]
        kinds = tuple(dict.fromkeys(chain.from_iterable(rows)))
        return cls(kinds, np.array([[row.get(kind, 0) for kind in kinds] for row in rows], dtype=np.int32))

    @classmethod
    def of_subsets(cls, subsets: Sequence[Sequence[int]], kinds: Sequence[Release]) -> OptionTable:
        """Returns an option for each subset. Its elements are indices into ``kinds``, which can have repeats."""
        lengths = list(map(len, subsets))
        indices = np.fromiter(chain.from_iterable(subsets), np.intp, sum(lengths))
        column_of = np.zeros(len(kinds), np.intp)
        columns: dict[Release, int] = {}
        for index in np.flatnonzero(np.bincount(indices)).tolist():
            column_of[index] = columns.setdefault(kinds[index], len(columns))
        counts = np.zeros((len(subsets), len(columns)), np.int32)
        np.add.at(counts, (np.repeat(np.arange(len(subsets)), lengths), column_of[indices]), 1)
        return cls(tuple(columns), counts)

    def __len__(self) -> int:
        return len(self.counts)

    def releases(self, row: int) -> dict[Release, int]:
        """Returns the number of releases of each kind in one option."""
        return {kind: times for kind, times in zip(self.kinds, self.counts[row].tolist(), strict=True) if times}

    def option(self, row: int) -> Option:
        """Returns the same as ``releases``, in a form that can be hashed."""
        return frozenset(self.releases(row).items())

    def plus(self, more: Mapping[Release, int]) -> OptionTable:
        """Returns the table in which each option also has these releases."""
        kinds = tuple(dict.fromkeys([*self.kinds, *more]))
        counts = np.pad(self.counts, ((0, 0), (0, len(kinds) - len(self.kinds))))
        return OptionTable(kinds, counts + np.array([more.get(kind, 0) for kind in kinds], dtype=np.int32))

    def sums(self, rows: Rows, values: Floats) -> Floats:
        """Adds up ``values``, which has a row for each kind, over the releases of each option. They can be infinite."""
        counts = self.counts[rows].astype(np.float64)
        is_infinite = np.isinf(values)
        sums: Floats = np.where(counts @ is_infinite > 0, np.inf, counts @ np.where(is_infinite, 0.0, values))
        return sums

    def is_part_of(self, row: int) -> npt.NDArray[np.bool_]:
        """Marks the options all of whose releases are also in the option ``row``. They cost at most as much."""
        is_part: npt.NDArray[np.bool_] = (self.counts <= self.counts[row]).all(axis=1)
        return is_part

    def largest(self) -> OptionTable:
        """Drops repeats, and options that are part of another one. If many options remain, some such parts can too."""
        distinct = {row.tobytes(): index for index, row in enumerate(self.counts)}
        table = OptionTable(self.kinds, self.counts[sorted(distinct.values())])
        totals = table.counts.sum(axis=1)
        is_kept = np.zeros(len(table), dtype=bool)
        is_open = ~is_kept
        for _ in range(_MOST_COMPARED):
            if not is_open.any():
                break
            row = int(np.where(is_open, totals, -1).argmax())
            is_kept[row] = True
            is_open &= ~table.is_part_of(row)
        return OptionTable(self.kinds, table.counts[is_kept | is_open])
