"""Lets a learner that resumes a round read its table as it did when the round began.

The rules for tables change from version to version, but peers may have spent their labels on the features of a round.
So the learner stores how it has read its columns, and applies that record in place of the rules. Many steps of its
start read the table again, so the record is set for a whole block.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.choices import Choices
    from p2p_labeldp.data.user_tables.column_description import Columns
    from p2p_labeldp.data.user_tables.rows import Rows


class KeptReading(Hashable, Protocol):
    """How the table of a round was read. It must be hashable, because tables are cached."""

    def rows_of(self, rows: Rows, choices: Choices) -> Rows | None:
        """Returns those of a file's ``rows`` that were people; None if the usual rules find them."""

    def columns_of(self, rows: Rows, *, label: str, choices: Choices) -> Columns:
        """Returns the columns that were used."""


@dataclass(frozen=True, slots=True, eq=False)
class StoredColumns:
    """The ``columns`` that a learner has stored with its round."""

    columns: Columns

    def rows_of(self, rows: Rows, choices: Choices) -> None:
        return None

    def columns_of(self, rows: Rows, *, label: str, choices: Choices) -> Columns:
        return self.columns


_KEPT: ContextVar[KeptReading | None] = ContextVar("kept reading", default=None)


def current() -> KeptReading | None:
    """Returns the reading of the round that is being resumed, if there is one."""
    return _KEPT.get()


@contextmanager
def applied(reading: KeptReading | None) -> Iterator[None]:
    """Reads tables in this way, in this thread or task and in the tasks that it starts."""
    before = _KEPT.set(reading)
    try:
        yield
    finally:
        _KEPT.reset(before)
