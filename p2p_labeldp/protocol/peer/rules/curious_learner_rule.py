"""What a peer does against an honest-but-curious learner, as in "The rule" in ``docs/reference/proof.md``.

The round needs few messages, but the peer has to wait for fixed times:

1. The peer flips its label, selects a member, and stores both.
2. When all members have their rosters, it sends a ``Call`` to that member, or to decoys if it selected itself
   (``curious_calls``).
3. At the end of the exchange phase, it sends the learner a ``GetPool`` until it has the pool. The peer calls too few
   members to know who answers, and naming them would give away its selection. So this *poll* says only whether it is
   *ready*: whether it had its roster in time and was not suspended, so that it could answer every call.
4. A reply brings the pool. This learner sends all members the same one, so it *clears* the peer without a vote.
5. The peer sends the learner a ``Report``, which is empty if it abstains (``pool_rule``).

``tests/protocol/transcripts/curious_learner.txt`` shows such a round. Whether and when the one call is answered depends
on the selection, so nothing before step 5 may react to it. That is why several methods here do nothing.

A peer can miss the time for calls, as in a reboot. It cannot just say later that it is ready: the pool might then be
fixed before its callers have their answers, or before it has its own. So it *catches up*. It calls all members, which
ends their backoff and shows nothing about its selection. It then leaves them as much time to call as a peer that is
just in time, and its polls say who has answered. The learner waits while that is not everyone.
"""

import math

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import GetPool, PoolReply
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState
from p2p_labeldp.protocol.peer.rules.curious_calls import CuriousCalls
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.runtime import waiting

# The window, in fractions of the exchange phase, in which peers begin to call. Without a timetable, the members fetch
# their rosters in the first half of that phase. A timetable is signed when they have them.
CALL_WINDOW = (0.5, 0.75)
TIMETABLE_CALL_WINDOW = (0.0, 0.25)
# Longest time for which a peer that catches up does not poll. The learner can go on without it after a quiet period.
CATCH_UP_SECONDS = 2 / 3 * waiting.QUIET_SECONDS


class CuriousLearnerRule(PoolRule):
    """Calls one member, and says whether it is ready. It also owns the alarms ``FIRST_ASK`` and ``LAST_QUARTER``."""

    CALLS = CuriousCalls
    calls: CuriousCalls
    _answering_since = math.inf  # from when this process has answered calls
    _was_suspended = False

    # -- steps 1 and 2: select and call ----------------------------------------------------------------------------

    @property
    def takes_timetable(self) -> bool:
        return not self.calls.has_begun and self._phase.state is PeerState.EXCHANGING

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        self._answering_since = min(self._answering_since, now)  # a timetable makes the peer begin a second time
        is_late = not self._was_in_time or now >= self._schedule.deadlines.exchange
        if self._has_claimed_to_be_ready:
            self.calls.begin(now)
            self._polls.begin(now)
        elif is_late and self.may_be_late:
            self._catch_up(now)
        else:
            self._schedule_call_and_polls(now)

    def _schedule_call_and_polls(self, now: float) -> None:
        deadlines = self._schedule.deadlines
        exchange_seconds = deadlines.exchange - deadlines.join
        window_start, window_end = TIMETABLE_CALL_WINDOW if self._schedule.timetable else CALL_WINDOW
        fraction = window_start + (window_end - window_start) * self._peer.rng.random()
        call_at = deadlines.join + exchange_seconds * fraction
        last_quarter = deadlines.exchange - self._schedule.retry_timeout
        self._peer.set_alarm(Alarm.FIRST_ASK, max(now, call_at), self.calls.begin)
        self._peer.set_alarm(Alarm.LAST_QUARTER, last_quarter, self._on_last_quarter)
        self._peer.set_alarm(Alarm.EXCHANGE, max(now, deadlines.exchange), self._polls.poll_now)

    def _on_answer(self, now: float) -> None:
        """Does nothing after a single call, because the next poll would show how long the selected member took."""
        if self.calls.calls_everyone and self.calls.complete:
            self._peer.hasten_alarm(Alarm.EXCHANGE, self._end_of_calls_to_peer(now))
            self._polls.note_progress(now)

    def on_news(self, now: float) -> None:
        """Does nothing after a single call, whose timing would show for which address the peer has waited."""
        if self.calls.calls_everyone:
            self.calls.note_progress(now)

    def _on_return(self, now: float) -> None:
        """Does nothing, because calls to the members that have not called would show who selected this peer."""

    def _counts_calls_as_open(self) -> bool:
        """The calls always count, because the interval of the polls must not show whether they were answered."""
        return True

    # -- a peer that has missed the time for calls -----------------------------------------------------------------

    def _catch_up(self, now: float) -> None:
        self._peer.clear_alarm(Alarm.FIRST_ASK)
        self._peer.clear_alarm(Alarm.LAST_QUARTER)
        self.calls.call_everyone(now)
        latest = now + CATCH_UP_SECONDS
        if not self._schedule.has_grace_period:
            latest = min(latest, self._schedule.deadlines.closing - waiting.PAUSE_SECONDS)
        self._peer.set_alarm(Alarm.EXCHANGE, max(latest, self._end_of_calls_to_peer(now)), self._polls.poll_now)

    def _end_of_calls_to_peer(self, now: float) -> float:
        """Returns when a member that is told of this peer ``now`` has had the time for its call."""
        exchange_deadline = self._schedule.deadlines.exchange
        return max(exchange_deadline, now + min(exchange_deadline - self._schedule.able_until, CATCH_UP_SECONDS))

    # -- steps 3 and 4: say whether the peer is ready, and take the pool -------------------------------------------

    def _on_last_quarter(self, now: float) -> None:
        """Detects a suspended process: all members have called by now, and the alarm fires only after the exchange."""
        self._was_suspended = now > self._schedule.deadlines.exchange
        if self._was_suspended and self.may_be_late:
            self._catch_up(now)

    @property
    def _was_in_time(self) -> bool:
        return self._answering_since <= self._schedule.able_until and not self._was_suspended

    @property
    def _has_claimed_to_be_ready(self) -> bool:
        return self._claim == pool.everyone(self._size)

    @property
    def _is_ready(self) -> bool:
        could_answer = self._was_in_time or self._has_claimed_to_be_ready or self.calls.calls_everyone
        return self.calls.has_begun and could_answer

    def _is_waiting(self) -> bool:
        """A single call does not count, because the poll must not show whether it was answered."""
        return self.calls.complete if self.calls.calls_everyone else True

    def _make_poll(self) -> GetPool:
        """A ready peer claims to reach everyone, whether or not its single call was answered."""
        claim = pool.everyone(self._size) if self._is_ready else 0
        if self.calls.calls_everyone:
            claim = self.calls.reach
        return GetPool(self.roster.digest, pool.bitmap(claim, self._size))

    def _take_reply(self, reply: PoolReply, now: float) -> None:
        self._take_first_pool(reply, now)
        if self._accepted_pool is not None:
            self._on_cleared(self._accepted_pool, now)

    def _reach_to_store(self) -> int:
        """A peer that is not ready reaches nobody, so that it abstains whatever the pool is."""
        return self.calls.reach if self._is_ready else 0
