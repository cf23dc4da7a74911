"""Calls between members: a peer fetches the sealed label of its selected member, and answers the calls of others.

A *call* is a request for a member's label, which comes back *sealed*: encrypted for the learner. The selection must
stay secret, even under traffic analysis. If the learner saw that peer A called only C, it would know that A's report
holds C's flipped label. It could also find this out by blocking A's messages to C, and watching whether A still
reports.

A malicious learner may watch and block any message. So a peer calls *all* other members, in random order. Only the
call to the selected member is real, and the others are dummy requests that serve as cover traffic. One encrypted bit,
``wanted``, tells them apart (``channel``). If A has selected C:

    A -> B     dummy    B replies with a sealed 0, which A never uses
    A -> C     real     C replies with its sealed flipped label

All calls have one length and cost the same work, and so do all replies. Lost calls are retried by a policy that does
not know which one is real (``retries``). So no message that the learner can see or block shows the selection. That
response times do not show it either is an assumption of the proof. The price is s (s - 1) calls among s members.

The result is the sealed label and the peer's reachable set, or *reach*: all members except those that it has called and
that have not answered. ``protocol.pool`` explains how this set decides whether the peer reports.

Two subclasses change who is called (``curious_calls``), and how a call travels (``correspondence``). Neither changes
how a call is made, answered or checked, so all calls share the code that hides the real one.
"""

import math
import random
from collections.abc import Callable
from functools import partial

from p2p_labeldp.errors import MalformedMessage, ProtocolError, cause
from p2p_labeldp.events import SHORT_ID, Answered, Held
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.messages import AnyMessage, Call, CallReply, Message, Refusal
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.channel import Channel, ChannelKeys
from p2p_labeldp.protocol.peer.sealed_labels import check_length
from p2p_labeldp.protocol.peer.timeouts import PeerSchedule
from p2p_labeldp.randomness import Randomness
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try

ALARM = "calls"
# A peer keeps an eighth of its calls in flight, so a cluster of any size takes about eight round trips. If peers share
# a process, backpressure allows each of them fewer (``runtime.outgoing``).
IN_FLIGHT_FRACTION = 1 / 8
MIN_IN_FLIGHT = 4


class MemberCalls:
    """Sends and answers the calls of a peer that has accepted a roster and selected a member.

    It owns the channels, the sealed labels that it has received, the reachable set, and the alarm ``ALARM``. From
    ``exchange`` it reads the selection and gets sealed labels, but changes neither choice. It stores nothing, and
    cannot change the peer's state or end its round.

    ``keys`` are those whose public key is in the peer's record. ``on_answer`` is called with ``now`` when a member has
    replied to a call with its answer, for the first time.
    """

    RETRY_TIMEOUT_FRACTION = 1 / 4  # of the exchange phase, after which a call is retried if no call has a reply

    def __init__(
        self,
        out: Outbox,
        context: PeerRoundContext,
        schedule: PeerSchedule,
        *,
        exchange: Exchange,
        keys: ChannelKeys,
        randomness: Randomness,
        on_answer: Callable[[float], None],
    ) -> None:
        self._out = out
        self._context = context
        self._schedule = schedule
        self._exchange = exchange
        self._roster = exchange.roster
        self._randomness = randomness
        self._me = context.keys.peer_id
        self._keys: ChannelKeys | None = keys
        self._on_answer = on_answer

        self._channels: dict[bytes, Channel] = {}
        # Those of all members that have answered are kept, so that handling the real answer takes no longer.
        self._sealed_labels: dict[bytes, bytes] = {}
        self._unanswered = 0  # one bit for each place in the roster
        self._callers: set[bytes] = set()
        self._retries: Retries | None = None
        self._hurry_call_to: dict[bytes, Callable[[float], None]] = {}

    @property
    def has_begun(self) -> bool:
        """Whether the peer has called since it started."""
        return self._retries is not None

    @property
    def reach(self) -> int:
        """All members except those that were called and have not answered. It is empty before the first call."""
        if not self.has_begun:
            return 0
        return pool.everyone(len(self._roster.members)) & ~self._unanswered

    @property
    def complete(self) -> bool:
        """Whether all called members have answered."""
        return self.has_begun and not self._unanswered

    @property
    def sealed_label(self) -> bytes:
        """The sealed label of the selected member, or as many zeros if it has not answered."""
        zeros = bytes(self._sealed_label_length)
        sealed_labels = [self._sealed_labels.get(member, zeros) for member in self._roster.members]
        return self._exchange.select_in_constant_time(sealed_labels)

    @property
    def holding(self) -> bool:
        """Whether the selected member has answered."""
        return self._exchange.selected in self._sealed_labels

    @property
    def _sealed_label_length(self) -> int:
        return len(self._sealed_labels.get(self._me, b""))

    def recall(self, reach: int, sealed_label: bytes) -> None:
        """Restores ``reach`` and ``sealed_label`` after a restart, before ``begin``.

        Only the selected member's label is ever used, so the stored one stands for all. That needs no look at the
        selection.
        """
        for member, place in self._roster.places.items():
            if reach >> place & 1:
                self._sealed_labels[member] = sealed_label

    def begin(self, now: float) -> None:
        """Sends the first calls. They are retried until they have a reply, or until ``stop``.

        After a restart it also calls the members whose answers it has, because a call ends their backoff.
        """
        # Every peer seals its own label now. Sealing it on demand would delay a report of its own label, which would be
        # a timing side channel.
        self._sealed_labels[self._me] = self._exchange.seal(self._me, wanted=True)
        self._publish_answer(self._me, now)
        called = self._whom_to_call()
        unanswered = (member for member in called if member not in self._sealed_labels)
        self._unanswered = sum(1 << self._roster.places[member] for member in unanswered)
        self._retries = self._make_retries()
        for member in self._to_send_to(called):
            self._hurry_call_to[member] = self._retries.add(partial(self._make_attempt, member), now)

    def _make_retries(self) -> Retries:
        schedule = self._schedule
        exchange_seconds = schedule.deadlines.exchange - schedule.deadlines.join
        policy = RetryPolicy(
            beat=waiting.FIRST_PAUSE_SECONDS,  # the retry interval
            patience=self.RETRY_TIMEOUT_FRACTION * exchange_seconds,  # the retry timeout
            at_once=max(MIN_IN_FLIGHT, math.ceil(IN_FLIGHT_FRACTION * len(self._roster.members))),
            max_backoff=self._longest_backoff(),
            kinds=2 if schedule.has_grace_period else 0,  # calls and polls share one rate of retries
            mail=schedule.mail,
        )
        return Retries(self._out, ALARM, policy)

    def _longest_backoff(self) -> float:
        return waiting.PAUSE_SECONDS

    def note_progress(self, now: float) -> None:
        """Resets the retry interval of all unanswered calls, which grows while no reply arrives."""
        if self._retries is not None:
            self._retries.note_progress(now)

    def announce_return(self, now: float) -> None:
        """After an outage of this peer, calls the members that still need its answer, because they have backed off.

        Use it only against a malicious learner. Otherwise the members that have called show who selected this peer.
        """
        assert self._retries is not None
        self._retries.note_progress(now)
        for member in self._to_send_to(self._whom_to_call()):
            needs_answer = member in self._sealed_labels and member not in self._callers
            if needs_answer:
                self._retries.add(partial(self._make_attempt, member), now)

    def _whom_to_call(self) -> list[bytes]:
        """Returns the members to call, in order. They are the same after a restart."""
        roster = self._roster
        others = [member for member in roster.members if member != self._me]
        rng = self._randomness.probes(round_id=roster.round_id, roster=roster.digest)
        return self._choose_among(others, rng)

    def _choose_among(self, others: list[bytes], rng: random.Random) -> list[bytes]:
        """Returns all the other members, in a random order that does not depend on the selection."""
        return rng.sample(others, len(others))

    def _to_send_to(self, called: list[bytes]) -> list[bytes]:
        """Returns those of the called members to which the peer sends its call itself."""
        return called

    def stop(self) -> None:
        """Stops calling. Later replies are ignored."""
        if self._retries is not None:
            self._retries.stop()
        self._hurry_call_to.clear()

    def erase(self) -> None:
        """Forgets the sealed labels, the keys of the channels, and who was called."""
        self.stop()
        self._sealed_labels.clear()
        self._channels.clear()
        self._keys = None
        self._callers.clear()
        self._unanswered = 0

    def _channel_to(self, member: bytes) -> Channel:
        """Returns the channel to a member. Raises ``ProtocolError`` if it has no usable key."""
        if member in self._channels:
            return self._channels[member]
        entry = self._context.record_of(member)
        if entry is None:
            raise MalformedMessage("the member was excluded for contradictory records")
        assert self._keys is not None  # they are erased only with the peer's outcome
        channel = Channel(keys=self._keys, roster=self._roster, other=member, public=entry.content.sealing_key)
        self._channels[member] = channel
        return channel

    def make_call(self, member: bytes) -> Call | None:
        """Returns a new call to a member, or None if the member has no usable key."""
        try:
            return self._channel_to(member).call(wanted=self._exchange.selection_byte_for(member))
        except ProtocolError:
            return None

    def _make_attempt(self, member: bytes) -> Try | None:
        entry = self._context.record_of(member)
        call = self.make_call(member)
        if entry is None or call is None:
            return None
        return address_of(entry), call, partial(self._on_reply, member)

    def _on_reply(self, member: bytes, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if reply is None:
            return
        if isinstance(reply, Refusal) and (reply.retry or reply.reason == "too_late"):
            return
        is_new = member not in self._sealed_labels
        if self.take_answer(member, reply, now) and is_new:
            self._on_answer(now)

    def take_answer(self, member: bytes, reply: AnyMessage, now: float) -> bool:
        """Keeps the sealed label of a member's first valid answer, and adds the member to the reachable set.

        Returns whether the reply is a valid answer.
        """
        try:
            sealed_label = self._extract_sealed_label(reply, member)
        except ProtocolError as exc:
            self._note_invalid_reply(member, exc, now)
            return False
        if member not in self._sealed_labels:
            self._sealed_labels[member] = sealed_label
            self._unanswered &= ~(1 << self._roster.places[member])
            self._publish_answer(member, now)
        return True

    def _note_invalid_reply(self, member: bytes, error: ProtocolError, now: float) -> None:
        """Logs it. That shows no secret, because the peer calls all members and checks all replies alike."""
        self._out.reject(f"the reply of member {member.hex()[:SHORT_ID]} to a call: {cause(error)}", now)

    def _extract_sealed_label(self, reply: AnyMessage, member: bytes) -> bytes:
        """Returns the sealed label in a member's final reply. Raises ``ProtocolError`` if it has none."""
        if isinstance(reply, Refusal):
            raise MalformedMessage(reply.reason)
        if not isinstance(reply, CallReply):
            raise MalformedMessage(f"it is a {type(reply).__name__}")
        sealed_label = self._channel_to(member).open_reply(reply)
        check_length(sealed_label, self._sealed_label_length)
        return sealed_label

    def _publish_answer(self, member: bytes, now: float) -> None:
        if self._context.seeded and member == self._exchange.selected:
            self._out.observe(Answered(peer=self._context.name_of(member), at=now, asker=self._out.name))
            self._out.observe(Held(peer=self._out.name, at=now))

    def reply(self, call: Call, sender: bytes, now: float) -> Message:
        """Answers a call with a newly sealed label: the flipped one for a real request, and 0 for a dummy."""
        refusal = self._exchange.refusal(sender, call.roster)
        if refusal is not None:
            return refusal
        try:
            channel = self._channel_to(sender)
            wanted = channel.open_call(call)
        except ProtocolError as exc:
            return self._out.refusal_with("malformed", f"Call.wanted: {cause(exc)}")
        self._callers.add(sender)
        # The sender has its roster now, so a call to it that was too early need not wait longer.
        if sender in self._hurry_call_to:
            self._hurry_call_to[sender](now)
        return channel.reply(self._exchange.seal(sender, wanted=wanted))
