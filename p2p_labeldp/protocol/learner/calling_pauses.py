"""Throttles the polls of members that are still calling each other.

The usual poll interval keeps all polls together at a fixed rate. But polls and calls compete for the same cores, and on
a slow computer that rate would leave nothing for the calls. So a member whose reachable set (its *reach*) still grows
polls once in the time in which an average member of its cluster gets ten answers. Its own speed would be a poor guide,
because a member that was held up for a moment would be heard last. A member that has reached all polls at once, so a
full pool is not delayed.

The interval depends only on the reachable sets, which the learner gets anyway, and which do not depend on a selection.
"""

import math
from dataclasses import dataclass

MAX_ANSWERS_PER_POLL = 10
# Towards its last calls a member polls more often. If those go to lost members, the learner should know that soon.
_POLLS_FOR_THE_REST = 5
_MIN_ANSWERS_PER_POLL = 3
_MAX_PAUSE_FACTOR = 10  # multiple of the usual interval; a member that never reaches all is heard that much later


@dataclass(slots=True)
class _Caller:
    reached: int
    excused_until: float = 0.0


class CallingPauses:
    """Chooses the poll intervals of the members of one cluster, which has ``size`` members."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._callers: dict[bytes, _Caller] = {}
        self._first_poll_at = math.inf

    @property
    def excused_until(self) -> float:
        """Time until which a lack of progress means nothing, because the learner has throttled the polls."""
        return max((caller.excused_until for caller in self._callers.values()), default=0.0)

    def choose_pause(self, member: bytes, reach: bytes, now: float, *, usual: float) -> float:
        """Returns the poll interval for a member whose poll has the bitmap ``reach``."""
        reached = int.from_bytes(reach).bit_count()
        self._first_poll_at = min(self._first_poll_at, now)
        caller = self._callers.setdefault(member, _Caller(reached))
        is_still_calling = caller.reached < reached < self._size
        caller.reached = max(caller.reached, reached)
        if not is_still_calling:
            caller.excused_until = 0.0
            return usual
        mean_reach = sum(other.reached for other in self._callers.values()) / len(self._callers)
        seconds_an_answer = (now - self._first_poll_at) / mean_reach
        answers = (self._size - reached) / _POLLS_FOR_THE_REST
        answers = min(max(answers, _MIN_ANSWERS_PER_POLL), MAX_ANSWERS_PER_POLL)
        pause = min(max(usual, answers * seconds_an_answer), _MAX_PAUSE_FACTOR * usual)
        caller.excused_until = now + pause - usual
        return pause
