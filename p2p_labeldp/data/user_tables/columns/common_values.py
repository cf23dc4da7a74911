"""Chooses the values of a column that are common enough to be features, if it has too many for a feature each.

The names of features are published, so the choice reads no label and does not depend on the order of the rows.
"""

import heapq
import math
from collections.abc import Mapping

from p2p_labeldp.data.user_tables.columns.column_readings import OTHER
from p2p_labeldp.data.user_tables.columns.spellings import folded

MAX_CATEGORIES = 20
MAX_CHOICES = 50  # of a list, which can have ``OTHER`` besides
_ENOUGH_ROWS = 5
_ENOUGH_SHARE = 0.01  # in a small table, such as the invented one of a learner


def fewest_rows(rows: int) -> int:
    """Returns how many of a table's ``rows`` a common value needs. That of a single person is never common."""
    return max(2, min(_ENOUGH_ROWS, math.ceil(_ENOUGH_SHARE * rows)))


def common_values(counts: Mapping[str, int], *, rows: int, most: int) -> list[str]:
    """Returns at most ``most`` common values in alphabetical order, given the number of rows of each value."""
    fewest = fewest_rows(rows)
    ranked = [(-count, text) for text, count in counts.items() if count >= fewest and folded(text) != OTHER]
    return sorted(text for _, text in heapq.nsmallest(most, ranked))
