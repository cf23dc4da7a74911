"""The pools of all clusters of a round: their deadlines, their alarm, and the rate of the polls."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.protocol.learner.agreement.certified_pool import CertifiedPool
from p2p_labeldp.protocol.learner.agreement.cluster_pool import ClusterPool, Waiting
from p2p_labeldp.protocol.learner.agreement.mail_pool import MailPool
from p2p_labeldp.protocol.learner.agreement.outlook import Outlook
from p2p_labeldp.protocol.learner.agreement.ready_pool import ReadyPool
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.state import PhaseProgress
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines, Manifest
from p2p_labeldp.protocol.messages import GetPool, Message, Post, Refusal
from p2p_labeldp.protocol.stored_events import Abstained, Certified, GaveUp, Posted, Waited
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

ALARM = "pools"
TICK_SECONDS = 0.5
MAX_POLLS_PER_SECOND = 200  # half of the requests that the learner's server accepts


class Pools:
    """Has a ``ClusterPool`` for each roster that names an adversary, by cluster."""

    def __init__(self, *, machine: Outbox, manifest: Manifest, keys: KeyRing) -> None:
        self._out = machine
        self._manifest = manifest
        self._keys = keys

        self.by_cluster: dict[int, ClusterPool] = {}
        self._expected: list[ClusterPool] = []  # without the clusters that are too small for their members
        # Members of those clusters that have not fetched their roster. Only it tells them why they cannot take part.
        self.uninformed: set[bytes] = set()

        self._listens_since = 0.0  # its start, or the end of a pause of its process
        self._next_tick = 0.0
        self.pause = 0.0  # seconds that peers are asked to wait between polls

    def add(self, roster: ClusterRoster, signed_at: float) -> None:
        """Begins the agreement for a roster that was signed at ``signed_at``."""
        agreement = self._make_agreement(roster, signed_at)
        self.by_cluster[roster.cluster] = agreement
        if len(roster.members) >= self._manifest.minimum_size:
            self._expected.append(agreement)
        else:
            self.uninformed.update(roster.members)

    def _make_agreement(self, roster: ClusterRoster, signed_at: float) -> ClusterPool:
        deadlines = self._manifest.deadlines
        if roster.adversary == "curious":
            # The members call and poll at fixed times, so the learner always waits until the closing deadline.
            times = self._waiting_times(signed_at, for_all=deadlines.closing, for_most=deadlines.closing)
            return ReadyPool(roster, replace(times, polls_from=deadlines.exchange), machine=self._out)
        # The calls begin with the roster, so the phases count from then.
        for_all = min(signed_at + deadlines.exchange - deadlines.join, deadlines.closing)
        for_most = min(signed_at + deadlines.closing - deadlines.join, deadlines.closing)
        times = self._waiting_times(signed_at, for_all=for_all, for_most=for_most)
        if self._manifest.mail:
            return MailPool(roster, times, machine=self._out, keys=self._keys, manifest=self._manifest)
        return CertifiedPool(roster, times, machine=self._out, keys=self._keys)

    def _waiting_times(self, signed_at: float, *, for_all: float, for_most: float) -> Waiting:
        deadlines = self._manifest.deadlines
        report_seconds = deadlines.report - deadlines.closing
        return Waiting(
            for_all=for_all,
            for_most=for_most,
            latest=deadlines.closing,
            quiet=min(waiting.PAUSE_SECONDS + 1, report_seconds / 2),  # every peer polls in that time
            for_reports=report_seconds + GRACE_SECONDS,
            for_pool_members=0.0 if self._manifest.is_local else waiting.REBOOT_SECONDS,
            signed_at=signed_at,
            grace_period=self._manifest.grace_period,
        )

    def find_agreement(self, roster: ClusterRoster | None) -> ClusterPool | None:
        """Returns the agreement of a roster's cluster; None if there is no roster, or if it needs no pool."""
        return None if roster is None else self.by_cluster.get(roster.cluster)

    def recall(self, event: Pooled | Certified | GaveUp | Posted | Waited | Abstained) -> None:
        """Passes a stored event to its cluster after a restart."""
        agreement = self.by_cluster[event.cluster]
        if isinstance(event, Abstained):
            agreement.finish(event.member, event.at)
        elif isinstance(event, Posted | Waited):
            if isinstance(agreement, MailPool):
                agreement.recall(event)
        else:
            agreement.recall(event)

    def reply(self, poll: GetPool, sender: bytes, now: float, *, roster: ClusterRoster | None) -> Message:
        """Passes a poll to the cluster of its sender. ``roster`` is the one that lists the sender, if any does."""
        if roster is None:
            return Refusal("not_in_roster")
        if isinstance(poll, Post) and not self._manifest.mail:
            return Refusal("not_for_a_learner")
        if roster.cluster not in self.by_cluster or poll.roster != roster.digest:
            return Refusal("roster_mismatch")
        if self._out.over:
            return Refusal("too_late")
        agreement = self.by_cluster[roster.cluster]
        pause = self.pause
        agreement.note_pause(sender, pause)
        has_time = now + waiting.GONE_SECONDS < self._manifest.limit
        if self._manifest.grace_period and has_time and not self._manifest.mail and not agreement.has_pool:
            pause = agreement.calling_pauses.choose_pause(sender, poll.reach, now, usual=pause)
        return agreement.reply(poll, sender, now, pause=pause)

    def follow(self, timetable: Deadlines) -> None:
        """Applies the earlier deadlines of a timetable. Only the rosters against a curious learner have one."""
        for agreement in self.by_cluster.values():
            if isinstance(agreement, ReadyPool):
                agreement.follow(timetable)
        self._out.hasten_alarm(ALARM, timetable.closing)

    def start(self, now: float, *, listened: float = 0.0) -> None:
        """Starts the alarm, when the rosters are signed or after a restart. ``Collector`` explains ``listened``."""
        self._listens_since = now - listened
        self._next_tick = now
        self._on_tick(now)

    def _on_tick(self, now: float) -> None:
        unfinished = [agreement for agreement in self._expected if not agreement.done]
        was_frozen = now > self._next_tick + waiting.PAUSE_SECONDS
        if self._manifest.grace_period and was_frozen:
            self._listens_since = now  # the silence says nothing about the members
        if not self._manifest.is_local:  # the peers of a local run wait for a core anyway, and its clock waits for them
            self.pause = self._pause_between_polls(unfinished, now)
        for agreement in unfinished:
            agreement.tick(now, started=self._listens_since, pause=agreement.longest_pause(self.pause))
        if unfinished:
            self._next_tick = self._time_of_next_tick(unfinished, now)
            self._out.set_alarm(ALARM, self._next_tick, self._on_tick)

    def _pause_between_polls(self, unfinished: list[ClusterPool], now: float) -> float:
        """Returns an interval that keeps the polls within the server's rate, but leaves each member enough of them."""
        polling_members = sum(agreement.unfinished for agreement in unfinished)
        seconds_left = max(self._manifest.deadlines.report + self._manifest.grace_period - now, 0.0)
        return min(polling_members / MAX_POLLS_PER_SECOND, seconds_left / waiting.MIN_POLLS_LEFT)

    def _time_of_next_tick(self, unfinished: list[ClusterPool], now: float) -> float:
        news_at = max(agreement.news_at for agreement in unfinished)
        quiet_seconds = now - max(self._listens_since, news_at)
        pause = waiting.idle_backoff(quiet_seconds - waiting.SLOW_SECONDS, kinds=bool(self._manifest.grace_period))
        next_tick = now + max(TICK_SECONDS, pause)
        if not self._manifest.is_local:
            return next_tick
        # In a local run nothing is due earlier, and each step of its clock costs real time.
        first_due = min(agreement.waiting.for_all for agreement in unfinished)
        return max(next_tick, first_due)

    @property
    def unfinished_members(self) -> list[bytes]:
        """The members of all clusters that have neither reported nor said that they abstain."""
        return [member for agreement in self.by_cluster.values() for member in agreement.unfinished_members]

    def find_progress(self, now: float) -> PhaseProgress | None:
        """Returns how far the calls are, if there are any to follow. Against a curious learner they are secret."""
        followed = [agreement for agreement in self._expected if isinstance(agreement, CertifiedPool)]
        finished = sum(agreement.estimate_finished_calls(now) for agreement in followed)
        calls = sum(agreement.calls for agreement in followed)
        return PhaseProgress("calls", finished, calls) if finished < calls else None

    def find_blocking_members(self, now: float, *, without_roster: Collection[bytes]) -> dict[int, list[bytes]]:
        """Returns the members for which each cluster waits, if that cluster has made no progress for a while."""
        blocking = {}
        for cluster in self.open_clusters:
            agreement = self.by_cluster[cluster]
            pause = agreement.longest_pause(self.pause)
            missing = agreement.find_missing(
                now, started=self._listens_since, pause=pause, without_roster=without_roster
            )
            if missing:
                blocking[cluster] = missing
        return blocking

    def foresee(self, cluster: int, now: float, *, without_roster: Collection[bytes]) -> Outlook:
        """Returns what a cluster will do if the members for which it waits stay away."""
        agreement = self.by_cluster[cluster]
        pause = agreement.longest_pause(self.pause)
        return agreement.foresee(now, started=self._listens_since, pause=pause, without_roster=without_roster)

    @property
    def open_clusters(self) -> list[int]:
        """The clusters from which the learner still expects something."""
        unfinished = {agreement for agreement in self._expected if not agreement.done}
        return [cluster for cluster, agreement in self.by_cluster.items() if agreement in unfinished]

    @property
    def done(self) -> bool:
        """Whether the learner expects nothing more from any of these clusters."""
        return all(agreement.done for agreement in self._expected)

    def summarize_clusters(self, now: float) -> Iterator[Settled]:
        """Yields what the learner knows about each cluster at the end of the round."""
        return (agreement.summarize(now) for agreement in self.by_cluster.values())
