"""Decides what stands for each class in the column ``label`` of ``noisy.csv``.

Everywhere else, a label is an index into the classes. But whoever opens this file takes a 1 for the class 1, so if any
class is a number, all are written as themselves. Otherwise they keep their index, so that the file has only numbers.
False and True equal 0 and 1 in most programs, so they get these in either order.
"""

import re
from collections.abc import Sequence

from p2p_labeldp.data.class_types import NUMBER
from p2p_labeldp.results.spreadsheet_text import FORMULA, as_text

_WHOLE_NUMBER = re.compile(r"([+-]?[0-9]{1,15})(?:\.0*)?")  # a reader's floats would round a longer one


def has_number(classes: Sequence[str]) -> bool:
    """Returns whether any class is a number, so that an index could be mistaken for it."""
    return any(NUMBER.fullmatch(name.strip()) for name in classes)


def whole_numbers(classes: Sequence[str]) -> list[int] | None:
    """Returns the classes as numbers; None unless they are different whole numbers."""
    numbers = [int(match[1]) for name in classes if (match := _WHOLE_NUMBER.fullmatch(name))]
    return numbers if len(set(numbers)) == len(classes) else None


def cells_of(classes: Sequence[str]) -> list[str]:
    """Returns the text that stands for each class. No two are equal, and none is a formula."""
    if sorted(truths := [name.lower() for name in classes]) == ["false", "true"]:
        return [str(int(truth == "true")) for truth in truths]
    if not has_number(classes):
        return list(map(str, range(len(classes))))
    if numbers := whole_numbers(classes):
        return list(map(str, numbers))
    return [f"'{name}" if _looks_escaped(name) else as_text(name) for name in classes]


def _looks_escaped(name: str) -> bool:
    """Returns whether a class could be the cell of another one, which has got an apostrophe before its formula."""
    return name.startswith("'") and name.lstrip("'").startswith(FORMULA)
