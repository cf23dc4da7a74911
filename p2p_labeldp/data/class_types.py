"""The type of a label's classes.

A round knows its classes only by their names, which are strings. But a program compares predictions with its own
labels, and libraries order the columns of scores by them: the number 2 comes before 10, and the text "10" before "2".
So a saved model also has the value of each class.
"""

import math
import re
from collections.abc import Iterable, Sequence

ClassValue = bool | int | float | str

INTEGER = re.compile(r"[+-]?[0-9]{1,19}")
NUMBER = re.compile(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?")


def as_pandas_reads(names: Sequence[str]) -> tuple[ClassValue, ...]:
    """Returns the values that pandas gives a column of these strings: booleans, integers, floats or strings."""
    values: Sequence[object] = names
    if all(name.lower() in ("true", "false") for name in names):
        values = [name.lower() == "true" for name in names]
    elif all(map(INTEGER.fullmatch, names)):
        values = [int(name) for name in names]
    elif all(map(NUMBER.fullmatch, names)):
        values = [float(name) for name in names]
    return storable(values, names)


def storable(values: Iterable[object], names: Sequence[str]) -> tuple[ClassValue, ...]:
    """Returns the values of the classes as JSON can hold them.

    Their ``names`` take their place if one has another type, such as a date, or if two are equal. A real round can
    have both "1" and "01", for example.
    """
    kept = tuple(value for value in values if isinstance(value, ClassValue) and _is_plain(value))
    return kept if len(set(kept)) == len(names) else tuple(names)


def _is_plain(value: ClassValue) -> bool:
    """Returns whether JSON gives the value back. It has no infinity, and no subclasses such as enumerations."""
    return math.isfinite(value) if type(value) is float else type(value) in (bool, int, str)
