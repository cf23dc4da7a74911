"""The form of an override, ``section.key=value``, the keys that replace each other, and an override as an option."""

from collections.abc import Iterable
from typing import Any

from p2p_labeldp.common_settings import CLUSTER_SIZE, CLUSTERS, SETTINGS
from p2p_labeldp.config import spellings
from p2p_labeldp.config.fields import walk
from p2p_labeldp.config.sections import Config

EXCLUSIVE = {
    "mechanism.flip_probability": "mechanism.target_epsilon",
    "mechanism.target_epsilon": "mechanism.flip_probability",
    "data.name": "data.csv",
    "data.csv": "data.name",
}
"""Pairs of keys that exclude each other: an override of one removes the other."""


def key_and_value(override: str) -> tuple[str, Any]:
    """Like ``reading.parsed``, for an override whose form has been checked."""
    name, _, text = (part.strip() for part in override.partition("="))
    field = dict(walk(Config)).get(name)
    return name, spellings.value_of(text, None if field is None else field.rule)


def as_options(overrides: Iterable[str]) -> list[str]:
    """Returns the words of a command that has these values of ``--set``, with the option of each common setting."""
    options = {setting.key: setting.option for setting in SETTINGS}
    excluded = {**EXCLUSIVE, CLUSTERS.key: CLUSTER_SIZE.key, CLUSTER_SIZE.key: CLUSTERS.key}
    words: dict[str, list[str]] = {}
    for override in overrides:
        key, value = key_and_value(override)
        words.pop(key, None)  # a later value replaces an earlier one, and as options the two would be refused
        if value is not None:
            words.pop(excluded.get(key, ""), None)
        words[key] = [options[key], str(value)] if key in options and value is not None else ["--set", override]
    return [word for setting in words.values() for word in setting]
