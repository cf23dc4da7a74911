"""Converts the values that one person has given to the features of a round, and finds their mistakes.

A person gives a *raw* row, with values by the names of the table's columns: ``{"age": 63, "cp": "typical"}``. Each
value is converted by ``TableReading.apply``, so the model is trained on the same features that ``predict`` computes.
A program can also give an *encoded* row, which has the features themselves, as a list or as a row of a data frame.

``converted`` raises an exception only because of the row's names. For any values it returns finite features, in which a
value that does not fit counts as unknown, and it lists such values. Its caller decides whether they stop the peer. A
peer whose values are private must go on, because the learner has chosen the columns and could test values with them.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from numbers import Real
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells, cell_text, cleaned
from p2p_labeldp.data.user_tables.column_description import (
    Columns,
    describe_allowed_values,
    has_median,
    list_feature_names,
    quote,
    quote_list,
)
from p2p_labeldp.data.user_tables.columns.column_readings import (
    CategoryColumn,
    ColumnReading,
    Floats,
    ListColumn,
    NumberColumn,
    is_missing,
)
from p2p_labeldp.data.user_tables.columns.identifier_columns import named_as_index
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.columns.printed_lists import items_of
from p2p_labeldp.data.user_tables.own_separators import Habits, chosen_sign
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table_reading import TableReading
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import remedy

BLANK = "FILL IN"
"""Stands for each value in the example that a learner prints."""
_TRUTH_VALUES = {"true": "1", "false": "0"}
_ONE_MEANING = "a number with one meaning: write 45000 without a separator of thousands, and 1.25 or 1.2500 for 1.250"


class OtherNames(ConfigurationError):
    """The names of a row are neither those of the round's columns nor those of its features."""


@dataclass(frozen=True, slots=True)
class Value:
    """One value of a row: its ``text`` in a cell, and the finite ``number`` that it is, if any.

    ``is_typed`` says that it was given as a number, so that its decimal sign is a point.
    """

    text: str
    number: float | None
    is_typed: bool

    @classmethod
    def of(cls, given: Any) -> Value:
        """Reads a string, a number, a boolean, a date, or any of the ways to say that a value is missing."""
        try:
            found = math.nan if _has_several(given) else float(given)
        except TypeError, ValueError, OverflowError:
            found = math.nan
        is_typed = isinstance(given, Real | Decimal) and not isinstance(given, bool) and math.isfinite(found)
        return cls(cleaned(cell_text(given)), found if math.isfinite(found) else None, is_typed)


def _has_several(given: Any) -> bool:
    return hasattr(given, "__len__") and not isinstance(given, str) and getattr(given, "shape", None) != ()


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnRow:
    """The values of one example, as its owner has given them.

    Args:
        names: The name of each value; none for a list, whose values must be numbers.
        is_raw: Whether the names are certainly those of columns. A row of a data frame can also be encoded.
        keep: Columns whose values are right even if they are far outside the known range.
    """

    values: tuple[Value, ...] = field(repr=False)
    names: tuple[str, ...] = ()
    is_raw: bool = False
    keep: tuple[str, ...] = ()

    @classmethod
    def of(
        cls, values: Iterable[Any], names: Iterable[str] = (), *, is_raw: bool = False, keep: Iterable[str] = ()
    ) -> OwnRow:
        """Checks what can be checked without a learner. Raises ``ConfigurationError``, which shows no value."""
        values = list(values)
        names = tuple(names)
        for name, value in zip(names, values, strict=False):
            if _has_several(value) and items_of(cell_text(value)) is None:
                problem = f"{quote(name)} has several values; give one, or for ticked boxes a list such as ['a', 'b']"
                raise ConfigurationError(problem, field="features")
        row = cls(values=tuple(map(Value.of, values)), names=names, is_raw=is_raw, keep=tuple(keep))
        if blank := [name for name, one in zip(names, row.values, strict=False) if one.text.upper() == BLANK]:
            raise ConfigurationError(
                f"{BLANK} still stands for {quote_list(blank)}; write your own values", field="features"
            )
        if not values:
            raise ConfigurationError("none are given; give a value for each column", field="features")
        return row

    @property
    def is_numeric(self) -> bool:
        """Whether the row can be used as it is, because it may be encoded and has only numbers."""
        return not self.is_raw and all(value.number is not None for value in self.values)

    @property
    def numbers(self) -> tuple[float, ...]:
        """The values as numbers, with 0 for any other."""
        return tuple(0.0 if value.number is None else value.number for value in self.values)


@dataclass(frozen=True, slots=True)
class Misfit:
    """A value that does not fit its column: the column's ``name``, the ``value`` in words, and what is ``allowed``."""

    name: str
    value: str
    allowed: str

    def sentence(self, *, with_value: bool) -> str:
        """Says what is wrong. The names and the allowed values come from the learner, so they are not secret."""
        return f"{quote(self.name)} {f'is {self.value}' if with_value else 'does not fit'}, but must be " + self.allowed


@dataclass(frozen=True, slots=True, kw_only=True)
class Converted:
    """The features of a row.

    Args:
        mistakes: Values that were replaced, because they could not be used.
        doubts: Values that are unlikely, or impossible in an encoded row. They were used as they are.
        guesses: Numbers such as 45.000 that have two meanings, of which the likelier one was used.
        notes: Remarks that depend on no value.
    """

    features: tuple[float, ...]
    mistakes: tuple[Misfit, ...] = ()
    doubts: tuple[Misfit, ...] = ()
    guesses: tuple[Misfit, ...] = ()
    notes: tuple[str, ...] = ()


def real_names(names: Iterable[object]) -> tuple[str, ...]:
    """Returns names as texts. It returns none if they only count the columns, as 0, 1, ... or x0, x1, ... do."""
    texts = tuple(map(str, names))
    return () if all(text in (str(i), f"x{i}") for i, text in enumerate(texts)) else texts


def converted(row: OwnRow, columns: Columns) -> Converted:
    """Returns the features of a row for a round with these ``columns``, which can be empty unless the row is raw.

    Raises:
        OtherNames: A name is missing, or the round does not have it.
    """
    features = list_feature_names(columns)
    if not row.is_raw:
        if not row.names or not real_names(features):  # the order is all that is known
            return _convert_encoded_row(row, row.values, columns)
        is_same = row.names == features or (len(row.names) == len(features) == len(set(row.names) & set(features)))
        could_be_raw = sorted(row.names) == sorted({column.name for column in columns})
        if is_same and (row.is_numeric or not could_be_raw):
            value_of_name = dict(zip(row.names, row.values, strict=True))
            return _convert_encoded_row(
                row, row.values if row.names == features else [value_of_name[one] for one in features], columns
            )
    pairs = list(zip(_by_column(row, columns), columns, strict=True))
    written = [value.text for value, column in pairs if isinstance(column, NumberColumn) and not value.is_typed]
    habits = Habits.of(columns, written)
    kept = _kept_column_names(row, columns)
    parts = [
        _number(value, column, habits, is_kept=column.name in kept)
        if isinstance(column, NumberColumn)
        else _category(value, column)
        for value, column in pairs
    ]
    return Converted(
        features=tuple(feature for part in parts for feature in part.features),
        mistakes=tuple(mistake for part in parts for mistake in part.mistakes),
        doubts=tuple(doubt for part in parts for doubt in part.doubts),
        guesses=tuple(guess for part in parts for guess in part.guesses),
        notes=_notes_on_unused_keep(row, columns),
    )


def _finder(names: Sequence[str]) -> Rows:
    """Returns a table without rows, which finds a name as ``predict`` does: case and spaces count only if they must."""
    return Rows(names=list(names), columns=[], separator="", notes=[])


def _kept_column_names(row: OwnRow, columns: Columns) -> set[str | None]:
    return set(map(_finder([column.name for column in columns]).find, row.keep))


def _notes_on_unused_keep(row: OwnRow, columns: Columns) -> tuple[str, ...]:
    numeric = _finder([column.name for column in columns if isinstance(column, NumberColumn)])
    unmatched = [name for name in row.keep if numeric.find(name) is None and name not in named_as_index(row.names)]
    if not unmatched:
        return ()
    return (f"keeping {quote_list(unmatched)} has no effect, because the round has no such column of numbers",)


def _by_column(row: OwnRow, columns: Columns) -> list[Value]:
    """Returns the value for each column. An error shows no value, because a further one could be the label."""
    value_of_name = dict(zip(row.names, row.values, strict=True))
    needed = [column.name for column in columns]
    if len(value_of_name) < len(row.names):
        raise OtherNames("two features have the same name, so they cannot be matched")
    find = _finder(row.names).find
    matched = [name for name in map(find, needed) if name is not None]
    if len(matched) == len(needed) and sorted(matched) == sorted(value_of_name):
        return [value_of_name[name] for name in matched]
    features = list_feature_names(columns)
    if not row.is_raw and len(value_of_name.keys() & set(features)) > len(value_of_name.keys() & set(needed)):
        needed = list(features)
    matching_name = {name: find(name) for name in needed}
    missing = [name for name in needed if matching_name[name] is None]
    used = set(matching_name.values())
    further = [name for name in value_of_name if name not in used]
    faults = [f"the row lacks the feature {quote_list(missing)}"] if missing else []
    faults += [f"the round has no feature {quote_list(further)}"] if further else []
    rules = next((one for one in columns if missing and one.name == missing[0]), None)
    first = f"; {quote(rules.name)} must be {describe_allowed_values(rules)}" if rules else ""
    raise OtherNames(f"{', and '.join(faults) or 'the names are ambiguous'}; give exactly {quote_list(needed)}{first}")


def _category(value: Value, column: CategoryColumn | ListColumn) -> Converted:
    """Converts one value.

    A missing value is always allowed, because the learner's table can lack a person's category.
    """
    if (features := _convert_value(value, column)) is not None:
        return Converted(features=features)
    if is_missing(column.texts.get(value.text, value.text)):
        return Converted(features=_unknown(column))
    return _mistake(value, column, describe_allowed_values(column))


def _number(value: Value, column: NumberColumn, habits: Habits, *, is_kept: bool) -> Converted:
    """Converts one value, with the decimal sign that its owner has probably meant."""
    choice = chosen_sign(value.text, column, habits, is_typed=value.is_typed)
    if choice is not None and not choice.sign:
        return _mistake(value, column, _ONE_MEANING)
    features = _convert_value(value, column, decimal=None if choice is None else choice.sign)
    form = None if value.text in column.texts else number(value.text, "")
    has_other_unit = form is not None and form.unit and not column.unit  # `predict` reads 21 kPa as 21, with a note
    lacks_median = not has_median(column) and np.isnan(column.values(Cells.of([value.text]))[0])
    if features is None or has_other_unit or lacks_median:
        return _mistake(value, column, describe_allowed_values(column))
    is_unusual = column.unusual(np.array(features[:1]))[0] and not is_kept
    if is_unusual and column.range is not None:
        name = column.name if column.name.isidentifier() and len(column.name) < 60 else "COLUMN"
        advice = remedy(f"; if the value is right, add --keep {name}", python="; if it is right, name it in keep=")
        return _mistake(value, column, describe_allowed_values(column) + advice)
    is_guess = choice is not None and choice.is_guess
    return Converted(
        features=features,
        doubts=(Misfit(column.name, _in_words(value), _encodings(column)),) if is_unusual else (),
        guesses=(Misfit(column.name, _in_words(value), _ONE_MEANING),) if is_guess else (),
    )


def _mistake(value: Value, column: ColumnReading, needed: str) -> Converted:
    return Converted(features=_unknown(column), mistakes=(Misfit(column.name, _in_words(value), needed),))


def _unknown(column: ColumnReading) -> tuple[float, ...]:
    """Returns the features of an unknown value."""
    if isinstance(column, NumberColumn):
        return (column.median, 1.0) if column.marked else (column.median,)
    if isinstance(column, ListColumn):
        return (0.0,) * len(column.choices)
    if len(column.categories) == 2:
        return (1.0,) if column.gaps else (0.5,)
    return (0.0,) * (len(column.categories) - 1) + (float(column.gaps),)


def _convert_value(value: Value, column: ColumnReading, *, decimal: str | None = None) -> tuple[float, ...] | None:
    """Converts a value as ``predict`` does, or returns None. A given ``decimal`` sign also holds for a typed number."""
    if value.is_typed and decimal is None:
        decimal = "."
    cells = Cells([_cell_for(value, column)], np.zeros(1, dtype=np.int32))
    rows = Rows(names=[column.name], columns=[cells], separator=",", notes=[])
    try:
        new_rows = TableReading(label="", classes=(), columns=(column,)).apply(rows, decimal=decimal).features
    except Exception:  # no rules of a learner may end a peer for only some values
        return None
    return tuple(new_rows[0].tolist()) if len(new_rows) and np.isfinite(new_rows).all() else None


def _cell_for(value: Value, column: ColumnReading) -> str:
    """Returns the text of a value. A boolean becomes 1 or 0, unless the column has a meaning for it as a string."""
    word = value.text.lower()
    if word not in _TRUTH_VALUES or value.text in column.texts or isinstance(column, ListColumn):
        return value.text
    if isinstance(column, CategoryColumn) and any(text.lower().rstrip(".") == word for text in column.categories):
        return value.text
    return _TRUTH_VALUES[word]


def _in_words(value: Value) -> str:
    if value.is_typed:
        return value.text
    return quote(value.text) if value.text else "unknown"


def _convert_encoded_row(row: OwnRow, values: Sequence[Value], columns: Columns) -> Converted:
    numbers = OwnRow(values=tuple(values)).numbers
    names = list_feature_names(columns)
    fits = len(names) == len(numbers)
    named = zip(names if fits and real_names(names) else row.names, values, strict=False)
    mistakes = tuple(Misfit(name, _in_words(value), "a number") for name, value in named if value.number is None)
    if not fits:  # the peer refuses the round, if the manifest agrees with the columns
        order = f"the example has {len(numbers)} numbers, but needs one for each of {quote_list(names)}"
        return Converted(features=numbers, mistakes=mistakes, notes=(order,) if real_names(names) else ())
    kept = _kept_column_names(row, columns)
    doubts = []
    for column, part in _parts(columns, np.array([numbers])):
        if _is_unlikely(column, part)[0] and column.name not in kept:
            words = ", ".join(f"{number:.12g}" for number in part[0, :30])
            doubts.append(Misfit(column.name, words, _encodings(column)))
    return Converted(
        features=numbers, mistakes=mistakes, doubts=tuple(doubts), notes=_notes_on_unused_keep(row, columns)
    )


def unlikely_rows(columns: Columns, features: Floats) -> npt.NDArray[np.bool_]:
    """Returns a mask of the encoded rows, shape (n, d), that have an impossible value or one far outside its range."""
    is_unlikely = np.zeros(len(features), dtype=np.bool_)
    for column, part in _parts(columns, features):
        is_unknown = (part == _unknown(column)).all(axis=1)
        is_unlikely |= _is_unlikely(column, part) & ~is_unknown
    return is_unlikely


def _parts(columns: Columns, features: Floats) -> Iterator[tuple[ColumnReading, Floats]]:
    start = 0
    for column in columns:
        end = start + len(column.features)
        yield column, features[:, start:end]
        start = end


def _is_unlikely(column: ColumnReading, part: Floats) -> npt.NDArray[np.bool_]:
    if isinstance(column, ListColumn) and column.is_ranking:
        return np.asarray(((part < 0) | (part > 1)).any(axis=1))
    is_number = isinstance(column, NumberColumn)
    marks = part[:, 1:] if is_number else part
    is_unlikely: npt.NDArray[np.bool_] = np.asarray(((marks != 0) & (marks != 1)).any(axis=1))
    if isinstance(column, NumberColumn):
        return is_unlikely | column.unusual(part[:, 0])
    if isinstance(column, ListColumn) or len(column.categories) == 2:
        return is_unlikely
    return np.asarray(is_unlikely | ((marks == 1).sum(axis=1) != 1))


def _encodings(column: ColumnReading) -> str:
    """Like ``describe_allowed_values``, for the features of an encoded row."""
    if isinstance(column, ListColumn):
        return f"{'from 0 to 1' if column.is_ranking else '0 or 1'} for each of {quote_list(column.choices)}"
    if isinstance(column, CategoryColumn):
        if len(column.categories) == 2:
            return f"0 for {quote(column.categories[0])} or 1 for {quote(column.categories[1])}"
        return f"1 for one of {quote_list(column.categories)}, and 0 for the others"
    usual = f"from about {column.extremes[0]:.12g} to {column.extremes[1]:.12g}" if column.extremes else "a number"
    return f"{usual} and then 0, or {column.median:.12g}, 1 if unknown" if column.marked else usual
