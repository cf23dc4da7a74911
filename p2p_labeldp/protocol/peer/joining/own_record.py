"""The signed record by which others know a peer, and how the peer makes it known besides gossip.

Members refuse a roster that lacks a peer of which they have heard. In a round with a grace period, the learner can be
down or cut off for a long time, so an honest learner could sign such a roster. Therefore a peer of such a round first
*registers* its record with the learner, which stores it, and only then shows it to other peers.

A peer that restarts at another address signs a new record. Gossip has often ended by then, so it *announces* that
record to every member, until each has confirmed it. All members are treated alike, so this shows no selection.
"""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Protocol

from p2p_labeldp.data.labels import Example
from p2p_labeldp.events import SHORT_ID
from p2p_labeldp.protocol.gossip.directory import Directory, PeerRecord, address_of, sign_record
from p2p_labeldp.protocol.messages import TOPIC, AnyMessage, Push, Refusal
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.phase import PeerPhase, PeerState
from p2p_labeldp.protocol.peer.timeouts import PeerSchedule
from p2p_labeldp.protocol.stored_events import JoinedAs
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, format_place, has_port
from p2p_labeldp.runtime.machine import MAX_SECONDS_A_SEND
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import WAIT_SECONDS, Retries, RetryPolicy, Try, is_final

_REGISTER_ALARM = "register"
_ANNOUNCE_ALARM = "announce"
_RETRY_SECONDS = 1.0  # after a learner that is down or starting has refused the record


class RecordOwner(Outbox, Protocol):
    """What the record needs of its peer. Of the example, it reads only the id of the label."""

    context: PeerRoundContext
    directory: Directory
    example: Example
    round_secret: bytes
    phase: PeerPhase
    schedule: PeerSchedule


class OwnRecord:
    """Signs a peer's record, and adds it to the peer's directory. ``PeerRecord`` explains the arguments."""

    def __init__(
        self, peer: RecordOwner, address: Address, *, sealing_key: bytes, sequence: int, ordinal: int, enrolment: bytes
    ) -> None:
        context = peer.context
        self._context = context
        self.content = PeerRecord(
            round_id=context.opened.round_id,
            cluster=context.cluster,
            host=address.host,
            port=address.port,
            sealing_key=sealing_key,
            sequence=sequence,
            expires=context.opened.manifest.deadlines.report,
            ordinal=ordinal,
            enrolment=enrolment,
        )
        self.envelope = sign_record(self.content, context.keys)
        self.moved = False  # whether the peer restarted in this round with another address
        self._peer = peer
        self._push = Push(self.content.round_id, TOPIC, (self.envelope,))
        self._announced_to = {context.keys.peer_id}
        self._announcements: Retries | None = None
        self._on_registered: Callable[[bool, float], None] | None = None
        peer.directory.add_own(self.envelope)

    def store(self, now: float) -> None:
        """Stores the data of the record before it is sent. From now on, the peer can resume the round."""
        peer = self._peer
        context = self._context
        record = self.content
        peer.persist(
            JoinedAs(
                peer=peer.name,
                at=now,
                cluster=record.cluster,
                id=context.keys.peer_id.hex()[:SHORT_ID],
                round_id=record.round_id,
                label_id=peer.example.label_id,
                host=record.host,
                port=record.port,
                sequence=record.sequence,
                over_by=context.opened.manifest.opened + context.opened.manifest.limit,
                round_secret=peer.round_secret,
                learner=context.learner.peer_id,
                allows_copies=record.allows_copies,
                learner_place=format_place(context.learner.host, context.learner.port),
            )
        )

    def register(self, now: float, *, then: Callable[[bool, float], None]) -> None:
        """Sends the record to the learner until it replies. ``then`` gets whether that was in time, and ``now``.

        All peers register at about the same time, so a timeout mostly means that the learner has a long queue. The
        backoff after timeouts therefore grows to two minutes; with half a minute, 455 peers kept a slow learner busy
        for an hour. If the record was lost, the learner also fetches it by itself, and if the reply was lost, it
        confirms the record again (``learner.discovery.confirmations``).
        """
        began = now
        pause_if_silent = MAX_SECONDS_A_SEND
        self._on_registered = then

        def backoff(now: float) -> float:
            return waiting.retry_backoff(now - began, mail=self._peer.schedule.mail)

        def on_reply(reply: AnyMessage | None, reason: str, now: float) -> None:
            if is_final(reply):
                self.confirm(now, in_time=reply != Refusal("too_late"))
            elif reason != "timeout":
                self._peer.hasten_alarm(_REGISTER_ALARM, now + max(_RETRY_SECONDS, backoff(now)))

        def send(now: float) -> None:
            nonlocal pause_if_silent
            self._peer.set_alarm(_REGISTER_ALARM, now + max(pause_if_silent, backoff(now)), send)
            pause_if_silent = min(2 * pause_if_silent, waiting.SLOW_SECONDS)
            learner = self._context.learner
            outgoing = self._peer.send(learner, self._push, on_reply, now, now + WAIT_SECONDS, WAIT_SECONDS)
            self._peer.hold_alarm(_REGISTER_ALARM, outgoing)

        send(now)

    def confirm(self, now: float, *, in_time: bool = True) -> None:
        """Ends the registration, if one is open, because the learner has shown whether it has the record."""
        on_registered = self._on_registered
        self._on_registered = None
        self._peer.clear_alarm(_REGISTER_ALARM)
        if on_registered is not None and not self._peer.over:
            on_registered(in_time, now)

    def announce(self, others: Iterable[Address], now: float) -> None:
        """If the peer has moved, sends the record to each of ``others`` that has not been sent it."""
        if not self.moved:
            return
        if self._announcements is None:
            self._announcements = self._make_retries()
        for address in others:
            if address.peer_id not in self._announced_to and has_port(address.host):
                self._announced_to.add(address.peer_id)
                self._announcements.add(partial(self._make_announcement_attempt, address), now)

    def _make_retries(self) -> Retries:
        # In a round with a grace period the retry interval grows, and the peer divides its request rate between
        # announcements and the other requests that it retries. With 0, the interval stays constant.
        request_kinds = 2 if self._peer.schedule.has_grace_period else 0
        policy = RetryPolicy(
            beat=waiting.FIRST_PAUSE_SECONDS,
            patience=waiting.PAUSE_SECONDS,
            max_backoff=waiting.PAUSE_SECONDS,
            kinds=request_kinds,
            mail=self._peer.schedule.mail,
        )
        return Retries(self._peer, _ANNOUNCE_ALARM, policy)

    def _make_announcement_attempt(self, to: Address) -> Try | None:
        """Returns recipient, message and result handler of the next attempt, or None if it is of no more use."""
        entry = self._context.record_of(to.peer_id)
        state = self._peer.phase.state
        awaits_roster = state in (PeerState.JOINING, PeerState.COMMITTING)
        exchanges_with_recipient = state is PeerState.EXCHANGING and entry is not None
        if not (awaits_roster or exchanges_with_recipient):
            return None
        recipient = to if entry is None else address_of(entry)  # it can have moved too
        return recipient, self._push, _ignore_result


def _ignore_result(reply: AnyMessage | None, reason: str, now: float) -> None:
    """Does nothing, because ``Retries`` itself stops retrying an announcement that has a final reply."""
