"""Offers a key of the configuration for an unknown argument, if the function accepts it with its other arguments."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from p2p_labeldp.config import grid, hints, resolver, sources
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.hint_checks import RefusedInvocation
from p2p_labeldp.config.origins import flat
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.meanings import HintOffer, SettingMeaning
from p2p_labeldp.user_io.signatures import signature
from p2p_labeldp.user_io.unknown_arguments import ConfigKeyHints

_ROWS = sources.of_values({"data": {"name": ROWS_IN_PYTHON[0]}})


def keys_of(function: Callable[..., Any], job: str, arguments: Mapping[str, Any]) -> ConfigKeyHints:
    """Returns the keys that a call of a function with a configuration can take."""
    parameters = signature(function).parameters
    call = _call(
        job,
        {name: value for name, value in arguments.items() if name in parameters},
    )

    def offer(meaning: SettingMeaning, argument: str | None) -> HintOffer:
        if argument is not None:
            # The labels of rows in Python are no key.
            labels_own_rows = meaning.name == "label" and (call.source is _ROWS or not argument.startswith("label"))
            is_judged = call.reads_any(meaning.keys) and not labels_own_rows
            return hints.offer(meaning, call, lambda _: argument) if is_judged else HintOffer(argument, meaning.text)
        if "settings" in parameters:
            return hints.offer(meaning, call, lambda key: f"settings={{{key!r}: ...}}")
        if "conditions" in parameters and all(key.startswith("conditions.") for key in meaning.keys):
            return hints.offer(meaning, call, lambda key: f"conditions={{{key.partition('.')[2]!r}: ...}}")
        return HintOffer()

    return ConfigKeyHints(hints.of_key_named, lambda word: hints.meanings_of("", word), offer)


def _call(function: str, arguments: Mapping[str, Any]) -> RefusedInvocation:
    data = arguments.get("data")
    source = _ROWS
    if isinstance(data, str | Path):
        with suppress(ConfigurationError):
            source = sources.read(data) if arguments.get("label") is None else sources.of_table(csv="a", label="b")
    settings = arguments.get("settings")
    changes = [ConfigChange.of(key, value) for key, value in flat(settings if isinstance(settings, Mapping) else {})]
    changes += resolver.common_changes(arguments, lambda name: name)
    if isinstance(vary := arguments.get("vary"), Mapping):
        with suppress(ConfigurationError):
            changes += grid.changes_at(grid.varied_values(vary.items()))
    return resolver.call_of(source, changes, ENTRY_POINTS[function].on(arguments.get("engine")))
