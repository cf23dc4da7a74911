"""Lets the repeat of a saved run read its table as the run did.

Versions up to 0.11.0 read a second line of the header as a person, unless it stood above numbers. Without that row, a
repeat would have other peers and classes, and its table would be taken for a changed one.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from p2p_labeldp.config import from_mapping
from p2p_labeldp.data.user_tables.choices import SECOND_HEADER
from p2p_labeldp.data.user_tables.files import table_files
from p2p_labeldp.data.user_tables.second_header import without_second_header
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment.preparation import choices_of

_VERSIONS = tuple(f"0.{minor}." for minor in range(1, 12))


def keep_second_header(values: dict[str, Any], versions: Mapping[str, str]) -> None:
    """Adds the answer that keeps this line to the saved ``values``, if such a version read a table that has one."""
    if not versions.get("p2p_labeldp", "").startswith(_VERSIONS):
        return
    with suppress(ConfigurationError):  # the repeat reports it
        data = from_mapping(values).data
        if data.csv is None or not os.path.isfile(data.csv):  # a pipe can be read only once
            return
        choices = choices_of(data)
        rows = table_files.read(data.csv, choices=choices, label=data.label)
        _, notes = without_second_header(rows, choices)
        if notes:
            values["data"]["keep"] = [*data.keep, SECOND_HEADER]
