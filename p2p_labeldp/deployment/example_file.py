"""Reads the JSON file with one peer's example, which its owner may have written by hand.

An error says which part is wrong. It shows neither the label nor a feature, which private updates protect too. It names
no column of a line either, because that can show the label's length.
"""

import json
import re
import sys
import unicodedata
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from pathlib import Path
from typing import Any

from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.user_io import decoding
from p2p_labeldp.user_io.wording import straightened, without_invisible

_FORM = '{"features": {"name": value, ...}, "label": "class"}'
_KEYS = ("features", "label")
_SLIPS = {
    r",\s*[\]}]": "remove the comma before a closing bracket",
    r"[{,]\s*('|[A-Za-z_]\w*\s*:)": 'put keys and texts in straight double quotes (")',
    r"[\[,:]\s*(True|False|None)\b": "write true, false and null in place of Python's words",
    r":\s*-?\d{1,3}([,.' ]\d{3})+([.,]\d+)?(?<!\d\.\d{3})\s*[,}]|:\s*-?\d{1,3}(\.\d{3}){2,}": (
        "write a number without a separator of thousands and with a decimal point, or put it in quotes"
    ),
    r":\s*-?\d+,\d+\s*[,}]": "write decimals with a point, or put the number in quotes",
    r'"\s*:\s*(?!(true|false|null|NaN)\b)([^\W\d]|\'|-?[\d.]+ *[^\W\deE])': 'put texts in double quotes (")',
}
"""Usual mistakes in JSON, with their remedies."""
_DOCUMENTS = {
    rb"(\xef\xbb\xbf)?\s*\{\\rtf": "rich text (RTF); save it as plain text, in TextEdit after Format > Make Plain Text",
    rb"PK\x03\x04|\xd0\xcf\x11\xe0|%PDF": "a document, such as one of Word or Pages; save it as plain text",
    rb"(\xef\xbb\xbf)?\s*<[!?A-Za-z]": "a web page or other formatted text; save it as plain text",
}
"""The first bytes of what editors save in place of plain text, with its name and the remedy."""
_CURLY_QUOTES = re.compile("[\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033\uff02]")
_TEXT_OR_SYNTAX = re.compile(r'(?P<text>"(?:[^"\\]|\\.)*")|[^"]+')
_SYNTAX = str.maketrans("\uff0c\uff1a\uff5b\uff5d\u2028\u2029", ",:{}\n\n", "\u200b\u200e\u200f\u2060\ufeff")
"""Replaces the wide punctuation of East Asian keyboards and other line breaks, and removes invisible characters."""
_KINDS = {
    str: "a text; write it as a number, without quotes, or give the features by name",
    bool: "true or false; write 1 or 0",
}
_TRUTH = {"true": "1", "false": "0"}


class _Invalid(Exception):
    """The content is not an example. The message says why."""


class _Object(dict[str, Any]):
    """A JSON object that remembers the keys that it had twice. JSON's reader would silently take the last value."""

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        super().__init__(pairs)
        self.repeated = [key for key, count in Counter(key for key, _ in pairs).items() if count > 1]


class _Written(float):
    """A number that remembers its digits, because the person who wrote 45.000 may have meant 45000."""

    def __init__(self, digits: str) -> None:
        self._digits = digits

    def __str__(self) -> str:
        return self._digits if re.fullmatch(r"-?\d+\.\d{3}", self._digits) else repr(self)


def read(file: str, *, field: str, allows_null: bool = False) -> tuple[list[float] | dict[str, Any], str | None]:
    """Returns the features, as a list or by name, and the label as a string. It is None only if ``allows_null``."""
    if_missing = "`p2p-labeldp examples` writes rows of a data set, and a learner with a table prints one to fill in"
    with refusing_path(file, "read", field=field, if_missing=if_missing):
        data = Path(file).read_bytes()
    try:
        content = _parse_example(data)
        features = _features(content["features"])
        return features, None if allows_null and content["label"] is None else _label(content["label"])
    except _Invalid as why:
        raise ConfigurationError(f"{file!r} is not an example: {why}", field=field) from None


def class_named(label: str, classes: Sequence[str]) -> str | None:
    """Returns the class that a label names, or None. Numbers are compared by value, so 1.0 and true name ``1``.

    Invisible characters and the forms of quotes, dashes and accents count only where they tell two classes apart.
    """
    if label in classes:
        return label
    value = _value(label)
    matches = [name for name in classes if value is not None and _value(name) == value]
    if not matches:
        matches = [name for name in classes if _without_typography(name) == _without_typography(label)]
    return matches[0] if len(matches) == 1 else None


def _without_typography(text: str) -> str:
    return unicodedata.normalize("NFC", straightened(without_invisible(text)))


def _value(text: str) -> Decimal | None:
    try:
        number = Decimal(_TRUTH.get(text.lower(), text))
    except InvalidOperation:
        return None
    return number if number.is_finite() else None


def _parse_example(data: bytes) -> dict[str, Any]:
    for start, kind in _DOCUMENTS.items():
        if re.match(start, data):
            raise _Invalid(f"it is {kind}")
    try:
        text = decoding.text_of(data)
    except decoding.WrongEncoding as why:
        raise _Invalid(f"{why}; {decoding.SAVE_AS_UTF8}") from None
    if not text.strip():
        raise _Invalid(f"it is empty; it must be {_FORM}")
    content = _json_in(text)
    if not isinstance(content, dict):
        raise _Invalid(f"it is not a single JSON object; it must be {_FORM}")
    for key in _KEYS:
        if key not in content:  # the other keys are not named, because one of them could be the label
            raise _Invalid(f'the key "{key}" is missing; it must be {_FORM}')
    if further := [key for key in content if key not in _KEYS]:
        raise _Invalid(f'it has the further key {further[0][:40]!r}; remove all keys except "features" and "label"')
    return content


def _json_in(text: str) -> Any:
    """Parses JSON. If it is invalid, the characters that an editor has put in place of JSON's own are replaced."""
    # Curly quotes are replaced last, because a text can have them on purpose.
    for attempt in (text, _with_plain_syntax(text)):
        with suppress(ValueError, RecursionError):
            return _load_json(attempt)
    repaired = _with_plain_syntax(_CURLY_QUOTES.sub('"', text))
    try:
        return _load_json(repaired)
    except (ValueError, RecursionError) as exc:
        where = f" in line {exc.lineno}" if isinstance(exc, json.JSONDecodeError) else ""
    remedies = [words for slip, words in _SLIPS.items() if re.search(slip, repaired)]
    if _CURLY_QUOTES.search(text) or re.search("[\u2018\u2019]\\s*[,:}]", text):
        remedies.append('put keys and texts in straight double quotes ("), not in curly ones')
    remedies.append(f"it must be {_FORM}")
    raise _Invalid(f"its JSON is invalid{where}; {remedies[0]}")


def _load_json(text: str) -> Any:
    return json.loads(text, object_pairs_hook=_Object, parse_float=_Written)


def _with_plain_syntax(text: str) -> str:
    """Replaces special spaces, dashes and punctuation, except within quotes."""
    return _TEXT_OR_SYNTAX.sub(lambda part: part["text"] or _plain_syntax(part[0]), text)


def _plain_syntax(syntax: str) -> str:
    return syntax if _CURLY_QUOTES.search(syntax) else straightened(syntax).translate(_SYNTAX)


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
    if type(value) not in (int, float, _Written):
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
