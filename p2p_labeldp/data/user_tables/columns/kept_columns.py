"""Converts a column by the rules with which its round began, unless the table or the user's options contradict them."""

import msgspec
import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import UNKNOWN, ColumnReading, ListColumn, NumberColumn
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision


def kept_column(column: Column, rules: ColumnReading | None, *, decimal: str | None) -> Decision | None:
    """Applies the ``rules``, which are None for a column that the round lacks. ``decimal`` is the user's sign.

    Returns None if they do not fit. The column is then read anew, so the learner notices that its round has changed.
    """
    if rules is None:
        return column.left_out("the round began without it")
    if not _follow_the_options(rules, column, decimal):
        return None
    features = rules.columns(column.cells)
    if (features[0] == UNKNOWN).any():
        return None
    if isinstance(rules, NumberColumn):
        summary = column.summary("number", extremes=rules.extremes)
    elif isinstance(rules, ListColumn):
        summary = column.summary("list", categories=rules.choices)
    else:
        summary = column.summary("category", categories=rules.answers)
    return Decision(summary=summary, reading=rules, features=features)


def _follow_the_options(rules: ColumnReading, column: Column, decimal: str | None) -> bool:
    is_number = isinstance(rules, NumberColumn)
    if column.choice.kind is not None and (column.choice.kind == "number") != is_number:
        return False
    if isinstance(rules, NumberColumn) and decimal is not None:
        as_given = rules.values(column.cells, decimal)
        if not np.array_equal(rules.values(column.cells), as_given, equal_nan=True):
            return False
    return all(_reads_alike(rules, text, meant) for text, meant in column.choice.texts.items())


def _reads_alike(rules: ColumnReading, text: str, meant: str) -> bool:
    """Returns whether the rules give a text the features that its replacement would have by itself."""
    without_replacements = msgspec.structs.replace(rules, texts={})
    return np.array_equal(rules.columns(Cells.of([text])), without_replacements.columns(Cells.of([meant])))
