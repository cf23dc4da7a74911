"""Throttles the polls of members that are still calling each other, and estimates their progress between two polls.

The usual poll interval keeps all polls together at a fixed rate. But polls and calls compete for the same cores, and on
a slow computer that rate would leave nothing for the calls. So a member whose reachable set (its *reach*) still grows
polls once in the time in which an average member of its cluster gets ten answers. Its own speed would be a poor guide,
because a member that was held up for a moment would be heard last. A member that has reached all polls at once, so a
full pool is not delayed.

In a large round, such an interval lasts minutes, and the polls then show much less than has been done. For the
operator's line of progress, the learner therefore assumes that a member keeps its cluster's speed until its next poll
is due. No decision depends on that estimate.

The interval depends only on the reachable sets, which the learner gets anyway, and which do not depend on a selection.
"""

from dataclasses import dataclass

MAX_ANSWERS_PER_POLL = 10
# Towards its last calls a member polls more often. If those go to lost members, the learner should know that soon.
_POLLS_FOR_THE_REST = 5
_MIN_ANSWERS_PER_POLL = 3
_MAX_PAUSE_FACTOR = 10  # multiple of the usual interval; a member that never reaches all is heard that much later


@dataclass(slots=True)
class _Caller:
    reached: int  # the largest reach that it has claimed
    reached_at: float  # when it first claimed that
    next_poll_at: float  # of the poll after that claim
    excused_until: float = 0.0


class CallingPauses:
    """Chooses the poll intervals of the members of one cluster, which has ``size`` members."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._callers: dict[bytes, _Caller] = {}
        # The answers that the members have got since their first polls, and the sum of the times that they needed
        self._answers = 0
        self._seconds = 0.0

    @property
    def excused_until(self) -> float:
        """Time until which a lack of progress means nothing, because the learner has throttled the polls."""
        return max((caller.excused_until for caller in self._callers.values()), default=0.0)

    def choose_pause(self, member: bytes, reach: bytes, now: float, *, usual: float) -> float:
        """Returns the poll interval for a member whose poll has the bitmap ``reach``."""
        reached = int.from_bytes(reach).bit_count()
        caller = self._callers.setdefault(member, _Caller(reached, reached_at=now, next_poll_at=now + usual))
        if reached <= caller.reached:
            caller.excused_until = 0.0
            return usual

        self._answers += reached - caller.reached
        self._seconds += now - caller.reached_at
        is_still_calling = reached < self._size
        pause = self._pause_for(reached, usual) if is_still_calling else usual
        excused_until = now + pause - usual if is_still_calling else 0.0
        self._callers[member] = _Caller(reached, now, next_poll_at=now + pause, excused_until=excused_until)
        return pause

    def _pause_for(self, reached: int, usual: float) -> float:
        answers = (self._size - reached) / _POLLS_FOR_THE_REST
        answers = min(max(answers, _MIN_ANSWERS_PER_POLL), MAX_ANSWERS_PER_POLL)
        seconds = answers * self._seconds / self._answers
        return min(max(usual, seconds), _MAX_PAUSE_FACTOR * usual)

    def estimate_unreported_answers(self, now: float) -> int:
        """Returns how many answers the members have probably got since their last polls."""
        if not self._seconds:
            return 0
        answers_per_second = self._answers / self._seconds
        answers = 0.0
        for caller in self._callers.values():
            if now < caller.next_poll_at:  # a member whose reach has not grown by then may have stopped
                answers += min(answers_per_second * (now - caller.reached_at), max(self._size - caller.reached, 0))
        return int(answers)
