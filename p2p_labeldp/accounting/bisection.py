"""Searches by bisection. Each condition ``holds`` is monotone, false at ``low`` and true at ``high``."""

import math
from collections.abc import Callable


def interval(holds: Callable[[float], bool], low: float, high: float, *, precision: float) -> tuple[float, float]:
    """Narrows ``low`` and ``high`` until they differ by at most a relative ``precision``."""
    while high - low > precision * high:
        middle = (low + high) / 2
        low, high = (low, middle) if holds(middle) else (middle, high)
    return low, high


def smallest(holds: Callable[[float], bool], low: float, high: float, *, precision: float) -> float:
    """Returns the smallest value that meets the condition, rounded up by a relative ``precision``."""
    return interval(holds, low, high, precision=precision)[1]


def smallest_integer(holds: Callable[[int], bool], low: int, high: int) -> int:
    """Returns the smallest integer that meets the condition. ``holds`` is not called for ``low`` or ``high``."""
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (low, middle) if holds(middle) else (middle, high)
    return high


def doubled(holds: Callable[[float], bool], most: float = math.inf) -> tuple[float, float]:
    """Finds ``low`` and ``high`` among 0, 1, 2, 4, ... ``high`` is infinite if no value up to ``most`` holds."""
    low, high = 0.0, 1.0
    while high < math.inf and not holds(high):
        low = high
        high = 2 * high if 2 * high <= most else math.inf
    return low, high
