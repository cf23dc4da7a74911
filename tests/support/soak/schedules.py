"""Searches for a schedule in which a peer's report depends on which of its calls is the label request.

    PYTHONPATH=tests python -m support.soak.schedules --schedules 50 --kind manifest

A seed draws what a learner can arrange or find out: the length of the exchange phase, the delays of links, disks and
send queues, and a clock and a roster time for the target, one partner and the rest. The search moves one of these until
the target just reports. It then replays both sides of this limit with each called member, and the target itself, as the
selection. The target must report for all of them or for none, except for members that it does not know to be ready.
"""

from __future__ import annotations

import argparse
import random
import sys
from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial

import msgspec
import numpy as np

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import LocalRound, local_peer_setup
from p2p_labeldp.events import Asked, Reported, Tallied
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol import roster, timetable
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Ask, Begin, Probe, Push, RosterReply, Topic
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.randomness import Replay
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

KINDS = ("manifest", "timetable", "restart", "older members", "short closing")
TARGET, PARTNER, REST = 0, 1, 2  # groups of peers; the target is also peer 0
PRECISION_SECONDS = 0.0005
ONE_CLUSTER = Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0]).to_payload()


@dataclass(frozen=True, kw_only=True)
class Schedule:
    """Everything that decides a round, except the target's selection. Times are in seconds.

    ``clocks`` says how far the clock of each group is ahead, and ``rosters`` how long after the join deadline the group
    gets its roster.
    """

    seed: int
    kind: str
    members: int
    exchange: float
    link: float
    disk: float
    queue: float
    clocks: tuple[float, ...]
    rosters: tuple[float, ...]
    partner: int = 1

    def moved(self, what: str, group: int, seconds: float) -> Schedule:
        """Returns the schedule with a clock further ahead or a later roster, or with all links slower."""
        if what == "link":
            return replace(self, link=self.link + seconds)
        return replace(self, **{what: tuple(x + seconds * (i == group) for i, x in enumerate(getattr(self, what)))})

    def group(self, peer: int) -> int:
        return TARGET if peer == 0 else PARTNER if peer == self.partner else REST


def drawn(seed: int, kind: str) -> Schedule:
    rng = random.Random(seed)
    exchange = 1.6 * 30 ** rng.random()
    slowest = 0.005 if kind == "older members" else exchange / 200  # the margin for older members is 0.1 s
    return Schedule(
        seed=seed,
        kind=kind,
        members=20 if kind == "short closing" else 8,
        exchange=exchange,
        link=slowest * rng.random(),
        disk=slowest * rng.random(),
        queue=slowest * rng.random(),
        clocks=tuple(exchange * 0.1 * rng.random() for _ in range(3)),
        rosters=tuple(exchange * 0.4 * rng.random() for _ in range(3)),
    )


class Selecting(Replay):
    """Random choices of a peer that selects a given member. All its other choices stay."""

    def __init__(self, seed: int, member: int, members: int) -> None:
        super().__init__(seed, 0)
        self._word = (2 * member + 1) * 2**63 // members

    def mate_word(self, **_: object) -> int:
        return self._word


class InOrder(random.Random):
    """Makes a process work off its backlog in the order of arrival."""

    def shuffle(self, x: object) -> None:
        pass


class Round(VirtualNetwork):
    """One round of a schedule. The learner only hands out rosters and timetables; no delay is random."""

    def __init__(self, schedule: Schedule, selected: int) -> None:
        super().__init__(rng=InOrder(0), latency=(schedule.link, schedule.link), watcher=self)
        self.schedule = schedule
        self.sends: list[tuple[float, int, int, str]] = []  # between peers; a label request is listed as a probe
        self._free_at: dict[bytes, float] = {}  # end of each send queue
        span, count = schedule.exchange, schedule.members
        self._join = join = 2 * span
        closing = span * (0.35 if schedule.kind == "short closing" else 2)
        self._ends = Deadlines(
            join=join, exchange=join + span, closing=join + span + closing, report=join + 2 * span + closing
        )
        latest = self._ends
        if schedule.kind == "timetable":
            latest = Deadlines(join=join, exchange=10 * span, closing=12 * span, report=13 * span)
        parameters = RoundParameters(
            classes=("no", "yes"),
            clustering=ONE_CLUSTER,
            target_epsilon=None,
            flip_probability=0.1,
            tolerated_loss=0.05 if count > 8 else 0.125,  # one member may be missing
            minimum_size=3,
            deadlines=latest,
            gossip_period=span / 2,
            study=True,
            quorum=count + 1,
        )
        alone = [[] for _ in range(count)]
        self._cast = virtual.cast(
            LocalRound(
                terms=parameters,
                features=np.zeros((count, 1)),
                labels=np.zeros(count, dtype=int),
                neighbours=alone,
                seed=schedule.seed,
            )
        )
        self._ids = [ring.peer_id for ring in self._cast.rings]
        self._setups = [
            replace(local_peer_setup(spec, ring), store=MemoryStore())
            for spec, ring in zip(self._cast.specs, self._cast.rings, strict=True)
        ]
        self._setups[0] = replace(self._setups[0], coins=Selecting(schedule.seed, selected, count))
        self._arrange()
        self.run(until=self._ends.report)
        (asked,) = self._of_target(Asked) or [None]
        assert asked is None or asked.mate == selected

    def _arrange(self) -> None:
        schedule, cast = self.schedule, self._cast
        learner, keys = cast.learner.peer_id, cast.learner_keys
        signed = RosterReply(roster.make(cast.opened, cluster=0, members=self._ids, keys=keys)[0])
        ends = timetable.Timetable(round_id=cast.opened.round_id, ends=self._ends)
        begin = Begin(keys.sign(timetable.KIND, msgspec.msgpack.encode(ends)))
        records = tuple(self._start(peer) for peer in range(schedule.members))
        for peer, peer_id in enumerate(self._ids):
            at = self._join + schedule.rosters[schedule.group(peer)]
            self.at(
                0.8 * self._join, self.inject, learner, peer_id, Push(cast.opened.round_id, Topic.DIRECTORY, records)
            )
            self.at(at, self.inject, learner, peer_id, signed)
            if schedule.kind == "timetable":
                self.at(at + 1e-6, self.inject, learner, peer_id, begin)
        if schedule.kind == "restart":
            at = self._join + schedule.exchange * random.Random(schedule.seed).uniform(0.5, 0.6) - schedule.clocks[0]
            self.at(at, self.kill, self._ids[0])
            self.at(at + 0.01, self._start, 0)

    def _start(self, number: int) -> bytes:
        """Starts a peer and returns its record."""
        schedule, setup = self.schedule, self._setups[number]
        peer = setup.peer(self._cast.opened)
        if schedule.kind == "older members" and number:
            peer.receive = partial(_as_before, peer, peer.receive)
        address = Address(self._ids[number], setup.host, setup.port)
        skew = schedule.clocks[schedule.group(number)]
        self.begin(peer, address, store=setup.store, skew=skew, disk_seconds=schedule.disk)
        return peer.directory.find(address.peer_id).envelope

    def _send(self, process, send) -> None:
        if send.to == self._cast.learner:
            return  # no learner runs, and a failure would only make the peer repeat its record or report on every beat
        sender = process.address.peer_id
        self._free_at[sender] = max(self.now, self._free_at.get(sender, 0.0)) + self.schedule.queue
        self.at(self._free_at[sender], super()._send, process, send)

    def sent(self, party, to, message, now) -> None:
        if to in self._ids:
            kind = Probe if isinstance(message, Ask) else type(message)
            self.sends.append((now, self._ids.index(party), self._ids.index(to), kind.__name__))

    def dies(self, *_: object) -> None:
        """The other calls of a ``FaultWatcher`` are of no interest."""

    died = happened = replied = dies

    def _of_target(self, kind: type) -> list:
        return [event for event in self.facts if isinstance(event, kind) and event.peer == 0]

    @property
    def reported(self) -> bool:
        return bool(self._of_target(Reported))

    @property
    def called(self) -> list[int]:
        """Other members that the target has called."""
        return sorted({to for _, sender, to, kind in self.sends if sender == 0 and kind == "Probe"} - {0})

    @property
    def ready(self) -> set[int]:
        """Members that the target knew to be ready."""
        bits = sum(int.from_bytes(tally.ready, "little") for tally in self._of_target(Tallied))
        return {member for member in range(self.schedule.members) if bits >> member & 1}


def _as_before(peer, receive, message, sender, now):
    """Confirms a probe without storing anything, as version 0.1.0 does."""
    if not isinstance(message, Probe):
        return receive(message, sender, now)
    peer.wake(now)
    return peer._earlier_rule.exchanging.reply_to_probe(message, sender)


def limit(seed: int, kind: str) -> tuple[Schedule, Schedule] | None:
    """Returns two schedules, half a millisecond apart: the target reports in the first only. None if none is found."""
    rng, schedule = random.Random(f"limit {seed}"), drawn(seed, kind)
    called = Round(schedule, 0).called
    if not called:
        return None
    schedule = replace(schedule, partner=rng.choice(called))
    selected = rng.choice([0, schedule.partner])
    what = rng.choice(["clocks", "rosters"] if kind == "older members" else ["clocks", "clocks", "rosters", "link"])
    moved = partial(schedule.moved, what, rng.choice([TARGET, PARTNER, REST]))
    low, high = 0.0, 0.8 * schedule.exchange
    if not Round(moved(low), selected).reported or Round(moved(high), selected).reported:
        return None
    while high - low > PRECISION_SECONDS:
        middle = (low + high) / 2
        low, high = (middle, high) if Round(moved(middle), selected).reported else (low, middle)
    return moved(low), moved(high)


def fault(schedule: Schedule) -> str | None:
    """Returns how the target's report depends on its selection in this schedule, or None if it does not."""
    own = Round(schedule, 0)
    for member in own.called:
        other = Round(schedule, member)
        if member in own.ready | other.ready and other.reported != own.reported:
            return f"reports: {own.reported} if it selects itself, {other.reported} with member {member}; {schedule}"
    return None


def search(seeds: Iterable[int], kind: str) -> tuple[int, list[str]]:
    """Returns the number of seeds that led to a limit, and a line for each seed with a fault."""
    limits = [sides for seed in seeds if (sides := limit(seed, kind))]
    return len(limits), [found for sides in limits if (found := fault(sides[0]) or fault(sides[1]))]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--schedules", type=int, default=50)
    parser.add_argument("--kind", choices=KINDS, action="append")
    options, failed = parser.parse_args(), False
    for name in options.kind or KINDS:
        reached, faults = search(range(options.schedules), name)
        print(*faults, f"{name}: {len(faults)} faults at {reached} limits of {options.schedules} schedules", sep="\n")
        failed |= bool(faults)
    sys.exit(failed)
