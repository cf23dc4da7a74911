"""What a peer does against an honest-but-curious learner, as in "The rule" in ``docs/reference/proof.md``.

The round needs few messages, but the peer has to wait for fixed times:

1. The peer flips its label, selects a member, and stores both.
2. When all members have their rosters, it sends a ``Call`` to that member, or to decoys if it selected itself
   (``curious_calls``).
3. At the end of the exchange phase, it sends the learner a ``GetPool`` again and again. The peer calls too few members
   to know who answers, and naming them would give away its selection. So this *poll* says only whether it is *ready*:
   whether it had its roster in time and was not suspended, so that it could answer every call.
4. A reply brings the pool. This learner sends all members the same one, so it *clears* the peer without a vote.
5. The peer sends the learner a ``Report``, which is empty if it abstains (``pool_rule``).

``tests/protocol/transcripts/curious_learner.txt`` shows such a round. Whether and when the one call is answered depends
on the selection, so nothing before step 5 may react to it. That is why several methods here do nothing.
"""

import math

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import GetPool, PoolReply
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState
from p2p_labeldp.protocol.peer.rules.curious_calls import CuriousCalls
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule

# The window, in fractions of the exchange phase, in which peers begin to call. Without a timetable, the members fetch
# their rosters in the first half of that phase. A timetable is signed when they have them.
CALL_WINDOW = (0.5, 0.75)
TIMETABLE_CALL_WINDOW = (0.0, 0.25)


class CuriousLearnerRule(PoolRule):
    """Calls one member, and says whether it is ready. It also owns the alarms ``FIRST_ASK`` and ``LAST_QUARTER``."""

    CALLS = CuriousCalls
    _answering_since = math.inf  # from when this process has answered calls
    _was_suspended = False

    # -- steps 1 and 2: select and call ----------------------------------------------------------------------------

    @property
    def takes_timetable(self) -> bool:
        return not self.calls.has_begun and self._phase.state is PeerState.EXCHANGING

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        self._answering_since = min(self._answering_since, now)  # a timetable makes the peer begin a second time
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
        """Does nothing, because the time of the next poll would show how long the selected member took."""

    def on_news(self, now: float) -> None:
        """Does nothing, because the timing of the only call would show for which address the peer has waited."""

    def _on_return(self, now: float) -> None:
        """Does nothing, because calls to the members that have not called would show who selected this peer."""

    def _counts_calls_as_open(self) -> bool:
        """The calls always count, because the interval of the polls must not show whether they were answered."""
        return True

    # -- steps 3 and 4: say whether the peer is ready, and take the pool -------------------------------------------

    def _on_last_quarter(self, now: float) -> None:
        """Detects a suspended process: all members have called by now, and the alarm fires only after the exchange."""
        self._was_suspended = now > self._schedule.deadlines.exchange

    @property
    def _is_ready(self) -> bool:
        was_in_time = self._answering_since <= self._schedule.able_until
        return self.calls.has_begun and was_in_time and not self._was_suspended

    def _make_poll(self) -> GetPool:
        """A ready peer claims to reach everyone, whether or not its call was answered."""
        claim = pool.everyone(self._size) if self._is_ready else 0
        return GetPool(self.roster.digest, pool.bitmap(claim, self._size))

    def _take_reply(self, reply: PoolReply, now: float) -> None:
        self._take_first_pool(reply, now)
        if self._accepted_pool is not None:
            self._on_cleared(self._accepted_pool, now)

    def _reach_to_store(self) -> int:
        """A peer that is not ready reaches nobody, so that it abstains whatever the pool is."""
        return self.calls.reach if self._is_ready else 0
