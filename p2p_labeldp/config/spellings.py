"""Reads the value of an override by the kind of its key, and values that are spelt as in an option.

A value is TOML, but the scripts of a sweep spell numbers as their tools do: ``bc`` writes ``.50``, ``seq -w`` writes
``050``, and Python writes ``1e3``, ``True`` or ``None``. Only the key can tell whether ``050`` is a number or the name
of a column.
"""

import re
from collections.abc import Mapping
from typing import Any

from p2p_labeldp.config import text_files
from p2p_labeldp.config.fields import AllowedValues, Id, MechanismKey, OneOf, Real, Text, Truth, Whole
from p2p_labeldp.errors import renaming_field

NO_VALUE = ("none", "null", "None")
"""The words that remove a key. The last one can also be the name of a column, so a key for a text keeps it."""
TAB = ("tab", "\\t")
"""The words for a tab as the separator of a table."""
REPEATED = ("leave_out", "keep", "read")
"""The keys of ``[data]`` whose option can be repeated, and adds one item each time."""
REPEATED_KEYS = tuple(f"data.{name}" for name in REPEATED)
_NUMBER = re.compile(r"[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?")
_TRUTH_VALUES = {"true": True, "false": False}
_EXACT_FLOATS = 2**53  # every whole number below this is a float too


def value_of(text: str, rule: AllowedValues | None) -> Any:
    """Returns the value that ``text`` means for a key with this rule, or None if it removes the key.

    A value that does not suit the rule is returned all the same, so that the check of the key can name it.
    """
    if isinstance(rule, OneOf | MechanismKey) and rule.admits(text):  # some keys accept the word "none"
        return text
    takes_text = isinstance(rule, Text | Id)
    if text in NO_VALUE and not (takes_text and text == "None"):
        return None
    value = _toml_or_text(text)
    return text if takes_text and not isinstance(value, str | list | dict) else typed(value, rule)


def typed(value: Any, rule: AllowedValues | None) -> Any:
    """Returns a value as a key with this rule takes it, so that "60" equals 60, and a tuple equals a list."""
    if isinstance(rule, Text | Id) and isinstance(value, int | float):
        return str(value)
    if isinstance(rule, Real | Whole):
        return _number(value, is_whole=isinstance(rule, Whole))
    if isinstance(rule, Truth) and isinstance(value, str):
        return _TRUTH_VALUES.get(value.lower(), value)
    if isinstance(value, list | tuple):
        return [typed(item, None) if isinstance(item, str) else item for item in value]
    return str.__str__(value) if isinstance(value, str) else value  # a subclass could not be saved


def like_options(data: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the section ``[data]``, in which a value may be spelt as the option of the same name takes it.

    So ``classes = "no,yes"`` is a list of two, ``leave_out = "id"`` a list of one, and ``classes = [0, 1]`` has texts.
    """
    values = dict(data)
    for key in values.keys() & {"label", "sheet", "classes", *REPEATED}:
        value = values[key]
        values[key] = list(map(_as_name, value)) if isinstance(value, list) else _as_name(value)
    for key in REPEATED:
        if isinstance(values.get(key), str) and not values[key].startswith("["):  # that would be a mistyped list
            values[key] = [values[key]]
    if isinstance(values.get("classes"), str) and not values["classes"].startswith("["):
        from p2p_labeldp.data import class_lists  # only now, because a plan of the noise loads no code for data

        with renaming_field({"--classes": "data.classes"}):
            values["classes"] = list(class_lists.names_in(values["classes"]))
    if values.get("separator") in TAB:
        values["separator"] = "\t"
    return values


def _as_name(value: Any) -> Any:
    return str(value) if type(value) is int else value


def _toml_or_text(text: str) -> Any:
    try:
        table = text_files.toml(f"value = {text}")
    except ValueError:
        return text
    return table["value"] if len(table) == 1 else text  # a line break in the text could have added a second key


def _number(value: Any, *, is_whole: bool) -> Any:
    """Converts a text that spells a number, also a quoted one, because YAML takes ``1e-5`` for a text."""
    if isinstance(value, str) and _NUMBER.fullmatch(value):
        value = float(value)
    if is_whole and isinstance(value, float) and value.is_integer() and abs(value) < _EXACT_FLOATS:
        return int(value)
    return value
