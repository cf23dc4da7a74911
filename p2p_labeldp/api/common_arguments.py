"""The arguments that stand for keys of the configuration, and those that have two names.

A caller can say the same thing in several ways, for example as ``flip``, as ``flip_probability``, or by its key in
``settings``. A function has every name in its signature, and hands them to this module, which finds the one value that
they give. Two different values are an error, because one of them would be ignored.
"""

from __future__ import annotations

import reprlib
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar, get_args

from p2p_labeldp.api.arguments import ARGUMENTS, conditions_of, dotted_settings, is_given, overrides_of
from p2p_labeldp.common_settings import EPSILON, FLIP, LOSS, SETTINGS
from p2p_labeldp.config import Config, reading, unused_keys
from p2p_labeldp.config.given import KEYS, Given
from p2p_labeldp.config.sections import ModelName
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError, renaming_field

T = TypeVar("T")

_KEYS = {
    **{name: key for key, name in ARGUMENTS.items() if key in KEYS},
    **{name: setting.key for setting in SETTINGS for name in setting.names},
    "method": "learner.method",
}
"""The key that each argument sets."""


@dataclass(frozen=True, slots=True)
class CallerSettings:
    """All that a caller has set, in whichever way.

    Args:
        values: The values by their keys. None removes a key of the file.
        names: Name of the argument that gave a value, by its key. A value of ``settings`` has no entry.
    """

    values: Mapping[str, Any]
    names: Mapping[str, str]

    def __contains__(self, key: str) -> bool:
        return self.values.get(key) is not None

    @property
    def overrides(self) -> list[str]:
        """The values as ``load`` takes them."""
        return overrides_of(self.values)

    def name_of(self, key: str) -> str:
        """Returns what the caller has written for a key."""
        return self.names.get(key, key)

    def without(self, keys: Collection[str]) -> CallerSettings:
        """Returns the other settings."""
        values = {key: value for key, value in self.values.items() if key not in keys}
        return CallerSettings(values, {key: name for key, name in self.names.items() if key in values})

    def given(
        self, config: Config, file: str | Path | None, later: Mapping[str, tuple[str, Any]] | None = None
    ) -> Given:
        """Returns these keys and those of the ``file``. ``later`` has further arguments, which replace them."""
        arguments = {key: (name, self.values[key]) for key, name in self.names.items()}
        return Given.of(config, file, self.without(self.names).overrides, later, earlier=arguments)


def one_value(**spellings: T) -> T:
    """Returns the value of an argument with several names. If none was given, that is the default of the first."""
    given = [(name, value) for name, value in spellings.items() if is_given(value)]
    for name, value in given[1:]:
        if value is not given[0][1] and value != given[0][1]:
            raise _conflict((name, value), given[0])
    return given[0][1] if given else next(iter(spellings.values()))


def caller_settings(
    settings: Mapping[str, Any] | None, conditions: Mapping[str, float] | None = None, **arguments: Any
) -> CallerSettings:
    """Joins ``settings``, ``conditions`` and those of the ``arguments`` that the caller gave.

    Raises:
        ConfigurationError: Two of them give different values for one key, or an argument fixes the flip probability
            beside a target epsilon.
    """
    _refuse_estimator(arguments.get("model"))
    spellings = [(name, _KEYS[name], value) for name, value in arguments.items() if is_given(value)]
    if conditions is not None:
        checked = conditions_of(conditions)
        spellings += [(f"conditions.{name}", f"conditions.{name}", getattr(checked, name)) for name in conditions]

    values = dotted_settings(settings)
    names: dict[str, str] = {}
    for name, key, value in spellings:
        with renaming_field({"settings": name}):
            meant = _as_read(key, value)
        if values.get(key) is not None and _as_read(key, values[key]) != meant:
            raise _conflict((name, value), (names.get(key, f"settings[{key!r}]"), values[key]))
        values[key] = value
        names.setdefault(key, name)
    joined = CallerSettings(values, names)
    if FLIP.key in names or EPSILON.key in names:
        check_flip_or_epsilon(**{joined.name_of(key): values.get(key) for key in (FLIP.key, EPSILON.key)})
    return joined


def check_flip_or_epsilon(**flip_and_epsilon: float | None) -> None:
    """Refuses a flip probability beside a target epsilon. Both are given in this order, by the caller's names."""
    (flip_name, flip), (epsilon_name, epsilon) = flip_and_epsilon.items()
    if is_given(flip) and is_given(epsilon):
        raise ConfigurationError(
            f"given together with {epsilon_name}, which decides the flip probability; leave one of them out",
            field=flip_name,
        )


def engine_for(config: Config, command: str, engine: str, caller: CallerSettings) -> str:
    """Returns the engine that the caller has named. Otherwise it is the default, or ``virtual`` for a bad network."""
    if is_given(engine):
        return engine
    refused = unused_keys.refused_keys(config, Use(command, engine=engine))
    has_loss = caller.name_of(LOSS.key) in LOSS.names  # also 0, so that a sweep stays on one engine
    return "virtual" if has_loss or any(key.startswith("conditions.") for key in refused) else str(engine)


def _as_read(key: str, value: Any) -> Any:
    """Returns a value as the configuration reads it, so that 60 equals "60"."""
    return reading.parsed(*overrides_of({key: value}))[1]


def _conflict(one: tuple[str, Any], other: tuple[str, Any]) -> ConfigurationError:
    return ConfigurationError(
        f"{reprlib.repr(one[1])} given, but {other[0]} is {reprlib.repr(other[1])} and means the same; leave one of"
        " them out",
        field=one[0],
    )


def _refuse_estimator(model: object) -> None:
    if hasattr(model, "fit"):
        raise ConfigurationError(
            f"an estimator given; it must be one of {', '.join(get_args(ModelName))}; to train your own model,"
            " first encode any text columns, with X = pandas.get_dummies(X).to_numpy(float); call"
            " run = simulate(X=X, y=y, labels='as given'), and then"
            " estimator.fit(run.noisy.features, run.classes_[run.noisy.labels]), or with three or more classes"
            " estimator.fit(X, run.predict(X))",
            field="model",
        )
