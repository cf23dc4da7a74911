"""The learner detects when gossip has converged, so that it does not sign the rosters too early.

A peer can notice that a roster leaves out a member only if it has heard of that member from other peers. So when all
expected peers (the *quorum*) have joined, the learner lets gossip finish before it signs the rosters. No peer can tell
by itself that it knows everyone, but the learner has all records. It sends a member the hash of the records of its
cluster, and the member replies whether its own set has the same hash. If so, the member is *complete*. No record
travels in either direction, because the member would then depend on the learner after all.

Records gather at one member, the root of the cluster (``gossip.tree``). So the learner asks only the root, at each
tick, until it is complete or gone. A root that has all records broadcasts them, and replies ``not_yet`` until its
members have confirmed that. A query without a reply is retried, up to ``TRIES`` attempts.

The root could lie, or be of an implementation that does not broadcast. So the learner then asks a random sample of
``SAMPLE_SIZE`` members, and presumes that all are complete if these are. A presumption is not counted as knowledge. A
member can accept a roster that comes without records only if it has them all, so its reply to that roster settles
whether it knew its cluster.

The learner asks all members if one is silent or not complete, or if the root still lacks records after
``STALLED_PERIODS``, or has no final reply after twice as long. A member that is not complete then falls back on random
gossip. It is asked again, more rarely while no further member of its cluster becomes complete.

The learner waits for ``MAX_PERIODS``. Slow computers can need longer, so it goes on waiting while members still become
complete or come out of hiding (``confirmations``), but at most three times as long.

The query is an ordinary gossip digest, so every peer replies to it. No guarantee depends on the replies. A
Byzantine member can only delay the rosters until that limit.
"""

import random
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from p2p_labeldp.events import Surveyed
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of
from p2p_labeldp.protocol.gossip.record_set import draw_salt
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest
from p2p_labeldp.protocol.learner.discovery.peer_records import PeerRecords
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import ROUND_START_BYTES, TOPIC, AnyMessage, Digest, Offer
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try, is_final

MAX_PERIODS = 30  # that the learner waits for gossip after the quorum; then it hands out the missing records
PROGRESS_PERIODS = 10  # that it waits at least after the latest progress
LONGEST_PERIODS = 3 * MAX_PERIODS
STALLED_PERIODS = 8
SAMPLE_SIZE = 3
TRIES = 10  # attempts of a query; at 20 % loss, one living member in 27,000 answers none of them
_MAX_PENDING = 512  # queries in flight; a lost one keeps its place until it is retried
_MIN_TIMEOUT_SECONDS = 1.0
_TICK_ALARM = "survey"
_RETRY_ALARM = "survey again"
_LIMIT_ALARM = "survey limit"


@dataclass(slots=True)
class _ClusterSurvey:
    """The survey of one cluster. It starts again when the learner's records change, which ``records_hash`` shows."""

    number: int
    records_hash: bytes
    root: bytes
    to_ask: deque[PeerEntry]  # the root is in front
    undecided: set[bytes]  # members that are neither complete nor given up
    complete: set[bytes] = field(default_factory=set)
    presumed: set[bytes] = field(default_factory=set)
    is_doubted: bool = False  # whether a member was silent, or one other than the root was not complete
    decided_at: float = 0.0  # when the latest member was decided
    ask_all_at: float = 0.0  # the earliest time at which all undecided members are asked again

    @property
    def has_open_queries(self) -> bool:
        return len(self.to_ask) < len(self.undecided)


class GossipSurvey:
    """Finds out which members know all ``records`` of their cluster.

    It calls ``finished`` with ``now`` when all do, or else ``overdue`` half a period before its time is up.
    ``known`` gets the members of a cluster when its root has all their records.
    """

    def __init__(
        self,
        *,
        machine: Outbox,
        records: PeerRecords,
        opened: OpenedManifest,
        rng: random.Random,
        finished: Callable[[float], None],
        overdue: Callable[[float], None],
        known: Callable[[Iterable[bytes]], None],
    ) -> None:
        self.began: float | None = None  # when all expected peers had joined
        self._machine = machine
        self._records = records
        self._round_id = opened.round_id
        self._period = opened.manifest.gossip_period
        self._rng = rng
        self._on_finished = finished
        self._on_overdue = overdue
        self._on_known = known

        # The queries
        self._clusters: dict[int, _ClusterSurvey] = {}
        timeout = max(_MIN_TIMEOUT_SECONDS, 2 * self._period)
        self._retries = Retries(
            machine, _RETRY_ALARM, RetryPolicy(beat=self._period / 2, patience=timeout, at_once=_MAX_PENDING)
        )
        self._silent: list[tuple[_ClusterSurvey, PeerEntry]] = []  # members to give up at the next tick
        self._tick_at = 0.0
        self._is_asking = False  # from ``begin`` until the time is up

        # The result
        self._last_complete_at: float | None = None
        self._known_complete = 0  # members that are known to have been complete when the rosters were signed
        self._unconfirmed: set[bytes] = set()  # presumed members that have not replied to their roster yet

    @property
    def complete(self) -> set[bytes]:
        """Ids of the members that are known or presumed to have all records of their cluster."""
        clusters = [self._refresh_survey(number) for number in self._records]
        return {member for cluster in clusters for member in cluster.complete | cluster.presumed}

    @property
    def finished_clusters(self) -> tuple[int, int]:
        """The number of clusters whose gossip the learner no longer waits for, and that of all clusters."""
        finished = sum(not cluster.undecided for cluster in self._clusters.values())
        return finished, len(list(self._records))

    @property
    def is_undisturbed(self) -> bool:
        """Whether every member that was asked after its root was complete at once, and none is left to ask."""
        return not any(cluster.undecided or cluster.is_doubted for cluster in map(self._refresh_survey, self._records))

    def begin(self, now: float) -> None:
        """Starts to ask members until all are complete."""
        self.began = now
        self._is_asking = True
        self._set_tick(now)
        self.note_progress(now)

    def note_progress(self, now: float) -> None:
        """Puts the time limit off if it is near, because gossip is still getting on."""
        if self.began is None or not self._is_asking:
            return
        waited_periods = (now - self.began) / self._period
        periods = min(max(MAX_PERIODS, waited_periods + PROGRESS_PERIODS), LONGEST_PERIODS)
        self._machine.set_alarm(_LIMIT_ALARM, self.began + (periods - 0.5) * self._period, self._on_overdue)

    def ask_all(self, now: float) -> None:
        """Asks every remaining member a last time, because the rosters will be signed whatever they reply."""
        self._stop_alarms()
        for cluster in map(self._refresh_survey, self._records):
            self._ask(cluster, len(cluster.to_ask), now)

    def _stop_alarms(self) -> None:
        self._is_asking = False
        self._machine.clear_alarm(_TICK_ALARM)
        self._machine.clear_alarm(_LIMIT_ALARM)

    def end(self, now: float) -> None:
        """Stops asking. Publishes the result, unless replies to the rosters have to confirm it first."""
        self._stop_alarms()
        self._retries.stop()
        clusters = list(map(self._refresh_survey, self._records))
        self._known_complete = sum(len(cluster.complete) for cluster in clusters)
        self._unconfirmed = {member for cluster in clusters for member in cluster.presumed}
        if not self._unconfirmed:
            self._publish(now)

    def confirm(self, member: bytes, knew: bool, now: float) -> None:
        """Notes whether a member has accepted a roster that came without records."""
        if member not in self._unconfirmed:
            return
        self._unconfirmed.remove(member)
        if knew:
            self._known_complete += 1
        if not self._unconfirmed:
            self._publish(now)

    def close(self, now: float) -> None:
        """Publishes the result if that has not been done, because the round ends."""
        if self._unconfirmed:
            self._unconfirmed.clear()
            self._publish(now)

    def _publish(self, now: float) -> None:
        periods = None
        if self.began is not None and self._last_complete_at is not None:
            periods = (self._last_complete_at - self.began) / self._period
        event = Surveyed(peer=self._machine.name, at=now, knew_cluster=self._known_complete, periods=periods)
        self._machine.observe(event)

    def _set_tick(self, now: float) -> None:
        self._tick_at = now + self._period / 2
        self._machine.set_alarm(_TICK_ALARM, self._tick_at, self._on_tick)

    def _on_tick(self, now: float) -> None:
        if now > self._tick_at + self._period:  # the learner itself was held up, and could not see any progress
            self.note_progress(now)
        self._set_tick(now)
        while self._silent:
            self._decide(*self._silent.pop(), now)
        for cluster in map(self._refresh_survey, self._records):
            self._ask_next(cluster, now)

    def _ask_next(self, cluster: _ClusterSurvey, now: float) -> None:
        if cluster.root in cluster.undecided:
            assert self.began is not None
            is_root_asked = not cluster.to_ask or cluster.to_ask[0].signer != cluster.root
            periods = 2 * STALLED_PERIODS if is_root_asked else STALLED_PERIODS
            if now >= self.began + periods * self._period and not cluster.is_doubted:
                cluster.is_doubted = True
                self._ask(cluster, len(cluster.to_ask), now)
            elif not is_root_asked:
                self._ask(cluster, 1, now)
        elif not cluster.is_doubted:
            if not cluster.has_open_queries:
                self._ask(cluster, SAMPLE_SIZE, now)
        elif now >= cluster.ask_all_at:
            cluster.ask_all_at = now + (now - cluster.decided_at) / 2
            self._ask(cluster, len(cluster.to_ask), now)

    def _refresh_survey(self, number: int) -> _ClusterSurvey:
        """Returns the survey of a cluster's present records."""
        records = self._records.of(number)
        assert records is not None
        records_hash = records.root(0)
        is_current = number in self._clusters and self._clusters[number].records_hash == records_hash
        if not is_current:
            root = nearest(records.signers, meeting_point(self._round_id, number)) if len(records) else b""
            shuffled = self._rng.sample(list(records), len(records))
            root_first = deque(sorted(shuffled, key=lambda entry: entry.signer != root))
            self._clusters[number] = _ClusterSurvey(number, records_hash, root, root_first, set(records.signers))
        return self._clusters[number]

    def _ask(self, cluster: _ClusterSurvey, count: int, now: float) -> None:
        for _ in range(min(count, len(cluster.to_ask))):
            self._start_query(cluster, cluster.to_ask.popleft(), now)

    def _start_query(self, cluster: _ClusterSurvey, member: PeerEntry, now: float) -> None:
        attempts = 0

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            nonlocal attempts
            if is_final(reply):
                self._note_reply(cluster, member, reply, now)
            elif reply is not None:
                attempts = 0

        def make_attempt() -> Try | None:
            nonlocal attempts
            if attempts == TRIES:
                cluster.is_doubted = True
                self._silent.append((cluster, member))
                return None
            attempts += 1
            return address_of(member), self._make_query(cluster.number), on_reply

        self._retries.add(make_attempt, now)

    def _make_query(self, number: int) -> Digest:
        records = self._records.of(number)
        assert records is not None
        salt = draw_salt(self._rng)
        round_start = self._round_id[:ROUND_START_BYTES]
        return Digest(round_start, TOPIC, number, b"", (), salt, None, records.root(salt))

    def _note_reply(self, cluster: _ClusterSurvey, member: PeerEntry, reply: AnyMessage | None, now: float) -> None:
        if not isinstance(reply, Offer):  # it takes no part
            cluster.is_doubted = True
            self._decide(cluster, member, now)
        elif not reply.differs:
            self._note_complete(cluster, member, now)
        elif member.signer == cluster.root:
            cluster.to_ask.appendleft(member)
        else:
            cluster.is_doubted = True
            cluster.to_ask.append(member)

    def _note_complete(self, cluster: _ClusterSurvey, member: PeerEntry, now: float) -> None:
        if member.signer == cluster.root:
            self._on_known(cluster.undecided)
        cluster.complete.add(member.signer)
        self._last_complete_at = now
        self.note_progress(now)
        if not cluster.is_doubted and len(cluster.complete) > SAMPLE_SIZE:
            cluster.presumed |= {entry.signer for entry in cluster.to_ask}
            cluster.undecided -= cluster.presumed
            cluster.to_ask.clear()
        self._decide(cluster, member, now)
        if member.signer == cluster.root and self._is_asking:
            self._ask_next(cluster, now)

    def _decide(self, cluster: _ClusterSurvey, member: PeerEntry, now: float) -> None:
        """Stops waiting for a member."""
        cluster.undecided.remove(member.signer)
        cluster.decided_at = now
        cluster.ask_all_at = now
        if not cluster.undecided and not any(self._refresh_survey(other).undecided for other in self._records):
            self._on_finished(now)
