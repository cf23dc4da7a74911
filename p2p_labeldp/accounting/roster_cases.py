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
    POOL = auto()
    """The members agree on one pool that has at least the holding minimum. This is the only case of such a roster."""


def cases(size: int, holding_minimum: int, *, late_members: bool, pool: bool = False) -> tuple[Case, ...]:
    """Returns the cases of a roster. No member can be late if all have to hold an answer."""
    if pool:
        return (Case.POOL,)
    if not late_members:
        return (Case.EARLIER,)
    return (Case.MISSING, Case.LATE) if holding_minimum < size else (Case.MISSING,)


def without_colluders(size: int, holding_minimum: int, colluders: int, case: Case) -> tuple[int, int, int]:
    """Returns the size and the minimum to calculate with, and the number of members whose flipped labels are known.

    Each colluder reveals the flipped label of the member that it selected. It also knows who selected it, and the
    learner can use this when it chooses an agreed pool. So there the colluders are taken out of the roster, and all
    other members are assumed to select among themselves. In the other cases, colluders count as known members.
    """
    if case is Case.POOL:
        return size - colluders, max(1, holding_minimum - colluders), colluders
    return size, holding_minimum, 2 * colluders
