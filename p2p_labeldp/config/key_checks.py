"""Refuses unknown keys and values that are not allowed, with one line that says what can be meant."""

import reprlib
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from p2p_labeldp.config import hints
from p2p_labeldp.config.fields import Section, dotted, fields
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError

_MOST_OTHER_KEYS = 8  # in the error about an unknown key


def check(tree: Mapping[str, Any], overridden: Collection[str]) -> None:
    """Checks the values of a configuration by section. The user has typed the keys that are ``overridden``."""
    _check_names(tree, overridden)
    _check_values(Config, tree, "")
    if "data" not in tree:  # every other section and key has a default
        raise ConfigurationError("missing; it has no default", field="data")


def _check_names(tree: Mapping[str, Any], overridden: Collection[str]) -> None:
    """Refuses the first unknown key, and says what the others can mean, so that one attempt finds them all.

    This comes before the values, so that a misspelt key is not reported as a missing one.
    """
    unknown = list(_unknown_keys(Config, tree, ""))
    if not unknown:
        return
    error = _unknown_key(*unknown[0], overridden)
    others = []
    for path, key, value in unknown[1 : 1 + _MOST_OTHER_KEYS]:
        meant = hints.meaning(path, key, value)
        others.append(_printed_name(path, key) + _in_brackets(meant))
    if others:
        raise ConfigurationError(error.wording + f". Also unknown: {', '.join(others)}", field=error.field)
    raise error


def _unknown_keys(section: type[Section], tree: Mapping[str, Any], path: str) -> Iterator[tuple[str, str, Any]]:
    """Yields the section, the name and the value of each unknown key."""
    allowed = fields(section)
    yield from ((path, key, value) for key, value in tree.items() if key not in allowed)
    for key, value in tree.items():
        inner = allowed[key].section if key in allowed else None
        if inner is not None and isinstance(value, Mapping):
            yield from _unknown_keys(inner, value, dotted(path, key))


def _check_values(section: type[Section], tree: Mapping[str, Any], path: str) -> None:
    allowed = fields(section)
    for key, value in tree.items():
        field = allowed[key]
        if field.section is None:
            field.check(dotted(path, key), value)
        elif isinstance(value, Mapping):
            _check_values(field.section, value, dotted(path, key))
        else:
            problem: str = f"{reprlib.repr(value)} given; it must be a table of {', '.join(fields(field.section))}"
            if meant := hints.meaning(path, key):
                problem += "; " + hints.advice_for(meant, written_in=path)
            raise ConfigurationError(problem, field=dotted(path, key))


def _unknown_key(path: str, key: str, value: Any, overridden: Collection[str]) -> ConfigurationError:
    name = _printed_name(path, key)
    is_in_file = not any(f"{typed}.".startswith(f"{dotted(path, key)}.") for typed in overridden)
    advice = hints.unknown_key(path, key, value, is_in_file=is_in_file)
    if name in ("seed", "engine"):  # a command would report an error of this field as one of its option
        return ConfigurationError(f"{name} is no key; " + advice, field="configuration")
    return ConfigurationError("no such key; " + advice, field=name)


def _printed_name(path: str, key: str) -> str:
    return dotted(path, key if key.isprintable() and len(key) < 80 else reprlib.repr(key))


def _in_brackets(meant: str | None) -> str:
    """Returns the short form of a hint. An option is not spelt out, because a Python caller can read this too."""
    if meant is None:
        return ""
    return " (not a key, but an option)" if meant.startswith("--") else f" (use {meant})"
