"""What a peer does from the moment when it has accepted its roster until it has reported or abstained.

``protocol.pool`` explains why the members first agree on a pool. This module takes one peer through that agreement.
Against a malicious learner, an undisturbed round goes like this:

1. The peer flips its label, selects a member, and stores both (``begin``). From now on its label counts as released.
2. It calls all other members (``calls``), and answers their calls.
3. Meanwhile it asks the learner for the pool again and again. Each of these *polls* says whom it has reached so far.
4. A reply brings the pool. The peer stores it and stops calling (``_take_pool``). Its next polls carry its signed vote
   for the pool, the *endorsement*.
5. A later reply brings the quorum certificate, which makes the pool final and so *clears* the peer (``_on_cleared``).
   The peer now sends its report, or tells the learner that it abstains.

Against an honest-but-curious learner the round needs fewer messages, but the peer has to wait for fixed times:

                  calls begin                     polls begin                   cleared by
    malicious     at once                         at once                       a quorum certificate
    curious       when all have their rosters     at the end of the exchange    the pool

Such a peer calls too few members to know who answers, and naming them would give away its selection. So its poll says
only whether it is *ready*: whether it had its roster in time and was not suspended, so that it could answer every call.

In a round with relaying, the polls also carry the calls and answers of outbound-only members (``correspondence``). Such
a peer need not stay online. It can disconnect, and so end a *visit*, as soon as the learner has replied to a poll with
all that the peer has to say, and continue from its stored events when it comes back.

One rule matters for every change to this module: until it is cleared, a peer must not exit, abstain or log anything
because of its selection. Suppose that a peer gave up as soon as it got a pool without the member that it selected. The
learner could then send it a pool without some member, and see from its reaction whether that member was selected. So
the selection is first compared with the pool in ``_on_cleared``, when the learner can no longer change the pool.
"""

import random
from collections.abc import Callable
from typing import cast

from msgspec.structs import replace

from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Outcome, Ready, Reason, Tallied
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    Call,
    GetPool,
    Mail,
    Message,
    PoolReply,
    Post,
    Refusal,
    Report,
)
from p2p_labeldp.protocol.peer import report_delivery
from p2p_labeldp.protocol.peer.calls import Calls
from p2p_labeldp.protocol.peer.channel import ChannelKeys
from p2p_labeldp.protocol.peer.context import PeerContext
from p2p_labeldp.protocol.peer.correspondence import Correspondence
from p2p_labeldp.protocol.peer.phase import EndRound, PeerPhase, PeerState, Timer, Transition
from p2p_labeldp.protocol.peer.polls import Polls
from p2p_labeldp.protocol.peer.report_delivery import ReportDelivery
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.peer.timeouts import Timeouts
from p2p_labeldp.protocol.stored_events import AskedFor, TookPool
from p2p_labeldp.randomness import Randomness
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import is_final

# The window, in fractions of the exchange phase, in which peers begin to call against a curious learner. Without a
# timetable, the members fetch their rosters in the first half of that phase. A timetable is signed when they have them.
CALL_WINDOW = (0.5, 0.75)
TIMETABLE_CALL_WINDOW = (0.0, 0.25)
# Shortest interval between polls that carry relayed messages. Each step then needs a poll of every other member, so a
# peer that asked as often as usual would mostly ask in vain.
LETTER_PAUSE_SECONDS = 1.0


class PoolRule:
    """Calls members, agrees with them on a pool, and reports. ``rule.RosterRule`` explains the public methods.

    It owns the pool, the peer's vote, and its parts for calls, relaying, polls and the report. It also takes over the
    peer's timers ``FIRST_ASK``, ``LAST_QUARTER``, ``EXCHANGE`` and ``END``, and retries the notice that the peer
    abstains on the timer of the report. It stores ``AskedFor`` and ``TookPool``. It changes nothing in ``context`` and
    ``schedule``.

    Args:
        phase: The rule moves it from EXCHANGING to CLOSING and to REPORTING.
        exchange: The rule makes it select a member, or restores the selection after a restart.
        rng: Draws the time of the first call against a curious learner.
        since: When the roster was accepted, perhaps before a restart.
        reply_seconds: Returns the time that the learner's last reply took.
        spend: Flips the label and stores its release, unless that was done before.
        end: Ends the round for the peer, which then calls ``erase``.
        channel_keys: The keys whose public key is in the peer's record. By default these are its long-term keys.
        end_visit: Given if the peer connects only briefly. It is called with ``now`` when nothing is left to do for the
            moment.
    """

    needed_until = 0.0  # when any member is cleared, the pool is fixed and later calls are of no use

    def __init__(
        self,
        out: Outbox,
        context: PeerContext,
        schedule: Timeouts,
        *,
        phase: PeerPhase,
        exchange: Exchange,
        features: tuple[float, ...],
        randomness: Randomness,
        rng: random.Random,
        since: float,
        reply_seconds: Callable[[], float],
        spend: Callable[[float], None],
        end: EndRound,
        channel_keys: ChannelKeys | None = None,
        end_visit: Callable[[float], None] | None = None,
    ) -> None:
        self._out = out
        self._context = context
        self._schedule = schedule
        self._phase = phase
        self._rng = rng
        self._spend = spend
        self._end = end
        self._end_visit = end_visit
        self.exchange = exchange
        self.roster = exchange.roster
        self._size = len(self.roster.members)
        self._against_malicious = self.roster.adversary == "malicious"

        # The parts
        keys = channel_keys or cast(MemberKeys, context.keys)
        self.calls = Calls(
            out, context, schedule, exchange=exchange, keys=keys, randomness=randomness, on_answer=self._on_answer
        )
        self._letters = Correspondence(out, self.calls, self.roster)
        self._delivery = ReportDelivery(out, context, schedule, features=features, end=end)
        self._polls = Polls(
            out,
            context.learner,
            context.opened.manifest.deadlines,
            reply_seconds=reply_seconds,
            request=self._make_poll,
            on_reply=self._on_pool_reply,
            kinds=self._count_request_kinds,
            on_return=self._on_return,
            first_pause=LETTER_PAUSE_SECONDS if self.calls.by_letter else waiting.FIRST_PAUSE_SECONDS,
        )

        # The progress of the agreement
        self._answering_since = since  # from when the peer has answered calls without a break
        self._suspended = False
        self._accepted_pool: TookPool | None = None
        self._endorsement = b""
        self._saw_invalid_certificate = False
        self._abstention_reason: Reason | None = None  # set when the peer is cleared

        out.clear_alarm(Timer.EXCHANGE)
        out.set_alarm(Timer.END, context.opened.manifest.limit, self._on_end)

    @property
    def report(self) -> Report | None:
        """The peer's report, from the moment when it is sent."""
        return self._delivery.sent

    @property
    def takes_timetable(self) -> bool:
        return not self._against_malicious and not self.calls.has_begun and self._phase.state is PeerState.EXCHANGING

    def on_news(self, now: float) -> None:
        """Retries the open calls soon, because a member has moved. Each attempt looks up the member's address."""
        # Against a curious learner, the timing of the only call would show for which address the peer has waited.
        if self._against_malicious:
            self.calls.note_progress(now)

    # -- calls -----------------------------------------------------------------------------------------------------

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        if self._against_malicious:
            self._call_and_poll(now)
        else:
            self._schedule_calls_and_polls(now)

    def _call_and_poll(self, now: float) -> None:
        self.calls.begin(now)
        self._letters.begin()
        if self._end_visit is None:
            self._polls.begin(now)
        else:
            self._polls.poll_now(now)

    def _schedule_calls_and_polls(self, now: float) -> None:
        deadlines = self._schedule.deadlines
        exchange_seconds = deadlines.exchange - deadlines.join
        window_start, window_end = TIMETABLE_CALL_WINDOW if self._schedule.timetable else CALL_WINDOW
        fraction = window_start + (window_end - window_start) * self._rng.random()
        call_at = deadlines.join + exchange_seconds * fraction
        last_quarter = deadlines.exchange - self._schedule.retry_timeout
        self._out.set_alarm(Timer.FIRST_ASK, max(now, call_at), self.calls.begin)
        self._out.set_alarm(Timer.LAST_QUARTER, last_quarter, self._on_last_quarter)
        self._out.set_alarm(Timer.EXCHANGE, max(now, deadlines.exchange), self._polls.poll_now)

    def _spend_and_select(self, now: float) -> None:
        """Stores the flipped label and the selection, unless that was done before."""
        self._spend(now)
        if self.exchange.selected is None:
            selected = self.exchange.draw()
            name = self._context.name_of(selected)
            self._out.persist(AskedFor(peer=self._out.name, at=now, mate=name, mate_id=selected))

    def _on_last_quarter(self, now: float) -> None:
        """Detects a suspended process: all members have called by now, and the timer fires only after the exchange."""
        self._suspended = now > self._schedule.deadlines.exchange

    def _on_answer(self, now: float) -> None:
        if not self._against_malicious:  # the time of the next poll would show how long the selected member took
            return
        if self.calls.complete:
            self._polls.poll_now(now)
        else:
            self._polls.note_progress(now)

    def _on_return(self, now: float) -> None:
        if self._against_malicious and self._accepted_pool is None:
            self.calls.announce_return(now)

    def _count_request_kinds(self) -> int:
        """Returns how many kinds of requests a waiting peer retries: its polls, and perhaps its calls.

        Against a curious learner, the calls always count, because the polls must not show whether they were answered.
        With 0, there is no idle backoff.
        """
        if self._context.is_attended or not self._schedule.has_grace_period:
            return 0
        calling = self._accepted_pool is None and (self.calls.awaits_direct_replies or not self._against_malicious)
        return 2 if calling else 1

    def reply(self, message: Call, sender: bytes, now: float) -> Message:
        if self._out.over:
            return Refusal("too_late")
        return self.calls.reply(message, sender, now)

    def resume(self, past: Past, now: float) -> None:
        self._answering_since = now
        self.exchange.resume(mate=None if past.asked is None else past.asked.mate_id)
        if past.took is None:
            self.begin(now)
            return
        self._adopt_pool(past.took)
        if past.reported is None:
            self._polls.poll_now(now)
        else:
            self._phase.go(Transition.MAY_REPORT)
            stored = Report(self._context.opened.round_id, self.roster.digest, past.reported.sealed)
            self._delivery.send_stored(stored, now)

    # -- the pool --------------------------------------------------------------------------------------------------

    @property
    def _is_ready(self) -> bool:
        return self.calls.has_begun and not self._suspended and self._answering_since <= self._schedule.able_until

    def _make_poll(self) -> GetPool:
        if not self._against_malicious:
            reach = pool.bitmap(pool.everyone(self._size) if self._is_ready else 0, self._size)
        elif self._accepted_pool is None:
            reach = pool.bitmap(self.calls.reach, self._size)
        else:
            reach = self._accepted_pool.reach
        poll = GetPool(self.roster.digest, reach, self._endorsement)
        return self._letters.attach_letters(poll)

    def _on_pool_reply(self, reply: PoolReply | Refusal, now: float) -> None:
        if isinstance(reply, Refusal):
            self._end(Outcome.ABSTAINED, Reason.NO_POOL, now)
            return
        if isinstance(reply, Mail) and self.calls.by_letter:  # before the pool, after which no answer counts
            self._letters.take(reply, now, calling=self._accepted_pool is None)
        self._take_agreement(reply, now)
        if self.calls.by_letter and self._phase.state is not PeerState.REPORTING:
            self._follow_up(now)

    def _follow_up(self, now: float) -> None:
        """Sends the next poll early if relayed messages have given the peer something to say, or else ends its visit.

        This depends only on the peer's polls, which the learner sees anyway.
        """
        confirmed = self._polls.confirmed
        poll = self._make_poll()
        if not isinstance(confirmed, Post):  # a later poll is on its way
            return
        without_calls = replace(confirmed, calls=b"")
        without_letters = replace(confirmed, calls=b"", answers=b"")
        has_nothing_new = poll in (confirmed, without_calls, without_letters)
        has_just_reached_all = self.calls.complete and poll.reach != confirmed.reach
        if has_nothing_new:
            if self._end_visit is not None:
                self._polls.stop()
                self._end_visit(now)
        elif self._end_visit is not None or has_just_reached_all:
            self._polls.poll_now(now)
        elif self._letters.has_answers_to_post:
            self._polls.poll_soon(now)
        else:
            self._polls.note_progress(now)

    def _take_agreement(self, reply: PoolReply, now: float) -> None:
        """Takes the pool and its quorum certificate, as far as the reply has them."""
        had_no_pool = self._accepted_pool is None
        if had_no_pool and reply.pool:
            self._take_pool(reply.pool, now)
        if self._accepted_pool is None:
            return
        is_cleared = not self._against_malicious or pool.is_certificate(
            reply.endorsements, self.roster, self._accepted_pool.pool, keys=self._context.keys
        )
        if is_cleared:
            self._on_cleared(self._accepted_pool, now)
            return
        if reply.endorsements and not self._saw_invalid_certificate:
            self._saw_invalid_certificate = True  # said once, because every later poll can get the same list
            self._out.reject("PoolReply.endorsements: they are no certificate of this peer's pool", now)
        if had_no_pool:
            self._polls.poll_now(now)

    def _take_pool(self, pool_bitmap: bytes, now: float) -> None:
        """Stores the first pool, whatever it contains. A peer that judged pools would show which ones suit it."""
        out = self._out
        calls = self.calls
        try:
            pool.decode_bitmap(pool_bitmap, self._size)
        except ProtocolError as exc:
            out.reject(cause(exc), now)
            return
        claims_reach = self._against_malicious or self._is_ready
        reach = pool.bitmap(calls.reach if claims_reach else 0, self._size)
        accepted = TookPool(peer=out.name, at=now, pool=pool_bitmap, reach=reach, sealed_label=calls.sealed_label)
        out.persist(accepted)
        if self._context.seeded:  # programs expect these events in a seeded run; the peer counts its pool's members
            out.observe(Ready(peer=out.name, at=now, holding=calls.holding))
            out.observe(Tallied(peer=out.name, at=now, ready=pool_bitmap, holding=pool_bitmap))
        self._adopt_pool(accepted)

    def _adopt_pool(self, accepted: TookPool) -> None:
        self._phase.go(Transition.POOL_TAKEN)
        self.calls.stop()
        self._accepted_pool = accepted
        if self._against_malicious:
            self._endorsement = pool.endorse(self.roster.digest, accepted.pool, keys=self._context.keys)

    # -- the report ------------------------------------------------------------------------------------------------

    def _on_cleared(self, accepted: TookPool, now: float) -> None:
        roster = self.roster
        selected = self.exchange.selected
        assert selected is not None
        self._phase.go(Transition.MAY_REPORT)
        self._polls.stop()
        members = pool.decode_bitmap(accepted.pool, self._size)
        minimum = roster.holding_minimum
        may_report = pool.may_report(
            pool=members,
            reach=pool.decode_bitmap(accepted.reach, self._size),
            me=roster.places[self._context.keys.peer_id],
            selected=roster.places[selected],
            minimum=minimum,
        )
        if may_report:
            self._delivery.send(accepted.sealed_label, roster, now)
        elif members.bit_count() >= minimum:
            self._abstain(Reason.NOT_IN_POOL, now)
        else:
            self._abstain(Reason.NO_POOL, now)

    def _abstain(self, reason: Reason, now: float) -> None:
        """Sends an empty report until the learner replies, so that it does not wait for this peer."""
        self._abstention_reason = reason
        notice = Report(self._context.opened.round_id, self.roster.digest, b"")
        until = self._context.opened.manifest.limit
        retries = self._schedule.make_learner_retries(self._out, report_delivery.ALARM, now, until)
        retries.add(lambda: (self._context.learner, notice, self._on_abstained), now)

    def _on_abstained(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if is_final(reply) and not self._out.over:
            self._on_end(now)

    def _on_end(self, now: float) -> None:
        if self.report is not None:
            self._end(Outcome.FAILED, Reason.NO_RECEIPT, now)
        else:
            self._end(Outcome.ABSTAINED, self._abstention_reason or Reason.NO_POOL, now)

    def erase(self) -> None:
        self._polls.stop()
        self.calls.erase()
        self._letters.erase()
        self._delivery.erase()
        self._accepted_pool = None
