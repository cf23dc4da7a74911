"""Finds the smallest epsilon that meets a condition."""

from collections.abc import Callable


def smallest(holds: Callable[[float], bool], low: float, high: float, *, precision: float) -> float:
    """Returns the smallest value that meets the monotone condition ``holds``, rounded up by a relative ``precision``.

    The condition must be false at ``low`` and true at ``high``.
    """
    while high - low > precision * high:
        middle = (low + high) / 2
        low, high = (low, middle) if holds(middle) else (middle, high)
    return high
