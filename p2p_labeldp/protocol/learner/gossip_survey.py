"""The learner finds out when gossip has finished, so that it does not sign the rosters too early.

A peer can notice that a roster leaves out a member only if it has heard of that member from other peers. So when all
expected peers (the *quorum*) have joined, the learner lets gossip finish before it signs the rosters. No peer can tell
by itself that it knows everyone, but the learner has all records. It sends a member the hash of the records of its
cluster, and the member replies whether its own set has the same hash. If so, the member is *complete*, and pauses its
own gossip. No record travels in either direction, because the member would then depend on the learner after all.

Asking every member at every tick would cost many messages. But the members of a cluster become complete at about the
same time, so one of them is a good sample. The learner therefore asks one member of each cluster at each tick. For
every member that is complete it asks two more, until one is not. In a cluster of 15 that becomes complete just before
the fourth tick, it asks one member in vain at each of three ticks. Then it asks 1, 2, 4 and 8 members in quick
succession, which makes 18 questions in all.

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
from p2p_labeldp.protocol.learner.peer_records import PeerRecords
from p2p_labeldp.protocol.machine import StateMachine
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import ROUND_START_BYTES, AnyMessage, Digest, Offer, Topic

MAX_PERIODS = 30  # that the learner waits for gossip after the quorum; then it hands out the missing records
_TICK_PERIODS = 0.5
_FOLLOW_UPS = 2  # further members that are asked when one is complete
_MAX_SILENCES = 3  # questions without a reply, after which the learner no longer waits for a member
_MAX_PENDING = 64  # questions without a reply yet; further ones would wait for a connection
_TIMEOUT_PERIODS, _LEAST_TIMEOUT_SECONDS = 2, 1.0
_ALARM = "survey"


@dataclass(slots=True)
class _Cluster:
    """The survey of one cluster. It starts again when the learner's records change, which ``root`` shows."""

    root: bytes
    to_ask: deque[PeerEntry]
    open: int  # members that are neither complete nor given up
    complete: set[bytes] = field(default_factory=set)
    spreading: bool = False  # whether a member was incomplete since the last tick


class GossipSurvey:
    """Finds out which members know all ``records`` of their cluster. Calls ``finished`` with ``now`` when all do."""

    def __init__(
        self,
        *,
        machine: StateMachine,
        records: PeerRecords,
        opened: OpenedManifest,
        rng: random.Random,
        finished: Callable[[float], None],
    ) -> None:
        self.began: float | None = None  # when the quorum was there
        self._machine = machine
        self._records = records
        self._round_start = opened.round_id[:ROUND_START_BYTES]
        self._period = opened.manifest.gossip_period
        self._rng = rng
        self._finished = finished
        self._clusters: dict[int, _Cluster] = {}
        self._silences: Counter[bytes] = Counter()
        self._queue: deque[tuple[int, _Cluster, PeerEntry]] = deque()
        self._pending = 0
        self._last_complete: float | None = None
        self._over = False

    @property
    def complete(self) -> set[bytes]:
        """Ids of the members that are known to have all records of their cluster."""
        return set().union(*(self._cluster(number).complete for number in self._records))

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
        """Stops asking, and publishes the result."""
        self._over = True
        self._machine.clear_alarm(_ALARM)
        began, last = self.began, self._last_complete
        periods = None if began is None or last is None else (last - began) / self._period
        self._machine.observe(
            Surveyed(peer=self._machine.name, at=now, knew_cluster=len(self.complete), periods=periods)
        )

    def _on_tick(self, now: float) -> None:
        self._machine.set_alarm(_ALARM, now + _TICK_PERIODS * self._period)
        for number in self._records:
            self._cluster(number).spreading = False
            self._ask(number, 1, now)

    def _cluster(self, number: int) -> _Cluster:
        """Returns the survey of a cluster's present records."""
        known = self._records.of(number)
        assert known is not None
        root = known.root(0)
        if number not in self._clusters or self._clusters[number].root != root:
            self._clusters[number] = _Cluster(root, deque(self._rng.sample(list(known), len(known))), len(known))
        return self._clusters[number]

    def _ask(self, number: int, count: int, now: float) -> None:
        cluster = self._clusters[number]
        for _ in range(min(count, len(cluster.to_ask))):
            self._queue.append((number, cluster, cluster.to_ask.popleft()))
        while self._queue and self._pending < _MAX_PENDING:
            self._send(*self._queue.popleft(), now)

    def _send(self, number: int, cluster: _Cluster, member: PeerEntry, now: float) -> None:
        known, salt = self._records.of(number), draw_salt(self._rng)
        assert known is not None

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            self._pending -= 1
            if not self._over:
                go_on = self._take(cluster, member, reply, now) and not cluster.spreading
                self._ask(number, _FOLLOW_UPS if go_on else 0, now)
                if not cluster.open and not any(self._cluster(other).open for other in self._records):
                    self._finished(now)

        self._pending += 1
        digest = Digest(self._round_start, Topic.DIRECTORY, number, b"", (), salt, None, known.root(salt))
        timeout = max(_LEAST_TIMEOUT_SECONDS, _TIMEOUT_PERIODS * self._period)
        self._machine.send(address_of(member), digest, on_reply, now, now + timeout)

    def _take(self, cluster: _Cluster, member: PeerEntry, reply: AnyMessage | None, now: float) -> bool:
        """Notes a member's reply, or its silence. Returns whether the member is complete."""
        if isinstance(reply, Offer) and not reply.differs:
            cluster.complete.add(member.signer)
            cluster.open -= 1
            self._last_complete = now
            return True
        cluster.spreading |= isinstance(reply, Offer)
        self._silences[member.signer] = 0 if isinstance(reply, Offer) else self._silences[member.signer] + 1
        if self._silences[member.signer] < _MAX_SILENCES:
            cluster.to_ask.append(member)
        else:
            cluster.open -= 1
        return False
