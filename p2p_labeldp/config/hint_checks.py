"""Tries a key before a hint offers it, so that following a hint leads to no second refusal.

The key is added to the user's other settings, and the result goes through the checks of a real call: the resolver, the
rules of the sections and ``protection.check``. It must also have an effect by its ``scopes``. No data are read.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from p2p_labeldp.config import protection, uses
from p2p_labeldp.config.changes import EXCLUSIVE, ConfigChange, parsed
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.fields import OneOf, walk
from p2p_labeldp.config.hints import Fit
from p2p_labeldp.config.origins import DEFAULTS, KEYS, flat, nested
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.scopes import LEAVING, SCOPES, is_run_by_peers
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.sources import ConfigSource
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import Wording, with_options

_RULES = {key: field.rule for key, field in walk(Config)}
_VALUES = (0.1, 20, 2, 1000, True, "resampling", "masked_counts", ("text",), "0" * 64)
"""A key is tried with those of these values that its rule allows, because the user's value may be in other units."""
_COMPANIONS = {
    "data.csv": "data.label=COLUMN",
    "topology.path": "topology.kind=file",
    "conditions.region_delay": "conditions.regions=2",
    "policy.colluders": "policy.colluder_epsilon=2",
    "policy.colluder_epsilon": "policy.colluders=2",
}
"""What is offered together with a key, if that is refused alone."""
_FUNCTIONS = {"run": "simulate", "learner": "open_round", "deploy": ""}  # any other has the name of its command


@dataclass(frozen=True)
class RefusedInvocation:
    """A command or Python call that has a mistake. It is the ``hints.Judge`` of what the user could type instead.

    Args:
        source: What the user has started from. Its unknown keys are left out, as are those among the ``changes``.
        changes: What the user has typed.
        entry: The command or function. Its pipeline is decided.
        merge: ``resolver.merged``, which cannot be imported, because it raises the errors that have the hints.
    """

    source: ConfigSource
    changes: Sequence[ConfigChange]
    entry: EntryPoint
    merge: Callable[..., Resolved]

    def without(self, key: str) -> RefusedInvocation:
        """Returns the call as if the user had not given a key."""
        values = nested({other: value for other, value in flat(self.source.values) if other != key})
        changes = [change for change in self.changes if change.key != key]
        return replace(self, source=self.source._replace(values=values), changes=changes)

    def has(self, key: str) -> bool:
        """Returns whether the command reads the key with any settings."""
        return any(use in SCOPES[key].uses for use in self._uses)

    def reads_any(self, keys: Sequence[str]) -> bool:
        """Returns whether the command reads one of the keys in any pipeline. Otherwise its option is no such key."""
        return any(use.command == self.entry.command for key in keys for use in SCOPES[key].uses)

    def fit(self, key: str, *, is_varied: bool = False, values: Sequence[Any] = ()) -> Fit:
        """Says whether one of the ``values`` is accepted for a key and has an effect. By default, any value will do."""
        if not self.has(key):
            return Fit(obstacle=self._where_else(key))
        scope = SCOPES[key]
        reading = [use for use in self._uses if use in scope.uses]
        if self._alone is None:  # another mistake hides what the settings allow
            return Fit(engine=self._engine_to_add(reading[0]))
        if key in ("data.csv", "data.name") and self.config.data.name in ROWS_IN_PYTHON:
            return Fit(obstacle="has no effect beside the rows that this call has")
        if key == LEAVING and self.entry.command == "measure" and not self.config.resamples:
            return Fit(obstacle="is measured only in resampling")  # the check of a measurement needs the data
        effective = [use for use in reading if scope.includes(self.config, use)]
        if not effective:
            need = scope.lacks(self.config, reading[0])
            assert need is not None
            return Fit(obstacle="needs " + need.text.replace("`", ""))
        usable = list(filter(self._can_run, effective))
        if not usable:
            return Fit(obstacle="needs a mechanism that peers run, which is resampling or masked_counts")
        return self._tried(key, values or _values_for(key), usable, is_varied=is_varied)

    def _tried(self, key: str, values: Sequence[Any], usable: Sequence[Use], *, is_varied: bool) -> Fit:
        rivals = [one for one in self._known_changes if one.key in (key, EXCLUSIVE.get(key))]
        others = [one for one in self._known_changes if one not in rivals]
        replaced = next((one.name or one.key for one in rivals if one.value is not None), "")
        if key == "data.label" and replaced and not is_varied:  # a table is refused without that option
            return Fit(obstacle=f"is set by {replaced}")
        refusals = []
        for companion in dict.fromkeys(["", _COMPANIONS.get(key, "")]):
            beside = [*others, parsed(companion)] if companion else others
            for use in usable:
                for value in values:
                    try:
                        protection.check(self._merged([*beside, ConfigChange(key, value, is_varied=is_varied)]), use)
                    except ConfigurationError as exc:
                        refusals.append(exc.message if exc.field == key else str(exc))
                    else:
                        return Fit(engine=self._engine_to_add(use), companion=companion, replaced=replaced)
        return Fit(obstacle=f"would be refused here ({refusals[0].partition('; ')[0]})")

    @cached_property
    def _known_changes(self) -> list[ConfigChange]:
        return [one for one in self.changes if one.key in KEYS]

    def _merged(self, changes: Sequence[ConfigChange]) -> Resolved:
        known = nested({key: value for key, value in flat(self.source.values) if key in KEYS})
        return self.merge(self.source._replace(values=known), changes, self.entry, seed=0)

    @cached_property
    def _alone(self) -> Resolved | None:
        """The settings without the unknown ones; None if these are refused too."""
        with suppress(ConfigurationError):
            return self._merged(self._known_changes)
        return None

    @property
    def config(self) -> Config:
        """The configuration, as far as it is known."""
        return DEFAULTS if self._alone is None else self._alone.config

    @property
    def has_own_rows(self) -> bool:
        """Whether the data are the user's."""
        return self._alone is not None and self._alone.has_own_rows

    @property
    def engines(self) -> tuple[str, ...]:
        """The engines on which the call can run as it is."""
        return (self.entry.engine,) if self.entry.engine else self.entry.engines

    @cached_property
    def _uses(self) -> list[Use]:
        """The uses of the command, those on its own engines first. ``load`` can be followed by any command."""
        entry = self.entry
        has_public_rows = self.source.is_table or not entry.is_command
        rows: uses.Source = "plan" if self.source.is_plan else "features" if has_public_rows else "data"
        of_command = [use for use in uses.ALL if entry.command in (use.command, "")]
        of_pipeline = [use for use in of_command if use.pipeline == entry.pipeline or not entry.command]
        own = [replace(use, source=rows) if entry.command == "learner" else use for use in of_pipeline]
        return sorted(own, key=lambda use: use.engine not in self.engines)

    def _can_run(self, use: Use) -> bool:
        return use.engine in (None, "population") or use.pipeline == "updates" or is_run_by_peers(self.config)

    def _engine_to_add(self, use: Use) -> str:
        if use.engine is None or use.engine in self.engines or not self.entry.command:
            return ""
        return with_options("{}", f"--engine {use.engine}")

    def _where_else(self, key: str) -> str:
        """Returns the end of a sentence about a key that the command never reads."""
        scope = SCOPES[key]
        if self.entry.command in scope.advice:
            return f"has no key in `{self.entry.command}`; " + scope.advice[self.entry.command]
        commands = list(dict.fromkeys(use.command for use in uses.ALL if use in scope.uses))
        if all(use.pipeline != self.entry.pipeline for use in scope.uses):
            place: str = "private updates" if self.entry.pipeline == "labels" else "rounds of labels"
        else:
            commands += ["sweep"] if "run" in commands else []
            functions = [_FUNCTIONS.get(command, command) for command in commands]
            place = Wording(_listed(commands), python=_listed(functions))
        return "applies only to " + place


def _listed(names: Sequence[str]) -> str:
    *first, last = [f"`{name}`" for name in names if name] or ["commands"]
    return f"{', '.join(first)} and {last}" if first else last


def _values_for(key: str) -> list[Any]:
    rule = _RULES[key]
    assert rule is not None
    return list(rule.words) if isinstance(rule, OneOf) else [value for value in _VALUES if rule.admits(value)]
