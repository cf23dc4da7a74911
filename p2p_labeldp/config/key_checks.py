"""Refuses unknown keys and values that are not allowed, with one line that says what can be meant."""

import difflib
import reprlib
from collections.abc import Iterator, Mapping
from typing import Any

from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.config.changes import OVERRIDE_FORM, ConfigChange
from p2p_labeldp.config.fields import Section, dotted, fields, walk
from p2p_labeldp.config.offers import KeyOffers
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


def check_typed(offers: KeyOffers) -> None:
    """Refuses a varied setting that does not exist, and an override without a section."""
    for change in offers.changes:
        if change.is_varied and change.key not in KEYS:
            section, _, name = change.key.rpartition(".")
            advice = _hint(section, name, offers, caller="vary")
            advice = advice or "name a key of the configuration, or one such as loss, epsilon, cluster_size"
            raise ConfigurationError(f"{reprlib.repr(change.key)} is not a setting; " + advice, field="--vary")
        if "." not in change.key:
            raise _without_section(change, offers)


def _without_section(change: ConfigChange, offers: KeyOffers) -> ConfigurationError:
    name = change.key
    advice = _hint("", name, offers)
    listing = _listing(name if name in _SECTIONS else "", offers)
    if change.text:
        advice = advice or f"{OVERRIDE_FORM}; {listing}"
        return ConfigurationError(f"{reprlib.repr(change.text)} given; " + advice, field="--set")
    advice = advice or f"a key needs its section and its name, as in 'data.peers'; {listing}"
    return ConfigurationError(f"{reprlib.repr(name)} given; " + for_python(advice), field="settings")


def check(tree: Mapping[str, Any], offers: KeyOffers) -> None:
    """Checks a configuration. The names come first, so that a misspelt key is not reported as a missing one."""
    _check_names(tree, offers)
    _check_values(Config, tree, "", offers)
    if "data" not in tree:  # every other section and key has a default
        raise ConfigurationError("missing; it has no default", field="data")


def _check_names(tree: Mapping[str, Any], offers: KeyOffers) -> None:
    """Refuses the first unknown key, and names the others, so that one attempt finds them all."""
    unknown = list(_unknown_keys(Config, tree, ""))
    if not unknown:
        return
    name, *others = (_printed_name(path, key) for path, key, _ in unknown[: 1 + _MOST_OTHER_KEYS])
    advice = _advice(*unknown[0], offers)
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


def _check_values(section: type[Section], tree: Mapping[str, Any], path: str, offers: KeyOffers) -> None:
    allowed = fields(section)
    for name, value in tree.items():
        field, key = allowed[name], dotted(path, name)
        if key in _WITHOUT_PRIVACY and str(value).lower() in _INFINITY:
            problem = f"{value} given; it must be a finite number above 0; "
            raise ConfigurationError(problem + _WITHOUT_PRIVACY[key], field=key)
        if field.section is None:
            field.check(key, value)
        elif isinstance(value, Mapping):
            _check_values(field.section, value, key, offers)
        else:
            problem = f"{reprlib.repr(value)} given; it must be a table of {', '.join(fields(field.section))}"
            advice = _hint(path, name, offers)
            raise ConfigurationError(problem + (advice and "; " + advice), field=key)


def _advice(section: str, name: str, value: Any, offers: KeyOffers) -> str:
    """Returns what to write in place of a key, or of a whole table of keys, that a section does not have."""
    if not isinstance(value, Mapping):
        return _hint(section, name, offers) or _listing(section, offers)
    paths = {path.rpartition(".")[2]: path for path in _SECTIONS}
    if similar := difflib.get_close_matches(name.lower(), paths, n=1, cutoff=0.72):
        meant = paths[similar[0]]
        return f"did you mean {meant}? It is the section [{meant}]"
    hints = [*(_hint(name, str(inner), offers) for inner in value), _hint(section, name, offers)]
    return next(filter(None, hints), _listing(section, offers))


def _hint(section: str, name: str, offers: KeyOffers, caller: str = "key") -> str:
    return meanings.hint(name, {key: key for key in offers}, offers, caller=caller, section=section)


def _listing(section: str, offers: KeyOffers) -> str:
    """Lists the keys of a section that the job reads, or the sections for the top level."""
    if not section:
        return "the sections are " + ", ".join(fields(Config))
    usable, others = [], []
    for name, field in fields(_SECTIONS[section]).items():
        own = [offers.lack_of(key) for key in offers if f"{key}.".startswith(f"{section}.{name}.")]
        if "" in own:
            usable.append(field.with_unit(name))
        elif own:
            others.append(field.with_unit(name))
    listing = "the keys are " + ", ".join(usable) if usable else "no key of this section has an effect here"
    return listing + (f"; other settings allow {', '.join(others)}" if others else "")


def _printed_name(path: str, key: str) -> str:
    return dotted(path, key if key.isprintable() and len(key) < 80 else reprlib.repr(key))
