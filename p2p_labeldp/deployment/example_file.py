"""Reads the JSON file with one peer's example, which its owner may have written by hand.

An error says which part is wrong. It shows neither the label nor a feature, which private updates protect too. It names
no column of a line either, because that can show the label's length.
"""

import json
import re
import sys
from collections import Counter
from collections.abc import Sequence
from decimal import Decimal, InvalidOperation
from pathlib import Path
from typing import Any

from p2p_labeldp.errors import ConfigurationError, refusing_path

_FORM = '{"features": {"name": value, ...}, "label": "class"}'
_KEYS = ("features", "label")
_SLIPS = {
    r",\s*[\]}]": "remove the comma before a closing bracket",
    r"[{,]\s*(['“”„]|[A-Za-z_]\w*\s*:)": 'put keys and texts in straight double quotes (")',
    r"[\[,:]\s*(True|False|None)\b": "write true, false and null in place of Python's words",
    r":\s*-?\d+,\d+\s*[,}]": "write decimals with a point, or put the number in quotes",
    r'"\s*:\s*(?!(true|false|null|NaN)\b)([^\W\d]|[“”„\']|-?[\d.]+ *[^\W\deE])': 'put texts in double quotes (")',
}
"""Usual mistakes in JSON, with their remedies."""
_KINDS = {
    str: "a text; write it as a number, without quotes, or give the features by name",
    bool: "true or false; write 1 or 0",
}
_TRUTH = {"true": "1", "false": "0"}


class _Invalid(Exception):
    """The content is no example. The text says why."""


class _Object(dict[str, Any]):
    """A JSON object that remembers the keys that it had twice. JSON's reader would silently take the last value."""

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        super().__init__(pairs)
        self.repeated = [key for key, count in Counter(key for key, _ in pairs).items() if count > 1]


def read(file: str, *, field: str) -> tuple[list[float] | dict[str, Any], str]:
    """Returns the features, as a list or by name, and the label. A label that is no text is returned as its text."""
    with refusing_path(file, "read", field=field):
        data = Path(file).read_bytes()
    try:
        content = _parsed(data)
        return _features(content["features"]), _label(content["label"])
    except _Invalid as why:
        raise ConfigurationError(f"{file!r} is not an example: {why}", field=field) from None


def class_named(label: str, classes: Sequence[str]) -> str | None:
    """Returns the class that a label names, or None. Numbers are compared by value, so 1.0 and true name ``1``."""
    if label in classes:
        return label
    value = _value(label)
    same = [one for one in classes if value is not None and _value(one) == value]
    return same[0] if len(same) == 1 else None


def _value(text: str) -> Decimal | None:
    try:
        number = Decimal(_TRUTH.get(text.lower(), text))
    except InvalidOperation:
        return None
    return number if number.is_finite() else None


def _parsed(data: bytes) -> dict[str, Any]:
    try:  # Windows editors and PowerShell write a byte order mark, or UTF-16
        text = data.decode(json.detect_encoding(data))
    except UnicodeError:
        raise _Invalid("it is no text in UTF-8; save it in that encoding") from None
    if not text.strip():
        raise _Invalid(f"it is empty; it must be {_FORM}")
    try:
        content = json.loads(text, object_pairs_hook=_Object)
    except (ValueError, RecursionError) as exc:
        where = f" in line {exc.lineno}" if isinstance(exc, json.JSONDecodeError) else ""
        remedy = next((words for slip, words in _SLIPS.items() if re.search(slip, text)), f"it must be {_FORM}")
        raise _Invalid(f"its JSON is invalid{where}; {remedy}") from None
    if not isinstance(content, dict):
        raise _Invalid(f"it is no single JSON object; it must be {_FORM}")
    for key in _KEYS:
        if key not in content:  # the other keys are not named, because one of them could be the label
            raise _Invalid(f'the key "{key}" is missing; it must be {_FORM}')
    if further := [key for key in content if key not in _KEYS]:
        raise _Invalid(f'it has the further key {further[0][:40]!r}; remove all keys except "features" and "label"')
    return content


def _features(given: Any) -> list[float] | dict[str, Any]:
    if isinstance(given, _Object):
        if given.repeated:
            raise _Invalid(f"the feature {given.repeated[0][:40]!r} is given twice; give each name once")
        return dict(given)
    if not isinstance(given, list):
        raise _Invalid(f'"features" has neither names nor a list; the file must be {_FORM}')
    return [_number(value, position) for position, value in enumerate(given, 1)]


def _number(value: Any, position: int) -> float:
    if value is None or value != value:
        raise _Invalid(
            f"feature {position} is missing (null or NaN); a list needs all numbers, so give the features by name"
        )
    if type(value) not in (int, float):
        raise _Invalid(f"feature {position} is {_KINDS.get(type(value), 'a list or an object; one number is needed')}")
    if not abs(value) <= sys.float_info.max:
        raise _Invalid(f"feature {position} is infinite or too large; a finite number is needed")
    return float(value)


def _label(given: Any) -> str:
    if given is None:
        raise _Invalid("the label is missing (null); give one of the classes")
    if isinstance(given, list | dict):
        raise _Invalid("the label is a list or an object; give one class, as a text or a number")
    return given if isinstance(given, str) else json.dumps(given)
