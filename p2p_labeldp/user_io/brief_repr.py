"""The ``repr`` of a result with large parts. A notebook prints it, so it has to fit on a screen."""

import dataclasses
from collections.abc import Collection
from typing import Any

import msgspec

_MOST_ITEMS = 12
_MOST_CHARACTERS = 160


def brief_repr(record: Any) -> str:
    """Returns a line for each field of a dataclass or a ``Struct`` that is set. A large value is only described."""
    names = getattr(record, "__struct_fields__", None) or [field.name for field in dataclasses.fields(record)]
    values = {name: getattr(record, name) for name in names}
    lines = [f"    {name}={_in_brief(value)}," for name, value in values.items() if not _is_unset(value)]
    return "\n".join([f"{type(record).__name__}(", *lines, ")"])


def _is_unset(value: object) -> bool:
    if isinstance(value, str | list | tuple | dict):
        return not value
    return value is None or value is msgspec.UNSET


def _in_brief(value: Any) -> str:
    if shape := getattr(value, "shape", None):
        return f"<array of shape {shape}>"
    kind = "function" if callable(value) else type(value).__name__
    if isinstance(value, Collection):
        kind += f" of length {len(value):,}"
        if len(value) > _MOST_ITEMS and not isinstance(value, str):  # a million peers are not written out in vain
            return f"<{kind}>"
    text = repr(value)
    is_readable = len(text) <= _MOST_CHARACTERS and "\n" not in text and " at 0x" not in text
    return text if is_readable else f"<{kind}>"
