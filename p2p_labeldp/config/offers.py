"""Which keys the hint for an unknown name may offer: only those that would have an effect in the very same call."""

import copy
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import msgspec

from p2p_labeldp.common_settings import GROUPS, SETTINGS
from p2p_labeldp.config import uses
from p2p_labeldp.config.changes import EXCLUSIVE, ConfigChange
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.fields import walk
from p2p_labeldp.config.origins import DEFAULTS, KEYS, flat, value_of
from p2p_labeldp.config.scopes import SCOPES, is_run_by_peers
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.spellings import REPEATED_KEYS
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import joined, with_options

_OPTIONS = {setting.key: setting.option for setting in (*SETTINGS, GROUPS)} | {"mechanism.kind": "--mechanism"}


@dataclass(frozen=True)
class KeyOffers(Mapping[str, str]):
    """The keys that a job reads, each with the reason why this call cannot take it; empty if it can.

    A reason ends a sentence that begins with the setting. ``source`` has the values of its file, and the ``changes``
    were typed.
    """

    entry: EntryPoint
    source: Mapping[str, Any]
    changes: Sequence[ConfigChange] = ()

    def __iter__(self) -> Iterator[str]:
        return iter(self._keys)

    def __len__(self) -> int:
        return len(self._keys)

    def __getitem__(self, key: str) -> str:
        if key not in self._keys:
            raise KeyError(key)
        for change in self.changes:
            if change.key == key and change.value is not None and key not in REPEATED_KEYS:
                return "is already set by " + _as_called(change)
        return self.lack_of(key)

    def lack_of(self, key: str) -> str:
        """Returns what a key needs of the call's other settings; empty if it has all."""
        for change in self.changes:
            if change.key in EXCLUSIVE.get(key, ()) and change.value is not None:
                return "can be set only without " + _as_called(change)
        config, scope = self._config, SCOPES[key]
        if key in ("data.name", "data.csv") and config.data.name in ROWS_IN_PYTHON:
            return "can be set only without X"
        possible = [use for use in uses.ALL if use in self.entry.uses & scope.uses]
        if self.entry.command == "run" and not is_run_by_peers(config):
            possible = [use for use in possible if use.engine == "population"]
        if not possible:
            return "can be set only with a mechanism that peers run"
        chosen = [use for use in possible if self._engine_with(key) in (None, use.engine)]
        needs = [scope.lacks(config, use) for use in chosen or possible]
        unmet = [needs[0].text.replace("`", "")] if needs[0] and all(needs) else []
        if not chosen:
            unmet.append(joined(" or ", (with_options("{}", f"--engine {use.engine}") for use in possible)))
        return "can be set only with " + joined(", and ", unmet) if unmet else ""

    def _engine_with(self, key: str) -> str | None:
        """Returns the engine of the call if it also had this key; None if it would choose one that reads the key."""
        entry = self.entry
        if entry.engine in uses.ENGINES:
            return entry.engine
        is_sweep = entry.command == "run" and not entry.releases
        has_faults = key.startswith("conditions.") or self._config.conditions != DEFAULTS.conditions
        has_engines = bool(uses.engines_of(entry.uses, entry.command))
        return "population" if has_engines and not (entry.is_command or is_sweep or has_faults) else None

    @cached_property
    def _keys(self) -> list[str]:
        return self.entry.read_keys

    @cached_property
    def _config(self) -> Config:
        """The defaults, with each value that is allowed in itself. The values need not agree with each other."""
        config = copy.deepcopy(DEFAULTS)
        fields = dict(walk(Config))
        for key, value in [*flat(self.source), *(change[:2] for change in self.changes)]:
            with suppress(ConfigurationError):
                if key in KEYS and value is not None:
                    fields[key].check(key, value)
                    for changed, new in {**dict.fromkeys(EXCLUSIVE.get(key, ())), key: value}.items():
                        section, _, name = changed.rpartition(".")
                        msgspec.structs.force_setattr(value_of(config, section), name, new)
        return config


def _as_called(change: ConfigChange) -> str:
    """Returns the option or argument of a change, or else its key."""
    option = _OPTIONS.get(change.key) if change.name else None
    return with_options("{}", option) if option else change.name or change.key
