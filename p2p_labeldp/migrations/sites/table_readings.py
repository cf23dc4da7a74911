"""Reads a site's table as earlier versions did, for a site that was updated in the middle of a study.

A site that has entered a round must finish with the very examples that it entered with. It has stored only a hash of
them, and this version may read the same file differently, because it corrects mistakes of earlier ones. So the site
tries the earlier readings until one has the stored hash, and warns about what is wrong with it.
"""

import math
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import product

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import Example
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import check_column
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.columns.identifier_columns import ROW_NAMES
from p2p_labeldp.data.user_tables.files.other_lines import total_word
from p2p_labeldp.data.user_tables.findings import FIELD
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites.study import Study

_BOUND = "this site has entered a round, so it finishes with the table as it was read then"
_MOST_DROPPED = 10  # last rows that version 0.1.0 could take for totals


@dataclass(frozen=True)
class EarlierReadings:
    """The readings of one site's table. The two functions are those of ``sites.table``, and have not changed."""

    study: Study
    choices: Choices
    labelled_examples: Callable[[Rows, Study, npt.NDArray[np.float64]], list[Example]]
    sent_columns: Callable[[Rows, Study], list[str]]

    def find(
        self, rows: Rows, path: str, *, used: Callable[[list[Example]], bool]
    ) -> tuple[list[Example], list[str]] | None:
        """Returns the examples that the site has ``used`` and a warning, or None if no earlier reading gives them."""
        for examples, how in self._readings(rows, path):
            if used(examples):
                return examples, [f"warning: {_BOUND}: {how}"]
        return None

    def _readings(self, rows: Rows, path: str) -> Iterator[tuple[list[Example], str]]:
        """Yields the examples that earlier versions can have read from the file, each with what is wrong about them.

        They ignored units, guessed the decimal sign, read 35% in a workbook as 0.35, and took last rows for totals.
        """
        study, choices = self.study, self.choices
        whole = user_tables.read(path, choices=choices, label=study.label)
        tables = [(rows, ""), (whole, "with its hidden rows" if whole.hidden_rows else "some rows are left out")]
        # A separator at the end of each row moved the names. The site must not finish if its labels became a feature.
        names = [ROW_NAMES, *whole.names]
        if study.label in whole.names and names[whole.names.index(study.label)] not in self.sent_columns(whole, study):
            moved = replace(whole, names=names, columns=[*whole.columns, Cells.of([""] * len(whole))])
            tables.append((moved, "each name has the values of the next column, which is wrong; tell the office"))
        for table, how in tables:
            totals = [row for row in range(len(table))[1:][-_MOST_DROPPED:] if total_word(table.columns, row)]
            for count, sign in product([len(table), *totals], ".,"):
                wrong = "its last rows are left out" if count < len(table) else "a unit or decimal sign may be misread"
                first = replace(table, columns=[cells[:count] for cells in table.columns])
                with suppress(ConfigurationError):
                    yield (
                        self.labelled_examples(first, study, _unexamined(first, study, sign)),
                        how or f"{wrong}; tell the office",
                    )


def _unexamined(rows: Rows, study: Study, decimal: str) -> npt.NDArray[np.float64]:
    columns = []
    for name, feature in study.features.items():
        gap = math.nan if feature.missing is None else feature.missing
        rules = NumberColumn(name=name, decimal=decimal, median=gap)
        columns += rules.columns(rows.column(check_column(name, rows, FIELD)))
    return np.stack(columns, axis=1)
