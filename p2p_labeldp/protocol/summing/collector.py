"""State machine of the learner in a round of masked counts, which sums noisy label counts by secure aggregation.

It finds the peers and signs rosters like any learner, one for each group. Then it runs the sum of each group. The
deadlines of the manifest are the latest ends of the steps:

    dealing: exchange    masking: halfway from exchange to closing    confirming: closing    opening: report

In a round with a grace period, only progress ends a step (``group_sum``).

At the end each summed member has an accepted report and gets a receipt. The label in this report is drawn from the
noisy counts of its cluster, so that any model can be trained.
"""

import random
from collections.abc import Iterable, Iterator
from functools import partial

import numpy as np

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError
from p2p_labeldp.events import Counted, Event, Reason, Rejected, SumEnded
from p2p_labeldp.mechanisms.masked_counts import drawn_labels
from p2p_labeldp.protocol.learner.agreement.outlook import Outlook
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.rosters import early_endings
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.state import CollectorState, PhaseProgress
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    GetManifest,
    GetRoster,
    ManifestReply,
    Message,
    NoSum,
    Receipt,
    Refusal,
    Report,
)
from p2p_labeldp.protocol.report import AcceptedReport
from p2p_labeldp.protocol.stored_events import Replied, StepEnded
from p2p_labeldp.protocol.summing import counts
from p2p_labeldp.protocol.summing.adder import Adder, Step
from p2p_labeldp.protocol.summing.group_sum import GroupSum
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try

ALARM = "sums"
TICK_PERIODS = 0.5  # the retry interval, in gossip periods
NOTICE_PERIODS = 2  # the retry timeout of a receipt, in gossip periods


class SumCollector(Collector):
    """The learner in one round of masked counts. It takes the arguments of ``Collector``."""

    def __init__(
        self, context: LearnerRoundContext, *, round_keys: KeyRing, rng: random.Random, log: Iterable[Event] = ()
    ) -> None:
        super().__init__(context, round_keys=round_keys, rng=rng, log=log)
        self.ended: dict[int, SumEnded] = {}  # by group
        self._sums: dict[int, GroupSum] = {}  # in progress
        self._to_notify: list[bytes] = []  # members that do not know yet how their sum ended
        self._retry_interval = TICK_PERIODS * self._period
        retry_timeout = max(1.0, NOTICE_PERIODS * self._period)
        self._notices = Retries(
            self,
            "notices",
            RetryPolicy(beat=self._retry_interval, patience=retry_timeout, kinds=bool(self._grace_period)),
        )
        self._handlers |= {ALARM: self._on_tick, early_endings.TIMETABLE_ALARM: self._on_rosters_delivered}

    @property
    def complete(self) -> bool:
        """Whether all sums have ended."""
        return self.state is not CollectorState.GATHERING and len(self.ended) == len(self.rosters)

    def start(self, now: float) -> None:
        """Opens the round, or resumes it after a restart."""
        super().start(now)
        if self.state is not CollectorState.GATHERING:
            self.set_alarm(ALARM, now)

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Replies to a message of an authenticated sender."""
        if isinstance(message, Report):
            return Refusal("not_in_a_sum")
        if isinstance(message, GetManifest) and self._has_no_room_for(sender):
            return ManifestReply(self.envelope, max(now, self._deadlines.join))  # for this peer, joining is over
        if isinstance(message, GetManifest | GetRoster) and self._cluster_of.get(sender) in self._sums:
            self._sums[self._cluster_of[sender]].note_return(now)
        return super().receive(message, sender, now)

    def _has_no_room_for(self, peer: bytes) -> bool:
        """Whether a peer is new to a round whose only group is full.

        Without a grace period, a peer shows its record to the members as soon as it has the manifest. It would be too
        late to refuse that record, because the members would insist on a roster with it.
        """
        has_one_group = self.opened.clustering.count == 1
        return has_one_group and self._joining.discovery.is_group_full(0) and not self._signer.knows(peer)

    def retell(self, log: Iterable[Event]) -> Iterator[Event]:
        """Returns the public events before the last restart, those of the sums included."""
        events = list(log)
        yield from super().retell(events)
        yield from (event for event in events if isinstance(event, Counted | SumEnded))

    def _recall(self, event: Event) -> None:
        super()._recall(event)
        match event:
            case Replied() | StepEnded():
                self._sums[event.group].recall(event)
            case Counted():
                self.counted[event.cluster] = event
            case SumEnded():
                self.ended[event.group] = event
                self._sums.pop(event.group, None)
                self._to_notify += self.rosters[event.group].members

    def _persist_and_apply(self, event: Event) -> None:
        self.persist(event)
        self._recall(event)

    def _mark_closed(self, at: float) -> None:
        super()._mark_closed(at)
        self._sums.clear()  # they have the round's key

    def _on_join_deadline(self, now: float) -> None:
        super()._on_join_deadline(now)
        self.set_alarm(ALARM, max(now, self._deadlines.join))

    def find_progress(self, now: float) -> PhaseProgress | None:
        """Returns how far gossip or the sums are. Each member has one reply to give in each step."""
        if not self._sums:
            return super().find_progress(now)
        total = Step.ENDED * sum(len(roster.members) for roster in self.rosters.values())
        missing = sum(group_sum.missing_replies for group_sum in self._sums.values())
        return PhaseProgress("sums", total - missing, total)

    def find_blocking_members(self, now: float) -> dict[int, list[bytes]]:
        """Returns the members for which each group waits, if that group has made no progress for a while."""
        missing_by_group = {group: group_sum.find_blocking_members(now) for group, group_sum in self._sums.items()}
        return {group: missing for group, missing in missing_by_group.items() if missing}

    def foresee(self, cluster: int, now: float) -> Outlook:
        """Returns what a group of ``find_blocking_members`` will do if those members stay away."""
        return self._sums[cluster].foresee(now)

    @property
    def open_clusters(self) -> set[int]:
        """The groups whose sums have not ended."""
        return set(self._sums)

    def _on_refusal(self, member: bytes, now: float) -> None:
        """Stops waiting for the member, also in a round without a grace period, which stores no departures."""
        if self._grace_period:
            super()._on_refusal(member, now)
        else:
            self._note_leaver(member, is_gone=True)

    def _note_leaver(self, member: bytes, is_gone: bool) -> None:
        super()._note_leaver(member, is_gone)
        group_sum = self._sums.get(self._cluster_of.get(member, -1))
        if group_sum is not None:
            group_sum.note_leaver(member, is_gone=is_gone)

    def _list_waiting_peers(self) -> list[Address]:
        unfinished = (roster for group, roster in self.rosters.items() if group not in self.ended)
        members = (member for roster in unfinished for member in roster.members)
        return [*super()._list_waiting_peers(), *(self.addresses[member] for member in members)]

    def _on_rosters_delivered(self, now: float) -> None:
        """Starts the masked sums at once. They need no timetable: each step ends when its replies have arrived."""
        self.set_alarm(ALARM, now)

    def _set_up_cluster(self, roster: ClusterRoster, signed_at: float) -> None:
        group = roster.cluster
        ends = self._deadlines
        try:
            parameters = counts.parameters_of(self.opened, roster=roster.digest, members=roster.members)
        except (ClusterTooSmall, ConfigurationError) as exc:  # its members do not accept the roster
            self.observe(Rejected(peer=self.name, about=f"group {group}: {exc}"))
            return
        assert self._round_keys is not None
        self._sums[group] = GroupSum(
            Adder(parameters, keys=self._keys, round_keys=self._round_keys, dimension=self.opened.clustering.dimension),
            machine=self,
            group=group,
            addresses=self.addresses,
            deadlines=(ends.exchange, (ends.exchange + ends.closing) / 2, ends.closing, ends.report),
            ended=partial(self._on_sum, group),
            beat=self._retry_interval,
            has_grace_period=bool(self._grace_period),
            signed_at=signed_at,
        )

    def _on_tick(self, now: float) -> None:
        for group in self.rosters:
            if group in self._sums:
                self._sums[group].tick(now)
            elif group not in self.ended:
                is_too_small = len(self.rosters[group].members) < self.opened.manifest.minimum_size
                failure = Reason.CLUSTER_TOO_SMALL if is_too_small else Reason.POLICY
                self._persist_and_apply(SumEnded(peer=self.name, at=now, group=group, failure=failure))
        to_notify = self._to_notify
        self._to_notify = []
        for member in to_notify:
            self._notices.add(partial(self._make_notice_attempt, member), now)
        self.set_alarm(ALARM, now + self._retry_interval)

    def _on_sum(self, group: int, now: float) -> None:
        adder = self._sums[group].adder
        failure = adder.failure or self._store_counts(group, adder, now)
        self._persist_and_apply(SumEnded(peer=self.name, at=now, group=group, failure=failure))
        self.hasten_alarm(ALARM, now)

    def _store_counts(self, group: int, adder: Adder, now: float) -> Reason | None:
        """Stores a group's noisy counts and reports, except those stored before a restart. Returns ``BAD_SUM`` if the
        counts are implausible or a member's features are invalid, otherwise None."""
        assert adder.total is not None
        mechanism = counts.mechanism_of(self.opened)
        clusters = counts.clusters_of(self.opened, group)
        places: list[list[int]] = [[] for _ in clusters]
        try:
            for place in adder.reports:
                places[counts.row_of(self.opened, adder.features[place])].append(place)
        except ConfigurationError:  # features that no honest member has
            return Reason.BAD_SUM
        sizes = np.array([len(members) for members in places])
        noisy = mechanism.counts(adder.total, sizes)
        if not mechanism.is_plausible(noisy, sizes, adder.parameters.group):
            return Reason.BAD_SUM
        for cluster, members, row in zip(clusters, places, noisy.tolist(), strict=True):
            if members and cluster not in self.counted:
                self._persist_and_apply(
                    Counted(peer=self.name, at=now, cluster=cluster, members=len(members), counts=tuple(row))
                )
            for place, label in zip(members, drawn_labels(row, size=len(members), cluster=cluster), strict=True):
                member = adder.parameters.members[place]
                if member not in self.reports:
                    content = AcceptedReport(features=adder.features[place], label=label)
                    self._accept(adder.reports[place], content, sender=member, cluster=cluster, now=now)
        return None

    def _make_notice_attempt(self, member: bytes) -> Try:
        """Returns the request that tells a member its receipt, or the reason why it gets none."""
        failure = self.ended[self._cluster_of[member]].failure or Reason.NOT_SUMMED
        notice = Receipt(self.receipt_of(member)) if member in self.reports else NoSum(failure)
        return self.addresses[member], notice, lambda *_: None
