"""Where the value of a key comes from. A ``Config`` cannot say so, because it has a value for every key."""

import operator
from collections.abc import Iterator, Mapping
from enum import StrEnum
from typing import Any

import msgspec

from p2p_labeldp.config import tolerated_loss
from p2p_labeldp.config.data import Data
from p2p_labeldp.config.fields import dotted, walk
from p2p_labeldp.config.sections import Config

KEYS = tuple(key for key, entry in walk(Config) if entry.section is None)
"""Dotted names of all keys."""
DEFAULTS = Config(data=Data(name="any"))


class ValueOrigin(StrEnum):
    """The origin of a value. The words are those of a run's ``origins.json``."""

    DEFAULT = "default"
    CHOSEN = "chosen"  # by the program, from the data
    BUNDLED = "bundled"  # such a configuration serves several commands, so its keys are not the user's
    PLAN = "plan"  # the file that `deploy` wrote for a learner, which has every key
    FILE = "file"
    SAVED_RUN = "saved run"  # the user gave it for the run that is repeated
    TYPED = "typed"


GIVEN = (ValueOrigin.FILE, ValueOrigin.SAVED_RUN, ValueOrigin.TYPED)
"""The origins of the values that the user gave."""


def value_of(config: Config, key: str) -> Any:
    """Returns the value of a key, by its dotted name."""
    return operator.attrgetter(key)(config)


def default_of(key: str) -> Any:
    """Returns the value that a key has if nobody gives it."""
    return value_of(DEFAULTS, key)


def changed(config: Config) -> dict[str, Any]:
    """Returns the values that differ from their defaults. The user must have given these."""
    values = {key: value_of(config, key) for key in KEYS if value_of(config, key) != default_of(key)}
    if config.mechanism.tolerated_loss == tolerated_loss.default_for(config, deployed=True):
        values.pop("mechanism.tolerated_loss", None)
    return {key: value for key, value in values.items() if value is not None}


def with_value[S: msgspec.Struct](section: S, key: str, value: Any) -> S:
    """Returns a configuration with another value for a dotted key."""
    name, _, rest = key.partition(".")
    inner = with_value(getattr(section, name), rest, value) if rest else value
    return msgspec.structs.replace(section, **{name: inner})


def flat(tree: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, Any]]:
    """Yields each value of nested sections with its dotted name."""
    for name, value in tree.items():
        if isinstance(value, Mapping) and "." not in path:  # no section is deeper, but an unchecked file can be
            yield from flat(value, dotted(path, name))
        else:
            yield dotted(path, name), value
