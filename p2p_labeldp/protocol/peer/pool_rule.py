"""What a peer does from the moment when it has accepted its roster until it has reported or abstained.

``protocol.pool`` explains why the members first agree on a pool. This module takes one peer through that agreement.
Against a malicious learner, an undisturbed round goes like this:

1. The peer flips its label, selects a member, and stores both (``begin``). From now on its label counts as released.
2. It calls all other members (``calls``), and answers their calls.
3. Meanwhile it asks the learner for the pool again and again. Each of these *polls* says whom it has reached so far.
4. A reply brings the pool. The peer stores it and stops calling (``_take``). Its next polls carry its endorsement.
5. A later reply brings the certificate, which clears the peer (``_on_cleared``). The peer now sends its report, or
   tells the learner that it abstains.

Against a curious learner the round needs fewer messages, but the peer has to wait for fixed times:

                  calls begin                     polls begin                   cleared by
    malicious     at once                         at once                       a certificate of its pool
    curious       when all have their rosters     at the end of the exchange    the pool

Such a peer calls too few members to know who answers, and naming them would give away its selection. So its poll says
only whether it is *ready*: whether it had its roster in time and was not suspended, so that it could answer every call.

In a round with mail, the polls also carry the calls and answers of members without a port (``correspondence``). Such a
peer need not stay online. It can end a *visit* as soon as the learner has replied to a poll with all that the peer has
to say, and continue from its stored events when it comes back.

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

# Parts of the exchange phase in which peers begin to call against a curious learner. Without a timetable, the members
# fetch their rosters in its first half. A timetable is signed when they have them.
CALL_SHARES, TIMED_CALL_SHARES = (0.5, 0.75), (0.0, 0.25)
# Shortest pause between polls that carry letters. Each step then needs a poll of every other member, so a peer that
# asked as often as usual would mostly ask in vain.
LETTER_PAUSE_SECONDS = 1.0


class PoolRule:
    """Calls members, agrees with them on a pool, and reports. ``rule.RosterRule`` explains the public methods.

    It owns the pool, the endorsement, and its parts for calls, letters, polls and the report. It also takes over
    the peer's timers ``FIRST_ASK``, ``LAST_QUARTER``, ``EXCHANGE`` and ``END``, and repeats the notice that the peer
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
        channel_keys: The keys whose public key is in the peer's record. By default these are its lasting keys.
        end_visit: Given if the peer only visits. It is called with ``now`` when nothing is left to do for the moment.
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
        self._out, self._context, self._schedule, self._phase = out, context, schedule, phase
        self._rng, self._spend, self._end, self._end_visit = rng, spend, end, end_visit
        self.exchange, self.roster = exchange, exchange.roster
        self._size, self._malicious = len(self.roster.members), self.roster.roster.adversary == "malicious"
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
            request=self._poll,
            on_reply=self._on_pool_reply,
            kinds=self._kinds,
            on_return=self._on_return,
            first_pause=LETTER_PAUSE_SECONDS if self.calls.by_letter else waiting.FIRST_PAUSE_SECONDS,
        )
        self._since = since  # from when the peer has answered calls without a break
        self._suspended = False
        self._took: TookPool | None = None
        self._endorsement = b""
        self._saw_invalid = False  # whether the learner has sent an invalid certificate
        self._decided: Reason | None = None  # why a cleared peer abstains
        out.clear_alarm(Timer.EXCHANGE)
        out.set_alarm(Timer.END, context.opened.manifest.limit, self._on_end)

    @property
    def report(self) -> Report | None:
        """The peer's report, from the moment when it is sent."""
        return self._delivery.sent

    @property
    def takes_timetable(self) -> bool:
        return not self._malicious and not self.calls.begun and self._phase.state is PeerState.EXCHANGING

    def on_news(self, now: float) -> None:
        """Repeats the open calls soon, because a member has moved. Each try of a call looks up the member's address."""
        if self._malicious:  # otherwise the time of the only call would show for which address the peer has waited
            self.calls.note_progress(now)

    # -- calls -----------------------------------------------------------------------------------------------------

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        ends = self._schedule.deadlines
        if self._malicious:
            self.calls.begin(now)
            self._letters.begin()
            if self._end_visit is None:
                self._polls.begin(now)
            else:
                self._polls.at_once(now)
            return
        span, (first, last) = ends.exchange - ends.join, TIMED_CALL_SHARES if self._schedule.timetable else CALL_SHARES
        call_at = ends.join + span * (first + (last - first) * self._rng.random())
        self._out.set_alarm(Timer.FIRST_ASK, max(now, call_at), self.calls.begin)
        self._out.set_alarm(Timer.LAST_QUARTER, ends.exchange - self._schedule.silence_seconds, self._on_last_quarter)
        self._out.set_alarm(Timer.EXCHANGE, max(now, ends.exchange), self._polls.at_once)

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
        if not self._malicious:  # the time of the next poll would show how long the selected member took
            return
        if self.calls.complete:
            self._polls.at_once(now)
        else:
            self._polls.note_progress(now)

    def _on_return(self, now: float) -> None:
        if self._malicious and self._took is None:
            self.calls.announce_return(now)

    def _kinds(self) -> int:
        """Returns how many kinds of requests a waiting peer repeats: its polls, and perhaps its calls.

        Against a curious learner, the calls always count, because the polls must not show whether they were answered.
        With 0, the pauses do not grow.
        """
        if self._context.is_attended:
            return 0
        calling = self._took is None and (self.calls.awaits_direct_replies or not self._malicious)
        return (1 + calling) * self._schedule.is_patient

    def reply(self, message: Call, sender: bytes, now: float) -> Message:
        return Refusal("too_late") if self._out.over else self.calls.reply(message, sender, now)

    def resume(self, past: Past, now: float) -> None:
        self._since = now
        self.exchange.resume(mate=None if past.asked is None else past.asked.mate_id)
        if past.took is None:
            self.begin(now)
            return
        self._hold(past.took)
        if past.reported is None:
            self._polls.at_once(now)
        else:
            self._phase.go(Transition.MAY_REPORT)
            stored = Report(self._context.opened.round_id, self.roster.digest, past.reported.sealed)
            self._delivery.send_stored(stored, now)

    # -- the pool --------------------------------------------------------------------------------------------------

    @property
    def _ready(self) -> bool:
        return self.calls.begun and not self._suspended and self._since <= self._schedule.able_until

    def _poll(self) -> GetPool:
        if not self._malicious:
            reach = pool.bitmap(pool.everyone(self._size) if self._ready else 0, self._size)
        else:
            reach = pool.bitmap(self.calls.reach, self._size) if self._took is None else self._took.reach
        return self._letters.added_to(GetPool(self.roster.digest, reach, self._endorsement))

    def _on_pool_reply(self, reply: PoolReply | Refusal, now: float) -> None:
        if isinstance(reply, Refusal):
            self._end(Outcome.ABSTAINED, Reason.NO_POOL, now)
            return
        if isinstance(reply, Mail) and self.calls.by_letter:  # before the pool, after which no answer counts
            self._letters.take(reply, now, calling=self._took is None)
        self._take_agreement(reply, now)
        if self.calls.by_letter and self._phase.state is not PeerState.REPORTING:
            self._follow_up(now)

    def _follow_up(self, now: float) -> None:
        """Sends the next poll early if letters have given the peer something to say, or else ends its visit.

        This depends only on the peer's polls, which the learner sees anyway.
        """
        confirmed, poll = self._polls.confirmed, self._poll()
        if not isinstance(confirmed, Post):  # a later poll is on its way
            return
        if poll in (confirmed, replace(confirmed, calls=b""), replace(confirmed, calls=b"", answers=b"")):
            if self._end_visit is not None:
                self._polls.stop()
                self._end_visit(now)
        elif self._end_visit is not None or (self.calls.complete and poll.reach != confirmed.reach):
            self._polls.at_once(now)
        elif self._letters.has_answers_to_post:
            self._polls.soon(now)
        else:
            self._polls.note_progress(now)

    def _take_agreement(self, reply: PoolReply, now: float) -> None:
        """Takes the pool and its certificate, as far as the reply has them."""
        is_new = self._took is None
        if is_new and reply.pool:
            self._take(reply.pool, now)
        if self._took is None:
            return
        if not self._malicious or pool.is_certificate(
            reply.endorsements, self.roster, self._took.pool, keys=self._context.keys
        ):
            self._on_cleared(self._took, now)
            return
        if reply.endorsements and not self._saw_invalid:
            self._saw_invalid = True  # said once, because every later poll can get the same list
            self._out.reject("PoolReply.endorsements: they are no certificate of this peer's pool", now)
        if is_new:
            self._polls.at_once(now)

    def _take(self, bits: bytes, now: float) -> None:
        """Stores the first pool, whatever it contains. A peer that judged pools would show which ones suit it."""
        out, calls = self._out, self.calls
        try:
            pool.members_of(bits, self._size)
        except ProtocolError as exc:
            out.reject(cause(exc), now)
            return
        reach = pool.bitmap(calls.reach if self._malicious or self._ready else 0, self._size)
        took = TookPool(peer=out.name, at=now, pool=bits, reach=reach, sealed_label=calls.sealed_label)
        out.persist(took)
        if self._context.seeded:  # programs expect these events in a seeded run; the peer counts its pool's members
            out.observe(Ready(peer=out.name, at=now, holding=calls.holding))
            out.observe(Tallied(peer=out.name, at=now, ready=bits, holding=bits))
        self._hold(took)

    def _hold(self, took: TookPool) -> None:
        self._phase.go(Transition.POOL_TAKEN)
        self.calls.stop()
        self._took = took
        if self._malicious:
            self._endorsement = pool.endorse(self.roster.digest, took.pool, keys=self._context.keys)

    # -- the report ------------------------------------------------------------------------------------------------

    def _on_cleared(self, took: TookPool, now: float) -> None:
        roster, selected = self.roster, self.exchange.selected
        assert selected is not None
        self._phase.go(Transition.MAY_REPORT)
        self._polls.stop()
        members, minimum = pool.members_of(took.pool, self._size), roster.roster.holding_minimum
        if pool.may_report(
            pool=members,
            reach=pool.members_of(took.reach, self._size),
            me=roster.places[self._context.keys.peer_id],
            selected=roster.places[selected],
            minimum=minimum,
        ):
            self._delivery.send(took.sealed_label, roster, now)
            return
        self._decided = Reason.NOT_IN_POOL if members.bit_count() >= minimum else Reason.NO_POOL
        notice = self._context.learner, Report(self._context.opened.round_id, roster.digest, b""), self._on_abstained
        until = self._context.opened.manifest.limit
        self._schedule.learner_retries(self._out, report_delivery.ALARM, now, until).add(lambda: notice, now)

    def _on_abstained(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if is_final(reply) and not self._out.over:
            self._on_end(now)

    def _on_end(self, now: float) -> None:
        if self.report is not None:
            self._end(Outcome.FAILED, Reason.NO_RECEIPT, now)
        else:
            self._end(Outcome.ABSTAINED, self._decided or Reason.NO_POOL, now)

    def erase(self) -> None:
        self._polls.stop()
        self.calls.erase()
        self._letters.erase()
        self._delivery.erase()
        self._took = None
