"""Reads a call with an unknown option or argument, so that its hint offers only what that call would take.

The call is wrong, so it has no resolved configuration. Its settings are read as far as they are valid.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

import msgspec

from p2p_labeldp.common_settings import GROUPS, SETTINGS
from p2p_labeldp.config import sources
from p2p_labeldp.config.changes import ConfigChange, parsed
from p2p_labeldp.config.data import TABLE_SUFFIXES
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.offers import KeyOffers
from p2p_labeldp.config.origins import flat
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError


def offers_of(entry: EntryPoint, arguments: Mapping[str, Any]) -> KeyOffers:
    """Returns the keys for a function with these arguments, or for a command with options of the same names."""
    given = {name: value for name, value in arguments.items() if value is not None}
    values = _source_values(given)
    if entry.pipeline is None:
        entry = entry._replace(pipeline="updates" if "updates" in values else "labels")
    keys = {name: entry.key_of_option(setting.key) for setting in (*SETTINGS, GROUPS) for name in setting.names}
    keys |= {"mechanism": "mechanism.kind", "X": "data.csv", "y": "data.label"}
    if entry.command == "measure":  # its peers are those of one audited round
        del keys["peers"]
    changes = [ConfigChange(keys[name], value, name) for name, value in given.items() if name in keys]
    settings = given.get("settings", ())
    if isinstance(settings, Mapping):
        changes += (ConfigChange.of(key, value) for key, value in flat(settings))
    elif isinstance(settings, list | tuple):
        with suppress(ConfigurationError):
            changes += map(parsed, map(str, settings))
    return KeyOffers(entry._replace(engine=given.get("engine")), values, changes)


def _source_values(given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the values of the configuration that a call names. Of a table, it only matters that there is one."""
    data = given.get("data")
    if isinstance(data, Config):
        return dict(msgspec.to_builtins(data))
    is_name = isinstance(data, str | os.PathLike) and not str(data).lower().endswith(TABLE_SUFFIXES)
    if given.keys() & {"X", "features", "csv"} or (data is not None and not is_name):
        return {"data": {"csv": "table"}}
    with suppress(ConfigurationError):
        return sources.read(str(data)).values if is_name else {}
    return {}
