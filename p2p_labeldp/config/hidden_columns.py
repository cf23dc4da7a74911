"""Keeps a column hidden that the user has hidden by any route, as a left-out column or as a label.

The features of a round are public. So a label that another one replaces would be published with its true values, and so
would the columns of a list that ``--set data.leave_out`` replaces. In a private release they stay hidden instead, until
the user types them for ``data.keep``. Any other run does what it was told, with a warning.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from p2p_labeldp.config.changes import Change
from p2p_labeldp.config.column_lists import KEEP, LABEL, LEAVE_OUT, as_list
from p2p_labeldp.config.data import Data
from p2p_labeldp.config.origins import GIVEN, Origin, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import user_paths
from p2p_labeldp.user_io.remedies import Wording

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.rows import Rows


class _Hidden(NamedTuple):
    """A ``name`` that the user gave for the ``key`` of the label or of the left-out columns."""

    name: str
    key: str
    origin: Origin


def restored(resolved: Resolved) -> Resolved:
    """Returns the settings of a private release, in which every column is left out that was hidden by some route."""
    returning = _in_table(_returning(resolved), resolved)
    if not returning:
        return resolved
    names = [column.name for column in returning]
    config = with_value(resolved.config, LEAVE_OUT, (*names, *resolved.config.data.leave_out))
    origin = Origin.TYPED if LEAVE_OUT in resolved.typed else returning[0].origin
    origins = {**resolved.origins, LEAVE_OUT: origin}
    notes = [_note(column, resolved) for column in returning]
    return resolved._replace(config=config, origins=origins, notes=(*resolved.notes, *notes))


def warnings(resolved: Resolved) -> Iterator[str]:
    """Yields a warning for each column that is no longer hidden, and for each typed value that brings none back."""
    if not resolved.has_own_rows:
        return
    if not resolved.is_private:
        for column in _returning(resolved):
            reason = _reason(column, resolved)
            yield f"{column.name!r} is no longer hidden, although {reason}; add it to {LEAVE_OUT} to keep it out"
    left_out = resolved.config.data.leave_out
    for name in _typed(resolved, KEEP):
        if name in left_out:
            yield f"{KEEP} has no effect on {name!r}, because it is left out too; " + _way_back(name, resolved)
    for change in _emptying_in_vain(resolved):
        yield f"{change.written} has no effect, because left-out columns add up; name only those to leave out"


def _returning(resolved: Resolved) -> list[_Hidden]:
    """Returns the hidden columns that the merged settings no longer name, without those that the user brings back."""
    named = _named(resolved)
    by_name = {column.name: column for column in _hidden(resolved) if column.name not in named}
    return list(by_name.values())


def _named(resolved: Resolved) -> list[str]:
    """Returns the names whose use is settled: the label, the left-out columns, and those that are brought back."""
    data = resolved.config.data
    return [*as_list(data.label), *data.leave_out, *_typed(resolved, KEEP)]


def _hidden(resolved: Resolved) -> Iterator[_Hidden]:
    """Yields the names that the user has given as a label or left out, in the source or in the call."""
    can_publish = resolved.entry.releases or resolved.entry.prepares_release
    has_label_column = resolved.config.data.csv is not None
    keys = (LABEL, LEAVE_OUT) if can_publish and has_label_column else (LEAVE_OUT,)
    for key in keys:
        origin = resolved.source.origins.get(key, Origin.DEFAULT)
        if origin in GIVEN:
            yield from (_Hidden(name, key, origin) for name in _names_in(resolved.source.get(key)))
        yield from (_Hidden(name, key, Origin.TYPED) for name in _typed(resolved, key))


def _typed(resolved: Resolved, key: str) -> list[str]:
    """Returns all names that the user has typed for a key."""
    return [name for change in resolved.as_typed if change.key == key for name in _names_in(change.value)]


def _names_in(value: object) -> list[str]:
    """A value that was replaced has never been checked, so it can have other items than names."""
    return [name for name in as_list(value) if isinstance(name, str) and name]


def _emptying_in_vain(resolved: Resolved) -> Iterator[Change]:
    """Yields each change that empties the list of left-out columns, although an option or an earlier one adds to it."""
    changes = [change for change in resolved.as_typed if change.key == LEAVE_OUT]
    for position, change in enumerate(changes):
        stronger = [other for index, other in enumerate(changes) if other.name or index < position]
        columns = {name for other in stronger for name in _names_in(other.value)}
        if not change.value and columns.intersection(resolved.config.data.leave_out):
            yield change


def _in_table(columns: list[_Hidden], resolved: Resolved) -> list[_Hidden]:
    """Returns those that would be features. Another table can lack a column, and two spellings can mean the same."""
    rows = _rows(resolved.config.data) if columns else None
    if rows is None:
        return columns
    settled = _columns(_named(resolved), rows)
    return [column for column in columns if _columns([column.name], rows) - settled]


def _rows(data: Data) -> Rows | None:
    """Reads the table for the names of its columns. Returns None if that fails, or would use up a pipe."""
    from p2p_labeldp.data.user_tables import Choices, read  # only now, because it is slow to import

    try:
        if data.csv is None or not os.path.isfile(user_paths.resolved(data.csv, field="data.csv")):
            return None
        choices = Choices(classes=data.classes, separator=data.separator, encoding=data.encoding, sheet=data.sheet)
        return read(data.csv, choices=choices, label=data.label)
    except ConfigurationError:  # the round reads it again, and says what is wrong
        return None


def _columns(names: Sequence[str], rows: Rows) -> set[str]:
    """Returns the columns of the table that these names mean. A name for rows, which is no column, stays as it is."""
    from p2p_labeldp.data.user_tables.choices import columns_named

    columns: set[str] = set()
    for name in names:
        try:
            columns |= columns_named([name], rows, LEAVE_OUT) or {name}
        except ConfigurationError:
            continue
    return columns


def _note(column: _Hidden, resolved: Resolved) -> str:
    remedy = Wording(f"{_keep_option(column.name)} makes it public", python=f"to make it public, name it in {KEEP}")
    return f"{column.name!r} is left out, because {_reason(column, resolved)}; " + remedy


def _reason(column: _Hidden, resolved: Resolved) -> str:
    source = resolved.source.described
    if column.key == LABEL:
        return "you gave it as a label too" if column.origin is Origin.TYPED else f"it is the label of {source}"
    return "you have left it out" if column.origin is Origin.TYPED else f"{source} leaves it out"


def _way_back(name: str, resolved: Resolved) -> str:
    if name in _typed(resolved, LEAVE_OUT):
        return "give only one"
    return "to make it public, " + Wording(f"use {_keep_option(name)}", python=f"also set {LEAVE_OUT} to []")


def _keep_option(name: str) -> str:
    from p2p_labeldp.data.user_tables.findings import quoted

    return quoted(["--keep", name])
