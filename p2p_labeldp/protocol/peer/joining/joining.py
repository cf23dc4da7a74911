"""Connects the parts that lead a peer from its signed record to a roster, and keeps the members' addresses current.

Which parts run depends on the peer. One that accepts connections gossips, and in a round with a grace period it first
registers with the learner (``own_record``). It fetches its roster at the join deadline (``join_phase``), is sent it
earlier (``early_phases``), or asks for one that it may have missed (``roster_watch``). An outbound-only peer only asks
the learner (``joining_by_mail``). None of these parts can read the label or spend it.
"""

from collections.abc import Callable

from p2p_labeldp.events import Outcome
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.peer.joining import early_phases
from p2p_labeldp.protocol.peer.joining.early_phases import EarlyPhases, RosterHolder
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.joining.joining_by_mail import JoiningByMail
from p2p_labeldp.protocol.peer.joining.own_record import OwnRecord
from p2p_labeldp.protocol.peer.joining.roster_watch import RosterWatch
from p2p_labeldp.protocol.peer.phase import Alarm, EndRound
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address


class PeerJoining:
    """Creates and starts those parts. ``Peer`` and ``PeerSettings`` explain the arguments that are not listed.

    Args:
        phase_class: ``JoinPhase``, or a subclass that a subclass of ``Peer`` names.
        accepted: Called with the roster and ``now`` when the peer accepts it.
        end: Ends the round for the peer.
        end_visit: Given if the peer connects only briefly. It is called with ``now`` when nothing is left to do for the
            moment.
    """

    def __init__(
        self,
        peer: RosterHolder,
        own: OwnRecord,
        *,
        contacts: tuple[Address, ...],
        fan_out: int,
        phase_class: type[JoinPhase],
        accepted: Callable[[OpenedRoster, float], None],
        end: EndRound,
        end_visit: Callable[[float], None] | None,
    ) -> None:
        context = peer.context
        self._peer = peer
        self._own_record = own
        self._contacts = tuple(contact for contact in contacts if contact.peer_id != context.keys.peer_id)
        self.is_hidden = False  # whether the peer waits for the learner to register its record

        first_contacts = self._contacts
        if not first_contacts and fan_out:
            first_contacts = (context.learner,)  # the learner then names two members
        self.gossip = PeerGossip(
            machine=peer,
            directory=peer.directory,
            learner=context.learner.peer_id,
            contacts=first_contacts,
            manifest=context.opened.manifest,
            fan_out=fan_out,
            rng=peer.rng,
            on_news=self.on_news,
        )
        self.phase = phase_class(peer=peer, gossip=self.gossip, accepted=accepted)
        self.early = EarlyPhases(peer=peer, gossip=self.gossip, joining=self.phase)
        self.watch = RosterWatch(
            peer,
            context,
            peer.phase,
            take=self.early.take_roster,
            lacks_records=lambda: self.phase.waits_for_records,
            end=end,
        )
        self._by_mail = JoiningByMail(peer, self.phase, record=own.envelope, end_visit=end_visit)

    def alarms(self) -> dict[str, Callable[[float], None]]:
        """Returns the handlers of the parts' alarms."""
        return {
            Alarm.GOSSIP: self.phase.on_gossip,
            Alarm.SNAPSHOT: self.phase.on_snapshot,
            Alarm.JOIN: self.phase.on_join_deadline,
            Alarm.ROSTER: self.phase.on_fetch_roster,
            early_phases.ALARM: self.early.on_ask,
        }

    def begin(self, now: float, past: Past | None = None) -> None:
        """Begins to look for the cluster, also after a restart. With a grace period, it registers first."""
        began = now

        def on_reply(in_time: bool, now: float) -> None:
            if in_time:
                self.is_hidden = False
                was_delayed = now > began + waiting.PAUSE_SECONDS
                self._start_gathering(now, past, is_behind=past is not None or was_delayed)
            else:
                self._peer.end(Outcome.LATE, None, now)

        if not self._peer.context.has_port:
            self._by_mail.begin(now)
        elif self._peer.schedule.has_grace_period:
            self.is_hidden = True
            self._own_record.register(now, then=on_reply)
        else:
            has_restarted = past is not None  # the learner may have given up asking it
            if has_restarted or self._peer.context.opened.manifest.quorum:
                self.early.send_record(now)
            self._start_gathering(now, past, is_behind=has_restarted)

    def _start_gathering(self, now: float, past: Past | None, *, is_behind: bool) -> None:
        """Starts the alarms of joining. A peer that ``is_behind`` may have missed its roster."""
        peer = self._peer
        join_deadline = peer.schedule.deadlines.join
        period = peer.schedule.period
        peer.set_alarm(Alarm.GOSSIP, now + peer.rng.random() * period)
        self._own_record.announce(self._contacts, now)
        if past is None or past.gathered is None:
            peer.set_alarm(Alarm.SNAPSHOT, join_deadline - period / 2)
        else:
            self.phase.resume(past.gathered)
        peer.set_alarm(Alarm.JOIN, join_deadline)
        self.watch.begin(now, restarted=is_behind)

    def on_news(self, now: float) -> None:
        """Tells the parts that new peer records have arrived."""
        self.phase.on_news(now)
        if self._peer.rule is not None:
            self._peer.rule.on_news(now)
        if not self._peer.over:
            self.announce(now)

    def announce(self, now: float) -> None:
        """Sends all known members the peer's new address, if it has moved."""
        self._own_record.announce(map(address_of, self._peer.directory.mates), now)

    def look_for_moved_members(self, now: float) -> None:
        """Fetches the members' latest records, after a restart with a roster.

        The peer first gives the learner its own address. So of two members that move at once, one finds the other.
        """

        def fetch_records(_in_time: bool, now: float) -> None:
            if self._peer.rule is not None:  # the members of a masked sum do not call each other
                self.watch.fetch_records(self._peer.schedule, now, then=self._take_latest_records)

        self._own_record.register(now, then=fetch_records)

    def _take_latest_records(self, records: tuple[bytes, ...], now: float) -> None:
        if not records:  # the cluster is too large for one message, or the learner has not stored the records
            self.gossip.ask_members(early_phases.TOLD_BY, (), now)
            return
        new_records, _ = self._peer.directory.absorb(records, now)
        if new_records:
            self.on_news(now)
