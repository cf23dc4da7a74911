"""Lets the repeat of a saved run read its table as the run did, by adding options to its settings.

Versions up to 0.11.0 read a second line of the header as a person, unless it stood above numbers. Without that row, a
repeat would have other peers and classes, and its table would be taken for a changed one.

Versions up to 0.13.0 read some lists and scales otherwise. They also left out a column of many values in spite of
``--keep`` or ``--read COLUMN:category``, so these options must not publish it in a repeat.

Versions up to 0.14.0 left out the lists of a Parquet or Feather file, and read some forms of lists as categories.
Version 0.14.0 also divided some lists wrongly, which no option repeats.
"""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import fields
from typing import Any

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import SECOND_HEADER, Choices, ColumnChoice, column_choices, columns_named
from p2p_labeldp.data.user_tables.columns import digit_lists, feature_columns
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    CategoryColumn,
    ColumnReading,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)
from p2p_labeldp.data.user_tables.columns.printed_lists import items_of
from p2p_labeldp.data.user_tables.columns.refusals import gives_no_rating
from p2p_labeldp.data.user_tables.files import file_kinds, table_files
from p2p_labeldp.data.user_tables.files.encodings import ENCODING
from p2p_labeldp.data.user_tables.files.statistics_files import read_statistics_file
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.second_header import without_second_header
from p2p_labeldp.data.user_tables.table_reading import TableReading
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.migrations.earlier_columns import LAST_VERSION

_STRAY_SIGNS = ("#", "{", "[", "(", "c(")  # of SharePoint and of printed lists


def read_as_then(
    values: dict[str, Any], version: str, reading: TableReading | None, *, is_public: bool
) -> tuple[str, ...]:
    """Adds options to the saved ``values`` of a run of this ``version``. ``reading`` is that of its model, if any.

    Unless the features of the table are public, no cell may decide on an option. Returns the new ``--read`` options.
    """
    minor = next((minor for minor in range(1, 15) if version.startswith(f"0.{minor}.")), None)
    data = values.get("data", {})
    table = data.get("csv")
    if minor is None or not isinstance(table, str):
        return ()
    options: tuple[str, ...] = ()
    with suppress(ConfigurationError):  # the repeat reports it
        _leave_out_stored_lists(data)
        if minor < 14:
            options = _options_up_to_0_13(data, reading, is_public=is_public, knew_second_header=minor > 11)
    if reading is not None:
        options += tuple(_options_for_other_forms(reading))
    own = _choices_in(data).read
    added = tuple(option for option in dict.fromkeys(options) if option not in own)
    if added:
        data["read"] = [*added, *own]
    return added


def misread_lists(saved: TableReading, version: str, today: TableReading) -> list[str]:
    """Returns the columns in which a run of version 0.14.0 has other features, because it has misread their cells.

    It took many categories for lists because of a few commas, and did not know some forms of lists.
    """
    if not version.startswith("0.14."):
        return []
    columns = {column.name: column for column in today.columns}
    return [then.name for then in saved.columns if _is_misread(then, columns.get(then.name))]


def _is_misread(then: ColumnReading, now: ColumnReading | None) -> bool:
    if not isinstance(then, ListColumn) or not isinstance(now, ListColumn):
        return {type(then), type(now)} == {ListColumn, ManyCategoryColumn}
    has_stray_signs = any(choice != OTHER and choice.startswith(_STRAY_SIGNS) for choice in then.choices)
    return then.choices != now.choices and (has_stray_signs or then.separator != now.separator)


def _leave_out_stored_lists(data: dict[str, Any]) -> None:
    """The types of the columns decide, so this also suits a protected table."""
    if not os.path.isfile(data["csv"]):  # a pipe can be read only once
        return
    choices = _choices_in(data)
    content = file_kinds.content(data["csv"], member=choices.sheet)
    is_arrow = content.kind in ("parquet", "feather")
    if is_arrow and (names := read_statistics_file(content, leave_out=choices.leave_out).stored_lists):
        data["leave_out"] = [*choices.leave_out, *names]


def _options_for_other_forms(reading: TableReading) -> Iterator[str]:
    """Yields a ``--read`` for each column whose categories are printed lists, or those of SharePoint."""
    for saved in reading.columns:
        if isinstance(saved, CategoryColumn) and any(";#" in text or items_of(text) for text in saved.answers):
            yield f"{saved.name}:category"


def _options_up_to_0_13(
    data: dict[str, Any], reading: TableReading | None, *, is_public: bool, knew_second_header: bool
) -> tuple[str, ...]:
    """Adds the rows and columns that need an option, and returns the ``--read`` options."""
    if reading is not None:
        _leave_out_unused(data, Rows.of_header(reading.frame_names), reading)
    if is_public and os.path.isfile(data["csv"]):  # a pipe can be read only once
        try:
            return _compare_with_table(data, reading, knew_second_header=knew_second_header)
        except ConfigurationError as exc:
            if exc.field != ENCODING:  # the run has detected it, and the repeat may name it
                raise
    return () if reading is None else tuple(_options_without_table(reading))


def _compare_with_table(
    data: dict[str, Any], reading: TableReading | None, *, knew_second_header: bool
) -> tuple[str, ...]:
    choices = _choices_in(data)
    all_rows = table_files.read(data["csv"], choices=choices, label=data.get("label"))
    rows, notes = without_second_header(all_rows, choices, has_label=True)
    if notes and not knew_second_header:
        data["keep"] = [*choices.keep, SECOND_HEADER]
        rows = all_rows
    label = rows.find(data.get("label") or "") or ""
    if reading is None:  # the run had no reports
        columns = LAST_VERSION.columns_of(rows, label=label, choices=choices)
        reading = TableReading(label=label, classes=(), columns=columns)
    _leave_out_unused(data, rows, reading)
    return tuple(_options_for(reading, rows, label, _choices_in(data)))


def _options_without_table(reading: TableReading) -> Iterator[str]:
    """Yields a ``--read`` for each list or scale about which today's rules could ask."""
    for saved in reading.columns:
        if isinstance(saved, NumberColumn):
            steps = {text: step for text, step in saved.texts.items() if step is not None and gives_no_rating(text)}
            yield from (f"{saved.name}:{text}={step:.15g}" for text, step in steps.items())
        elif isinstance(saved, CategoryColumn) and digit_lists.lists_in(Cells.of(saved.answers), ColumnChoice()):
            yield f"{saved.name}:category"


def _leave_out_unused(data: dict[str, Any], rows: Rows, reading: TableReading) -> None:
    """Leaves out the columns that the settings ask for, but that the run has not used."""
    choices = _choices_in(data)
    categories = [entry.removesuffix(":category") for entry in choices.read if entry.endswith(":category")]
    asked_for = _columns_among((*choices.keep, *categories), rows)
    used = [reading.label, *(column.name for column in reading.columns)]
    if unused := asked_for - set(map(rows.find, used)) - _columns_among(choices.leave_out, rows):
        data["leave_out"] = [*choices.leave_out, *sorted(unused)]


def _columns_among(entries: tuple[str, ...], rows: Rows) -> set[str]:
    columns: set[str] = set()
    for entry in entries:
        with suppress(ConfigurationError):
            columns |= columns_named([entry], rows, "data.keep")
    return columns


def _options_for(reading: TableReading, rows: Rows, label: str, choices: Choices) -> Iterator[str]:
    """Yields a ``--read`` for each list or scale that today's rules read otherwise."""
    today = {
        column.name: column
        for column in feature_columns.examine(rows, label=label, choices=choices, part=True).readings
    }
    said = column_choices(choices.read, rows, absent=True)
    for saved in (column for column in reading.columns if column.name in rows.names):
        name = saved.name
        cells = rows.column(name)
        now = today.get(name)
        choice = said.get(name, ColumnChoice())
        can_be_list = isinstance(now, ListColumn) or digit_lists.lists_in(cells, choice) is not None
        if can_be_list and type(now) is not type(saved):
            yield f"{name}:{'category' if isinstance(saved, CategoryColumn) else 'number'}"
        elif isinstance(saved, NumberColumn) and not isinstance(now, NumberColumn):
            steps = (text for text in cells.texts if saved.texts.get(text) is not None and text not in choice.texts)
            yield from (f"{name}:{text}={saved.texts[text]:.0f}" for text in sorted(steps))


def _choices_in(data: Mapping[str, Any]) -> Choices:
    """Returns the saved options for reading. They match the hash in the run's result, so they have been checked."""
    names = [option.name for option in fields(Choices) if option.name in data]
    options: dict[str, Any] = {
        name: tuple(data[name]) if isinstance(data[name], list) else data[name] for name in names
    }
    return Choices(**options)
