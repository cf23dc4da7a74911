"""Decides whether a person who writes 45.000 or 45,000 means 45 or 45000.

A table answers this by its other rows, but a person has only one. Usually only one reading is near the column's range.
If both are, as for incomes that reach down to 0, three hints vote: the decimal sign of the learner's table, the one in
the person's other values, and the reading that is nearer to the column's median.
"""

import math
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, NumberColumn
from p2p_labeldp.data.user_tables.columns.decimal_signs import evident_signs
from p2p_labeldp.data.user_tables.columns.number_formats import signs


@dataclass(frozen=True, slots=True, kw_only=True)
class Habits:
    """The decimal signs of a learner's ``table`` and of a ``person``. The latter is empty if it does not show."""

    table: str
    person: str

    @classmethod
    def of(cls, columns: Iterable[ColumnReading], numbers: Iterable[str]) -> Habits:
        """``numbers`` are the texts that the person has given for columns of numbers."""
        has_commas = any(isinstance(column, NumberColumn) and column.decimal == "," for column in columns)
        shown = evident_signs(Cells.of([text]) for text in numbers)
        return cls(table="," if has_commas else ".", person=shown.pop() if len(shown) == 1 else "")


@dataclass(frozen=True, slots=True, kw_only=True)
class DecimalSignChoice:
    """The decimal ``sign`` with which a number is read; empty if the person must be asked. A guess can be wrong."""

    sign: str
    is_guess: bool = False


def chosen_sign(text: str, column: NumberColumn, habits: Habits, *, is_typed: bool) -> DecimalSignChoice | None:
    """Chooses between the two readings of a text. Returns None if it has only one.

    A number that ``is_typed``, and so had no quotes, has a decimal point. That is in doubt only if it ends in a zero,
    because a program writes 45.0 where a person writes 45.000.
    """
    evidence = signs([text])
    if not (evidence.either_comma or evidence.either_point) or (is_typed and not text.endswith("0")):
        return None
    readings = {sign: float(column.values(Cells.of([text]), sign)[0]) for sign in ".,"}
    if readings["."] == readings[","] or not all(map(math.isfinite, readings.values())):
        return None
    fitting = [sign for sign, value in readings.items() if not column.unusual(np.array([value]))[0]]
    if len(fitting) == 1:
        return DecimalSignChoice(sign=fitting[0], is_guess=is_typed and fitting[0] == ",")
    of_table = _sign_of_table(column, habits)
    votes = Counter([of_table, "." if is_typed else habits.person, _nearer_to(column.median, readings)])
    if votes["."] != votes[","]:
        return DecimalSignChoice(sign="." if votes["."] > votes[","] else ",", is_guess=True)
    if is_typed:
        return DecimalSignChoice(sign=".", is_guess=True)
    # To most who write a comma it is a decimal sign, so a table of points alone does not make it a separator.
    must_ask = evidence.either_comma is not None and of_table == "." and column.range is not None
    return DecimalSignChoice(sign="") if must_ask else DecimalSignChoice(sign=of_table, is_guess=True)


def _sign_of_table(column: NumberColumn, habits: Habits) -> str:
    """A column of whole numbers has a point only by default, so the table's other columns speak for it."""
    has_fractions = any(value % 1 for value in column.range or ())
    return column.decimal if column.decimal and has_fractions else habits.table


def _nearer_to(median: float, readings: dict[str, float]) -> str:
    """Returns the sign whose reading is nearer to the median by their ratio; empty if the median is 0."""
    if not median or not all(readings.values()):
        return ""
    return min(readings, key=lambda sign: abs(math.log(abs(readings[sign])) - math.log(abs(median))))
