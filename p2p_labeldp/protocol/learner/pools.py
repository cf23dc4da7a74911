"""The pools of all clusters of a round: their deadlines, their timer, and the pace of the polls."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import Settled
from p2p_labeldp.protocol.learner.cluster_pool import ClusterPool, Waiting
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.mail_pool import MailPool
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines, Manifest
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

ALARM = "pools"
TICK_SECONDS = 0.5
POLLS_A_SECOND = 200  # half of the requests that the learner's server accepts


class Pools:
    """Has a ``ClusterPool`` for each roster that names an adversary, by cluster."""

    def __init__(self, *, machine: Outbox, manifest: Manifest, keys: KeyRing) -> None:
        self.of: dict[int, ClusterPool] = {}
        self._out, self._manifest, self._keys = machine, manifest, keys
        self._curious: list[ClusterPool] = []
        self._expected: list[ClusterPool] = []  # without the clusters that are too small for their members
        # Members of those clusters that have not fetched their roster. Only it tells them why they cannot take part.
        self.uninformed: set[bytes] = set()
        self._started = 0.0  # when it began to listen: its start, or the end of a pause of its process
        self._next_tick = 0.0
        self.pause = 0.0  # seconds that peers are asked to wait between polls

    def add(self, roster: ClusterRoster, signed_at: float) -> None:
        """Begins the agreement for a roster that was signed at ``signed_at``."""
        ends = self._manifest.deadlines
        for_all = for_most = ends.closing
        if roster.adversary == "malicious":  # calls begin with the roster, so its phases count from then
            for_all = min(signed_at + ends.exchange - ends.join, ends.closing)
            for_most = min(signed_at + ends.closing - ends.join, ends.closing)
        times = Waiting(
            for_all=for_all,
            for_most=for_most,
            latest=ends.closing,
            quiet=min(waiting.PAUSE_SECONDS + 1, (ends.report - ends.closing) / 2),  # every peer polls in that time
            for_reports=ends.report - ends.closing + GRACE_SECONDS,
            signed_at=signed_at,
            patience=self._manifest.patience,
        )
        kind = partial(MailPool, manifest=self._manifest) if self._manifest.mail else ClusterPool
        self.of[roster.cluster] = one = kind(roster, times, machine=self._out, keys=self._keys)
        if roster.adversary == "curious":
            self._curious.append(one)
        if len(roster.members) >= self._manifest.minimum_size:
            self._expected.append(one)
        else:
            self.uninformed.update(roster.members)

    def follow(self, timetable: Deadlines) -> None:
        """Applies the earlier deadlines of a timetable. Only the rosters against a curious learner have one."""
        for one in self._curious:
            one.waiting = replace(one.waiting, for_all=timetable.closing, for_most=timetable.closing)
        self._out.hasten_alarm(ALARM, timetable.closing)

    def start(self, now: float) -> None:
        """Starts the timer, when the rosters are signed or after a restart."""
        self._started = self._next_tick = now
        self._on_tick(now)

    def _on_tick(self, now: float) -> None:
        unfinished = [one for one in self._expected if not one.done]
        if self._manifest.patience and now > self._next_tick + waiting.PAUSE_SECONDS:
            self._started = now  # the learner itself was frozen, so the silence says nothing about the members
        if not self._manifest.study:  # the peers of a local run wait for a core anyway, and its clock waits for them
            left = max(self._manifest.deadlines.report + self._manifest.patience - now, 0.0)
            self.pause = min(sum(one.unfinished for one in unfinished) / POLLS_A_SECOND, left / waiting.POLLS_LEFT)
        for one in unfinished:
            one.tick(now, started=self._started, pause=self.pause)
        if unfinished:  # in a local run nothing is due earlier, and each step of its clock costs real time
            due = min(one.waiting.for_all for one in unfinished) if self._manifest.study else now
            quiet = now - max(self._started, *(one.news_at for one in unfinished))
            rest = waiting.pause_after(quiet - waiting.SLOW_SECONDS, kinds=bool(self._manifest.patience))
            self._next_tick = max(now + max(TICK_SECONDS, rest), due)
            self._out.set_alarm(ALARM, self._next_tick, self._on_tick)

    def awaited(self, now: float) -> dict[int, list[bytes]]:
        """Returns the members for which each cluster waits, if that cluster has made no progress for a while."""
        stalled = now - waiting.QUIET_SECONDS
        return {
            cluster: one.missing
            for cluster, one in self.of.items()
            if one in self._expected and one.missing and one.news_at <= stalled
        }

    @property
    def done(self) -> bool:
        """Whether the learner expects nothing more from any of these clusters."""
        return all(one.done for one in self._expected)

    def settled(self, now: float) -> Iterator[Settled]:
        """Yields what the learner knows about each cluster at the end of the round."""
        return (one.settled(now) for one in self.of.values())
