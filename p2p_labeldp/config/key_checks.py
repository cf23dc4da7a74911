"""Refuses unknown keys and values that are not allowed, with one line that says what can be meant."""

import reprlib
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from p2p_labeldp.common_settings import CLUSTER_SIZE, EPSILON, LOSS
from p2p_labeldp.config import hints
from p2p_labeldp.config.changes import OVERRIDE_FORM, ConfigChange
from p2p_labeldp.config.fields import Section, dotted, fields
from p2p_labeldp.config.hints import Judge
from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import for_python, joined

_MOST_OTHER_KEYS = 8  # in the error about an unknown key
_OFTEN_VARIED = {setting.name: setting.key for setting in (LOSS, EPSILON, CLUSTER_SIZE)}


def check_typed(changes: Iterable[ConfigChange], judge: Judge) -> None:
    """Refuses a varied setting that does not exist, and an override without a section."""
    for change in changes:
        if change.is_varied and change.key not in KEYS:
            raise _not_a_setting(change.key, judge)
        if "." not in change.key:
            raise _without_section(change, judge)


def _not_a_setting(name: str, judge: Judge) -> ConfigurationError:
    section, _, word = name.rpartition(".")
    advice = hints.advice(section, word, judge, is_varied=True)
    if not advice:
        examples = [one for one, key in _OFTEN_VARIED.items() if not any(judge.fit(key, is_varied=True))]
        advice = "name a key of the configuration" + (f", or one such as {', '.join(examples)}" if examples else "")
    return ConfigurationError(f"{reprlib.repr(name)} is not a setting; " + advice, field="--vary")


def _without_section(change: ConfigChange, judge: Judge) -> ConfigurationError:
    name = change.key
    advice = hints.advice("", name, judge)
    listing = hints.listing(name if name in fields(Config) else "")
    if change.text:
        advice = advice or f"{OVERRIDE_FORM}; {listing}"
        return ConfigurationError(f"{reprlib.repr(change.text)} given; " + advice, field="--set")
    advice = advice or f"a key needs its section and its name, as in 'data.peers'; {listing}"
    return ConfigurationError(f"{reprlib.repr(name)} given; " + for_python(advice), field="settings")


def check(tree: Mapping[str, Any], overridden: Collection[str], judge: Judge) -> None:
    """Checks the values of a configuration by section. The user has typed the keys that are ``overridden``."""
    _check_names(tree, overridden, judge)
    _check_values(Config, tree, "", judge)
    if "data" not in tree:  # every other section and key has a default
        raise ConfigurationError("missing; it has no default", field="data")


def _check_names(tree: Mapping[str, Any], overridden: Collection[str], judge: Judge) -> None:
    """Refuses the first unknown key, and says what the others can mean, so that one attempt finds them all.

    This comes before the values, so that a misspelt key is not reported as a missing one.
    """
    unknown = list(_unknown_keys(Config, tree, ""))
    if not unknown:
        return
    error = _unknown_key(*unknown[0], overridden, judge)
    others = []
    for path, key, value in unknown[1 : 1 + _MOST_OTHER_KEYS]:
        others.append(_printed_name(path, key) + hints.in_short(path, key, value, judge))
    if others:
        raise ConfigurationError(error.wording + ". Also unknown: " + joined(", ", others), field=error.field)
    raise error


def _unknown_keys(section: type[Section], tree: Mapping[str, Any], path: str) -> Iterator[tuple[str, str, Any]]:
    """Yields the section, the name and the value of each unknown key."""
    allowed = fields(section)
    yield from ((path, key, value) for key, value in tree.items() if key not in allowed)
    for key, value in tree.items():
        inner = allowed[key].section if key in allowed else None
        if inner is not None and isinstance(value, Mapping):
            yield from _unknown_keys(inner, value, dotted(path, key))


def _check_values(section: type[Section], tree: Mapping[str, Any], path: str, judge: Judge) -> None:
    allowed = fields(section)
    for key, value in tree.items():
        field = allowed[key]
        if field.section is None:
            field.check(dotted(path, key), value)
        elif isinstance(value, Mapping):
            _check_values(field.section, value, dotted(path, key), judge)
        else:
            problem: str = f"{reprlib.repr(value)} given; it must be a table of {', '.join(fields(field.section))}"
            if advice := hints.advice(path, key, judge, is_in_file=True):
                problem += "; " + advice
            raise ConfigurationError(problem, field=dotted(path, key))


def _unknown_key(path: str, key: str, value: Any, overridden: Collection[str], judge: Judge) -> ConfigurationError:
    name = _printed_name(path, key)
    is_in_file = not any(f"{typed}.".startswith(f"{dotted(path, key)}.") for typed in overridden)
    advice = hints.for_unknown_key(path, key, value, judge, is_in_file=is_in_file)
    if name in ("seed", "engine"):  # a command would report an error of this field as one of its option
        return ConfigurationError(f"{name} is no key; " + advice, field="configuration")
    return ConfigurationError("no such key; " + advice, field=name)


def _printed_name(path: str, key: str) -> str:
    return dotted(path, key if key.isprintable() and len(key) < 80 else reprlib.repr(key))
