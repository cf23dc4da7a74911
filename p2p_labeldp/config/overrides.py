"""The form of an override, ``section.key=value``, and the keys that replace each other."""

from typing import Any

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
