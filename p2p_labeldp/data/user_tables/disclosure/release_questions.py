"""Collects the questions about a table, and refuses a private release while one is open.

The guarantee protects one row's label, and takes the features to be public. So it is void if a feature gives the label
away, weaker for a person with several rows, and of no help against a published telephone number. Only the owner of the
data can know whether a danger is what it seems. The answer is to leave the column out, or to ``keep`` it.

A revealing column is not left out unasked, because its absence would then depend on the labels. For the same reason,
the questions that read labels are never saved.
"""

from __future__ import annotations

import copyreg
import fnmatch
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from p2p_labeldp.data.user_tables.choices import ABOUT_PEOPLE, GROUPS
from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.disclosure import gate, label_like_columns, public_column, revealing_groups
from p2p_labeldp.data.user_tables.disclosure.danger_wording import about
from p2p_labeldp.data.user_tables.disclosure.gate import Danger, DangerKind, Publication
from p2p_labeldp.data.user_tables.findings import (
    DISCLOSURE,
    KEPT_AS_ASKED,
    Finding,
    UnsettledTable,
)
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import PrivacyError

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.columns.column_readings import Floats
    from p2p_labeldp.data.user_tables.table_reading import TableReading
    from p2p_labeldp.data.user_tables.user_table import UserTable

BEFORE_RELEASE = "question before a release"
"""Code of the errors of ``refuse``. A round that has begun goes on despite them."""
_LEAKS = (DISCLOSURE, "rare class", "class names")  # the other kinds of findings only spoil a result


class RevealingTable(UnsettledTable, PrivacyError):
    """A release was refused, because one of its open questions is about a leak."""

    def __reduce__(self) -> tuple[Any, ...]:  # a worker of joblib sends the error to its parent
        return copyreg.__newobj__, (type(self), *self.args), vars(self)  # type: ignore[attr-defined]  # not in the stubs


def error_for(findings: Sequence[Finding]) -> UnsettledTable:
    """Returns the error that asks the open questions. It is a ``PrivacyError`` too if one of them is about a leak."""
    is_leak = any(one.open and one.kind in _LEAKS for one in findings)
    return (RevealingTable if is_leak else UnsettledTable)(findings)


def refuse(findings: Iterable[Finding], *, field: str | None = None) -> None:
    """Raises the findings that stop a release, if there are any. ``field`` is the argument with the table."""
    questions = [
        replace(one, open=True, field=one.field if one.field == GROUPS else field or one.field)
        for one in findings
        if one.stops_release
    ]
    if questions:
        error = error_for(questions)
        error.code = BEFORE_RELEASE
        raise error


def check_table(table: UserTable | None, *, seed: int | None, field: str | None = None) -> None:
    """Refuses to release a user's table that has an open question. Built-in data (None) and seeded runs are public."""
    if table is not None and seed is None:
        refuse(of_table(table), field=field)


def of_table(table: UserTable) -> list[Finding]:
    """Returns all findings on a table: those of its reader, its dangers, and what its groups reveal."""
    findings = [*table.findings, *about(table.dangers, table.kept)]
    if table.groups is not None:
        if table.reading is None:
            columns = public_column.of_array(table.features, table.names)
        else:
            columns = public_column.of_features(table.reading.columns, table.features.T)
        kept = (column.values for column in columns if column.name in table.kept)
        findings += revealing_groups.about_groups(table.groups, table.features, table.labels, kept)
    return findings


def of_public_table(
    reading: TableReading, features: Floats, *, keep: Iterable[str], rows: Rows | None = None
) -> list[Finding]:
    """Returns the findings on a learner's table, shape (n, d), which has no labels. Its peers send the same columns.

    ``rows`` has the cells from which the features were read, if there are any.
    """
    columns = public_column.of_features(reading.columns, features.T, rows)
    dangers = gate.examine(Publication(columns=columns, labels=None))
    of_label = label_like_columns.dangers(reading.columns, reading.classes, reading.label)
    return about([*of_label, *dangers], set(map(Rows.of_header(column.name for column in columns).find, keep)))


def of_own_row(names: Sequence[str], *, keep: Iterable[str]) -> list[Finding]:
    """Returns the findings on the row of one peer, of which only the ``names`` can show anything."""
    return about(gate.of_index(names), set(map(Rows.of_header(names).find, keep)), python="keep")


def of_sample(dangers: Iterable[Danger], kept: Collection[str]) -> list[Finding]:
    """Returns the findings on held-out rows that hold for protected rows too, whose features are private.

    These are about several rows of one person. They lose the number of the rows, which is larger in the whole table.
    """
    repeats = (
        replace(one, text=one.uncounted or one.text, is_feature=False)
        for one in dangers
        if one.kind in (DangerKind.PEOPLE_REPEAT, DangerKind.HOUSEHOLDS, *gate.ABOUT_MADE_ROWS) and not one.without
    )
    return about(repeats, kept)


def with_kept(table: UserTable, keep: Collection[str]) -> UserTable:
    """Returns a table that has been read already with the answers in ``keep``."""
    return replace(table, kept=table.kept | (kept_names(keep, table.names) if table.reading is None else set(keep)))


def kept_names(keep: Collection[str], names: Sequence[str]) -> frozenset[str]:
    """Returns what ``keep`` names of an array. Here a pattern can have no other purpose than to answer questions."""
    patterns = [entry.replace("[", "[[]").replace("?", "[?]") for entry in keep if entry not in names]
    matches = (name for name in names if name in keep or any(fnmatch.fnmatchcase(name, one) for one in patterns))
    return frozenset([*matches, *set(keep).intersection(ABOUT_PEOPLE)])


def about_kept(table: UserTable) -> list[str]:
    """Returns the note for a result whose owner has kept columns by name.

    It names all of them, also one that was kept for its gaps, because which of them reveal labels must not be saved.
    """
    columns = table.names if table.reading is None else [column.name for column in table.reading.columns]
    kept = [name for name in columns if name in table.kept]
    return [f"{quote_list(kept)} {'are' if kept[1:] else 'is'} {KEPT_AS_ASKED}"] if kept else []
