"""The cases in which a roster has to meet its guarantee. ``planning`` defines the delta of each."""

from enum import Enum, auto


class Case(Enum):
    """One way in which members fail to take part. A roster's delta is the largest of its cases."""

    MISSING = auto()
    """Any number of members answer no request."""
    LATE = auto()
    """All members answer, but only the holding minimum of them are ready."""
    EARLIER = auto()
    """``MISSING`` with the added delta of version 0.1.0, which had no other case."""


def cases(size: int, holding_minimum: int, *, late_members: bool) -> tuple[Case, ...]:
    """Returns the cases of a roster. No member can be late if all have to hold an answer."""
    if not late_members:
        return (Case.EARLIER,)
    return (Case.MISSING, Case.LATE) if holding_minimum < size else (Case.MISSING,)
