"""Phases that end before their deadlines: a peer takes the learner's early roster, then its timetable.

    message of the learner    the peer takes it                                      otherwise
    RosterReply               when two other members have told it whom they know     it fetches its roster at the
                              and it has the record of every member                  join deadline
    Begin (timetable)         with or after its roster, before it calls              it follows the manifest

A *timetable* is a signed set of earlier deadlines. Against a malicious learner there is none: calls begin with the
roster, and nothing waits for a deadline.

A timetable can get lost. Therefore a peer that took its roster early asks random members for it with exponential
backoff, whether or not it has been asked for its label. It never takes a timetable from a label request: the request's
sender would otherwise learn when other members were asked.
"""

from typing import Protocol

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Reason
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import (
    TOPIC,
    AnyMessage,
    Digest,
    Done,
    GetRoster,
    Message,
    Offer,
    Push,
    Refusal,
    RosterReply,
)
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase, Newcomer
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.protocol.peer.timeouts import LEAST_TIMED_SECONDS, exchange_is_shorter
from p2p_labeldp.protocol.roster import open_roster
from p2p_labeldp.protocol.stored_events import TimedBy
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import has_port
from p2p_labeldp.runtime.retries import Try

TOLD_BY = 2  # other members that must have told a peer whom they know, before it takes a roster early
LEAST_SECONDS = 0.5  # a peer refuses a timetable if less of its exchange phase remains
ASK_SECONDS = 1.0  # until the first request for the timetable, or a gossip period if that is longer
LATE_ASK_SECONDS = 16.0  # with a grace period, in which the learner repeats it without end, and a peer may be late
MAX_ASK_TIMES = 16  # each further interval is twice as long, up to this multiple of the first
ALARM = "timetable"
RECORD_ALARM = "own record"


class RosterHolder(Newcomer, Protocol):
    """A peer that may have accepted its roster by now."""

    @property
    def rule(self) -> PoolRule | None: ...


class EarlyPhases:
    """Accepts a roster that the learner sends before the join deadline, and then a timetable with earlier deadlines.

    It is the only part that changes the peer's schedule, after which it lets the rule set its alarms again.

    Members answer only calls that name their own roster, so the learner gains nothing by equivocating on a roster or
    timetable, and a peer merely refuses a second one.
    """

    def __init__(self, *, peer: RosterHolder, gossip: PeerGossip, joining: JoinPhase) -> None:
        self._peer = peer
        self._context = peer.context
        self._phase = peer.phase
        self._schedule = peer.schedule
        self._manifest = peer.context.opened.manifest
        self._gossip = gossip
        self._joining = joining
        self._pause = 0.0  # until the next request for the timetable
        self._roster_at = 0.0

    def send_record(self, now: float) -> None:
        """Sends this peer's record to the learner. Joining can end early only when the learner has all records.

        A request that times out is not retried: the learner is busy, or it fetches the record by itself.
        """
        must_send = True

        def on_reply(_reply: AnyMessage | None, reason: str, _now: float) -> None:
            nonlocal must_send
            must_send = reason == "unreachable"

        def make_attempt() -> Try | None:
            nonlocal must_send
            own_entry = self._context.record_of(self._context.keys.peer_id)
            if not must_send or own_entry is None or self._phase.state is not PeerState.JOINING:
                return None
            must_send = False
            push = Push(self._context.opened.round_id, TOPIC, (own_entry.envelope,))
            return self._context.learner, push, on_reply

        retries = self._schedule.make_learner_retries(self._peer, RECORD_ALARM, now, self._schedule.deadlines.join)
        retries.add(make_attempt, now)

    def reply_to_digest(self, digest: Digest, sender: bytes, now: float) -> Message:
        """Replies to any digest. One of the learner can show the gossip whether this peer has all records.

        Only a round with a quorum allows that, because there the learner could end gossip with the roster anyway.
        """
        reply = self._gossip.reply_to_digest(digest, sender, now)
        if not self._manifest.quorum or self._phase.state is not PeerState.JOINING:
            return reply
        is_survey = sender == self._context.learner.peer_id and digest.root and digest.cluster == self._context.cluster
        return self._gossip.reply_to_survey(reply, now) if is_survey and isinstance(reply, Offer) else reply

    def take_roster(self, message: RosterReply | Refusal, now: float) -> Message:
        """Handles an early roster from the learner, or its notice that this peer is alone in its cluster."""
        if not self._manifest.quorum:
            return Refusal("not_for_a_peer")
        if self._peer.rule is not None:
            return self._take_repeated_roster(message, self._peer.rule.roster.envelope, now)
        if self._phase.state is PeerState.JOINING:
            refusal = self._refusal_if_too_early(message, now)
            if refusal is not None:
                return refusal
            self._joining.end_early(now)
        if not self._joining.waits_for_records:
            self._joining.take_roster(message, "", now)
            self._peer.hasten_alarm(Alarm.GOSSIP, now)  # if a record is missing, any member should have it
        elif isinstance(message, RosterReply) and self._manifest.grace_period:  # those members may be away for long
            self._gossip.take_records(message.records, now)
            self._joining.on_news(now)
        if self._phase.state is PeerState.COMMITTING:
            return Refusal("not_yet", retry=True)
        if isinstance(message, RosterReply) and message.timetable and not self._peer.over:
            self.take_timetable(message.timetable, now)
        return Refusal("refused") if self._peer.over else Done()

    def _take_repeated_roster(self, message: RosterReply | Refusal, accepted_envelope: bytes, now: float) -> Message:
        """Handles that message for a peer that has accepted a roster already, perhaps after an earlier attempt."""
        if not isinstance(message, RosterReply):
            return Done()
        if message.roster != accepted_envelope:
            return Refusal("second_roster")
        if message.timetable:
            self.take_timetable(message.timetable, now)
        return Done()

    def _refusal_if_too_early(self, message: RosterReply | Refusal, now: float) -> Refusal | None:
        """Returns why this peer does not take a roster yet, or None if it does."""
        context = self._context
        if isinstance(message, Refusal):  # a peer that knows others fetches its roster at the join deadline
            return Refusal("not_alone") if len(self._peer.directory.mates) > 1 else None
        try:
            roster = open_roster(message.roster, keys=context.keys, opened=context.opened, cluster=context.cluster)
        except ProtocolError:
            return None  # the join phase refuses it
        if context.opened.clustering.count == 1 and len(roster.members) < self._manifest.quorum:
            # This peer's clock may have stood still, so it waits for its own join deadline.
            if self._manifest.grace_period:
                return Refusal("not_yet", retry=True)
            about = "roster: signed early, and has fewer members than the quorum"
            self._peer.refuse(Reason.ROSTER_MISMATCH, about, now)
            return Refusal("refused")
        needed_witnesses = min(TOLD_BY, self._count_witnesses(message, len(roster.members), now))
        missing_witnesses = needed_witnesses - len(self._gossip.told_by)
        if missing_witnesses > 0:
            self._gossip.ask_members(missing_witnesses, message.records, now)
            return Refusal("not_yet", retry=True)
        return None

    def _count_witnesses(self, message: RosterReply, size: int, now: float) -> int:
        """Returns on how many other members this peer can count to tell it whom they know.

        Outbound-only members do not gossip. The rest can be very few, so the peer must not depend on all of them.
        """
        if not self._manifest.mail:
            return size - 1
        self._gossip.take_records(message.records, now)
        without_port = sum(not has_port(entry.content.host) for entry in self._peer.directory.mates)
        if not without_port:
            return size - 1
        return (size - 1 - without_port) // 2

    @property
    def _awaits_timetable(self) -> bool:
        return not self._schedule.timetable and self._peer.rule is not None and self._peer.rule.takes_timetable

    def took_roster(self, now: float) -> None:
        """Called when the roster is accepted. If the round can end early, schedules a request for the timetable."""
        if self._manifest.quorum and self._awaits_timetable and now < self._manifest.deadlines.join:
            first_pause = LATE_ASK_SECONDS if self._schedule.has_grace_period else ASK_SECONDS
            self._pause = max(first_pause, self._schedule.period)
            self._roster_at = now
            self._peer.set_alarm(ALARM, now + self._pause)

    def on_ask(self, now: float) -> None:
        """Asks a random member for the timetable, until this peer calls a member."""
        if not self._awaits_timetable:
            return
        timeout = max(ASK_SECONDS, self._schedule.period)
        self._pause = min(2 * self._pause, MAX_ASK_TIMES * timeout)
        idle_pause = waiting.idle_backoff(now - self._roster_at, kinds=1 if self._schedule.has_grace_period else 0)
        self._peer.set_alarm(ALARM, now + max(self._pause, idle_pause))
        entry = self._peer.directory.mates.any_but(self._context.keys.peer_id, self._peer.rng)
        if entry is not None:
            request = GetRoster(self._context.opened.round_id, self._context.cluster)
            self._peer.send(address_of(entry), request, self._on_member_reply, now, now + timeout)

    def _on_member_reply(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if isinstance(reply, RosterReply) and reply.timetable:
            self.take_timetable(reply.timetable, now)

    def take_timetable(self, envelope: bytes, now: float) -> Message:
        """Verifies and adopts the learner's timetable, a set of earlier deadlines.

        Refuses it if this peer has already called a member, or if the exchange phase is too short (see ``timeouts``).
        Unless the peer may be late, enough of that phase must also remain.
        """
        if self._schedule.timetable and self._peer.rule is not None:
            return Done() if envelope == self._schedule.timetable else Refusal("second_timetable")
        if self._phase.state in (PeerState.JOINING, PeerState.COMMITTING):
            return Refusal("not_ready", retry=True)
        if self._peer.rule is None or not self._peer.rule.takes_timetable:
            return Refusal("too_late")
        try:
            ends = timetable.open_timetable(envelope, keys=self._context.keys, opened=self._context.opened)
        except ProtocolError as exc:
            self._peer.reject(cause(exc), now)
            return self._peer.refusal_with("malformed", f"Begin.timetable: {cause(exc)}")
        if now > ends.exchange - LEAST_SECONDS and not self._peer.rule.may_be_late:
            return Refusal("too_late")
        if exchange_is_shorter(ends, LEAST_TIMED_SECONDS):
            return Refusal("too_short")
        self._peer.persist(TimedBy(peer=self._peer.name, at=now, timetable=envelope))
        self.follow(envelope, ends)
        self._peer.rule.begin(now)
        return Done()

    def resume(self, timed: TimedBy) -> None:
        """Follows the stored timetable after a restart."""
        ends = timetable.open_timetable(timed.timetable, keys=self._context.keys, opened=self._context.opened)
        self.follow(timed.timetable, ends)

    def follow(self, envelope: bytes, ends: Deadlines) -> None:
        """Sets the deadlines to those of the timetable."""
        self._schedule.follow(envelope, ends)
        self._peer.clear_alarm(ALARM)


def reply_to_get_roster(peer: RosterHolder, message: GetRoster) -> Message:
    """Returns a peer's reply to a member that asks for its roster and its timetable."""
    if message.round_id != peer.context.opened.round_id:
        return Refusal("another_round")
    if peer.rule is None or message.cluster != peer.context.cluster:
        return Refusal("no_roster", retry=True)
    return RosterReply(peer.rule.roster.envelope, timetable=peer.schedule.timetable)
