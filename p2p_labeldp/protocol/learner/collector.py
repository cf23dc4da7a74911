"""The learner's state machine for one round. It passes each message, alarm and stored event to the part that it is for.

1. ``discovery.joining`` finds out who takes part.
2. ``rosters.roster_signer`` then signs a roster for each cluster.
3. The members call each other, which the learner does not see. ``agreement.pools`` helps each cluster to agree on a
   pool.
4. ``report_intake`` accepts one report from each member of a pool.

When the round is over, ``reports`` has the examples for the training, and the learner drops the key that opens reports.

The class is sans-I/O: messages and the time come in, and effects go out (``runtime.machine``). ``state`` lists which
messages it answers in which state. After a restart, it restores the peer records, rosters, pools, certificates, reports
and receipts from its log, and in a round with a grace period also the peers that have left and the clusters that it has
given up. It does not store whom the members have reached, because their next polls say that again, except in a
round with relaying (``mail_pool``).
"""

import random
from collections.abc import Iterable, Iterator

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import SHORT_ID, Counted, Event, Name, Opened, Pooled, Settled, exported
from p2p_labeldp.protocol.learner.agreement.cluster_pool import ClusterPool
from p2p_labeldp.protocol.learner.agreement.outlook import Outlook
from p2p_labeldp.protocol.learner.agreement.pools import Pools
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.discovery.joining import LearnerJoining
from p2p_labeldp.protocol.learner.discovery.postponement import RosterDelay
from p2p_labeldp.protocol.learner.leavers import Leavers
from p2p_labeldp.protocol.learner.report_intake import ReportIntake
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.rosters.early_start import EarlyStartControl
from p2p_labeldp.protocol.learner.rosters.introductions import Introductions
from p2p_labeldp.protocol.learner.rosters.merging import Grouping
from p2p_labeldp.protocol.learner.rosters.roster_replies import RosterReplies
from p2p_labeldp.protocol.learner.rosters.roster_signer import RosterSigner
from p2p_labeldp.protocol.learner.state import TRANSITIONS, CollectorState, PhaseProgress
from p2p_labeldp.protocol.learner.stragglers import Stragglers
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    CallBack,
    Digest,
    Done,
    GetManifest,
    GetPool,
    GetRoster,
    Message,
    Push,
    Receipt,
    Refusal,
    Report,
    RosterReply,
)
from p2p_labeldp.protocol.report import AcceptedReport
from p2p_labeldp.protocol.stored_events import (
    Abstained,
    AcceptedFrom,
    Certified,
    Closed,
    Departed,
    GaveUp,
    Heard,
    Introduced,
    Posted,
    Recorded,
    Rostered,
    TimedBy,
    Visited,
    Waited,
)
from p2p_labeldp.protocol.timetable import open_timetable
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.transitions import PhaseTracker


class Collector(StateMachine):
    """The learner in one round.

    Args:
        round_keys: Keys of this round, which open reports.
        rng: Chooses the peers to ask for records.
        log: Stored events of this round before a restart, the oldest first.
    """

    def __init__(
        self, context: LearnerRoundContext, *, round_keys: KeyRing, rng: random.Random, log: Iterable[Event] = ()
    ) -> None:
        super().__init__()
        opened, keys = context.opened, context.keys
        self._phase: PhaseTracker[CollectorState, str] = PhaseTracker(CollectorState.GATHERING, TRANSITIONS)
        self.name: Name = "learner"
        self.envelope = context.envelope
        self.opened = opened
        self._keys = keys
        self._round_keys: KeyRing | None = round_keys  # dropped at the end of the round
        self._log = list(log)

        # Settings
        self._fan_out = context.fan_out
        self._deadlines = opened.manifest.deadlines
        self._period = opened.manifest.gossip_period
        self._grace_period = opened.manifest.grace_period

        # Parts
        self._introductions = Introductions(self)
        self._joining = LearnerJoining(
            self,
            context,
            rng=rng,
            is_gathering=lambda: self.state is CollectorState.GATHERING,
            on_newcomer=self._introductions.note,
            on_deadline=self._on_join_deadline,
        )
        self._signer = RosterSigner(
            self,
            context,
            self._joining,
            self._introductions,
            on_timetable=self._on_timetable,
            on_refusal=self._on_refusal,
            screen_roster_request=self._screen_roster_request,
        )
        self._delivery = self._signer.early.delivery
        self._leavers = Leavers(machine=self, gone=self._joining.records.gone, on_change=self._note_leaver)
        self._pools = Pools(machine=self, manifest=opened.manifest, keys=keys)
        self._stragglers = Stragglers(self, opened.manifest)
        self._intake = ReportIntake(self, opened=opened, keys=keys, signer=self._signer, pools=self._pools)
        self.early_start = EarlyStartControl(
            opened=opened,
            records=self._joining.records,
            attendance=self._joining.attendance,
            is_joining=self._joining.admits_newcomers,
            end_joining=self._joining.end_early,
        )
        self.survey = self._joining.survey

        # State of the parts, which only they change
        self.rosters = self._signer.rosters
        self.addresses = self._signer.addresses
        self.reports = self._intake.reports
        self._cluster_of = self._signer.cluster_of
        self._gone = self._joining.records.gone

        # Its own state
        self.counted: dict[int, Counted] = {}  # noisy counts by cluster, if the mechanism has any
        self.whole = False  # whether the round ran to its end
        self.listened = 0.0  # seconds before ``start`` in which its host was there, but no peer came; the host sets it

        self.on_alarm("end", self.close)

    @property
    def state(self) -> CollectorState:
        """The phase that the round is in."""
        return self._phase.state

    @property
    def over(self) -> bool:
        """Whether the round is over."""
        return self.state is CollectorState.ENDED

    @property
    def records(self) -> int:
        return len(self._joining.records)

    @property
    def left_out(self) -> int:
        """Number of outbound-only peers that have joined, but are in no roster."""
        return 0 if self.state is CollectorState.GATHERING else len(self._joining.records.left_out)

    @property
    def grouping(self) -> Grouping:
        """Which clusters it has merged, or why it has not."""
        return self._signer.grouping

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member."""
        return self._signer.name_of(peer_id)

    # -- called by the host ----------------------------------------------------------------------------------------

    def start(self, now: float) -> None:
        """Opens the round, or resumes it after a restart."""
        if self._log:
            self._replay_log()
        else:
            self.observe(self._make_opened_event(now))
        if self.over:
            return

        if self.state is CollectorState.GATHERING:
            self._joining.start(now, restarted=bool(self._log), listened=self.listened)
        else:
            timetable = next((event.timetable for event in self._log if isinstance(event, TimedBy)), b"")
            self._pools.start(now, listened=self.listened)
            self._signer.resume(now, timetable=timetable)
            self._stragglers.resume(now)
        self._log = []
        self.set_alarm("end", self.opened.manifest.limit)

    def _replay_log(self) -> None:
        for event in self._log:
            self._recall(event)
        last_event = self._log[-1]
        if isinstance(last_event, Rostered):  # it may have crashed before it published the rosters
            self._signer.publish(last_event.at)

    def _make_opened_event(self, at: float) -> Opened:
        deadlines = self._deadlines
        return Opened(
            peer=self.name,
            at=at,
            id=self._keys.peer_id.hex()[:SHORT_ID],
            deadlines=(deadlines.join, deadlines.exchange, deadlines.closing, deadlines.report),
            gossip_period=self._period,
        )

    def retell(self, log: Iterable[Event]) -> Iterator[Event]:
        """Yields the public events from before the last restart, as far as ``log`` has them. A program that saves the
        round needs them, because it is only sent later events. Call this method after ``start``."""
        events = list(log)
        if events:
            yield self._make_opened_event(0.0)
        for event in events:
            match event:
                case Rostered():
                    for signed in event.rosters:
                        yield from self.rosters[signed.cluster].events(by=self.name, at=event.at, name_of=self.name_of)
                case AcceptedFrom() | Pooled() | Settled():
                    public_event = exported(event)
                    if public_event is not None:
                        yield public_event

    def _recall(self, event: Event) -> None:
        """Applies a stored event after a restart."""
        match event:
            case Heard():
                self._joining.recall(event)
                self._signer.recall(event)
            case Recorded() | Visited():
                self._joining.recall(event)
            case Introduced():
                self._introductions.recall(event)
            case Departed():
                self._leavers.recall(event)
            case Rostered():
                self._enter_rosters(event)
            case TimedBy():
                self._follow_timetable(open_timetable(event.timetable, keys=self._keys, opened=self.opened))
            case Pooled() | Certified() | GaveUp() | Posted() | Waited() | Abstained():
                self._pools.recall(event)
            case AcceptedFrom():
                self._intake.recall(event)
            case Closed():
                self._mark_closed(event.at)
                self.whole |= event.whole

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Replies to a message of an authenticated sender."""
        self.wake(now)  # a message may come in before the alarm that is due
        self.refusal_detail = ""
        if isinstance(message, GetManifest | GetRoster | Refusal):
            agreement = self._find_agreement(sender)
            if agreement is not None:
                agreement.note_return(sender, now)

        reply = self._dispatch(message, sender, now)
        if isinstance(reply, Refusal) and not reply.retry:
            self.reject_request(f"{type(message).__name__} of {sender.hex()[:16]}", reply, now)
        return reply

    def _dispatch(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Passes a message to the part that it is for, and returns the reply."""
        match message:
            case GetManifest():
                self._signer.note_address(Address(sender, message.host, message.port))
                return self._joining.reply_with_manifest(message, sender, now, is_rostered=sender in self._cluster_of)
            case CallBack():
                return self._joining.discovery.call_back(Address(sender, message.host, message.port), now)
            case Digest() if self._fan_out:
                return self._joining.introduce(message, sender)
            case Push():
                self._leavers.note(sender, now, is_gone=False)
                if self._grace_period and self.state is not CollectorState.GATHERING:
                    return self._signer.take_late_record(message, sender, now)
                return self._joining.take_record(message, sender, now)
            case GetRoster():
                self._leavers.note(sender, now, is_gone=False)  # a peer that has its outcome asks no more
                reply = self._signer.reply_with_roster(message, sender, now)
                if isinstance(reply, RosterReply):
                    self._pools.uninformed.discard(sender)
                return reply
            case GetPool():
                return self._pools.reply(message, sender, now, roster=self._signer.roster_of(sender))
            case Report():
                return self._take_report(message, sender, now)
            case Refusal(reason="left") if self._grace_period:
                self._on_refusal(sender, now)
                return Done()
            case _:
                return Refusal("not_for_a_learner")

    def close(self, now: float) -> None:
        """Ends the round, keeping the accepted reports. Drops the round's key, so no more can be decrypted."""
        if self.state is CollectorState.ENDED:
            return
        self.survey.close(now)
        self._mark_closed(now)
        for event in self.summarize_clusters(now):
            self.persist(event)
        self.persist(Closed(peer=self.name, at=now, manifest=self.envelope, whole=self.whole))
        if self._grace_period and now < self.opened.manifest.limit:
            self._dismiss_waiting_peers(now)

    def _dismiss_waiting_peers(self, now: float) -> None:
        """Tells the peers that are still waiting that the round is over. Otherwise they would wait until its limit."""
        for peer in self._list_waiting_peers():
            if has_port(peer.host):
                self.send(peer, Refusal("too_late"), lambda *_: None, now, now + GRACE_SECONDS)

    @property
    def unfinished(self) -> list[Address]:
        """The peers of the round that have neither reported nor said that they abstain or leave."""
        return [peer for peer in self._list_waiting_peers() if peer.peer_id not in self._gone]

    def _list_waiting_peers(self) -> list[Address]:
        if not self.rosters:
            return self._signer.recorded_addresses()
        return [self.addresses[member] for member in self._pools.unfinished_members]

    def _mark_closed(self, at: float) -> None:
        retired = (member for roster in self.rosters.values() if roster.is_retired for member in roster.members)
        is_finished = self.complete and all(member in self.reports for member in retired)
        self.whole = is_finished or at >= self._deadlines.report + self._grace_period
        self._phase.go("end")
        self._round_keys = None
        self._joining.end()
        self._signer.early.end()

    # -- rosters and pools -----------------------------------------------------------------------------------------

    def _on_join_deadline(self, now: float) -> None:
        rostered = self._signer.sign(now)
        self._enter_rosters(rostered)
        self._signer.publish(now)
        self._signer.deliver(now)
        self._pools.start(now)
        self._stragglers.start(now)

    def _find_agreement(self, member: bytes) -> ClusterPool | None:
        return self._pools.find_agreement(self._signer.roster_of(member))

    def _on_refusal(self, member: bytes, now: float) -> None:
        if self._grace_period and self._signer.knows(member) and not self.over:
            self._leavers.note(member, now, is_gone=True)

    def _note_leaver(self, member: bytes, is_gone: bool) -> None:
        """Stops waiting for a member that has left, or waits for it again."""
        agreement = self._find_agreement(member)
        if agreement is not None:
            agreement.note_leaver(member, is_gone=is_gone)
        if is_gone:
            self._joining.attendance.forget(member)
            self._pools.uninformed.discard(member)

    def _screen_roster_request(self, member: bytes) -> Refusal | None:
        """Returns the reply to a member that would spend its label in vain if it accepted its roster now."""
        manifest = self.opened.manifest
        roster = self._signer.roster_of(member)
        if self.over:
            return Refusal("too_late")
        if manifest.mail and roster is None:  # such as a peer from a full cluster
            return Refusal("too_late")
        if not self._grace_period or roster is None:
            return None
        if len(roster.members) < manifest.minimum_size:  # its members spend nothing, and learn why from the roster
            return None

        agreement = self._pools.find_agreement(roster)
        return None if agreement is None else agreement.screen_latecomer()  # a masked sum spends labels only later

    def find_progress(self, now: float) -> PhaseProgress | None:
        """Returns how far the long work of this phase is, for the operator; None if there is none."""
        if self.state is CollectorState.GATHERING and self.survey.began is not None:
            return PhaseProgress("gossip", *self.survey.finished_clusters)
        return self._pools.find_progress(now)

    def find_blocking_members(self, now: float) -> dict[int, list[bytes]]:
        """Returns the members for which each cluster waits, if that cluster has made no progress for a while."""
        if self._delivery.is_progressing(now):  # the last clusters of a large round have not even begun
            return {}
        return self._pools.find_blocking_members(now, without_roster=self._delivery.without_roster)

    def foresee(self, cluster: int, now: float) -> Outlook:
        """Returns what a cluster of ``find_blocking_members`` will do if those members stay away."""
        return self._pools.foresee(cluster, now, without_roster=self._delivery.without_roster)

    def find_roster_delay(self, now: float) -> RosterDelay | None:
        """Returns why the rosters wait for outbound-only peers that have joined, or None if they do not."""
        return self._joining.find_delay(now)

    def foresee_end_of_joining(self) -> float | None:
        """Returns when the learner will go on without the expected peers that have not joined, if it knows that."""
        return self._joining.discovery.foresee_early_end() if self._joining.admits_newcomers() else None

    @property
    def open_clusters(self) -> set[int]:
        """The clusters from which reports may still come."""
        return set(self._pools.open_clusters)

    def summarize_clusters(self, now: float) -> Iterator[Settled]:
        """Yields what the learner would say about each cluster if the round ended now."""
        return self._pools.summarize_clusters(now)

    def summarize_replies(self) -> RosterReplies:
        """Returns what the members without a report have answered to their rosters."""
        unreported = self._cluster_of.keys() - self.reports.keys()
        accepted = {member.peer_id for member in self._delivery.accepted}
        # Without a grace period, nobody sends a notice that it leaves.
        withdrawn = self._gone if self._grace_period else self._delivery.refused
        return RosterReplies(
            accepted=frozenset(map(self.name_of, unreported & accepted)),
            withdrawn=frozenset(map(self.name_of, unreported & withdrawn)),
            turned_away=frozenset(map(self.name_of, unreported & self._signer.turned_away)),
        )

    def _on_timetable(self, envelope: bytes, timetable: Deadlines, now: float) -> None:
        """Stores the timetable, a set of earlier deadlines. Peers without it follow those of the manifest."""
        self.persist(TimedBy(peer=self.name, at=now, timetable=envelope))
        self._follow_timetable(timetable)

    def _follow_timetable(self, timetable: Deadlines) -> None:
        self._stragglers.follow(timetable)
        self._pools.follow(timetable)

    def _enter_rosters(self, rostered: Rostered) -> None:
        self._signer.enter(rostered)
        self._phase.go("rosters signed")
        for roster in self.rosters.values():
            self._set_up_cluster(roster, rostered.at)
        for member in self._gone:
            self._note_leaver(member, is_gone=True)

    def _set_up_cluster(self, roster: ClusterRoster, signed_at: float) -> None:
        """Prepares what follows the roster of one cluster. A retired roster only keeps its stored reports."""
        if not roster.is_retired:
            self._pools.add(roster, signed_at)

    # -- reports ---------------------------------------------------------------------------------------------------

    def _screen_report(self, message: Report, sender: bytes, now: float) -> Message | None:
        """Returns the reply to a report that is not to be decrypted, and otherwise None."""
        return self._intake.screen_repeat(message, sender) or self._intake.screen_membership(message, sender, now)

    def _take_report(self, message: Report, sender: bytes, now: float) -> Message:
        reply = self._screen_report(message, sender, now)
        if reply is not None:
            return reply

        assert self._round_keys is not None  # dropped only at the end of the round
        return self._intake.open_and_accept(message, sender, now, round_keys=self._round_keys)

    def _accept(self, message: Report, content: AcceptedReport, *, sender: bytes, cluster: int, now: float) -> Receipt:
        """Stores a report that a subclass has checked in its own way."""
        return self._intake.accept(message, content, sender=sender, cluster=cluster, now=now)

    def receipt_of(self, reporter: bytes) -> bytes:
        """Returns the receipt for an accepted report."""
        return self._intake.receipt_of(reporter)

    @property
    def has_repeated_a_receipt(self) -> bool:
        """Whether a peer has sent its report again, so that others may have missed their receipts too."""
        return self._intake.has_repeated_a_receipt

    @property
    def complete(self) -> bool:
        """Whether no further report is expected. The round goes on, so that peers can ask for lost receipts again."""
        are_informed = bool(self.rosters) and self._pools.uninformed <= self._delivery.informed
        return (are_informed or self._stragglers.are_given_up) and self._pools.done
