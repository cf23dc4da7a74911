"""The learner's state machine for one round, and the second half of its work: it accepts the reports.

``roster_signer`` has the first half, which ends when each cluster has a signed roster. The members then call each
other, which the learner does not see. It helps each cluster to agree on a pool (``cluster_pool``), and from then on it
accepts reports. The model should get exactly one example from each peer that may report, although messages can be
repeated and peers can be malicious. So when the report of a peer arrives, ``_take_report`` goes through these steps:

1. If the learner already has this very report, the peer has missed the reply, and gets the same receipt again. A
   different second report is refused.
2. The peer must be in the roster that its report names, and in the pool on which its cluster has agreed. If there is
   no agreement yet, the peer is told to try again.
3. The learner decrypts the report, and checks its features and its label (``protocol.report``).
4. It stores the example, and only then replies with a signed receipt. So a crash cannot lose a confirmed report.

A member that abstains sends an empty report, so that the learner need not wait for it. When the round is over,
``reports`` has the examples for the training, and the learner drops the key that opens reports.

The class has no I/O: messages and the time come in, and effects go out (``runtime.machine``). ``state`` lists which
messages it answers in which state. After a restart, it restores the rosters, pools, certificates, reports and receipts
from its log, and in a patient round also the peer records, the leavers and the clusters that it has given up. It does
not store whom the members have reached, because their next polls say that again, except in a round with mail
(``mail_pool``).
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Iterator
from typing import Any

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import SHORT_ID, Adversary, Counted, Event, Name, Opened, Pooled, Settled
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.learner.cluster_pool import ClusterPool
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.leavers import Leavers
from p2p_labeldp.protocol.learner.mail_pool import MailPool
from p2p_labeldp.protocol.learner.merging import Grouping
from p2p_labeldp.protocol.learner.pools import Pools
from p2p_labeldp.protocol.learner.roster_signer import RosterSigner
from p2p_labeldp.protocol.learner.state import TRANSITIONS, CollectorState
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    CallBack,
    Digest,
    Done,
    GetManifest,
    GetPool,
    GetRoster,
    Message,
    Post,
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
    exported,
)
from p2p_labeldp.protocol.timetable import open_timetable
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.machine import StateMachine, after


class Collector(StateMachine):
    """The learner in one round.

    Args:
        envelope: The signed manifest.
        keys: The learner's keys, which sign rosters and receipts.
        round_keys: Keys of this round, which open reports.
        rng: Chooses the peers to ask for records.
        log: Stored events of this round before a restart, the oldest first.
        adversary: The adversary that the rosters name, where their members allow it (``rule_choice``).
        fan_out: Number of gossip partners in each period, which it tells the peers. With 0 it does not wait for gossip.
        ends_joining: Whether it stops waiting for its quorum once nobody has joined for a long time.
        flawless_network: Whether the clock is simulated, and no message is lost or slow.
    """

    def __init__(
        self,
        *,
        envelope: bytes,
        opened: OpenedManifest,
        keys: KeyRing,
        round_keys: KeyRing,
        rng: random.Random,
        log: Iterable[Event] = (),
        adversary: Adversary | None = None,
        fan_out: int = 0,
        ends_joining: bool = False,
        flawless_network: bool = False,
    ) -> None:
        super().__init__()
        self.state = CollectorState.GATHERING
        self.name: Name = "learner"
        self.envelope, self.opened, self._keys, self._fan_out = envelope, opened, keys, fan_out
        self._deadlines, self._period = opened.manifest.deadlines, opened.manifest.gossip_period
        self._signer = RosterSigner(
            self,
            envelope=envelope,
            opened=opened,
            keys=keys,
            rng=rng,
            adversary=adversary,
            fan_out=fan_out,
            ends_joining=ends_joining,
            flawless_network=flawless_network,
            is_gathering=lambda: self.state is CollectorState.GATHERING,
            on_deadline=self._on_join_deadline,
            on_timetable=self._on_timetable,
            on_refusal=self._on_refusal,
            without_roster=self._without_roster,
        )
        self.rosters, self.addresses = self._signer.rosters, self._signer.addresses  # only the signer changes these
        self._cluster_of, self._gone = self._signer.cluster_of, self._signer.records.gone
        self.early_start = self._signer.early_start
        self._patience = opened.manifest.patience
        self._leavers = Leavers(machine=self, gone=self._gone, on_change=self._note_leaver)
        self._only_pools = False  # whether it has stopped waiting for members of clusters that form no pool
        self.whole = False  # whether the round ran to its end
        self.reports: dict[bytes, AcceptedReport] = {}
        self.counted: dict[int, Counted] = {}  # noisy counts by cluster, if the mechanism has any
        self.accepts_from = self._deadlines.closing  # seconds since the round opened; a timetable makes it earlier
        self._round_keys: KeyRing | None = round_keys
        self._pools = Pools(machine=self, manifest=opened.manifest, keys=keys)
        self._unpooled: set[bytes] = set()  # members of rosters without an adversary that have not reported
        self._receipts: dict[bytes, tuple[bytes, Receipt]] = {}
        self._handlers |= {"closing": self._on_closing_deadline, "end": self.close, "stragglers": self._on_stragglers}
        self._log = list(log)

    @classmethod
    def restore(cls, facts: Iterable[Event], **brought: Any) -> Collector:
        """Creates a learner from its log, the oldest event first, and the other arguments of the constructor."""
        return cls(log=facts, **brought)

    @property
    def over(self) -> bool:
        """Whether the round is over."""
        return self.state is CollectorState.ENDED

    @property
    def records(self) -> int:
        return len(self._signer.records)

    @property
    def puts_off_rosters(self) -> bool:
        """Whether it waits to see if silent peers have gone, or were only cut off (``attendance``)."""
        return self._signer.is_put_off and self.state is CollectorState.GATHERING

    @property
    def left_out(self) -> int:
        """Number of peers without a port that have joined, but are in no roster."""
        return 0 if self.state is CollectorState.GATHERING else len(self._signer.records.left_out)

    @property
    def grouping(self) -> Grouping:
        """Which clusters it has merged, or why it has not."""
        return self._signer.grouping

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member."""
        return self._signer.name_of(peer_id)

    def _transition(self, event: str) -> None:
        self.state = after(event, state=self.state, table=TRANSITIONS)

    # -- called by the host ----------------------------------------------------------------------------------------

    def start(self, now: float) -> None:
        """Opens the round, or resumes it after a restart."""
        if not self._log:
            self.observe(self._opening(now))
        for event in self._log:
            self._recall(event)
        if self._log and isinstance(last := self._log[-1], Rostered):  # it may have crashed before it published them
            self._signer.publish(last.at)
        if self.over:
            return
        if self.state is CollectorState.GATHERING:
            self._signer.start(now, restarted=bool(self._log))
        else:
            self._pools.start(now)
            self._signer.resume(now, has_timetable=any(isinstance(event, TimedBy) for event in self._log))
        self._log = []
        self.set_alarm("closing", self.accepts_from)
        self.set_alarm("end", self.opened.manifest.limit)
        if self._patience:
            self.set_alarm("stragglers", self._deadlines.report + GRACE_SECONDS)
            self._limit_stragglers(now)

    def _limit_stragglers(self, now: float) -> None:
        """Limits the wait for members without a pool, once their last step has begun: that of the timetable, or for a
        cluster that is too small, the delivery of its roster."""
        if self.state is not CollectorState.GATHERING and (
            not self._unpooled or self.accepts_from < self._deadlines.closing
        ):
            self.hasten_alarm("stragglers", now + waiting.GONE_SECONDS)

    def _on_stragglers(self, now: float) -> None:
        self._only_pools = True

    def _opening(self, at: float) -> Opened:
        d = self._deadlines
        ends = (d.join, d.exchange, d.closing, d.report)
        short_id = self._keys.peer_id.hex()[:SHORT_ID]
        return Opened(peer=self.name, at=at, id=short_id, deadlines=ends, gossip_period=self._period)

    def retell(self, log: Iterable[Event]) -> Iterator[Event]:
        """Yields the public events from before the last restart, as far as ``log`` has them. A program that saves the
        round needs them, because it is only sent later events. Call this method after ``start``."""
        known = list(log)
        if known:
            yield self._opening(0.0)
        for event in known:
            match event:
                case Rostered():
                    for signed in event.rosters:
                        yield from self.rosters[signed.cluster].facts(by=self.name, at=event.at, name_of=self.name_of)
                case AcceptedFrom() | Pooled() | Settled():
                    yield from filter(None, [exported(event)])

    def _recall(self, event: Event) -> None:
        match event:
            case Heard() | Recorded() | Introduced() | Visited():
                self._signer.recall(event)
            case Departed():
                self._leavers.recall(event)
            case Rostered():
                self._enter_all(event)
            case TimedBy():
                self._follow(open_timetable(event.timetable, keys=self._keys, opened=self.opened))
            case Pooled() | Certified() | GaveUp():
                self._pools.of[event.cluster].recall(event)
            case Posted() | Waited() if isinstance(agreement := self._pools.of[event.cluster], MailPool):
                agreement.recall(event)
            case AcceptedFrom():
                self._keep_report(event)
                if event.cluster not in self._pools.of:
                    self._transition("closing deadline")
            case Abstained():
                self._pools.of[event.cluster].finish(event.member, event.at)
            case Closed():
                self._mark_closed(event.at)
                self.whole |= event.whole

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Replies to a message of an authenticated sender."""
        self.wake(now)  # a message may come in before the timer that is due
        self.refusal_detail = ""
        if isinstance(message, GetManifest | GetRoster | Refusal) and (agreement := self._agreement_of(sender)):
            agreement.note_return(sender, now)
        match message:
            case GetManifest():
                reply: Message = self._signer.reply_with_manifest(message, sender, now)
            case CallBack():
                reply = self._signer.discovery.call_back(Address(sender, message.host, message.port), now)
            case Digest() if self._fan_out:
                reply = self._signer.discovery.introduce(message, sender)
            case Push():
                self._leavers.note(sender, now, is_gone=False)
                reply = self._signer.take_record(message, sender, now)
            case GetRoster():
                self._leavers.note(sender, now, is_gone=False)  # a peer that has its outcome asks no more
                reply = self._signer.reply_with_roster(message, sender, now)
                if isinstance(reply, RosterReply):
                    self._pools.uninformed.discard(sender)
            case GetPool():
                reply = self._reply_with_pool(message, sender, now)
            case Report():
                reply = self._take_report(message, sender, now)
            case Refusal(reason="left") if self._patience:
                self._on_refusal(sender, now)
                reply = Done()
            case _:
                reply = Refusal("not_for_a_learner")
        if isinstance(reply, Refusal) and not reply.retry:
            self.reject_request(f"{type(message).__name__} of {sender.hex()[:16]}", reply, now)
        return reply

    def close(self, now: float) -> None:
        """Ends the round, keeping the accepted reports. Drops the round's key, so no more can be decrypted."""
        if self.state is not CollectorState.ENDED:
            self._signer.survey.close(now)
            self._mark_closed(now)
            for settled in self.settled(now):
                self.persist(settled)
            self.persist(Closed(peer=self.name, at=now, manifest=self.envelope, whole=self.whole))
            if self._patience and now < self.opened.manifest.limit:
                self._dismiss(now)

    def _dismiss(self, now: float) -> None:
        """Tells the peers that are still waiting that the round is over. Otherwise they would wait until its limit."""
        for peer in self._still_waiting():
            if has_port(peer.host):
                self.send(peer, Refusal("too_late"), lambda *_: None, now, now + GRACE_SECONDS)

    @property
    def unfinished(self) -> list[Address]:
        """The peers of the round that have neither reported nor said that they abstain or leave."""
        return [peer for peer in self._still_waiting() if peer.peer_id not in self._gone]

    def _still_waiting(self) -> list[Address]:
        if not self.rosters:
            return self._signer.recorded_addresses()
        return [self.addresses[member] for one in self._pools.of.values() for member in one.unfinished_members]

    def _mark_closed(self, at: float) -> None:
        self.whole = self.complete or at >= self._deadlines.report + self._patience
        self._transition("end")
        self._round_keys = None
        self._signer.end()

    # -- the pools -------------------------------------------------------------------------------------------------

    def _on_join_deadline(self, now: float) -> None:
        self._enter_all(self._signer.sign(now))
        self._signer.publish(now)
        self._signer.deliver(now)
        self._pools.start(now)
        self._limit_stragglers(now)

    def _agreement_of(self, member: bytes) -> ClusterPool | None:
        return self._pools.of.get(self._cluster_of.get(member, -1))

    def _on_refusal(self, member: bytes, now: float) -> None:
        if self._patience and self._signer.knows(member) and not self.over:
            self._leavers.note(member, now, is_gone=True)

    def _note_leaver(self, member: bytes, is_gone: bool) -> None:
        """Stops waiting for a member that has left, or waits for it again."""
        if (agreement := self._agreement_of(member)) is not None:
            agreement.note_leaver(member, is_gone=is_gone)
        if is_gone:
            self._signer.attendance.forget(member)
            self._unpooled.discard(member)
            self._pools.uninformed.discard(member)
        elif agreement is None and member in self._cluster_of and member not in self.reports:
            self._unpooled.add(member)

    def _without_roster(self, member: bytes) -> Refusal | None:
        if self.over or (self.opened.manifest.mail and member not in self._cluster_of):  # such as from a full cluster
            return Refusal("too_late")
        roster = self.rosters.get(self._cluster_of.get(member, -1))
        if not self._patience or roster is None or len(roster.members) < self.opened.manifest.minimum_size:
            return None  # the members of a cluster that is too small spend nothing, and learn why from its roster
        if (agreement := self._agreement_of(member)) is None:
            if self.opened.manifest.masking is not None:  # a masked sum spends labels only in a later step
                return None
            remaining = len(set(roster.members) - self._gone)
            return Refusal("too_late") if remaining < roster.plan.holding_minimum else None
        return agreement.refusal_of_latecomer()

    def awaited(self, now: float) -> dict[int, list[bytes]]:
        """Returns the members for which each cluster waits, if that cluster has made no progress for a while."""
        return self._pools.awaited(now)

    def settled(self, now: float) -> Iterator[Settled]:
        """Yields what the learner would say about each cluster if the round ended now."""
        return self._pools.settled(now)

    def _on_timetable(self, envelope: bytes, ends: Deadlines, now: float) -> None:
        """Stores the timetable. Reports are accepted once its exchange phase ends, because no peer reports earlier.
        Peers without the timetable follow the manifest's deadlines."""
        self.persist(TimedBy(peer=self.name, at=now, timetable=envelope))
        self._follow(ends)
        self.set_alarm("closing", ends.exchange)
        self._limit_stragglers(now)

    def _follow(self, timetable: Deadlines) -> None:
        self.accepts_from = timetable.exchange
        self._pools.follow(timetable)

    def _enter_all(self, rostered: Rostered) -> None:
        self._signer.enter(rostered)
        self._transition("rosters signed")
        for roster in self.rosters.values():
            self._enter(roster, rostered.at)
        for member in self._gone:
            self._note_leaver(member, is_gone=True)

    def _enter(self, roster: ClusterRoster, signed_at: float) -> None:
        """Prepares what follows the roster of one cluster."""
        if roster.adversary is None:
            self._unpooled.update(roster.members)
        else:
            self._pools.add(roster, signed_at)

    def _reply_with_pool(self, message: GetPool, sender: bytes, now: float) -> Message:
        cluster = self._cluster_of.get(sender)
        if cluster is None:
            return Refusal("not_in_roster")
        if isinstance(message, Post) and not self.opened.manifest.mail:
            return Refusal("not_for_a_learner")
        if cluster not in self._pools.of or message.roster != self.rosters[cluster].digest:
            return Refusal("roster_mismatch")
        if self.over:
            return Refusal("too_late")
        return self._pools.of[cluster].reply(message, sender, now, pause=self._pools.pause)

    # -- reports ---------------------------------------------------------------------------------------------------

    def _on_closing_deadline(self, now: float) -> None:
        self._transition("closing deadline")

    def _take_report(self, message: Report, sender: bytes, now: float) -> Message:
        if message.round_id != self.opened.round_id:
            return Refusal("another_round")
        if sender in self._receipts:
            digest, receipt = self._receipts[sender]
            return receipt if digest == report.digest(message) else Refusal("second_report")
        if self.over:
            return Refusal("too_late")
        cluster = self._cluster_of.get(sender)
        agreement = None if cluster is None else self._pools.of.get(cluster)
        if not (self.state is CollectorState.ACCEPTING if agreement is None else agreement.agreed):
            return Refusal("not_yet", retry=True)
        if cluster is None:
            return Refusal("not_in_roster")
        if message.roster != self.rosters[cluster].digest:
            return Refusal("roster_mismatch")
        if agreement is not None and not (message.sealed and agreement.has(sender)):
            self._without_report(sender, cluster, now)
            return Refusal("not_in_pool") if message.sealed else Done()
        assert self._round_keys is not None  # dropped only at the end of the round
        try:
            content = report.open_report(
                message,
                sender,
                keys=self._round_keys,
                dimension=self.opened.clustering.dimension,
                num_classes=len(self.opened.label_space),
            )
        except ProtocolError as exc:
            self._without_report(sender, cluster, now)
            return self.refusal_with("bad_box", cause(exc))
        receipt = self._accept(message, content, sender=sender, cluster=cluster, now=now)
        if self.complete:
            self._signer.early.release(now)
        return receipt

    def _without_report(self, member: bytes, cluster: int, now: float) -> None:
        """Stops waiting for a member that ends without an accepted report."""
        if cluster in self._pools.of and self._pools.of[cluster].finish(member, now):
            self.persist(Abstained(peer=self.name, at=now, cluster=cluster, member=member))

    def _accept(self, message: Report, content: AcceptedReport, *, sender: bytes, cluster: int, now: float) -> Receipt:
        accepted = AcceptedFrom(
            peer=self.name_of(sender),
            at=now,
            cluster=cluster,
            label=content.label,
            reporter=sender,
            ordinal=self._signer.ordinals[sender],
            features=content.features,
            report=report.digest(message),
            receipt=report.sign_receipt(message, sender, keys=self._keys),
        )
        self.persist(accepted)
        self._keep_report(accepted)
        return Receipt(accepted.receipt)

    def _keep_report(self, event: AcceptedFrom) -> None:
        member = event.reporter
        self.reports[member] = AcceptedReport(
            event.peer, event.ordinal, event.cluster, event.features, event.label, member
        )
        self._receipts[member] = (event.report, Receipt(event.receipt))
        self._unpooled.discard(member)
        if event.cluster in self._pools.of:
            self._pools.of[event.cluster].finish(member, event.at)

    def receipt_of(self, reporter: bytes) -> bytes:
        """Returns the receipt for an accepted report."""
        return self._receipts[reporter][1].receipt

    @property
    def complete(self) -> bool:
        """Whether no further report is expected. The round goes on, so that peers can ask for lost receipts again."""
        if self._only_pools and self.state is not CollectorState.GATHERING:
            return self._pools.done
        begun = self.state is CollectorState.ACCEPTING or (
            self.state is CollectorState.ROSTERED
            and bool(self._pools.of)
            and self._pools.uninformed <= self._signer.early.informed
        )
        return begun and not self._unpooled and self._pools.done
