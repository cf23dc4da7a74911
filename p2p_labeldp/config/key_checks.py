"""Refuses unknown keys and values that are not allowed, with one line that says what can be meant."""

import difflib
import reprlib
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.config.changes import OVERRIDE_FORM, ConfigChange
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.fields import Section, dotted, fields, walk
from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import meanings
from p2p_labeldp.user_io.remedies import Wording, for_python

_SECTIONS = {path: field.section for path, field in walk(Config) if field.section is not None}
_MOST_OTHER_KEYS = 8  # in the error about an unknown key
_INFINITY = ("inf", "+inf", "infinity", "infinite", "∞")
_WITHOUT_PRIVACY = {
    EPSILON.key: "a round without privacy is simulated by "
    + Wording("`run --mechanism none --engine population`", python="`simulate(data='iris', mechanism='none')`"),
    "updates.central_epsilon": "for updates without central privacy, set updates.sigma to 0 instead",
}


def check_typed(changes: Iterable[ConfigChange], entry: EntryPoint) -> None:
    """Refuses a varied setting that does not exist, and an override without a section."""
    for change in changes:
        if change.is_varied and change.key not in KEYS:
            section, _, name = change.key.rpartition(".")
            advice = _hint(section, name, entry, caller="vary")
            advice = advice or "name a key of the configuration, or one such as loss, epsilon, cluster_size"
            raise ConfigurationError(f"{reprlib.repr(change.key)} is not a setting; " + advice, field="--vary")
        if "." not in change.key:
            raise _without_section(change, entry)


def _without_section(change: ConfigChange, entry: EntryPoint) -> ConfigurationError:
    name = change.key
    advice = _hint("", name, entry)
    listing = _listing(name if name in _SECTIONS else "")
    if change.text:
        advice = advice or f"{OVERRIDE_FORM}; {listing}"
        return ConfigurationError(f"{reprlib.repr(change.text)} given; " + advice, field="--set")
    advice = advice or f"a key needs its section and its name, as in 'data.peers'; {listing}"
    return ConfigurationError(f"{reprlib.repr(name)} given; " + for_python(advice), field="settings")


def check(tree: Mapping[str, Any], entry: EntryPoint) -> None:
    """Checks a configuration. The names come first, so that a misspelt key is not reported as a missing one."""
    _check_names(tree, entry)
    _check_values(Config, tree, "", entry)
    if "data" not in tree:  # every other section and key has a default
        raise ConfigurationError("missing; it has no default", field="data")


def _check_names(tree: Mapping[str, Any], entry: EntryPoint) -> None:
    """Refuses the first unknown key, and names the others, so that one attempt finds them all."""
    unknown = list(_unknown_keys(Config, tree, ""))
    if not unknown:
        return
    name, *others = (_printed_name(path, key) for path, key, _ in unknown[: 1 + _MOST_OTHER_KEYS])
    advice = _advice(*unknown[0], entry)
    if others:
        advice += ("" if advice.endswith("?") else ".") + f" Also unknown: {', '.join(others)}"
    if name in ("seed", "engine"):  # a command would report an error of this field as one of its option
        raise ConfigurationError(f"{name} is no key; " + advice, field="configuration")
    raise ConfigurationError("no such key; " + advice, field=name)


def _unknown_keys(section: type[Section], tree: Mapping[str, Any], path: str) -> Iterator[tuple[str, str, Any]]:
    """Yields the section, the name and the value of each unknown key."""
    allowed = fields(section)
    yield from ((path, key, value) for key, value in tree.items() if key not in allowed)
    for key, value in tree.items():
        inner = allowed[key].section if key in allowed else None
        if inner is not None and isinstance(value, Mapping):
            yield from _unknown_keys(inner, value, dotted(path, key))


def _check_values(section: type[Section], tree: Mapping[str, Any], path: str, entry: EntryPoint) -> None:
    allowed = fields(section)
    for name, value in tree.items():
        field, key = allowed[name], dotted(path, name)
        if key in _WITHOUT_PRIVACY and str(value).lower() in _INFINITY:
            problem = f"{value} given; it must be a finite number above 0; "
            raise ConfigurationError(problem + _WITHOUT_PRIVACY[key], field=key)
        if field.section is None:
            field.check(key, value)
        elif isinstance(value, Mapping):
            _check_values(field.section, value, key, entry)
        else:
            problem = f"{reprlib.repr(value)} given; it must be a table of {', '.join(fields(field.section))}"
            advice = _hint(path, name, entry)
            raise ConfigurationError(problem + (advice and "; " + advice), field=key)


def _advice(section: str, name: str, value: Any, entry: EntryPoint) -> str:
    """Returns what to write in place of a key, or of a whole table of keys, that a section does not have."""
    if not isinstance(value, Mapping):
        return _hint(section, name, entry) or _listing(section)
    paths = {path.rpartition(".")[2]: path for path in _SECTIONS}
    if similar := difflib.get_close_matches(name.lower(), paths, n=1, cutoff=0.72):
        meant = paths[similar[0]]
        return f"did you mean {meant}? It is the section [{meant}]"
    hints = [*(_hint(name, str(inner), entry) for inner in value), _hint(section, name, entry)]
    return next(filter(None, hints), _listing(section))


def _hint(section: str, name: str, entry: EntryPoint, caller: str = "key") -> str:
    return meanings.hint(name, {key: key for key in entry.offered_keys}, caller=caller, section=section)


def _listing(section: str) -> str:
    """Lists the keys of a section, or the sections for the top level."""
    if not section:
        return "the sections are " + ", ".join(fields(Config))
    return "the keys are " + ", ".join(field.with_unit(name) for name, field in fields(_SECTIONS[section]).items())


def _printed_name(path: str, key: str) -> str:
    return dotted(path, key if key.isprintable() and len(key) < 80 else reprlib.repr(key))
