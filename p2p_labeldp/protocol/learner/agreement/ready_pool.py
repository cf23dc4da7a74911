"""The agreement on a cluster's pool if its members trust the learner to be honest but curious.

A member calls only the member that it selected, and keeps the result secret. So its poll says only whether it was
*ready*, that is, there for long enough to make and to answer any call. Two members that were ready at the same time
have had their calls with each other, if there were any. So a pool consists of members that were all ready at one time.
It is final at once, because such a learner sends all members the same one. ``cluster_pool`` decides how long the
learner waits.

That time is usually the end of the exchange phase, about which the ``reach`` of a poll says one of three things:

    all members        it was ready
    only the sender    it is *behind*: it has missed the time for calls, but takes part in a repeated exchange
    nobody             it was not ready, and the round does not wait for it

While a member is behind, the learner *repeats the exchange*, unless so many members are gone that the rest could not
form a pool. It replies ``CallAgain``, and the members say for how long they have been ready since (``ReadyAgain``). A
restart begins that time anew, so the exchange goes on until it has had a moment without one. The learner does not store
these times, because the next polls repeat them. None of this depends on who calls whom.
"""

import math
from bisect import bisect_left, bisect_right
from collections import Counter, OrderedDict
from dataclasses import replace
from typing import NamedTuple

from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement.cluster_phase import ClusterState, ClusterTransition
from p2p_labeldp.protocol.learner.agreement.cluster_pool import ClusterPool, Waiting, to_bitset
from p2p_labeldp.protocol.learner.agreement.pool_choice import PoolChoice
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import CallAgain, GetPool, Message, PoolReply, ReadyAgain
from p2p_labeldp.protocol.stored_events import Certified, GaveUp
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

_MAX_STEPS = 8  # per member that count as progress, two for each repeat; a flapping member must not delay the pool


class _Span(NamedTuple):
    """The time in which a member was ready in a repeated exchange, by the learner's clock."""

    start: float
    end: float


class ReadyPool(ClusterPool):
    """Fixes a pool of members that were ready at the same time. It needs no votes."""

    def __init__(self, roster: ClusterRoster, waiting: Waiting, *, machine: Outbox) -> None:
        super().__init__(roster, waiting, machine=machine)
        self._behind = 0
        self._not_ready = 0
        # When each member that is not gone has last polled, by place. The latest comes last.
        self._polled_at: OrderedDict[int, float] = OrderedDict()

        # The repeated exchange, by place
        self._told_at: dict[int, float] = {}  # when each has last got ``CallAgain``
        self._spans: dict[int, _Span] = {}  # the latest of each
        self._with_span = 0
        self._latest_start = 0.0
        self._steps: Counter[int] = Counter()

    def follow(self, timetable: Deadlines) -> None:
        """Applies the earlier deadlines of a timetable."""
        self.waiting = replace(
            self.waiting, for_all=timetable.closing, for_most=timetable.closing, polls_from=timetable.exchange
        )

    # -- the exchange phase ----------------------------------------------------------------------------------------

    def _keep_reach(self, place: int, reach: int, now: float) -> None:
        """A member that was ready has answered all calls, even if it has restarted since and now denies it."""
        reach |= self._reaches.get(place, 0)
        super()._keep_reach(place, reach, now)
        bit = 1 << place
        self._behind = self._behind & ~bit if self._is_final(reach) else self._behind | bit
        self._not_ready = self._not_ready & ~bit if reach else self._not_ready | bit

    def _is_final(self, reach: int) -> bool:
        return reach in (0, pool.everyone(self._size))

    # -- the repeated exchange -------------------------------------------------------------------------------------

    def reply(self, poll: GetPool, member: bytes, now: float, *, pause: float) -> Message:
        """Also takes the time of a ``ReadyAgain``, and has the exchange repeated if that can help."""
        reply = super().reply(poll, member, now, pause=pause)
        if self.phase.state is not ClusterState.CALLING or not isinstance(reply, PoolReply):
            return reply
        self._awaiting_news.pop(member, None)
        place = self._places[member]
        self._note_presence(place, now, pause=pause)
        if isinstance(poll, ReadyAgain):
            self._keep_span(place, _Span(now - poll.seconds, now))
            self._fix_pool_if_all_are_ready_again(now)
        if self.has_pool:
            return self._state_of_agreement(pause)
        is_anyone_behind = self._behind & ~self._leavers
        if not is_anyone_behind or len(self._polled_at) < self._minimum:
            self._awaiting_news[member] = pause
            return reply

        for held_member, held_pause in self._awaiting_news.items():
            self._out.notify(held_member, self._ask_to_call_again(self._places[held_member], now, pause=held_pause))
        self._awaiting_news.clear()
        return self._ask_to_call_again(place, now, pause=pause)

    def _note_presence(self, place: int, now: float, *, pause: float) -> None:
        self._polled_at[place] = now
        self._polled_at.move_to_end(place)
        while next(iter(self._polled_at.values())) < now - waiting.GONE_SECONDS - pause:
            self._polled_at.popitem(last=False)

    def _ask_to_call_again(self, place: int, now: float, *, pause: float) -> CallAgain:
        if now > self._told_at.get(place, -math.inf) + waiting.QUIET_SECONDS + pause:
            self._note_step(place, now)
        self._told_at[place] = now
        return CallAgain(pause)

    def _keep_span(self, place: int, span: _Span) -> None:
        earlier = self._spans.get(place)
        if earlier is not None and span.start <= earlier.end:
            span = _Span(earlier.start, span.end)
        else:
            self._note_step(place, span.end)
        self._spans[place] = span
        self._with_span |= 1 << place
        self._latest_start = max(self._latest_start, span.start)
        self._choice_is_current = False

    def _note_step(self, place: int, now: float) -> None:
        """Notes that a member begins to repeat the exchange, or has become ready again."""
        self._steps[place] += 1
        if self._steps[place] <= _MAX_STEPS:
            self._news_at = now

    def _fix_pool_if_all_are_ready_again(self, now: float) -> None:
        if pool.everyone(self._size) & ~self._not_ready & ~self._with_span:
            return
        if all(span.end >= self._latest_start for span in self._spans.values()):
            choice = self._current_choice()
            if choice is not None:
                self._fix_pool(choice, now)

    # -- the pool --------------------------------------------------------------------------------------------------

    def _best_choice(self, minimum: int) -> PoolChoice | None:
        """Of two pools of one size, it takes the later one, whose members are more likely to be there still."""
        ready_at_first = to_bitset(self._reaches) & ~self._behind & ~self._not_ready
        members = max(self._most_members_ready_again(), ready_at_first, key=int.bit_count)
        return PoolChoice(members, reporters=members.bit_count()) if members.bit_count() >= minimum else None

    def _most_members_ready_again(self) -> int:
        starts = sorted(span.start for span in self._spans.values())
        ends = sorted(span.end for span in self._spans.values())
        time = max(reversed(starts), key=lambda at: bisect_right(starts, at) - bisect_left(ends, at), default=0.0)
        return to_bitset(place for place, span in self._spans.items() if span.start <= time <= span.end)

    def recall(self, event: Pooled | Certified | GaveUp) -> None:
        super().recall(event)
        if isinstance(event, Pooled):
            self.phase.go(ClusterTransition.READY_POOL_FIXED)
            self._agreed_at = event.at

    def _can_agree(self, _since: float) -> bool:
        return True

    def _are_enough_there(self, since: float) -> bool:
        return self._pollers(since).bit_count() >= self._minimum

    def _pollers(self, since: float) -> int:
        return to_bitset(place for place, polled_at in self._polled_at.items() if polled_at >= since)

    def is_hopeless(self) -> bool:
        return not self._pool and self._has_no_pool_without(self._leavers | self._not_ready)

    def _done_before_agreement(self, heard_since: float) -> int:
        return self._pollers(heard_since)
