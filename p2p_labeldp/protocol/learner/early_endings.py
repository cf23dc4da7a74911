"""Ends phases early: the learner sends each member its roster, and then all members one timetable.

It signs the timetable when all members have accepted their rosters, or after a timeout. This is always before the
manifest's join deadline, so no peer has called a member yet. If in any cluster fewer members than its holding minimum
have accepted, the deadlines of the manifest stay. A member that gets neither message follows the manifest.

The length of the timetable's phases follows from how long the rosters took. On a simulated clock without lost messages
there is nothing to measure, so the learner then sends the timetable with the roster, which saves each member an
exchange.

Rosters that are signed only at the join deadline are sent too, although it is too late for a timetable then. The
members would otherwise depend on their own requests, which they repeat only rarely.

Against a malicious learner, calls begin with the roster. The members of such a roster need no timetable and get none.

In a patient round (``runtime.waiting``), the learner goes on sending the rosters until the round ends. It also waits
with the timetable while members still accept their rosters, and while a cluster lacks too many that may come back.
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
from p2p_labeldp.protocol.learner.peer_discovery import records_of
from p2p_labeldp.protocol.manifest import Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import AnyMessage, Begin, Done, Message, Refusal, RosterReply
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port, is_loopback
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, Try, is_final

SEND_SECONDS = 10.0
# Beat on which messages are repeated, in gossip periods. A roster must list every member that a peer has known for half
# a period. After a longer pause, this includes the members that the peer learned of just after the first message.
AGAIN_PERIODS = 0.6
# The gossip period of a large local run is almost a minute. With a period above 2 s, peers may therefore check their
# roster without the members that they just learned of. The pause is no defence: a malicious learner can skip it.
MAX_AGAIN_SECONDS = 1.0
MAX_PENDING = 512  # messages without a reply; further ones would time out while they wait for a connection
PROMPT_SHARE = 0.9  # quantile of the times to accept a roster; slower members mostly waited for a repeated message
LEAD_SECONDS = 0.5  # from a timetable that comes with the rosters to the first calls; all have their roster by then
DELIVERY_ALARM, TIMETABLE_ALARM = "deliver", "timetable"

_Delivery = tuple[ClusterRoster | None, list[Address], tuple[bytes, ...]]  # a roster, its members and their records


class EarlyEndings:
    """Sends members their rosters before the join deadline, and then a timetable with earlier deadlines.

    ``signed`` is called with the timetable, its deadlines and ``now``, before it is sent. ``refused`` is called with
    the id of each member that refuses its roster, and ``now``. ``is_wanted`` says whether a member can still make use
    of its roster. ``tried`` is called with a member's id, whether it accepted a roster without records, and ``now``,
    after each try.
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
        tried: Callable[[bytes, bool, float], None] = lambda _member, _knew, _now: None,
    ) -> None:
        self._machine = machine
        self._opened = opened
        self._keys = keys
        self._signed = signed
        self._refused, self._is_wanted, self._tried = refused, is_wanted, tried
        self._patience = opened.manifest.patience
        self._began = self._news_at = self._timetable_due = 0.0
        self._delivery = 0.0  # seconds until the last member replied to its first message; lost ones don't count
        self._to_deliver: dict[Address, list[Message]] = {}  # for each member, the next message first
        self._unheard: set[Address] = set()  # members to which no message was sent yet
        self._accepted: dict[Address, float] = {}  # seconds until each member accepted its roster, in ascending order
        self._have_records: set[Address] = set()  # members that have the records, but not yet the roster
        beat = min(AGAIN_PERIODS * opened.manifest.gossip_period, MAX_AGAIN_SECONDS)
        self._retries = Retries(machine, DELIVERY_ALARM, beat=beat, at_once=MAX_PENDING, kinds=bool(self._patience))
        self._clusters: list[tuple[int, list[Address]]] = []  # holding minimum and members of each
        self.informed: set[bytes] = set()  # ids of the members that have accepted or refused their roster
        self._untimed: set[Address] = set()  # members that need no timetable
        self._earlier: set[Address] = set()  # members under the rule of 0.2.0, who wait to be released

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
        clusters = [(roster, list(map(address_of, entries)), records_of(entries)) for roster, entries in rosters]
        signed = None
        if with_timetable and all(roster is None or roster.adversary == "curious" for roster, _, _ in clusters):
            count = sum(len(members) for _, members, _ in clusters)
            signed = timetable.make(self._opened, now=now + LEAD_SECONDS, delivery=0.0, keys=self._keys, members=count)
        if signed is not None:
            self._signed(*signed, now)
        self._begin(clusters, now, have_records, timed=signed[0] if signed else b"")

    def resume(self, rosters: Iterable[ClusterRoster], addresses: Mapping[bytes, Address], now: float) -> None:
        """Sends the rosters again after a restart, without records. A member that lacks some asks for its roster."""
        self._begin([(one, [addresses[member] for member in one.members], ()) for one in rosters], now, ())

    def _begin(
        self, clusters: Iterable[_Delivery], now: float, have_records: Collection[bytes], *, timed: bytes = b""
    ) -> None:
        latest, minimum = self._opened.manifest.deadlines, self._opened.manifest.minimum_size
        self._began = self._news_at = now
        for roster, members, records in clusters:
            message: Message = Refusal("no_roster")
            if roster is not None:
                message = RosterReply(roster.envelope, roster.proofs, timed, records)
            self._to_deliver.update({member: [message] for member in members if has_port(member.host)})
            if roster is not None and roster.adversary is None:
                self._earlier.update(members)
            if timed or now >= latest.join or (roster is not None and roster.adversary == "malicious"):
                self._untimed.update(members)
            elif roster is not None and len(members) >= minimum:  # members of a smaller cluster refuse its roster
                self._clusters.append((roster.plan.holding_minimum, members))
        self._unheard = set(self._to_deliver)
        self._have_records = {member for member in self._to_deliver if member.peer_id in have_records}
        last = latest.join if now < latest.join else latest.exchange  # for a timetable, or else for a roster
        self._timetable_due = min(now + latest.exchange - latest.join, last)
        self._machine.set_alarm(TIMETABLE_ALARM, self._timetable_due)
        self._deliver(self._to_deliver, now)

    def _deliver(self, members: Iterable[Address], now: float) -> None:
        """Sends each of these members its next message."""
        for member in members:
            self._retries.add(partial(self._try, member), now)

    def _try(self, member: Address) -> Try | None:
        if not self._is_wanted(member.peer_id):
            return None
        message = sent = self._to_deliver[member][0]
        first = member in self._unheard
        self._unheard.discard(member)
        if isinstance(message, RosterReply) and member in self._have_records:
            self._have_records.remove(member)  # left out only once, because a member that restarts needs them again
            sent = msgspec.structs.replace(message, records=())

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if first and reply is not None:
                self._delivery = now - self._began
            self._tried(member.peer_id, reply == Done() and sent is not message, now)
            if not is_final(reply):
                if reply == Refusal("not_yet", retry=True) and sent is message:
                    self._have_records.add(member)
                return
            if isinstance(message, RosterReply) and reply != Done():
                self._refused(member.peer_id, now)
            elif isinstance(message, RosterReply) and member not in self._untimed:
                self._accepted[member] = now - self._began
            self._news_at = now
            self.informed.add(member.peer_id)
            self._confirmed(member, final=reply != Done(), now=now)

        return member, sent, on_reply

    def _confirmed(self, member: Address, *, final: bool, now: float) -> None:
        """Moves on to a member's next queued message. After a permanent refusal (``final``), drops all its messages."""
        queue = self._to_deliver[member]
        del queue[: len(queue) if final else 1]
        if queue:
            self._deliver([member], now)
            return
        del self._to_deliver[member]
        if not self._to_deliver:
            self._machine.hasten_alarm(TIMETABLE_ALARM, now)

    def on_timetable(self, now: float) -> None:
        """Signs and sends the timetable. The second call, at the end of the exchange phase, stops all deliveries."""
        signed, ends = None, self._opened.manifest.deadlines
        enough = [sum(one in self._accepted for one in members) >= minimum for minimum, members in self._clusters]
        if self._patience and self._clusters and self._waits(now, for_many=not all(enough)):
            self._timetable_due = now + waiting.PAUSE_SECONDS
            self._machine.set_alarm(TIMETABLE_ALARM, self._timetable_due)
            return
        if self._accepted and (all(enough) or self._patience) and self._clusters:
            acceptance = list(self._accepted.values())[int(PROMPT_SHARE * len(self._accepted))]
            longest = ends.exchange - ends.join if self._patience else math.inf  # a long wait shows no slow network
            signed = timetable.make(
                self._opened,
                now=now,
                delivery=min(self._delivery, longest),
                keys=self._keys,
                members=len(self._accepted),
                acceptance=min(acceptance, longest),
                loopback=all(is_loopback(member.host) for _, members in self._clusters for member in members),
            )
        self._clusters = []
        if signed is None:
            if not self._patience:
                self.end()
            return
        envelope, ends = signed
        self._signed(envelope, ends, now)
        self._machine.set_alarm(TIMETABLE_ALARM, ends.exchange)
        for member, queue in self._to_deliver.items():
            if member not in self._untimed:
                queue.append(Begin(envelope))
        self._to_deliver.update({member: [Begin(envelope)] for member in self._accepted})
        self._deliver(self._accepted, now)

    def _waits(self, now: float, *, for_many: bool) -> bool:
        """Whether the timetable should wait for more members. It can only be signed before the join deadline."""
        if now > self._timetable_due + waiting.PAUSE_SECONDS:
            self._news_at = now  # the learner itself was frozen
        quiet = waiting.gone_after(self._patience) if for_many else waiting.quiet_after(self._news_at - self._began)
        until = min(self._news_at + quiet, self._opened.manifest.deadlines.join - waiting.QUIET_SECONDS)
        return bool(self._to_deliver) and now < until

    def end(self) -> None:
        """Stops sending rosters and timetables."""
        self._to_deliver.clear()
        self._retries.stop()
        self._machine.clear_alarm(TIMETABLE_ALARM)

    def release(self, now: float) -> None:
        """Tells members under the rule of 0.2.0 to exit, as all reports have arrived.

        Skipped in a local run, whose launcher ends the peers.
        """
        if not self._opened.manifest.study:
            for member in filter(self._earlier.__contains__, self._accepted):
                self._machine.send(member, Done(), lambda *_: None, now, now + SEND_SECONDS)
