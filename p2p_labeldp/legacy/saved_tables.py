"""Lets the repeat of a saved run read its table as the run did.

Versions up to 0.11.0 read a second line of the header as a person, unless it stood above numbers. Without that row, a
repeat would have other peers and classes, and its table would be taken for a changed one.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import fields
from typing import Any

from p2p_labeldp.data.user_tables.choices import SECOND_HEADER, Choices
from p2p_labeldp.data.user_tables.files import table_files
from p2p_labeldp.data.user_tables.second_header import without_second_header
from p2p_labeldp.errors import ConfigurationError

_VERSIONS = tuple(f"0.{minor}." for minor in range(1, 12))


def keep_second_header(values: dict[str, Any], versions: Mapping[str, str]) -> None:
    """Adds the answer that keeps this line to the saved ``values``, if such a version read a table that has one."""
    if not versions.get("p2p_labeldp", "").startswith(_VERSIONS):
        return
    data = values.get("data", {})
    table = data.get("csv")
    if not isinstance(table, str) or not os.path.isfile(table):  # a pipe can be read only once
        return
    choices = _choices_in(data)
    with suppress(ConfigurationError):  # the repeat reports it
        rows = table_files.read(table, choices=choices, label=data.get("label"))
        _, notes = without_second_header(rows, choices, has_label=True)
        if notes:
            data["keep"] = [*choices.keep, SECOND_HEADER]


def _choices_in(data: Mapping[str, Any]) -> Choices:
    """Returns the saved options for reading. They match the hash in the run's result, so they have been checked."""
    names = [option.name for option in fields(Choices) if option.name in data]
    options: dict[str, Any] = {
        name: tuple(data[name]) if isinstance(data[name], list) else data[name] for name in names
    }
    return Choices(**options)
