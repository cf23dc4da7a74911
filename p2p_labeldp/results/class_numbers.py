"""Decides which number stands for which class in ``noisy.csv``.

Everywhere else, a label is an index into the classes. But whoever opens this file takes a 1 for the class 1, so classes
that are whole numbers are written as themselves. Other classes keep their index, so that the file has only numbers.
"""

import re
from collections.abc import Sequence

_WHOLE_NUMBER = re.compile(r"([+-]?[0-9]{1,15})(?:\.0*)?")  # a reader's floats would round a longer one

type ClustersAndLabels = Sequence[tuple[int, int]]


def whole_numbers(classes: Sequence[str]) -> list[int] | None:
    """Returns the classes as numbers; None unless they are different whole numbers."""
    numbers = [int(match[1]) for name in classes if (match := _WHOLE_NUMBER.fullmatch(name))]
    return numbers if len(set(numbers)) == len(classes) else None


def label_numbers(classes: Sequence[str]) -> list[int]:
    """Returns the number that stands for each class."""
    return whole_numbers(classes) or list(range(len(classes)))


def agree_but_for_numbering(rows: ClustersAndLabels, reports: ClustersAndLabels) -> bool:
    """Returns whether the rows of a file are these reports, with some number of its own for each class."""
    if [cluster for cluster, _ in rows] != [cluster for cluster, _ in reports]:
        return False
    pairs = {(number, label) for (_, number), (_, label) in zip(rows, reports, strict=True)}
    return len(pairs) == len({number for number, _ in pairs}) == len({label for _, label in pairs})
