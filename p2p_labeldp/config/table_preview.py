"""Looks at the columns of a configured table before its round does, for ``hidden_columns``.

It refuses nothing, because the round reads the table again, and then says what is wrong.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, replace

from p2p_labeldp.config.column_lists import LEAVE_OUT
from p2p_labeldp.config.data import GROUPS_IN_PYTHON, Data
from p2p_labeldp.data.user_tables import Choices, read
from p2p_labeldp.data.user_tables.choices import columns_named
from p2p_labeldp.data.user_tables.files import pipes
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at
from p2p_labeldp.errors import ConfigurationError


@dataclass(frozen=True, slots=True)
class TablePreview:
    """The ``rows`` of the table that the section ``data`` names."""

    rows: Rows
    data: Data

    @property
    def names(self) -> Sequence[str]:
        return self.rows.names

    def columns_named(self, names: Iterable[str]) -> set[str]:
        """Returns the columns that a user's names and patterns mean. A name for rows stays as it is."""
        columns: set[str] = set()
        for name in names:
            with suppress(ConfigurationError):
                columns |= columns_named([name], self.rows, LEAVE_OUT) or {name}
        return columns

    def columns_among(self, names: Iterable[str]) -> set[str]:
        """Returns those columns of another table that this one has too, as it spells them."""
        return {column for column in map(self.rows.find, names) if column is not None}

    def left_out_anyway(self) -> set[str]:
        """Returns the columns that the round would leave out without being asked, such as identifiers."""
        try:
            findings = look_at(self.rows, label=self.data.label, choices=choices_of(self.data)).findings
        except ConfigurationError:
            return set()
        return {finding.column for finding in findings if finding.kind == "left out" and finding.column is not None}


def of(data: Data) -> TablePreview | None:
    """Reads the table, without using up a pipe. Returns None if there is no table in a file, or it cannot be read."""
    if data.csv is None:
        return None
    try:
        with pipes.peeking():
            return TablePreview(read(data.csv, choices=choices_of(data), label=data.label), data)
    except ConfigurationError:
        return None


def choices_of(data: Data) -> Choices:
    """Returns the options for reading the table of a configuration."""
    choices = Choices(**{option.name: getattr(data, option.name) for option in fields(Choices)})
    return replace(choices, groups=None) if data.groups == GROUPS_IN_PYTHON else choices
