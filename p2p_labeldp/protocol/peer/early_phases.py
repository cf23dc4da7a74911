"""Phases that end before their deadlines: a peer takes the learner's early roster, then its timetable.

    message of the learner    the peer takes it                                      otherwise
    RosterReply               when two other members have told it whom they know     it fetches its roster at the
                              and it has the record of every member                  join deadline
    Begin (timetable)         after its roster, before it calls a member             it follows the manifest

Against a malicious learner there is no timetable: calls begin with the roster, and nothing waits for a deadline.

A timetable can get lost. Therefore a peer that took its roster early asks random members for it at
growing intervals, whether or not it has been asked for its label. It never takes a timetable from a label request: the
request's sender would otherwise learn when other members were asked.
"""

from __future__ import annotations

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Reason
from p2p_labeldp.protocol import roster, timetable, waiting
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import (
    MAX_ENVELOPE_BYTES,
    AnyMessage,
    Contradiction,
    Digest,
    Done,
    GetRoster,
    Message,
    Offer,
    Push,
    Refusal,
    RosterReply,
    Topic,
)
from p2p_labeldp.protocol.peer.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.state import Participant, PeerState, Timer
from p2p_labeldp.protocol.peer.timeouts import LEAST_TIMED_SECONDS, exchange_is_shorter
from p2p_labeldp.protocol.retries import Try
from p2p_labeldp.protocol.stored_events import TimedBy

TOLD_BY = 2  # other members that must have told a peer whom they know, before it takes a roster early
LEAST_SECONDS = 0.5  # a peer refuses a timetable if less of its exchange phase remains
ASK_SECONDS = 1.0  # until the first request for the timetable, or a gossip period if that is longer
MAX_ASK_TIMES = 16  # each further pause is twice as long, up to this multiple of the first
ALARM, RECORD_ALARM = "timetable", "own record"


class EarlyPhases:
    """Accepts a roster that the learner sends before the join deadline, and then a timetable with earlier deadlines.

    ``exchanging`` and ``comparing`` are arguments of version 0.2.0. These parts now belong to the peer's rule.
    """

    def __init__(
        self,
        *,
        peer: Participant,
        gossip: PeerGossip,
        joining: JoinPhase,
        exchanging: object = None,
        comparing: object = None,
    ) -> None:
        self._peer = peer
        self._gossip = gossip
        self._joining = joining
        self._pause = 0.0  # until the next request for the timetable
        self._roster_at = 0.0

    def send_record(self, now: float) -> None:
        """Sends this peer's record to the learner. Joining can end early only when the learner has all records.

        A silent request is not repeated: the learner is busy, or it fetches the record by itself.
        """
        peer, wanted = self._peer, True

        def replied(_reply: AnyMessage | None, reason: str, _now: float) -> None:
            nonlocal wanted
            wanted = reason == "unreachable"

        def make() -> Try | None:
            nonlocal wanted
            own = peer.directory.find(peer.keys.peer_id)
            if not wanted or own is None or peer.state is not PeerState.JOINING:
                return None
            wanted = False
            return peer.learner, Push(peer.opened.round_id, Topic.DIRECTORY, (own.envelope,)), replied

        peer.request(RECORD_ALARM, make, now, peer.deadlines.join)

    def note_survey(self, digest: Digest, sender: bytes, reply: Message, now: float) -> None:
        """Adapts the pace of gossip if the learner's digest shows whether this peer has all records of its cluster.

        Only a round with a quorum allows that, because there the learner could end gossip with the roster anyway.
        """
        peer = self._peer
        surveyed = sender == peer.learner.peer_id and digest.root and digest.cluster == peer.cluster
        if surveyed and isinstance(reply, Offer) and peer.opened.manifest.quorum and peer.state is PeerState.JOINING:
            self._gossip.compared(now, complete=not reply.differs)

    def take_roster(self, message: RosterReply | Refusal, now: float) -> Message:
        """Handles an early roster from the learner, or its notice that this peer is alone in its cluster."""
        peer = self._peer
        if not peer.opened.manifest.quorum:
            return Refusal("not_for_a_peer")
        if peer.rule is not None:
            if isinstance(message, RosterReply) and message.roster != peer.my.roster.envelope:
                if len(message.roster) <= MAX_ENVELOPE_BYTES // 2:  # both must fit into one message
                    peer.rule.take_proof(Contradiction(peer.my.roster.envelope, message.roster), now)
                return Refusal("second_roster")
            return Done()
        if peer.state is PeerState.JOINING:
            refusal = self._too_early(message, now)
            if refusal is not None:
                return refusal
            self._joining.end_early(now)
        if not self._joining.waits_for_records:
            self._joining.take_roster(message, "", now)
            peer.hasten_alarm(Timer.GOSSIP, now)  # if a record is missing, any member should have it
        if peer.state is PeerState.COMMITTING:
            return Refusal("not_yet", retry=True)
        return Refusal("refused") if peer.over else Done()

    def _too_early(self, message: RosterReply | Refusal, now: float) -> Refusal | None:
        """Returns why this peer does not take a roster yet, or None if it does."""
        peer, manifest = self._peer, self._peer.opened.manifest
        if isinstance(message, Refusal):  # a peer that knows others fetches its roster at the join deadline
            return Refusal("not_alone") if len(peer.directory.mates) > 1 else None
        try:
            found = roster.open_roster(message.roster, keys=peer.keys, opened=peer.opened, cluster=peer.cluster)
        except ProtocolError:
            return None  # the join phase refuses it
        if peer.opened.clustering.count == 1 and len(found.members) < manifest.quorum:
            peer.refuse(Reason.ROSTER_MISMATCH, "roster: signed early, and has fewer members than the quorum", now)
            return Refusal("refused")
        missing = min(TOLD_BY, len(found.members) - 1) - len(self._gossip.told_by)
        if missing > 0:
            self._gossip.ask_members(missing, message.records, now)
            return Refusal("not_yet", retry=True)
        return None

    @property
    def _awaits_timetable(self) -> bool:
        peer = self._peer
        return not peer.timetable and peer.rule is not None and peer.rule.takes_timetable

    def took_roster(self, now: float) -> None:
        """Called when the roster is accepted. If the round can end early, schedules a request for the timetable."""
        peer = self._peer
        if peer.opened.manifest.quorum and self._awaits_timetable and now < peer.opened.manifest.deadlines.join:
            self._pause, self._roster_at = max(ASK_SECONDS, peer.period), now
            peer.set_alarm(ALARM, now + self._pause)

    def on_ask(self, now: float) -> None:
        """Asks a random member for the timetable, until this peer calls a member."""
        peer = self._peer
        if not self._awaits_timetable:
            return
        patience = max(ASK_SECONDS, peer.period)
        self._pause = min(2 * self._pause, MAX_ASK_TIMES * patience)
        rest = waiting.pause_after(now - self._roster_at, kinds=peer.is_patient)
        peer.set_alarm(ALARM, now + max(self._pause, rest))
        entry = peer.directory.mates.any_but(peer.keys.peer_id, peer.rng)
        if entry is not None:
            request = GetRoster(peer.opened.round_id, peer.cluster)
            peer.send(address_of(entry), request, self._on_member_reply, now, now + patience)

    def _on_member_reply(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if isinstance(reply, RosterReply) and reply.timetable:
            self.take_timetable(reply.timetable, now)

    def take_timetable(self, envelope: bytes, now: float) -> Message:
        """Verifies and adopts the learner's timetable, a set of earlier deadlines.

        Refuses it if this peer has already called a member, or too little of the exchange phase would remain,
        or that phase is too short (see ``timeouts``).
        """
        peer = self._peer
        if peer.timetable and peer.rule is not None:
            if envelope == peer.timetable:
                return Done()
            peer.rule.take_proof(Contradiction(peer.timetable, envelope), now)
            return Refusal("second_timetable")
        if peer.state in (PeerState.JOINING, PeerState.COMMITTING):
            return Refusal("not_ready", retry=True)
        if peer.rule is None or not peer.rule.takes_timetable:
            return Refusal("too_late")
        try:
            ends = timetable.open_timetable(envelope, keys=peer.keys, opened=peer.opened)
        except ProtocolError as exc:
            peer.mistrust(exc, now)
            return peer.refusal_with("malformed", f"Begin.timetable: {cause(exc)}")
        if now > ends.exchange - LEAST_SECONDS:
            return Refusal("too_late")
        if exchange_is_shorter(ends, LEAST_TIMED_SECONDS):
            return Refusal("too_short")
        peer.persist(TimedBy(peer=peer.name, at=now, timetable=envelope))
        self.follow(envelope, ends)
        peer.rule.begin(now)
        return Done()

    def resume(self, timed: TimedBy) -> None:
        """Follows the stored timetable after a restart."""
        peer = self._peer
        self.follow(timed.timetable, timetable.open_timetable(timed.timetable, keys=peer.keys, opened=peer.opened))

    def follow(self, envelope: bytes, ends: Deadlines) -> None:
        """Sets the deadlines to those of the timetable."""
        peer = self._peer
        peer.timetable, peer.deadlines = envelope, ends
        peer.clear_alarm(ALARM)
        if peer.rule is not None:
            peer.rule.follow_timetable()


def shown_roster(peer: Participant, message: GetRoster) -> Message:
    """Returns a peer's reply to a member that asks for its roster and its timetable."""
    if message.round_id != peer.opened.round_id:
        return Refusal("another_round")
    if peer.part is None or message.cluster != peer.cluster:
        return Refusal("no_roster", retry=True)
    return RosterReply(peer.part.roster.envelope, timetable=peer.timetable)
