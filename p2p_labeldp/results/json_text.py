"""JSON in which infinity is the string ``"inf"``, since JSON has no number for it.

To read such a file, convert it with msgspec and ``strict=False``, which takes ``"inf"`` for a number.
"""

import json
import math
from collections.abc import Mapping
from typing import Any


def plain(value: Any) -> Any:
    """Returns a copy of nested mappings and lists in which infinite floats are the strings "inf" and "-inf"."""
    if isinstance(value, Mapping):
        return {name: plain(item) for name, item in value.items()}
    if isinstance(value, list | tuple):
        return [plain(item) for item in value]
    if isinstance(value, float) and math.isinf(value):
        return "inf" if value > 0 else "-inf"
    return value


def dumps(value: Any, *, indent: int | None = None) -> str:
    """Returns a value as JSON, with infinity as the string "inf".

    Raises:
        ValueError: A number is NaN: it was never computed.
    """
    return json.dumps(plain(value), indent=indent, allow_nan=False)
