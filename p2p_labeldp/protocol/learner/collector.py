"""State machine of the learner in one round: sends the manifest, signs rosters and accepts reports. It has no I/O.

Until the join deadline it requests peer records by gossip, first from the peers that request the manifest. At the
deadline it signs one roster for each cluster. It then helps each cluster to agree on a pool (``cluster_pool``), accepts
one report of each member of that pool, and replies with a signed receipt. A repeated report gets the same receipt.

    state       until             messages that it answers
    GATHERING   join deadline     GetManifest, CallBack, Push, Digest
    ROSTERED    closing deadline  GetManifest, GetRoster, GetPool, and Report in a cluster that has agreed on its pool
    ACCEPTING   report deadline   the same, and Report in a cluster under the rule of 0.2.0
    ENDED

With a ``quorum`` in the manifest, phases can end before their deadlines (``early_endings``). Joining then ends
when gossip has brought all members the records of their cluster (``gossip_survey``).

After a restart it still has the addresses of peers, the rosters, pools and certificates, the reports and their
receipts. It requests the peer records again, and gets the reaches with the next polls. If the join deadline has passed
meanwhile, it signs the rosters a few gossip periods later.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from typing import Any

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import LabelDPError, ProtocolError, cause
from p2p_labeldp.events import SHORT_ID, Adversary, Event, Name, Opened, Pooled, Settled
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.learner import early_endings, gossip_survey
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.early_endings import EarlyEndings
from p2p_labeldp.protocol.learner.gossip_survey import GossipSurvey
from p2p_labeldp.protocol.learner.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.learner.peer_records import PeerRecords
from p2p_labeldp.protocol.learner.pools import Pools
from p2p_labeldp.protocol.learner.rule_choice import RuleChoice
from p2p_labeldp.protocol.machine import StateMachine, after
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    CallBack,
    Digest,
    Done,
    GetManifest,
    GetPool,
    GetRoster,
    ManifestReply,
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
    Heard,
    Introduced,
    Rostered,
    SignedRoster,
    TimedBy,
    exported,
)
from p2p_labeldp.protocol.timetable import open_timetable

RECOVERY_PERIODS = 3  # gossip periods after a restart in which the learner collects the peer records again


class CollectorState(Enum):
    """State of the learner's round. The module's docstring explains each one."""

    GATHERING = auto()
    ROSTERED = auto()
    ACCEPTING = auto()
    ENDED = auto()


TRANSITIONS: dict[tuple[CollectorState, str], CollectorState] = {
    (CollectorState.GATHERING, "rosters signed"): CollectorState.ROSTERED,
    (CollectorState.GATHERING, "closing deadline"): CollectorState.GATHERING,  # restarted so late that no peer waits
    (CollectorState.ROSTERED, "closing deadline"): CollectorState.ACCEPTING,
    (CollectorState.ACCEPTING, "closing deadline"): CollectorState.ACCEPTING,  # restarted after the first report
    **{(state, "end"): CollectorState.ENDED for state in CollectorState if state is not CollectorState.ENDED},
}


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
    ) -> None:
        super().__init__()
        self.state = CollectorState.GATHERING
        self.opened = opened
        self.name: Name = "learner"
        self.whole = False  # whether the round ran to its end
        self.rosters: dict[int, ClusterRoster] = {}
        self.reports: dict[bytes, AcceptedReport] = {}
        self.envelope = envelope
        self._keys = keys
        self._round_keys: KeyRing | None = round_keys
        self._deadlines = opened.manifest.deadlines
        self._period = opened.manifest.gossip_period
        self._records = PeerRecords()
        self._discovery = PeerDiscovery(
            machine=self,
            census=self._records,
            opened=opened,
            keys=keys,
            rng=rng,
            all_there=self._on_all_there,
            pool=adversary is not None,
        )
        self._fan_out = fan_out
        self._survey = GossipSurvey(
            machine=self, records=self._records, opened=opened, rng=rng, finished=self._on_gossip_finished
        )
        self._rules = RuleChoice(machine=self, adversary=adversary, tolerated_loss=opened.manifest.tolerated_loss)
        self._pools = Pools(machine=self, manifest=opened.manifest, keys=keys)
        self._unpooled: set[bytes] = set()  # members of rosters without an adversary that have not reported
        self._early = EarlyEndings(machine=self, opened=opened, keys=keys, signed=self._on_timetable)
        self.accepts_from = self._deadlines.closing  # seconds since the round opened; a timetable makes it earlier
        self._ordinals: dict[bytes, int] = {}  # index of each rostered peer in a local run
        self._cluster_of: dict[bytes, int] = {}
        self._receipts: dict[bytes, tuple[bytes, Receipt]] = {}
        self._handlers = {
            "pull": self._discovery.on_pull,
            "final pull": self._on_final_pull,
            "join": self._on_join_deadline,
            early_endings.TIMETABLE_ALARM: self._early.on_timetable,
            "closing": self._on_closing_deadline,
            "end": self.close,
        }
        self._log = list(log)

    @classmethod
    def restore(cls, facts: Iterable[Event], **brought: Any) -> Collector:
        """Creates a learner from its log, the oldest event first, and the other arguments of the constructor."""
        return cls(log=facts, **brought)

    def _go(self, event: str) -> None:
        self.state = after(event, state=self.state, table=TRANSITIONS)

    # -- called by the host ----------------------------------------------------------------------------------------

    @property
    def over(self) -> bool:
        """Whether the round is over."""
        return self.state is CollectorState.ENDED

    @property
    def records(self) -> int:
        return len(self._records)

    def start(self, now: float) -> None:
        """Opens the round, or resumes it after a restart."""
        d = self._deadlines
        if not self._log:
            self.observe(self._opening(now))
        for event in self._log:
            self._recall(event)
        if self._log and isinstance(last := self._log[-1], Rostered):  # it may have crashed before it published them
            self._publish_rosters(last.at)
        if self.over:
            return
        if self.state is CollectorState.GATHERING:
            first_pull = now if self._log else now + self._period
            join = max(d.join, now + RECOVERY_PERIODS * self._period) if self._log else d.join
            self.set_alarm("pull", first_pull)
            self.set_alarm("final pull", join - self._period / 2)
            self.set_alarm("join", join)
        else:
            self._pools.start(now)
        self._log = []
        self.set_alarm("closing", self.accepts_from)
        self.set_alarm("end", d.report + GRACE_SECONDS)

    def _opening(self, at: float) -> Opened:
        d = self._deadlines
        ends = (d.join, d.exchange, d.closing, d.report)
        short_id = self._keys.peer_id.hex()[:SHORT_ID]
        return Opened(peer=self.name, at=at, id=short_id, deadlines=ends, gossip_period=self._period)

    def _recall(self, event: Event) -> None:
        match event:
            case Heard():
                self._discovery.recall(event)
            case Introduced():
                self._rules.recall(event)
            case Rostered():
                self._enter_all(event)
                self._go("rosters signed")
                self._discovery.end()
            case TimedBy():
                self._follow(open_timetable(event.timetable, keys=self._keys, opened=self.opened))
            case Pooled() | Certified():
                self._pools.of[event.cluster].recall(event)
            case AcceptedFrom():
                self._keep_report(event)
                if event.cluster not in self._pools.of:
                    self._go("closing deadline")
            case Abstained():
                self._pools.of[event.cluster].finish(event.member)
            case Closed():
                self._closed(event.at)
                self.whole |= event.whole

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Replies to a message of an authenticated sender."""
        self.wake(now)  # a message may come in before the timer that is due
        self.refusal_detail = ""
        match message:
            case GetManifest():
                reply: Message = self._reply_with_manifest(message, sender, now)
            case CallBack():
                reply = self._discovery.call_back(Address(sender, message.host, message.port), now)
            case Digest() if self._fan_out:
                reply = self._discovery.introduce(message, sender)
            case Push():
                reply = self._discovery.take_record(message, now)
            case GetRoster():
                reply = self._reply_with_roster(message, sender)
            case GetPool():
                reply = self._reply_with_pool(message, sender, now)
            case Report():
                reply = self._take_report(message, sender, now)
            case _:
                reply = Refusal("not_for_a_learner")
        if isinstance(reply, Refusal) and not reply.retry:
            self.reject_request(f"{type(message).__name__} of {sender.hex()[:16]}", reply, now)
        return reply

    def close(self, now: float) -> None:
        """Ends the round, keeping the accepted reports. Drops the round's key, so no more can be decrypted."""
        if self.state is not CollectorState.ENDED:
            self._closed(now)
            for settled in self._pools.settled(now):
                self.persist(settled)
            self.persist(Closed(peer=self.name, at=now, manifest=self.envelope, whole=self.whole))

    def _closed(self, at: float) -> None:
        self.whole = self.complete or at >= self._deadlines.report
        self._go("end")
        self._round_keys = None
        self._discovery.end()
        self._early.end()

    # -- signing ---------------------------------------------------------------------------------------------------

    def _reply_with_manifest(self, message: GetManifest, sender: bytes, now: float) -> Message:
        """Admits a peer until the quorum is there. A later one is told a time at which joining is over."""
        if self.state is not CollectorState.GATHERING:
            late = sender not in self._cluster_of
        elif not (late := self._survey.began is not None and not self._records.has(sender)):
            self._rules.note(message, sender, now)
            self._discovery.note(Address(sender, message.host, message.port), now)
        elapsed = max(now, self._deadlines.join) if late else now
        return ManifestReply(self.envelope, elapsed, self._fan_out if message.state else 0)

    def _on_final_pull(self, now: float) -> None:
        self._discovery.on_final_pull(now)
        if self._fan_out:
            self._survey.ask_all(now)

    def _on_join_deadline(self, now: float) -> None:
        self._discovery.end()
        if self._fan_out:
            self._survey.end(now)
        signed = []
        for cluster in sorted(self._records):
            entries = sorted(self._records.members(cluster), key=lambda entry: entry.content.sort_key(entry.signer))
            members = [entry.signer for entry in entries]
            adversary, states = self._rules.of(members)
            try:
                envelope, _ = rosters.make(
                    self.opened, cluster=cluster, members=members, keys=self._keys, adversary=adversary, states=states
                )
            except LabelDPError as exc:  # too small for any privacy, or too large; its peers get no roster
                self.reject(f"cluster {cluster}: {exc}", now)
                continue
            ordinals = tuple(entry.content.ordinal for entry in entries)
            signed.append(SignedRoster(cluster, envelope, ordinals, self._records.proofs(cluster)))
        self.persist(rostered := Rostered(peer=self.name, at=now, rosters=tuple(signed)))
        self._enter_all(rostered)
        self._pools.start(now)
        self._publish_rosters(now)
        self._go("rosters signed")
        if now < self._deadlines.join:
            known = self._records
            clusters = [(self.rosters.get(cluster), known.members(cluster)) for cluster in known]
            self._early.begin(clusters, now, have_records=self._survey.complete if self._fan_out else ())

    def _on_all_there(self, now: float) -> None:
        """Ends the join phase before its deadline, because all expected peers have joined, or lets gossip finish."""
        if self.state is not CollectorState.GATHERING or self._survey.began is not None:
            return
        if self._fan_out:
            self._survey.begin(now)
            latest = now + gossip_survey.MAX_PERIODS * self._period
            self.hasten_alarm("final pull", latest - self._period / 2)
            self.hasten_alarm("join", latest)
        else:
            self.clear_alarm("final pull")
            self.hasten_alarm("join", now)

    def _on_gossip_finished(self, now: float) -> None:
        """Signs the rosters in half a period, because a peer checks them only for members that it has known so long."""
        if self._survey.began is not None:
            self.clear_alarm("final pull")
            self.hasten_alarm("join", now + self._period / 2)

    def _on_timetable(self, envelope: bytes, ends: Deadlines, now: float) -> None:
        """Stores the timetable. Reports are accepted once its exchange phase ends, because no peer reports earlier.
        Peers without the timetable follow the manifest's deadlines."""
        self.persist(TimedBy(peer=self.name, at=now, timetable=envelope))
        self._follow(ends)
        self.set_alarm("closing", ends.exchange)

    def _follow(self, timetable: Deadlines) -> None:
        self.accepts_from = timetable.exchange
        self._pools.follow(timetable)

    def _publish_rosters(self, at: float) -> None:
        """Publishes the events about all rosters, which were signed at ``at``. A restart can publish the same again."""
        for roster in self.rosters.values():
            for event in roster.facts(by=self.name, at=at, name_of=self.name_of):
                self.observe(event)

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

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member: its index in a local run, otherwise its id in hex."""
        return self._ordinals[peer_id] if self.opened.manifest.study else peer_id.hex()

    def _enter_all(self, rostered: Rostered) -> None:
        for signed in rostered.rosters:
            self._enter(signed)
            roster = self.rosters[signed.cluster]
            if roster.adversary is None:
                self._unpooled.update(roster.members)
            else:
                self._pools.add(roster, rostered.at)

    def _enter(self, signed: SignedRoster) -> None:
        roster = ClusterRoster.of(signed, keys=self._keys)
        self.rosters[signed.cluster] = roster
        self._cluster_of.update(dict.fromkeys(roster.members, signed.cluster))
        self._ordinals.update(zip(roster.members, signed.ordinals, strict=True))

    def _reply_with_roster(self, message: GetRoster, sender: bytes) -> Message:
        if message.round_id != self.opened.round_id:
            return Refusal("another_round")
        if self.state is CollectorState.GATHERING:
            return Refusal("not_yet", retry=True)
        roster = self.rosters.get(message.cluster)
        if roster is None:
            return Refusal("no_roster")
        self._pools.uninformed.discard(sender)
        return RosterReply(roster.envelope, roster.proofs, records=self._discovery.records_for(sender, message.cluster))

    def _reply_with_pool(self, message: GetPool, sender: bytes, now: float) -> Message:
        cluster = self._cluster_of.get(sender)
        if cluster is None:
            return Refusal("not_in_roster")
        if cluster not in self._pools.of or message.roster != self.rosters[cluster].digest:
            return Refusal("roster_mismatch")
        if self.over:
            return Refusal("too_late")
        return self._pools.of[cluster].reply(message, sender, now, pause=self._pools.pause)

    # -- accepting -------------------------------------------------------------------------------------------------

    def _on_closing_deadline(self, now: float) -> None:
        self._go("closing deadline")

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
            self._early.release(now)
        return receipt

    def _without_report(self, member: bytes, cluster: int, now: float) -> None:
        """Stops waiting for a member that ends without an accepted report."""
        if cluster in self._pools.of and self._pools.of[cluster].finish(member):
            self.persist(Abstained(peer=self.name, at=now, cluster=cluster, member=member))

    def _accept(self, message: Report, content: AcceptedReport, *, sender: bytes, cluster: int, now: float) -> Receipt:
        accepted = AcceptedFrom(
            peer=self.name_of(sender),
            at=now,
            cluster=cluster,
            label=content.label,
            reporter=sender,
            ordinal=self._ordinals[sender],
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
            self._pools.of[event.cluster].finish(member)

    def receipt_of(self, reporter: bytes) -> bytes:
        """Returns the receipt for an accepted report."""
        return self._receipts[reporter][1].receipt

    @property
    def complete(self) -> bool:
        """Whether no further report is expected. The round goes on, so that peers can ask for lost receipts again."""
        begun = self.state is CollectorState.ACCEPTING or (
            self.state is CollectorState.ROSTERED
            and bool(self._pools.of)
            and self._pools.uninformed <= self._early.informed
        )
        return begun and not self._unpooled and self._pools.done
