"""Keeps the whole question of a learner's round in its state file, so that a restart cannot ask another one.

A manifest names neither the label nor the columns. A learner that compared only its manifest would resume a round on
``smokes`` as one on ``drinks``, and save the answers to both as one result. So every kind of learner calls ``check``
before it listens, and ``keep`` before it answers a peer.
"""

import json
from collections.abc import Iterator
from typing import Self

import msgspec

from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_description import Columns, quote, quote_list
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, ListColumn, NumberColumn
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import changed_settings
from p2p_labeldp.network.changed_settings import ChangedSetting
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import Posed
from p2p_labeldp.user_io.wording import counted

_MOST_COLUMNS = 8  # that are named; a table can have thousands


class RoundQuestion(msgspec.Struct, frozen=True, kw_only=True):
    """All that a learner knows about what its peers are asked. The names of the fields are stored in users' files.

    Args:
        label: The name of the label.
        classes: Its classes, in order.
        name: That of ``exchange.question``, if it is set.
        columns: The public questions, and how their answers become features.
    """

    label: str
    classes: tuple[str, ...]
    name: str | None
    columns: Columns

    @classmethod
    def of(cls, reading: TableReading, name: str | None = None) -> Self:
        """Returns the question of a learner that has read its table in this way."""
        return cls(label=reading.label, classes=reading.classes, name=name, columns=reading.columns)

    @property
    def given_label(self) -> str | None:
        """The name of the label, unless it is the placeholder for a missing name."""
        return None if self.label == "label" else self.label

    def changes_since(self, first: RoundQuestion) -> list[ChangedSetting]:
        """Names each difference from the ``first`` question, with both values.

        A column's median and range are left out. They follow from the rows, which the manifest recognises despite the
        rounding of another computer.
        """
        settings = {"given_label": "--label", "classes": "data.classes", "name": "exchange.question"}
        of_columns = list(_changes_of_columns(self.columns, first.columns))
        if more := of_columns[_MOST_COLUMNS:]:  # so far down the list, a refusal shows no values
            of_columns[_MOST_COLUMNS:] = [ChangedSetting(counted(len(more), "further column"), "", "")]
        return [*changed_settings.of_fields(self, first, settings), *of_columns]


def check(store: Store | None, question: RoundQuestion, what: str = "round") -> None:
    """Raises ``ConfigurationError`` if the ``round`` or ``run`` in a state file has another question."""
    if store is None:
        return
    first = _read(store) or msgspec.structs.replace(question, columns=columns_in(store) or question.columns)
    if changes := question.changes_since(first):
        raise changed_settings.refusal(changes, what)


def keep(store: Store | None, question: RoundQuestion | None) -> None:
    """Stores the question of the round in a state file, unless it has one.

    A round that is resumed can lack it, after a crash at its opening or if an earlier version began it.
    """
    if store is not None and question is not None and Posed.__name__ not in store.kinds():
        text = json.dumps(msgspec.to_builtins(question))  # unlike msgspec, it can write a name that is not Unicode
        store(Posed(peer="learner", question=text))


def columns_in(store: Store | None) -> Columns | None:
    """Returns the columns of the round in a state file; None if they are not stored."""
    if store is None or not store.kinds():
        return None
    if (question := _read(store)) is not None:
        return question.columns

    from p2p_labeldp.migrations import round_columns  # migration: 0.14.0 to 0.17.0 stored only the columns

    return round_columns.in_log(store.facts())


def _read(store: Store) -> RoundQuestion | None:
    for event in store.facts():
        if isinstance(event, Posed):
            try:
                return msgspec.convert(json.loads(event.question), RoundQuestion)
            except ValueError as exc:
                raise ConfigurationError(f"{str(store.path)!r} can't be read: {exc}", field="--state") from exc
    return None


def _changes_of_columns(given: Columns, first: Columns) -> Iterator[ChangedSetting]:
    names, first_names = ([column.name for column in columns] for columns in (given, first))
    if sorted(names) != sorted(first_names):
        for name in dict.fromkeys([*first_names, *names]):
            if (name in names) != (name in first_names):
                uses = ("used" if name in some else "not used" for some in (names, first_names))
                yield ChangedSetting(f"the column {quote(name)}", *uses)
    elif names != first_names:
        yield ChangedSetting("the order of the columns", quote_list(names), quote_list(first_names))
    else:
        for column, before in zip(given, first, strict=True):
            if _answers_to(column) != _answers_to(before):
                answers = (f"{kind} {quote_list(texts)}".strip() for kind, texts in map(_answers_to, (column, before)))
                yield ChangedSetting(f"the column {quote(column.name)}", *answers)


def _answers_to(column: ColumnReading) -> tuple[str, tuple[str, ...]]:
    """Returns what a column asks for: the kind of answer in words, and its unit, choices or categories."""
    if isinstance(column, NumberColumn):
        return ("a number in", (column.unit,)) if column.unit else ("a number", ())
    if isinstance(column, ListColumn):
        return "a ranking of" if column.is_ranking else "any of", column.choices
    return "one of", column.categories
