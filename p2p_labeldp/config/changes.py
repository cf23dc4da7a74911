"""A ``ConfigChange`` is one setting that the user has typed: an option, an argument, or an override by its key."""

import json
import reprlib
from collections.abc import Iterable
from typing import Any, NamedTuple

from p2p_labeldp.common_settings import CLUSTER_SIZE, CLUSTERS, GROUPS, SETTINGS
from p2p_labeldp.config import spellings
from p2p_labeldp.config.fields import walk
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError

_RIVALS = (
    ("mechanism.flip_probability", "mechanism.target_epsilon"),
    (CLUSTERS.key, CLUSTER_SIZE.key, GROUPS.key),
    ("data.name", "data.csv"),
)
EXCLUSIVE = {key: tuple(other for other in keys if other != key) for keys in _RIVALS for key in keys}
"""The keys that each key excludes: a typed value of it removes them from the source."""
OVERRIDE_FORM = "use section.key=value, as in data.peers=100"
_RULES = {key: field.rule for key, field in walk(Config)}


class ConfigChange(NamedTuple):
    """A ``value`` for a ``key``, where None removes the key.

    ``name`` is its option or argument, and is empty for ``--set`` and ``settings``. ``text`` is the item of ``--set``.
    """

    key: str
    value: Any
    name: str = ""
    text: str = ""
    is_varied: bool = False  # by a sweep

    @classmethod
    def of(cls, key: str, value: Any, name: str = "") -> ConfigChange:
        """Returns the change for a Python caller's value."""
        return cls(key, spellings.typed(value, _RULES.get(key)), name)

    @property
    def override(self) -> str:
        """The change as ``--set`` takes it, for a command that is printed or deployed."""
        return self.text or f"{self.key}={json.dumps(self.value, ensure_ascii=False, default=repr)}"

    @property
    def written(self) -> str:
        """The change as the user has written it."""
        separator = " " if self.name.startswith("--") else "="
        return f"{self.name}{separator}{self.value}" if self.name else self.override


def parsed(override: str) -> ConfigChange:
    """Reads an override, which has the form ``section.key=value``. The resolver refuses an unknown key."""
    name, equals, text = (part.strip() for part in override.partition("="))
    if not equals or not all(name.split(".")):
        raise ConfigurationError(f"{reprlib.repr(override)} given; {OVERRIDE_FORM}", field="--set")
    return ConfigChange(name, spellings.value_of(text, _RULES.get(name)), text=override.strip())


def as_options(overrides: Iterable[str]) -> list[str]:
    """Returns the words of a command that has these values of ``--set``, with the option of each common setting."""
    options = {setting.key: setting.option for setting in (*SETTINGS, GROUPS)}
    words: list[str] = []
    for override in overrides:
        key, value, *_ = parsed(override)
        words += [options[key], str(value)] if key in options and value is not None else ["--set", override]
    return words
