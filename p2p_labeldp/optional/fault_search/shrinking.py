"""Reduces the faults of a failing run to those that it needs. It knows no protocol, so a user's nodes use it too."""

from collections.abc import Callable


def needed_faults(count: int, fails: Callable[[list[int]], bool]) -> list[int]:
    """Returns the indices of those of ``count`` faults that a failure needs.

    ``fails`` repeats the run with only the faults at the given indices, and says whether it still fails. Removing one
    fault can make another one unnecessary, so the faults are tried again until none can be removed. The result is
    minimal in that sense, although a smaller set may exist.
    """
    needed = list(range(count))
    shrunk = True
    while shrunk:
        shrunk = False
        for candidate in list(needed):
            fewer = [index for index in needed if index != candidate]
            if fails(fewer):
                needed = fewer
                shrunk = True
    return needed
