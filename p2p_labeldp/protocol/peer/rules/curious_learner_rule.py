"""What a peer does against an honest-but-curious learner, as in "The rule" in ``docs/reference/proof.md``.

The round needs few messages, but the peer has to wait for fixed times:

1. The peer flips its label, selects a member, and stores both.
2. When all members have their rosters, it sends a ``Call`` to that member, or to decoys if it selected itself
   (``curious_calls``). It retries until it has the answer or the pool.
3. At the end of the exchange phase, it sends the learner a ``GetPool`` until it has the pool. The peer calls too few
   members to know who answers, and naming them would give away its selection. So this *poll* says only whether it is
   *ready*: whether it has been there for long enough to make and to answer any call, and has stored the result.
4. A reply brings the pool. This learner sends all members the same one, so it *clears* the peer without a vote.
5. The peer sends the learner a ``Report``, which is empty if it abstains (``pool_rule``).

``tests/protocol/transcripts/curious_learner.txt`` shows such a round. Whether and when a call is made or answered
depends on the selections, so nothing but the calls themselves may react to it. That is why several methods here do
nothing, and why no method looks at the calls before step 5.

A peer can miss the time for calls, as in a reboot. It cannot just say later that it is ready, because its callers or
its selected member may be away by then, and it must not find out who they are. So it says that it is *behind*, and the
learner has the whole cluster *repeat the exchange*: it replies ``CallAgain`` to every poll. A peer that has heard that
for long enough is ready again, and its polls say for how long (``ReadyAgain``). The learner fixes a pool of members
that were ready at the same time (``ready_pool``). ``curious_repeated_exchange.txt`` is the transcript of such a round.
"""

import math

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import CallAgain, GetPool, PoolReply, ReadyAgain
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState
from p2p_labeldp.protocol.peer.rules.curious_calls import CuriousCalls
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.protocol.stored_events import TookPool
from p2p_labeldp.runtime import waiting

# The window, in fractions of the exchange phase, in which peers begin to call. Without a timetable, the members fetch
# their rosters in the first half of that phase. A timetable is signed when they have them.
CALL_WINDOW = (0.5, 0.75)
TIMETABLE_CALL_WINDOW = (0.0, 0.25)
# Longest time until a peer is ready again. The learner can go on without it after a quiet period.
MAX_REPEAT_SECONDS = 2 / 3 * waiting.QUIET_SECONDS
# A peer whose first polls get no reply for so long may have been cut off during the calls too.
CUT_OFF_SECONDS = waiting.QUIET_SECONDS / 2


class CuriousLearnerRule(PoolRule):
    """Calls one member, and says when it is ready. It also owns the alarms ``FIRST_ASK`` and ``LAST_QUARTER``."""

    CALLS = CuriousCalls
    _answering_since = math.inf  # from when this process has answered calls
    _has_missed_calls = False
    _first_reply_due: float | None = None  # infinite once the learner has replied to a poll
    _ready_from = math.inf  # in a repeated exchange

    # -- steps 1 and 2: select and call ----------------------------------------------------------------------------

    @property
    def takes_timetable(self) -> bool:
        return not self.calls.has_begun and self._phase.state is PeerState.EXCHANGING

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        self._answering_since = min(self._answering_since, now)  # a timetable makes the peer begin a second time
        deadlines = self._schedule.deadlines
        self._has_missed_calls = self._answering_since > self._schedule.able_until or now >= deadlines.exchange

        exchange_seconds = deadlines.exchange - deadlines.join
        window_start, window_end = TIMETABLE_CALL_WINDOW if self._schedule.timetable else CALL_WINDOW
        fraction = window_start + (window_end - window_start) * self._peer.rng.random()
        call_at = deadlines.join + exchange_seconds * fraction
        last_quarter = deadlines.exchange - self._schedule.retry_timeout
        self._peer.set_alarm(Alarm.FIRST_ASK, max(now, call_at), self.calls.begin)
        self._peer.set_alarm(Alarm.LAST_QUARTER, last_quarter, self._on_last_quarter)
        self._peer.set_alarm(Alarm.EXCHANGE, max(now, deadlines.exchange), self._polls.poll_now)

    def _on_last_quarter(self, now: float) -> None:
        """Detects a suspended process: all members have called by now, and the alarm fires only after the exchange."""
        self._has_missed_calls |= now > self._schedule.deadlines.exchange

    def _on_answer(self, now: float) -> None:
        """Does nothing, because the next poll would show how long the selected member took."""

    def on_news(self, now: float) -> None:
        """Does nothing, because the timing of the call would show for which address the peer has waited."""

    def _on_return(self, now: float) -> None:
        """Does nothing, because calls to the members that have not called would show who selected this peer."""

    def _counts_calls_as_open(self) -> bool:
        """The calls always count, because the interval of the polls must not show whether they were answered."""
        return True

    # -- steps 3 and 4: say whether the peer is ready, and take the pool -------------------------------------------

    def _is_waiting(self) -> bool:
        """In a repeated exchange, each poll has a longer time."""
        return self._ready_from == math.inf

    def _make_poll(self, now: float) -> GetPool:
        self._notice_outage(now)
        reach = pool.bitmap(self._claim_about_exchange_phase(), self._size)
        if now >= self._ready_from:
            return ReadyAgain(self.roster.digest, reach, seconds=now - self._ready_from)
        return GetPool(self.roster.digest, reach)

    def _notice_outage(self, now: float) -> None:
        """Takes back that the peer was ready. If the learner has heard that claim all the same, it still counts."""
        if self._first_reply_due is None:
            self._first_reply_due = now + CUT_OFF_SECONDS
        elif now > self._first_reply_due and self._claim is not None and self._schedule.has_grace_period:
            self._claim = self._only_itself
            self._has_missed_calls = True

    def _claim_about_exchange_phase(self) -> int:
        """Returns all members if the peer was ready at its end, only the peer if it is behind, and else nobody."""
        everyone = pool.everyone(self._size)
        if self._claim == everyone or not self._has_missed_calls:
            return everyone
        return self._only_itself if self.may_be_late else 0

    def _claims_more(self, poll: GetPool) -> bool:
        return isinstance(poll, ReadyAgain) or super()._claims_more(poll)

    def _take_reply(self, reply: PoolReply, now: float) -> None:
        self._first_reply_due = math.inf
        self._take_first_pool(reply, now)
        if self._accepted_pool is not None:
            self._on_cleared(self._accepted_pool, now)
        elif isinstance(reply, CallAgain):
            self._repeat_exchange(now)
        else:
            self._ready_from = math.inf

    def _repeat_exchange(self, now: float) -> None:
        """Ends the backoff of calls and polls.

        An outage does not begin the time anew, because peers that are often cut off would never be ready together.
        """
        if self._ready_from == math.inf:
            time_for_any_call = self._schedule.deadlines.exchange - self._schedule.able_until
            self._ready_from = now + min(time_for_any_call, MAX_REPEAT_SECONDS)
            self._peer.set_alarm(Alarm.EXCHANGE, self._ready_from, self._polls.poll_now)
        self.calls.note_progress(now)
        self._polls.note_progress(now)

    def _reach_to_store(self) -> int:
        """A peer that has never said that it is ready reaches nobody, so that it abstains whatever the pool is."""
        return self.calls.reach if self._claim is not None else 0

    def _adopt_pool(self, accepted: TookPool) -> None:
        """Also cancels the poll with which the peer would become ready again."""
        super()._adopt_pool(accepted)
        self._peer.clear_alarm(Alarm.EXCHANGE)
