"""Ends phases early: the learner sends each member its roster, and then all members one timetable.

A *timetable* is a signed set of earlier deadlines. The learner signs it when all members have accepted their rosters,
or after a timeout. This is always before the manifest's join deadline, so no peer has called a member yet. If in any
cluster fewer members than the minimum pool size have accepted, the deadlines of the manifest stay. A member that gets
neither message follows the manifest.

The length of the timetable's phases follows from how long the rosters took. On a simulated clock without lost messages
there is nothing to measure, so the learner then sends the timetable with the roster, which saves each member an
exchange.

Rosters that are signed only at the join deadline are sent too, although it is too late for a timetable then. The
members would otherwise depend on their own requests, which they retry only rarely.

Against a malicious learner, calls begin with the roster. The members of such a roster need no timetable and get none.

In a round with a grace period (``runtime.waiting``), the learner goes on sending the rosters until the round ends. It
also waits with the timetable while members still accept their rosters, and while a cluster lacks too many that may come
back.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial

import msgspec

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.peer_discovery import records_to_attach
from p2p_labeldp.protocol.manifest import Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import AnyMessage, Begin, Done, Message, Refusal, RosterReply
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port, is_loopback
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, Try, is_final

SEND_SECONDS = 10.0
# The retry interval, in gossip periods. A roster must list every member that a peer has known for half a period. After
# a longer interval, this includes the members that the peer learned of just after the first message.
AGAIN_PERIODS = 0.6
# The gossip period of a large local run is almost a minute. With a period above 2 s, peers may therefore check their
# roster without the members that they just learned of. The interval is not a defence: a malicious learner can skip it.
MAX_AGAIN_SECONDS = 1.0
MAX_PENDING = 512  # messages in flight; further ones would time out while they wait for a connection
PROMPT_SHARE = 0.9  # quantile of the times to accept a roster; slower members mostly waited for a retransmission
LEAD_SECONDS = 0.5  # from a timetable that comes with the rosters to the first calls; all have their roster by then
DELIVERY_ALARM = "deliver"
TIMETABLE_ALARM = "timetable"

_Delivery = tuple[ClusterRoster | None, list[Address], tuple[bytes, ...]]  # a roster, its members and their records


class EarlyEndings:
    """Sends members their rosters before the join deadline, and then a timetable with earlier deadlines.

    ``signed`` is called with the timetable, its deadlines and ``now``, before it is sent. ``refused`` is called with
    the id of each member that refuses its roster, and ``now``. ``is_wanted`` says whether a member can still make use
    of its roster. ``on_attempt`` is called with a member's id, whether it accepted a roster without records, and
    ``now``, after each reply.
    """

    def __init__(
        self,
        *,
        machine: Outbox,
        opened: OpenedManifest,
        keys: KeyRing,
        signed: Callable[[bytes, Deadlines, float], None],
        refused: Callable[[bytes, float], None] = lambda _member, _now: None,
        is_wanted: Callable[[bytes], bool] = lambda _member: True,
        on_attempt: Callable[[bytes, bool, float], None] = lambda _member, _knew, _now: None,
    ) -> None:
        self._machine = machine
        self._opened = opened
        self._keys = keys
        self._on_signed = signed
        self._on_refused = refused
        self._is_wanted = is_wanted
        self._on_attempt = on_attempt
        self._patience = opened.manifest.patience

        # Deliveries
        self._to_deliver: dict[Address, list[Message]] = {}  # for each member, the next message first
        self._unsent: set[Address] = set()  # members to which no message was sent yet
        self._have_records: set[Address] = set()  # members that have the records, but not yet the roster
        retry_interval = min(AGAIN_PERIODS * opened.manifest.gossip_period, MAX_AGAIN_SECONDS)
        self._retries = Retries(
            machine, DELIVERY_ALARM, beat=retry_interval, at_once=MAX_PENDING, kinds=bool(self._patience)
        )

        # Replies
        self._started_at = 0.0
        self._news_at = 0.0
        self._delivery_seconds = 0.0  # until the last member replied to its first message; lost ones don't count
        self._acceptance_seconds: dict[Address, float] = {}  # until each member accepted its roster, ascending
        self.informed: set[bytes] = set()  # ids of the members that have accepted or refused their roster
        self.accepted: set[bytes] = set()
        self.refused: set[bytes] = set()

        # The timetable, and the end of the round
        self._timetable_due = 0.0
        self._clusters: list[tuple[int, list[Address]]] = []  # minimum pool size and members of each
        self._without_timetable: set[Address] = set()  # members that need no timetable
        self._awaiting_release: set[Address] = set()  # members under the rule of 0.2.0, who wait to be released

    def begin(
        self,
        rosters: Iterable[tuple[ClusterRoster | None, list[PeerEntry]]],
        now: float,
        *,
        have_records: Collection[bytes] = (),
        with_timetable: bool = False,
    ) -> None:
        """Sends each member its roster, signed at ``now``. The roster is None for a cluster with a single peer.

        Members get the peer records of their cluster with it, except for those whose ids are in ``have_records``.
        ``with_timetable`` allows it to sign the timetable at once, and to send that with the rosters too.
        """
        clusters = [(roster, list(map(address_of, entries)), records_to_attach(entries)) for roster, entries in rosters]
        all_are_curious = all(roster is None or roster.adversary == "curious" for roster, _, _ in clusters)
        envelope = b""
        if with_timetable and all_are_curious:
            count = sum(len(members) for _, members, _ in clusters)
            signed = timetable.make(self._opened, now=now + LEAD_SECONDS, delivery=0.0, keys=self._keys, members=count)
            if signed is not None:
                envelope, deadlines = signed
                self._on_signed(envelope, deadlines, now)
        self._start_deliveries(clusters, now, have_records=have_records, signed_timetable=envelope)

    def resume(self, rosters: Iterable[ClusterRoster], addresses: Mapping[bytes, Address], now: float) -> None:
        """Sends the rosters again after a restart, without records. A member that lacks some asks for its roster."""
        clusters = [(roster, [addresses[member] for member in roster.members], ()) for roster in rosters]
        self._start_deliveries(clusters, now, have_records=(), signed_timetable=b"")

    def _start_deliveries(
        self, clusters: Iterable[_Delivery], now: float, *, have_records: Collection[bytes], signed_timetable: bytes
    ) -> None:
        manifest = self._opened.manifest
        deadlines = manifest.deadlines
        is_early = now < deadlines.join
        self._started_at = now
        self._news_at = now

        for roster, members, records in clusters:
            message: Message = Refusal("no_roster")
            if roster is not None:
                message = RosterReply(roster.envelope, roster.proofs, signed_timetable, records)
                if roster.adversary is None:
                    self._awaiting_release.update(members)
            self._to_deliver.update({member: [message] for member in members if has_port(member.host)})

            calls_begin_with_roster = roster is not None and roster.adversary == "malicious"
            if signed_timetable or not is_early or calls_begin_with_roster:
                self._without_timetable.update(members)
            elif roster is not None and len(members) >= manifest.minimum_size:  # a smaller cluster refuses its roster
                self._clusters.append((roster.plan.holding_minimum, members))
        self._unsent = set(self._to_deliver)
        self._have_records = {member for member in self._to_deliver if member.peer_id in have_records}

        useful_until = deadlines.join if is_early else deadlines.exchange  # for a timetable, or else for a roster
        self._timetable_due = min(now + deadlines.exchange - deadlines.join, useful_until)
        self._machine.set_alarm(TIMETABLE_ALARM, self._timetable_due)
        self._deliver(self._to_deliver, now)

    def _deliver(self, members: Iterable[Address], now: float) -> None:
        """Sends each of these members its next message."""
        for member in members:
            self._retries.add(partial(self._make_attempt, member), now)

    def _make_attempt(self, member: Address) -> Try | None:
        """Returns the next attempt to deliver a member's message, or None if the member has no more use for it."""
        if not self._is_wanted(member.peer_id):
            return None
        message = self._to_deliver[member][0]
        is_first_attempt = member in self._unsent
        self._unsent.discard(member)
        omits_records = isinstance(message, RosterReply) and member in self._have_records
        if isinstance(message, RosterReply) and omits_records:
            message = msgspec.structs.replace(message, records=())

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if reply is None:
                return
            is_accepted = reply == Done()
            if is_first_attempt:
                self._delivery_seconds = now - self._started_at
            self._on_attempt(member.peer_id, is_accepted and omits_records, now)
            if is_final(reply):
                self._note_final_reply(member, message, now, is_accepted=is_accepted)
            elif omits_records:  # it may have lost them in a restart
                self._have_records.discard(member)
            elif reply == Refusal("not_yet", retry=True):
                self._have_records.add(member)

        return member, message, on_reply

    def _note_final_reply(self, member: Address, message: Message, now: float, *, is_accepted: bool) -> None:
        if isinstance(message, RosterReply):
            if is_accepted:
                self.accepted.add(member.peer_id)
            else:
                self.refused.add(member.peer_id)
                self._on_refused(member.peer_id, now)
            if is_accepted and member not in self._without_timetable:
                self._acceptance_seconds[member] = now - self._started_at
        self._news_at = now
        self.informed.add(member.peer_id)
        self._advance_queue(member, now, is_accepted=is_accepted)

    def _advance_queue(self, member: Address, now: float, *, is_accepted: bool) -> None:
        """Moves on to a member's next queued message. After a permanent refusal, drops all its messages."""
        queue = self._to_deliver[member]
        del queue[0]
        if queue and is_accepted:
            self._deliver([member], now)
            return
        del self._to_deliver[member]
        if not self._to_deliver:
            self._machine.hasten_alarm(TIMETABLE_ALARM, now)

    @property
    def without_roster(self) -> set[bytes]:
        """The ids of the members that have not yet replied to their roster, while the learner still sends it."""
        return {member.peer_id for member in self._to_deliver} - self.informed

    def is_delivering(self, now: float) -> bool:
        """Whether a member has taken its roster or timetable a short while ago."""
        return bool(self.informed) and now < self._news_at + waiting.QUIET_SECONDS

    def on_timetable(self, now: float) -> None:
        """Signs and sends the timetable. The second call, at the end of the exchange phase, stops all deliveries."""
        enough_have_accepted = all(self._count_accepted(members) >= minimum for minimum, members in self._clusters)
        if self._patience and self._clusters and self._should_wait(now, for_many=not enough_have_accepted):
            self._timetable_due = now + waiting.PAUSE_SECONDS
            self._machine.set_alarm(TIMETABLE_ALARM, self._timetable_due)
            return

        signed = None
        if self._clusters and self._acceptance_seconds and (enough_have_accepted or self._patience):
            signed = self._sign_timetable(now)
        self._clusters = []
        if signed is not None:
            envelope, deadlines = signed
            self._send_timetable(envelope, deadlines, now)
        elif not self._patience:
            self.end()

    def _count_accepted(self, members: list[Address]) -> int:
        return sum(member in self._acceptance_seconds for member in members)

    def _sign_timetable(self, now: float) -> tuple[bytes, Deadlines] | None:
        """Returns what ``timetable.make`` returns for the measured times of the rosters."""
        deadlines = self._opened.manifest.deadlines
        acceptance_times = list(self._acceptance_seconds.values())
        acceptance_seconds = acceptance_times[int(PROMPT_SHARE * len(acceptance_times))]
        # In a round with a grace period, a long wait does not imply a slow network.
        longest = deadlines.exchange - deadlines.join if self._patience else math.inf
        return timetable.make(
            self._opened,
            now=now,
            delivery=min(self._delivery_seconds, longest),
            keys=self._keys,
            members=len(self._acceptance_seconds),
            acceptance=min(acceptance_seconds, longest),
            loopback=all(is_loopback(member.host) for _, members in self._clusters for member in members),
        )

    def _send_timetable(self, envelope: bytes, deadlines: Deadlines, now: float) -> None:
        """Sends it to the members that have accepted their roster, and queues it for those that still may."""
        self._on_signed(envelope, deadlines, now)
        self._machine.set_alarm(TIMETABLE_ALARM, deadlines.exchange)
        for member, queue in self._to_deliver.items():
            if member not in self._without_timetable:
                queue.append(Begin(envelope))
        self._to_deliver.update({member: [Begin(envelope)] for member in self._acceptance_seconds})
        self._deliver(self._acceptance_seconds, now)

    def _should_wait(self, now: float, *, for_many: bool) -> bool:
        """Whether the timetable should wait for more members. It can only be signed before the join deadline."""
        if now > self._timetable_due + waiting.PAUSE_SECONDS:
            self._news_at = now  # the learner itself was suspended
        if for_many:
            quiet_seconds = waiting.gone_timeout(self._patience)
        else:
            quiet_seconds = waiting.quiet_timeout(self._news_at - self._started_at)
        last_signing = self._opened.manifest.deadlines.join - waiting.QUIET_SECONDS
        return bool(self._to_deliver) and now < min(self._news_at + quiet_seconds, last_signing)

    def end(self) -> None:
        """Stops sending rosters and timetables."""
        self._to_deliver.clear()
        self._retries.stop()
        self._machine.clear_alarm(TIMETABLE_ALARM)

    def release(self, now: float) -> None:
        """Tells members under the rule of 0.2.0 to exit, as all reports have arrived.

        Skipped in a local run, whose launcher ends the peers.
        """
        if self._opened.manifest.is_local:
            return
        for member in self._acceptance_seconds:
            if member in self._awaiting_release:
                self._machine.send(member, Done(), lambda *_: None, now, now + SEND_SECONDS)
