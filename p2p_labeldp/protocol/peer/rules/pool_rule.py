"""What a peer does under both threat models, from its accepted roster until it has reported or abstained.

``protocol.pool`` explains why the members first agree on a pool. A peer flips its label and selects a member, calls
members (``calls``), and asks the learner for the pool until it has one (``polls``). When the pool is final, the peer is
*cleared*. It then sends its report, or tells the learner that it abstains.

When it calls, what its polls say and what clears it depends on the threat model. Each has a subclass, which is the
place to begin reading: ``malicious_learner_rule`` and ``curious_learner_rule``.

One rule matters for every change to these modules: until it is cleared, a peer must not exit, abstain or log anything
because of its selection. Suppose that a peer gave up as soon as it got a pool without the member that it selected. The
learner could then send it a pool without some member, and see from its reaction whether that member was selected. So
the selection is first compared with the pool in ``_on_cleared``, when the learner can no longer change the pool.
"""

import random
from abc import ABC, abstractmethod
from typing import Protocol

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Outcome, Ready, Reason, Tallied
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import AnyMessage, Call, GetPool, Message, PoolReply, Refusal, Report
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.phase import Alarm, PeerPhase, Transition
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.peer.rules.calls import MemberCalls
from p2p_labeldp.protocol.peer.rules.channel import ChannelKeys
from p2p_labeldp.protocol.peer.rules.polls import PollHooks, Polls, PollSchedule
from p2p_labeldp.protocol.peer.rules.report_delivery import ReportDelivery
from p2p_labeldp.protocol.peer.timeouts import PeerSchedule
from p2p_labeldp.protocol.stored_events import AskedFor, Claimed, TookPool
from p2p_labeldp.randomness import Randomness
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import is_final


class CommittedPeer(Outbox, Protocol):
    """What a rule gets of its peer. It can have the label flipped and released with ``spend``, but cannot read it."""

    context: PeerRoundContext
    phase: PeerPhase
    schedule: PeerSchedule
    features: tuple[float, ...]
    randomness: Randomness
    rng: random.Random
    learner_seconds: float  # the time that the learner's last reply took

    @property
    def channel_keys(self) -> ChannelKeys: ...
    def spend(self, now: float) -> None: ...
    def end(self, outcome: Outcome, reason: Reason | None, now: float, *, receipt: bytes = b"") -> None: ...


class PoolRule(ABC):
    """Calls members, takes a pool, and reports.

    It owns the pool, and its parts for calls, polls and the report. It takes over the peer's alarms ``EXCHANGE`` and
    ``END``, and retries the notice that the peer abstains on the alarm of the report. It stores ``AskedFor``,
    ``Claimed`` and ``TookPool``, and moves the peer's phase from EXCHANGING to CLOSING and to REPORTING. It makes
    ``exchange`` select a member, or restores that selection after a restart.
    """

    CALLS = MemberCalls

    def __init__(self, peer: CommittedPeer, exchange: Exchange) -> None:
        context = peer.context
        self._peer = peer
        self._context = context
        self._schedule = peer.schedule
        self._phase = peer.phase
        self.exchange = exchange
        self.roster = exchange.roster
        self._size = len(self.roster.members)

        # The parts
        self.calls = self.CALLS(
            peer,
            context,
            peer.schedule,
            exchange=exchange,
            keys=peer.channel_keys,
            randomness=peer.randomness,
            on_answer=self._on_answer,
        )
        self._delivery = ReportDelivery(peer, context, peer.schedule, features=peer.features, end=peer.end)
        self._polls = Polls(
            peer,
            context.learner,
            PollSchedule(
                deadlines=context.opened.manifest.deadlines,
                first_pause=self._choose_first_pause(),
                mail=context.opened.manifest.mail,
                has_grace_period=peer.schedule.has_grace_period,
            ),
            reply_seconds=lambda: peer.learner_seconds,
            request=self._make_poll,
            on_reply=self._on_pool_reply,
            hooks=PollHooks(
                before_send=self._store_claim,
                is_waiting=self._is_waiting,
                kinds=self._count_request_kinds,
                on_return=self._on_return,
            ),
        )

        # The progress of the agreement
        self._only_itself = 1 << self.roster.places[context.keys.peer_id]
        self._claim: int | None = None  # the stored one
        self._has_restarted = False
        self._accepted_pool: TookPool | None = None
        self._abstention_reason: Reason | None = None  # set when the peer is cleared

        peer.clear_alarm(Alarm.EXCHANGE)
        peer.set_alarm(Alarm.END, context.opened.manifest.limit, self._on_end)

    @property
    def report(self) -> Report | None:
        """The peer's report, from the moment when it is sent."""
        return self._delivery.sent

    @property
    def may_be_late(self) -> bool:
        """Whether the peer still takes part after it has missed the deadline for calls.

        Without a grace period, the deadlines are meant to leave out slow peers, but not those that have restarted.
        """
        return self._schedule.has_grace_period or self._has_restarted

    # -- what the threat model decides -----------------------------------------------------------------------------

    @property
    @abstractmethod
    def takes_timetable(self) -> bool:
        """Whether the peer can still follow earlier deadlines than those of the manifest."""

    @abstractmethod
    def begin(self, now: float) -> None:
        """Schedules the calls. It is called when the roster is stored, and again when a timetable is."""

    @abstractmethod
    def on_news(self, now: float) -> None:
        """Called when gossip has brought new records."""

    @abstractmethod
    def _on_answer(self, now: float) -> None:
        """Called when a member has replied to a call with its answer, for the first time."""

    @abstractmethod
    def _on_return(self, now: float) -> None:
        """Called when the learner replies after a long gap, in which this peer may have been cut off."""

    @abstractmethod
    def _counts_calls_as_open(self) -> bool:
        """Returns whether the polls must leave room for retried calls."""

    @abstractmethod
    def _is_waiting(self) -> bool:
        """Returns whether the peer's polls stay the same until the learner has news."""

    @abstractmethod
    def _make_poll(self, now: float) -> GetPool: ...

    @abstractmethod
    def _take_reply(self, reply: PoolReply, now: float) -> None:
        """Takes as much of the agreement as the reply has, and calls ``_on_cleared`` once the pool is final."""

    @abstractmethod
    def _reach_to_store(self) -> int:
        """Returns the reachable set that is stored with the pool, and that decides whether the peer may report."""

    def _choose_first_pause(self) -> float:
        """Returns the shortest interval between polls."""
        return waiting.FIRST_PAUSE_SECONDS

    # -- the selection and the calls -------------------------------------------------------------------------------

    def _spend_and_select(self, now: float) -> None:
        """Stores the flipped label and the selection, unless that was done before. The label now counts as released.

        Only the peer's state file gets the selection, because ``public_events`` removes it from the published event.
        """
        self._peer.spend(now)
        if self.exchange.selected is None:
            selected = self.exchange.draw()
            name = self._context.name_of(selected)
            self._peer.persist(AskedFor(peer=self._peer.name, at=now, mate=name, mate_id=selected))

    def reply(self, message: Call, sender: bytes, now: float) -> Message:
        """Replies to the call of a member."""
        if self._peer.over:
            return Refusal("too_late")
        return self.calls.reply(message, sender, now)

    def resume(self, past: Past, now: float) -> None:
        """Continues after a restart, in place of ``begin``."""
        self._has_restarted = True
        if past.asked is not None:
            self.exchange.select(past.asked.mate_id)
        if past.took is None:
            if past.claimed is not None:
                self._claim = pool.decode_bitmap(past.claimed.claim, self._size)
                self.calls.recall(pool.decode_bitmap(past.claimed.reach, self._size), past.claimed.sealed_label)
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

    def _count_request_kinds(self) -> int:
        """Returns how many kinds of requests a waiting peer retries: its polls, and perhaps its calls.

        With 0, the polls back off only in a wait of more than a quarter of an hour (``waiting.long_backoff``).
        """
        if self._context.is_attended or not self._schedule.has_grace_period:
            return 0
        is_calling = self._accepted_pool is None and self._counts_calls_as_open()
        return 2 if is_calling else 1

    def _store_claim(self, poll: GetPool, now: float) -> None:
        """Stores the answers on which a poll rests, if it claims more than the earlier ones.

        The learner chooses the pool by these claims, and the members leave once they have reported. So a peer that
        forgot an answer in a restart could not get it again, and would have to abstain. The time of this write
        depends only on the polls, and its length only on the roster.
        """
        if self._accepted_pool is not None or not self._claims_more(poll):
            return
        self._claim = pool.decode_bitmap(poll.reach, self._size)
        peer = self._peer
        reach = pool.bitmap(self.calls.reach, self._size)
        peer.persist(
            Claimed(peer=peer.name, at=now, claim=poll.reach, reach=reach, sealed_label=self.calls.sealed_label)
        )

    def _claims_more(self, poll: GetPool) -> bool:
        stored = self._claim or self._only_itself  # its own label needs no storing
        return bool(pool.decode_bitmap(poll.reach, self._size) & ~stored)

    def _on_pool_reply(self, reply: PoolReply | Refusal, now: float) -> None:
        if isinstance(reply, Refusal):
            self._peer.end(Outcome.ABSTAINED, Reason.NO_POOL, now)
        else:
            self._take_reply(reply, now)

    def _take_first_pool(self, reply: PoolReply, now: float) -> None:
        """Stores the first pool, whatever it contains. A peer that judged pools would show which ones suit it."""
        if self._accepted_pool is not None or not reply.pool:
            return
        peer = self._peer
        calls = self.calls
        try:
            pool.decode_bitmap(reply.pool, self._size)
        except ProtocolError as exc:
            peer.reject(cause(exc), now)
            return
        reach = pool.bitmap(self._reach_to_store(), self._size)
        accepted = TookPool(peer=peer.name, at=now, pool=reply.pool, reach=reach, sealed_label=calls.sealed_label)
        peer.persist(accepted)
        if self._context.seeded:  # the views of a simulation's adversaries are made from these events
            peer.observe(Ready(peer=peer.name, at=now, holding=calls.holding))
            peer.observe(Tallied(peer=peer.name, at=now, ready=reply.pool, holding=reply.pool))
        self._adopt_pool(accepted)

    def _adopt_pool(self, accepted: TookPool) -> None:
        """Continues with a stored pool, now or after a restart."""
        self._phase.go(Transition.POOL_TAKEN)
        self.calls.stop()
        self._accepted_pool = accepted

    # -- the report ------------------------------------------------------------------------------------------------

    def _on_cleared(self, accepted: TookPool, now: float) -> None:
        """Reports or abstains, by step 5 of the rule. Only here is the selection compared with the pool."""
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
        self._delivery.send_until_answered(notice, self._on_abstained, now)

    def _on_abstained(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if is_final(reply) and not self._peer.over:
            self._on_end(now)

    def _on_end(self, now: float) -> None:
        if self.report is not None:
            self._peer.end(Outcome.FAILED, Reason.NO_RECEIPT, now)
        else:
            self._peer.end(Outcome.ABSTAINED, self._abstention_reason or Reason.NO_POOL, now)

    def erase(self) -> None:
        """Forgets what it knows about the exchange, because the peer has its outcome."""
        self._polls.stop()
        self.calls.erase()
        self._delivery.erase()
        self._accepted_pool = None
