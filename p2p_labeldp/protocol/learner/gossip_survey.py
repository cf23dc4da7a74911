"""The learner finds out when gossip has finished, so that it does not sign the rosters too early.

A peer can notice that a roster leaves out a member only if it has heard of that member from other peers. So when all
expected peers (the *quorum*) have joined, the learner lets gossip finish before it signs the rosters. No peer can tell
by itself that it knows everyone, but the learner has all records. It sends a member the hash of the records of its
cluster, and the member replies whether its own set has the same hash. If so, the member is *complete*. No record
travels in either direction, because the member would then depend on the learner after all.

Asking every member would cost as many messages as the gossip itself. But records gather at one member, the root of the
cluster (``gossip.tree``). So the learner asks only the root, at each tick, until it is complete. The root then hands
the records down, and the learner asks a random sample of ``SAMPLE`` other members. If these are complete too, it
presumes that all are. Otherwise it asks all members, which makes the incomplete ones fall back on random gossip. From
then on it asks one member at each tick, and two more for every member that is complete.

A presumption is not counted as knowledge. A member can accept a roster that comes without records only if it has them
all, so its reply to that roster settles whether it knew its cluster.

The question is an ordinary gossip digest, so peers of every version reply to it. No guarantee depends on the replies. A
member that lies can only delay the rosters until the learner's time limit, ``MAX_PERIODS``.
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
SAMPLE = 3
_TICK_PERIODS = 0.5
_FOLLOW_UPS = 2  # further members that are asked when one is complete
_MAX_SILENCES = 3  # questions without a reply, after which the learner no longer waits for a member
_MAX_PENDING = 64  # questions without a reply yet; further ones would wait for a connection
_TIMEOUT_PERIODS, _LEAST_TIMEOUT_SECONDS = 2, 1.0
_ALARM = "survey"


@dataclass(slots=True)
class _Cluster:
    """The survey of one cluster. It starts again when the learner's records change, which ``whole`` shows."""

    whole: bytes  # hash of the records
    root: bytes
    to_ask: deque[PeerEntry]  # at first, the root is in front
    open: int  # members that are neither complete nor given up
    complete: set[bytes] = field(default_factory=set)
    presumed: set[bytes] = field(default_factory=set)
    asking: int = 0  # questions without a result yet
    doubted: bool = False  # whether the root was silent, or another member was not complete
    spreading: bool = False  # whether a member was incomplete since the last tick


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
        self.began: float | None = None  # when the quorum was there
        self._machine = machine
        self._records = records
        self._round_id = opened.round_id
        self._period = opened.manifest.gossip_period
        self._rng = rng
        self._finished = finished
        self._clusters: dict[int, _Cluster] = {}
        self._silences: Counter[bytes] = Counter()
        self._queue: deque[tuple[int, _Cluster, PeerEntry]] = deque()
        self._pending = 0
        self._last_complete: float | None = None
        self._over = False
        self._knew = 0  # members that are known to have been complete when the rosters were signed
        self._unconfirmed: set[bytes] = set()  # presumed members that have not replied to their roster yet

    @property
    def complete(self) -> set[bytes]:
        """Ids of the members that are known or presumed to have all records of their cluster."""
        return {member for one in map(self._cluster, self._records) for member in one.complete | one.presumed}

    @property
    def is_undisturbed(self) -> bool:
        """Whether every member that was asked after its root was complete at once, and none is left to ask."""
        return not any(cluster.open or cluster.doubted for cluster in map(self._cluster, self._records))

    def begin(self, now: float) -> None:
        """Starts to ask members until all are complete."""
        self.began = now
        self._machine.set_alarm(_ALARM, now + _TICK_PERIODS * self._period, self._on_tick)

    def ask_all(self, now: float) -> None:
        """Asks every remaining member a last time, because the rosters will be signed whatever they reply."""
        self._machine.clear_alarm(_ALARM)
        for number in self._records:
            self._ask(number, len(self._cluster(number).to_ask), now)

    def end(self, now: float) -> None:
        """Stops asking. Publishes the result, unless replies to the rosters have to confirm it first."""
        self._over = True
        self._machine.clear_alarm(_ALARM)
        clusters = list(map(self._cluster, self._records))
        self._knew = sum(len(cluster.complete) for cluster in clusters)
        self._unconfirmed = {member for cluster in clusters for member in cluster.presumed}
        if not self._unconfirmed:
            self._publish(now)

    def confirm(self, member: bytes, knew: bool, now: float) -> None:
        """Notes whether a member has accepted a roster that came without records."""
        if member in self._unconfirmed:
            self._unconfirmed.remove(member)
            self._knew += knew
            if not self._unconfirmed:
                self._publish(now)

    def close(self, now: float) -> None:
        """Publishes the result if that has not been done, because the round ends."""
        if self._unconfirmed:
            self._unconfirmed.clear()
            self._publish(now)

    def _publish(self, now: float) -> None:
        began, last = self.began, self._last_complete
        periods = None if began is None or last is None else (last - began) / self._period
        self._machine.observe(Surveyed(peer=self._machine.name, at=now, knew_cluster=self._knew, periods=periods))

    def _on_tick(self, now: float) -> None:
        self._machine.set_alarm(_ALARM, now + _TICK_PERIODS * self._period)
        for number in self._records:
            cluster = self._cluster(number)
            cluster.spreading = False
            if cluster.doubted or not cluster.asking:
                self._ask(number, SAMPLE if cluster.complete and not cluster.doubted else 1, now)

    def _cluster(self, number: int) -> _Cluster:
        """Returns the survey of a cluster's present records."""
        known = self._records.of(number)
        assert known is not None
        whole = known.root(0)
        if number not in self._clusters or self._clusters[number].whole != whole:
            root = nearest(known.signers, meeting_point(self._round_id, number)) if len(known) else b""
            order = sorted(self._rng.sample(list(known), len(known)), key=lambda entry: entry.signer != root)
            self._clusters[number] = _Cluster(whole, root, deque(order), len(known))
        return self._clusters[number]

    def _ask(self, number: int, count: int, now: float) -> None:
        cluster = self._clusters[number]
        for _ in range(min(count, len(cluster.to_ask))):
            self._queue.append((number, cluster, cluster.to_ask.popleft()))
            cluster.asking += 1
        while self._queue and self._pending < _MAX_PENDING:
            self._send(*self._queue.popleft(), now)

    def _send(self, number: int, cluster: _Cluster, member: PeerEntry, now: float) -> None:
        known, salt = self._records.of(number), draw_salt(self._rng)
        assert known is not None

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            self._pending -= 1
            cluster.asking -= 1
            if not self._over:
                self._ask(number, self._take(cluster, member, reply, now), now)
                if not cluster.open and not any(self._cluster(other).open for other in self._records):
                    self._finished(now)

        self._pending += 1
        digest = Digest(
            self._round_id[:ROUND_START_BYTES], Topic.DIRECTORY, number, b"", (), salt, None, known.root(salt)
        )
        timeout = max(_LEAST_TIMEOUT_SECONDS, _TIMEOUT_PERIODS * self._period)
        self._machine.send(address_of(member), digest, on_reply, now, now + timeout)

    def _take(self, cluster: _Cluster, member: PeerEntry, reply: AnyMessage | None, now: float) -> int:
        """Notes a member's reply, or its silence. Returns how many further members to ask at once."""
        if isinstance(reply, Offer) and not reply.differs:
            cluster.complete.add(member.signer)
            cluster.open -= 1
            self._last_complete = now
            if not cluster.doubted and not cluster.asking and len(cluster.complete) > SAMPLE:
                cluster.presumed = {entry.signer for entry in cluster.to_ask}
                cluster.open -= len(cluster.to_ask)
                cluster.to_ask.clear()
            return _FOLLOW_UPS if cluster.doubted and not cluster.spreading else 0
        cluster.spreading |= isinstance(reply, Offer)
        self._silences[member.signer] = 0 if isinstance(reply, Offer) else self._silences[member.signer] + 1
        given_up, others = self._silences[member.signer] >= _MAX_SILENCES, len(cluster.to_ask)
        if given_up:
            cluster.open -= 1
        elif member.signer == cluster.root and not cluster.doubted:
            cluster.to_ask.appendleft(member)
            return 0
        else:
            cluster.to_ask.append(member)
        first_doubt, cluster.doubted = not cluster.doubted, True
        return others if first_doubt else 0
