"""Ends phases early: the learner sends each member its roster, and then all members one timetable.

A *timetable* is a signed set of earlier deadlines. A member that gets neither message follows the manifest. This module
has the alarm, and connects two parts:

1. ``roster_delivery`` sends the rosters, and measures how fast the members accept them.
2. When all have replied, or after a timeout, ``timetable_choice`` decides on the timetable from these replies.
3. ``roster_delivery`` sends the timetable too, until its exchange phase ends. If there is none, the deliveries end at
   once. In a round with a grace period (``runtime.waiting``), they instead go on until the round ends.

Rosters that are signed only at the join deadline are sent too, although it is too late for a timetable then. The
members would otherwise depend on their own requests, which they retry only rarely.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of
from p2p_labeldp.protocol.learner.discovery.peer_discovery import records_to_attach
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.rosters.roster_delivery import RosterDelivery
from p2p_labeldp.protocol.learner.rosters.timetable_choice import AddressedRoster, TimetableChoice
from p2p_labeldp.protocol.manifest import Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import Begin, Message, Refusal, RosterReply
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.outbox import Outbox

TIMETABLE_ALARM = "timetable"


class EarlyEndings:
    """Sends members their rosters before the join deadline, and then a timetable with earlier deadlines.

    ``signed`` is called with the timetable, its deadlines and ``now``, before it is sent. ``RosterDelivery`` explains
    the other callbacks, and calls ``refused`` its ``on_refusal``.
    """

    def __init__(
        self,
        *,
        machine: Outbox,
        opened: OpenedManifest,
        keys: KeyRing,
        addresses: Mapping[bytes, Address],
        signed: Callable[[bytes, Deadlines, float], None],
        refused: Callable[[bytes, float], None] = lambda _member, _now: None,
        is_wanted: Callable[[bytes], bool] = lambda _member: True,
        on_attempt: Callable[[bytes, bool, float], None] = lambda _member, _knew, _now: None,
    ) -> None:
        self._machine = machine
        self._manifest = opened.manifest
        self._addresses = addresses
        self._on_signed = signed
        self.delivery = RosterDelivery(
            machine,
            opened.manifest,
            addresses=addresses,
            is_wanted=is_wanted,
            on_attempt=on_attempt,
            on_refusal=refused,
            on_finished=partial(machine.hasten_alarm, TIMETABLE_ALARM),
        )
        self._choice = TimetableChoice(self.delivery, opened=opened, keys=keys)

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
        clusters = [
            AddressedRoster(roster, list(map(address_of, entries)), records_to_attach(entries))
            for roster, entries in rosters
        ]
        signed = self._choice.sign_at_once(clusters, now) if with_timetable else None
        envelope = b""
        if signed is not None:
            envelope, deadlines = signed
            self._on_signed(envelope, deadlines, now)
        self._send_rosters(clusters, now, have_records=have_records, timetable=envelope)

    def resume(self, rosters: Iterable[ClusterRoster], now: float, *, timetable: bytes) -> None:
        """Sends the rosters again after a restart, without records. A member that lacks some asks for its roster."""
        known = self._addresses  # an earlier version may not have stored all
        clusters = [
            AddressedRoster(roster, [known[member] for member in roster.members if member in known])
            for roster in rosters
        ]
        self._send_rosters(clusters, now, have_records=(), timetable=timetable)

    def _send_rosters(
        self, clusters: list[AddressedRoster], now: float, *, have_records: Collection[bytes], timetable: bytes
    ) -> None:
        messages: dict[Address, Message] = {}
        for roster, members, records in clusters:
            message: Message = Refusal("no_roster")
            if roster is not None:
                message = RosterReply(roster.envelope, roster.proofs, timetable, records)
            messages.update(dict.fromkeys(members, message))

        self._choice.start(clusters, now, is_signed=bool(timetable))
        self._machine.set_alarm(TIMETABLE_ALARM, self._choice.due)
        self.delivery.start(messages, now, have_records=have_records)

    def on_timetable(self, now: float) -> None:
        """Signs and sends the timetable. When its exchange phase ends, this is called again to stop the deliveries."""
        if self._choice.postpone(now):
            self._machine.set_alarm(TIMETABLE_ALARM, self._choice.due)
            return

        signed = self._choice.decide(now)
        if signed is not None:
            envelope, deadlines = signed
            self._on_signed(envelope, deadlines, now)
            self._machine.set_alarm(TIMETABLE_ALARM, deadlines.exchange)
            self.delivery.follow_with(Begin(envelope), now, except_to=self._choice.exempt)
        elif not self._manifest.grace_period:
            self.end()

    def end(self) -> None:
        """Stops sending rosters and timetables."""
        self.delivery.stop()
        self._machine.clear_alarm(TIMETABLE_ALARM)
