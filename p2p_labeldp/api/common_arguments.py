"""The arguments that stand for keys of the configuration, and those that have two names.

A caller can say the same thing in several ways, for example as ``flip``, as ``flip_probability``, or by its key in
``settings``. A function has every name in its signature, and this module turns them into changes for the resolver.
"""

import reprlib
from collections.abc import Mapping
from typing import Any, get_args

from p2p_labeldp.api.arguments import ARGUMENTS, check_numeric, dotted_settings, is_given
from p2p_labeldp.common_settings import LOSS, SETTINGS
from p2p_labeldp.config import Conditions, repeats, unused_keys
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.conflicts import two_values
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.scopes import is_run_by_peers
from p2p_labeldp.config.sections import ModelName
from p2p_labeldp.config.sources import WITHOUT_DATA
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError

OWN_MODEL_RECIPE = "docs/guide/python.md#your-own-model"
ENCODE_FIRST = f"encode texts and fill in missing values first, as {OWN_MODEL_RECIPE} shows"

_KEYS = {
    **{name: key for key, name in ARGUMENTS.items() if key in KEYS},
    **{name: setting.key for setting in SETTINGS for name in setting.names},
    "method": "learner.method",
}
"""The key that each argument sets."""


def one_value[T](**spellings: T) -> T:
    """Returns the value of an argument with several names. If none was given, that is the default of the first."""
    given = [(name, value) for name, value in spellings.items() if is_given(value)]
    for name, value in given[1:]:
        if value is not given[0][1] and value != given[0][1]:
            raise two_values((name, value), given[0])
    return given[0][1] if given else next(iter(spellings.values()))


def changes_of(
    settings: Mapping[str, Any] | None, conditions: Mapping[str, float] | None = None, **arguments: Any
) -> list[ConfigChange]:
    """Returns ``settings``, ``conditions`` and those of the ``arguments`` that the caller gave."""
    _refuse_estimator(arguments.get("model"))
    changes = [ConfigChange.of(key, value) for key, value in dotted_settings(settings).items()]
    changes += [ConfigChange.of(_KEYS[name], value, name) for name, value in arguments.items() if is_given(value)]
    if conditions is None:
        return changes
    if not isinstance(conditions, Mapping):
        raise ConfigurationError(
            f"{reprlib.repr(conditions)} given; use {{'message_loss': 0.1}}, say", field="conditions"
        )
    for name, value in conditions.items():
        key = f"conditions.{name}"
        check_numeric(key, value, "float")
        changes.append(ConfigChange.of(key, float(value), key))
    typed = {change.key for change in changes}
    without_section = [ConfigChange(key, None) for key in KEYS if key.startswith("conditions.") and key not in typed]
    return [*without_section, *changes]


def conditions_of(given: Mapping[str, float]) -> Conditions:
    """Checks the argument ``conditions`` like the section of a configuration."""
    return resolve(WITHOUT_DATA, changes_of(None, given), ENTRY_POINTS["load"]).config.conditions


def engine_for(resolved: Resolved, engine: str | None) -> str:
    """Returns the engine of the caller or of a saved run. Otherwise it is ``population``, or ``virtual`` for faults."""
    config = resolved.config
    if engine is not None and is_given(engine):
        return engine
    if is_run_by_peers(config) and (saved := repeats.engine_of(resolved)):
        return saved
    refused = unused_keys.refused_keys(config, Use(resolved.entry.command, engine="population"))
    has_loss = any(change.name in LOSS.names for change in resolved.changes)  # also 0, so that a sweep has one engine
    has_faults = config.conditions.leaving > 0 or any(key.startswith("conditions.") for key in refused)
    return "virtual" if has_loss or has_faults else "population"


def _refuse_estimator(model: object) -> None:
    if hasattr(model, "fit"):
        raise ConfigurationError(
            f"an estimator given; it must be one of {', '.join(get_args(ModelName))}; to train your own model,"
            f" use LabelDPClassifier(estimator), which has fit and predict, as {OWN_MODEL_RECIPE} shows",
            field="model",
        )
