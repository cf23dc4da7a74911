"""What a waiting cluster will do if its missing members stay away and the others stay.

An outlook is only for the operator, and no decision of the learner depends on it. It follows from the times and the
reachable sets of the polls, which the learner gets anyway, and which depend on no label and on no selection.

The two possible mistakes do not weigh the same. An operator who is wrongly told that a cluster will go on loses some
time. One who is wrongly told that it cannot may end the round, and the spent labels are then lost. So a cluster counts
as stuck only after a silence in which every member that is still there would have been heard.
"""

from enum import Enum, auto
from typing import NamedTuple

from p2p_labeldp.runtime import waiting

_FURTHER_TRIES = 6  # of members that have backed off, because a few of their requests in a row can be lost


class Prospect(Enum):
    """What the cluster will do. Each comment says what the time of its ``Outlook`` means."""

    GOES_ON = auto()  # when it stops waiting for the missing members
    GIVES_UP = auto()  # when it ends without reports, because not even the missing members could help
    UNCLEAR = auto()  # when the learner will know more, at the latest
    STUCK = auto()  # since when it is known that the cluster needs missing members; it waits until the round ends


class Outlook(NamedTuple):
    """A prospect and its time, in seconds since the round opened."""

    prospect: Prospect
    at: float


def longest_absence(waited: float) -> float:
    """Returns the seconds within which a running member is heard, if it has ``waited`` so long before."""
    return waiting.SLOW_SECONDS + _FURTHER_TRIES * waiting.idle_backoff(waited)


def stuck_from(time: float, now: float) -> Outlook:
    """Returns the outlook of a cluster that cannot go on as it is, but whose members may be only slow until then."""
    return Outlook(Prospect.UNCLEAR if now < time else Prospect.STUCK, time)
