"""Lets a learner finish a round that version 0.13.0 or an earlier one began, with the columns that it had then.

These versions did not store how they had read their table, and today's rules can give other features. But peers may
have spent their labels on the round, so the same command must still finish it. ``reading_of_round`` is the one entry.
It tries the readings below, until one gives the means of the features that the manifest has.

    up to 0.14.0   The lists of a Parquet or Feather file are left out.
    up to 0.13.0   Each combination of choices is a category, and "0,6" can be one. "6 - No opinion" is a step of its
                   scale. A column of more than 20 texts is left out, whatever the options say.
    up to 0.12.0   "2,5" is a number, and the named steps of a scale are texts. More lines of a short table are taken
                   for headers, totals or footnotes, and a single column can be divided at its spaces.
    up to 0.7.0    Personal columns stay, and all consecutive numbers are identifiers.
"""

import csv
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import product

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import Choices, ColumnChoice, column_choices, columns_named
from p2p_labeldp.data.user_tables.column_description import Columns
from p2p_labeldp.data.user_tables.columns import digit_lists, feature_columns, scales
from p2p_labeldp.data.user_tables.columns.category_columns import category_column
from p2p_labeldp.data.user_tables.columns.column_readings import (
    ColumnReading,
    ManyCategoryColumn,
    NumberColumn,
    missing_texts,
)
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.decimal_signs import decimal_signs, evident_signs
from p2p_labeldp.data.user_tables.columns.decisions import Column
from p2p_labeldp.data.user_tables.columns.digit_lists import DigitLists
from p2p_labeldp.data.user_tables.columns.number_columns import number_column
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import table_error
from p2p_labeldp.data.user_tables.kept_reading import KeptReading
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.second_header import without_second_header
from p2p_labeldp.migrations import earlier_identifiers

_SHORT = 53  # rows; in a longer table, only a second header was judged otherwise
_NOT_THIS_TABLE = "no earlier version read this table in that way"


def reading_of_round(is_signed: Callable[[KeptReading], bool]) -> KeptReading | None:
    """Returns the earlier reading that the round ``is_signed`` with, or None."""
    return next(filter(is_signed, _readings()), None)


def _readings() -> Iterator[KeptReading]:
    yield from (_EarlierReading(minor) for minor in (13, 12, 7))
    for minor in (12, 7):
        yield _EarlierReading(minor, _divided_at_spaces)
        for first, last, remarks in product((0, 1, 2), (0, 1), (False, True)):
            yield _EarlierReading(minor, _WithoutLines(first, last, remarks))


@dataclass(frozen=True, slots=True)
class _EarlierReading:
    """The rules of version 0.``minor``.0. ``change`` gives the rows that it found, if they are not today's."""

    minor: int
    change: Callable[[Rows], Rows] | None = None

    def rows_of(self, rows: Rows, choices: Choices) -> Rows | None:
        return None if self.change is None else self.change(rows)

    def columns_of(self, rows: Rows, *, label: str, choices: Choices) -> Columns:
        left_out = {label, *columns_named(choices.leave_out, rows, "data.leave_out"), *rows.stored_lists}
        kept = columns_named(choices.keep, rows, "data.keep")
        said = dict.fromkeys(rows.categorical, ColumnChoice(kind="category"))
        said |= column_choices(choices.read, rows, absent=True)
        used = {name: said.get(name, ColumnChoice()) for name in rows.names if name not in left_out}
        lists = _list_columns(rows, used, choices.decimal) if self.minor == 13 else set()
        numbers = {name: rows.column(name) for name in used if name not in lists}
        decimals, _ = decimal_signs(numbers, given=choices.decimal, separator=rows.separator)
        unseen = (set(rows.hidden_columns) | feature_columns.index_columns(rows)) - kept
        readings = []
        for name in (name for name in used if name not in unseen):
            cells = rows.column(name)
            has_signs = self.minor == 13 or not any(map(str.isdecimal, cells.texts))
            choice = feature_columns.with_signs(cells, used[name]) if has_signs else used[name]
            decimal = decimals.get(name, ".")
            column = Column(name, cells, rows, decimal=decimal, choice=choice, keep=name in kept, has_label=bool(label))
            readings.append(self._reading_of(column, is_list=name in lists))
        return tuple(one for one in readings if one is not None and not isinstance(one, ManyCategoryColumn))

    def _reading_of(self, column: Column, *, is_list: bool) -> ColumnReading | None:
        if not column.present.any() or (column.present.sum() == 1 and not column.missing):
            return None
        if is_list or column.choice.kind == "category":
            return category_column(column).reading
        with_steps = self._with_steps(column)
        reading = ((with_steps and number_column(with_steps)) or category_column(column)).reading
        if reading is None or column.keep:
            return reading
        is_numeric = isinstance(reading, NumberColumn)
        if isinstance(reading, NumberColumn) and not reading.unit:
            values = reading.values(column.cells)
            if earlier_identifiers.is_identifier(column, np.unique(values[~np.isnan(values)]), minor=self.minor):
                return None
        is_personal = earlier_identifiers.identifies_people(column, is_numeric=is_numeric, minor=self.minor)
        return None if is_personal and column.choice.kind is None else reading

    def _with_steps(self, column: Column) -> Column | None:
        """Returns the column with the numbers that the steps of its scale had, or None if they were categories.

        It is marked as kept, because today's rule for identifiers must not apply.
        """
        plain = NumberColumn(name=column.name, decimal=column.decimal)
        steps = scales.numbered_texts(column, plain)
        if self.minor < 13 and column.name in column.rows.value_labels:
            steps = scales.value_labels(column, plain)
        elif self.minor < 13:
            if any(letter.isalpha() for text in steps for letter in text):
                return None
            steps = {text: -value for text, value in steps.items()}  # as in accounts
        texts = {text: f"{value:.0f}" for text, value in steps.items()} | column.choice.texts
        choice = ColumnChoice(kind=column.choice.kind, texts=texts)
        return Column(column.name, column.cells, column.rows, decimal=column.decimal, choice=choice, keep=True)


LAST_VERSION = _EarlierReading(13)
"""The rules of version 0.13.0."""


def _list_columns(rows: Rows, columns: Mapping[str, ColumnChoice], decimal: str | None) -> set[str]:
    """Returns the columns that version 0.13.0 took for lists of choices."""
    shaped = {name: digit_lists.lists_in(rows.column(name), choice) for name, choice in columns.items()}
    candidates = {name: lists for name, lists in shaped.items() if lists and _are_lists(lists, {"."}, ",")}
    signs = {decimal} if decimal else evident_signs(rows.column(name) for name in columns if name not in candidates)
    return {name for name, lists in candidates.items() if _are_lists(lists, signs, digit_lists.field_separator(rows))}


def _are_lists(lists: DigitLists, signs: Collection[str], separator: str) -> bool:
    if len(lists.several) < 3 and len(lists.firsts) > MAX_CATEGORIES:
        return False
    are_typical = lists.end_in_choices and lists.ascend
    if not lists.can_be_numbers or (are_typical and len(lists.several) >= 6 and len(lists.lasts) >= 3):
        return True
    has_points = "." in signs
    are_halves = lists.lasts == {5} and len(lists.several) >= 3
    if "," in signs or (separator == ";" and not has_points) or are_halves or 0 in lists.lasts:
        return False
    if separator == "," or (has_points and separator != ";"):
        return lists.end_in_choices or max(lists.firsts | lists.lasts) < 10
    return are_typical


@dataclass(frozen=True, slots=True)
class _WithoutLines:
    """Leaves out so many ``first`` and ``last`` rows, and perhaps the ``remarks``: rows with one unique text."""

    first: int
    last: int
    remarks: bool

    def __call__(self, rows: Rows) -> Rows:
        has_second_header = bool(without_second_header(rows, Choices(), has_label=True)[1])
        is_possible = len(rows) < _SHORT or (has_second_header and not self.last and not self.remarks)
        kept = np.arange(self.first, len(rows) - self.last)
        if is_possible and self.remarks:
            kept = np.setdiff1d(kept, _remarks(rows))
        if not is_possible or len(kept) < 2:
            raise table_error(_NOT_THIS_TABLE)
        return rows.taken(kept)


def _remarks(rows: Rows) -> list[int]:
    filled = [~missing_texts(cells)[cells.codes] for cells in rows.columns]
    is_alone = np.sum(filled, axis=0) == 1
    remarks: list[int] = []
    for place, cells in enumerate(rows.columns):
        is_remark = is_alone & filled[place] & (cells.counts()[cells.codes] == 1)
        remarks += [row for row in np.flatnonzero(is_remark).tolist() if not place or is_alone[row:].all()]
    return remarks


def _divided_at_spaces(rows: Rows) -> Rows:
    """Returns a table of one column as it was read if spaces were taken for its separator."""
    with suppress(csv.Error):
        header, *records = csv.reader([rows.names[0], *rows.columns[0]], delimiter=" ", skipinitialspace=True)
        records = [record for record in records if len(record) == len(header)]
        if len(rows.names) == 1 and header[1:] and records:
            columns = list(map(Cells.of, zip(*records, strict=True)))
            return replace(rows, names=unique(header)[0], columns=columns, separator=" ", lines=None, frame_names={})
    raise table_error(_NOT_THIS_TABLE)
