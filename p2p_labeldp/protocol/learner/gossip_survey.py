"""The learner detects when gossip has converged, so that it does not sign the rosters too early.

A peer can notice that a roster leaves out a member only if it has heard of that member from other peers. So when all
expected peers (the *quorum*) have joined, the learner lets gossip finish before it signs the rosters. No peer can tell
by itself that it knows everyone, but the learner has all records. It sends a member the hash of the records of its
cluster, and the member replies whether its own set has the same hash. If so, the member is *complete*. No record
travels in either direction, because the member would then depend on the learner after all.

Asking every member would cost as many messages as the gossip itself. But records gather at one member, the root of the
cluster (``gossip.tree``). So the learner asks only the root, at each tick, until it is complete. The root then
broadcasts the records, and the learner asks a random sample of ``SAMPLE_SIZE`` other members. If these are complete
too, it presumes that all are. Otherwise it asks all members, which makes the incomplete ones fall back on random
gossip. From then on it asks one member at each tick, and two more for every member that is complete.

A presumption is not counted as knowledge. A member can accept a roster that comes without records only if it has them
all, so its reply to that roster settles whether it knew its cluster.

The query is an ordinary gossip digest, so peers of every version reply to it. No guarantee depends on the replies. A
Byzantine member can only delay the rosters until the learner's time limit, ``MAX_PERIODS``.
"""

from __future__ import annotations

import random
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass, field

from p2p_labeldp.events import Surveyed
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of
from p2p_labeldp.protocol.gossip.record_set import draw_salt
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest
from p2p_labeldp.protocol.learner.peer_records import PeerRecords
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import ROUND_START_BYTES, AnyMessage, Digest, Offer, Topic
from p2p_labeldp.runtime.outbox import Outbox

MAX_PERIODS = 30  # that the learner waits for gossip after the quorum; then it hands out the missing records
SAMPLE_SIZE = 3
_TICK_PERIODS = 0.5
_FOLLOW_UPS = 2  # further members that are asked when one is complete
_MAX_UNANSWERED = 3  # unanswered queries, after which the learner no longer waits for a member
_MAX_PENDING = 64  # queries in flight; further ones would wait for a connection
_TIMEOUT_PERIODS = 2
_MIN_TIMEOUT_SECONDS = 1.0
_ALARM = "survey"


@dataclass(slots=True)
class _ClusterSurvey:
    """The survey of one cluster. It starts again when the learner's records change, which ``records_hash`` shows."""

    records_hash: bytes
    root: bytes
    to_ask: deque[PeerEntry]  # at first, the root is in front
    undecided: int  # members that are neither complete nor given up
    complete: set[bytes] = field(default_factory=set)
    presumed: set[bytes] = field(default_factory=set)
    open_questions: int = 0  # questions without a result yet
    is_doubted: bool = False  # whether the root was silent, or another member was not complete
    is_spreading: bool = False  # whether a member was incomplete since the last tick


class GossipSurvey:
    """Finds out which members know all ``records`` of their cluster. Calls ``finished`` with ``now`` when all do."""

    def __init__(
        self,
        *,
        machine: Outbox,
        records: PeerRecords,
        opened: OpenedManifest,
        rng: random.Random,
        finished: Callable[[float], None],
    ) -> None:
        self.began: float | None = None  # when all expected peers had joined
        self._machine = machine
        self._records = records
        self._round_id = opened.round_id
        self._period = opened.manifest.gossip_period
        self._rng = rng
        self._on_finished = finished

        # The questions
        self._clusters: dict[int, _ClusterSurvey] = {}
        self._unanswered_counts: Counter[bytes] = Counter()
        self._queue: deque[tuple[int, _ClusterSurvey, PeerEntry]] = deque()
        self._pending = 0
        self._is_over = False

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
        self._machine.set_alarm(_ALARM, now + _TICK_PERIODS * self._period, self._on_tick)

    def ask_all(self, now: float) -> None:
        """Asks every remaining member a last time, because the rosters will be signed whatever they reply."""
        self._machine.clear_alarm(_ALARM)
        for number in self._records:
            self._ask(number, len(self._refresh_survey(number).to_ask), now)

    def end(self, now: float) -> None:
        """Stops asking. Publishes the result, unless replies to the rosters have to confirm it first."""
        self._is_over = True
        self._machine.clear_alarm(_ALARM)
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

    def _on_tick(self, now: float) -> None:
        self._machine.set_alarm(_ALARM, now + _TICK_PERIODS * self._period)
        for number in self._records:
            cluster = self._refresh_survey(number)
            cluster.is_spreading = False
            if cluster.is_doubted or not cluster.open_questions:
                is_sample_due = cluster.complete and not cluster.is_doubted
                self._ask(number, SAMPLE_SIZE if is_sample_due else 1, now)

    def _refresh_survey(self, number: int) -> _ClusterSurvey:
        """Returns the survey of a cluster's present records."""
        records = self._records.of(number)
        assert records is not None
        records_hash = records.root(0)
        is_current = number in self._clusters and self._clusters[number].records_hash == records_hash
        if not is_current:
            root = nearest(records.signers, meeting_point(self._round_id, number)) if len(records) else b""
            shuffled = self._rng.sample(list(records), len(records))
            root_first = sorted(shuffled, key=lambda entry: entry.signer != root)
            self._clusters[number] = _ClusterSurvey(records_hash, root, deque(root_first), undecided=len(records))
        return self._clusters[number]

    def _ask(self, number: int, count: int, now: float) -> None:
        cluster = self._clusters[number]
        for _ in range(min(count, len(cluster.to_ask))):
            self._queue.append((number, cluster, cluster.to_ask.popleft()))
            cluster.open_questions += 1
        while self._queue and self._pending < _MAX_PENDING:
            self._send_question(*self._queue.popleft(), now)

    def _send_question(self, number: int, cluster: _ClusterSurvey, member: PeerEntry, now: float) -> None:
        records = self._records.of(number)
        salt = draw_salt(self._rng)
        assert records is not None

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            self._pending -= 1
            cluster.open_questions -= 1
            if self._is_over:
                return
            follow_ups = self._note_reply(cluster, member, reply, now)
            self._ask(number, follow_ups, now)
            if not cluster.undecided and not any(self._refresh_survey(other).undecided for other in self._records):
                self._on_finished(now)

        self._pending += 1
        digest = Digest(
            self._round_id[:ROUND_START_BYTES], Topic.DIRECTORY, number, b"", (), salt, None, records.root(salt)
        )
        timeout = max(_MIN_TIMEOUT_SECONDS, _TIMEOUT_PERIODS * self._period)
        self._machine.send(address_of(member), digest, on_reply, now, now + timeout)

    def _note_reply(self, cluster: _ClusterSurvey, member: PeerEntry, reply: AnyMessage | None, now: float) -> int:
        """Notes a member's reply, or its silence. Returns how many further members to ask at once."""
        if not isinstance(reply, Offer):
            self._unanswered_counts[member.signer] += 1
            return self._note_doubt(cluster, member)
        if reply.differs:
            cluster.is_spreading = True
            self._unanswered_counts[member.signer] = 0
            return self._note_doubt(cluster, member)
        return self._note_complete(cluster, member, now)

    def _note_complete(self, cluster: _ClusterSurvey, member: PeerEntry, now: float) -> int:
        """Like ``_note_reply``, for a member that has all records."""
        cluster.complete.add(member.signer)
        cluster.undecided -= 1
        self._last_complete_at = now
        if cluster.is_doubted:
            return 0 if cluster.is_spreading else _FOLLOW_UPS

        is_sample_complete = not cluster.open_questions and len(cluster.complete) > SAMPLE_SIZE
        if is_sample_complete:
            cluster.presumed = {entry.signer for entry in cluster.to_ask}
            cluster.undecided -= len(cluster.to_ask)
            cluster.to_ask.clear()
        return 0

    def _note_doubt(self, cluster: _ClusterSurvey, member: PeerEntry) -> int:
        """Like ``_note_reply``, for a member that is silent or lacks records."""
        other_members = len(cluster.to_ask)
        if self._unanswered_counts[member.signer] >= _MAX_UNANSWERED:
            cluster.undecided -= 1
        elif member.signer == cluster.root and not cluster.is_doubted:
            cluster.to_ask.appendleft(member)
            return 0
        else:
            cluster.to_ask.append(member)

        if cluster.is_doubted:
            return 0
        cluster.is_doubted = True
        return other_members
