"""The faults that a deterministic simulation can inject, as data, and what they do to a message.

A party is the index of a peer or site, ``LEARNER``, ``STRANGER`` or ``RELAY``. Times are in seconds. ``start`` counts
from the opening of the round.
"""

import random
from collections.abc import Sequence

import msgspec

from p2p_labeldp.runtime.virtual.outages import DrawnOutages, ScheduledOutages

LEARNER = -1
STRANGER = -2  # a malicious peer that is not part of the round
RELAY = -3  # of a study among sites
MAX_LATENCY = 60.0  # seconds that faults can add, longer than every timeout; a Pareto distribution has no maximum


class Fault(msgspec.Struct, frozen=True, kw_only=True, tag_field="fault"):
    """Base class of all faults."""


class Latency(Fault, frozen=True, tag="latency"):
    """Messages take longer than usual, by a random time with distribution ``law``.

    ``uniform`` has the maximum ``seconds``, ``exponential`` the mean ``seconds``, and ``pareto`` the minimum
    ``seconds`` (index 1.5). Pareto delays are mostly short, but a few exceed every timeout.
    """

    law: str
    seconds: float


class Loss(Fault, frozen=True, tag="loss"):
    """Each request and each reply is lost with this probability."""

    probability: float


class Duplication(Fault, frozen=True, tag="duplication"):
    """A request arrives twice with this probability, the second time up to ``seconds`` later."""

    probability: float
    seconds: float


class Reordering(Fault, frozen=True, tag="reordering"):
    """A message is delayed with this probability by up to ``seconds``, so that later messages overtake it."""

    probability: float
    seconds: float


class Partition(Fault, frozen=True, tag="partition"):
    """All messages between ``sources`` and ``targets`` are lost for ``seconds``, beginning at ``start``.

    With ``one_way``, messages from ``targets`` to ``sources`` arrive. Requests from ``targets`` then get no reply.
    """

    start: float
    seconds: float
    sources: tuple[int, ...]
    targets: tuple[int, ...]
    one_way: bool = False


class Outages(Fault, frozen=True, tag="outages"):
    """Each peer is partitioned from all other parties for the fraction ``share`` of the time, independently.

    The outages have the mean length ``seconds``. They and the times between them are exponentially distributed.
    """

    share: float
    seconds: float


class Regions(Fault, frozen=True, tag="regions"):
    """Messages between different regions take ``seconds`` longer.

    The peers form ``count`` regions of equal size, in the order of their indices. All other parties are in the first.
    """

    count: int
    seconds: float


class Crash(Fault, frozen=True, tag="crash"):
    """A party crashes, as with ``kill -9``, at one of its effects: sending a request, or storing or logging an event.

    Args:
        effect: Number of the effect, counted from 0 over all restarts.
        about: If given, only stored events with this class name are counted.
        before: Whether the party crashes before the effect is carried out, instead of after it.
        away: Seconds until the party restarts. With None, it stays down.
        moved: Whether the party restarts at another address.
    """

    party: int
    effect: int
    about: str
    before: bool
    away: float | None
    moved: bool


class Down(Fault, frozen=True, tag="down"):
    """A user's node crashes at ``start``, and restarts after ``seconds``. With None, it stays down."""

    party: int
    start: float
    seconds: float | None = None


class Stop(Fault, frozen=True, tag="stop"):
    """A party's process is suspended for ``seconds``. Then it handles everything that has arrived meanwhile."""

    party: int
    start: float
    seconds: float


class Restart(Fault, frozen=True, tag="restart"):
    """A party is interrupted in an orderly way, as by SIGTERM or a reboot, and starts again after ``away`` seconds."""

    party: int
    start: float
    away: float
    moved: bool


class Sleep(Fault, frozen=True, tag="sleep"):
    """A party's computer sleeps for ``seconds``. Requests to it are lost, and its clock stands still."""

    party: int
    start: float
    seconds: float


class LeaveAndReturn(Fault, frozen=True, tag="leave"):
    """The owner of a peer without a roster takes it out of the round, and starts it again after ``away`` seconds."""

    party: int
    start: float
    away: float


class Visits(Fault, frozen=True, tag="visits"):
    """An outbound-only peer exits whenever it has nothing to do, and starts again after ``away`` seconds."""

    party: int
    away: float


class Absence(Fault, frozen=True, tag="absence"):
    """A peer that connects on a schedule stays offline for ``seconds`` from ``start``, or for ever if that is None."""

    party: int
    start: float
    seconds: float | None


class Staggering(Fault, frozen=True, tag="staggering"):
    """Peers that connect on a schedule are out of phase: each has an offset of its own, up to ``seconds``."""

    seconds: float


class Closing(Fault, frozen=True, tag="closing"):
    """A peer that is started on a schedule stays online each time, and is closed after ``seconds`` without notice."""

    party: int
    seconds: float


class Tampering(Fault, frozen=True, tag="tampering"):
    """The learner drops, modifies, redirects or replaces each message that it relays with this probability."""

    probability: float


class Skew(Fault, frozen=True, tag="skew"):
    """Clock skew: a party's clock is ahead by ``seconds``, or behind if the number is negative."""

    party: int
    seconds: float


class SlowDisk(Fault, frozen=True, tag="slow disk"):
    """A party needs ``seconds`` to persist an event, and does nothing else during this time."""

    party: int
    seconds: float


class EarlyStart(Fault, frozen=True, tag="early start"):
    """The learner's operator tries to end joining at the time ``start``, before all expected peers have joined."""

    start: float


class Lie(Fault, frozen=True, tag="lie"):
    """A party is Byzantine. ``how`` names its attack; ``misbehaviour`` and ``splitting`` list the names."""

    party: int
    how: str


Accident = Restart | Sleep | LeaveAndReturn
"""The crash and recovery faults that happen only in a round that waits for hours."""
AnyFault = (
    Latency
    | Loss
    | Duplication
    | Reordering
    | Partition
    | Crash
    | Stop
    | Skew
    | SlowDisk
    | Lie
    | Accident
    | Visits
    | Absence
    | Staggering
    | Closing
    | Tampering
    | EarlyStart
)
type LinkFault = AnyFault | Outages | Regions
"""What a network takes: the faults of scenarios, and two that only ``[conditions]`` has."""
ConditionFault = Loss | Latency | Outages | Regions
"""What ``[conditions]`` can ask for."""
NodeFault = Latency | Loss | Duplication | Reordering | Partition | Down | Stop
"""What ``run_nodes`` takes."""


class Links:
    """Delays, duplicates and drops messages, in memory or between processes.

    ``VirtualNetwork`` explains the arguments. All links with the same ``outage_seed`` agree on when a peer is offline.
    """

    def __init__(
        self,
        rng: random.Random,
        latency: tuple[float, float],
        faults: Sequence[LinkFault],
        ids: dict[int, bytes],
        *,
        outage_seed: int | None = None,
    ) -> None:
        self._rng = rng
        self._min_latency = latency[0]
        self._latency_spread = latency[1] - latency[0]
        self._latencies = [fault for fault in faults if isinstance(fault, Latency)]
        self._losses = [fault.probability for fault in faults if isinstance(fault, Loss)]
        self._duplications = [fault for fault in faults if isinstance(fault, Duplication)]
        self._reorderings = [fault for fault in faults if isinstance(fault, Reordering)]
        self._partitions = [
            (fault, {ids[i] for i in fault.sources}, {ids[i] for i in fault.targets})
            for fault in faults
            if isinstance(fault, Partition)
        ]

        peers = [ids[i] for i in sorted(ids) if i >= 0]
        outages = next((fault for fault in faults if isinstance(fault, Outages)), None)
        self._outages: DrawnOutages | ScheduledOutages | None = None
        if outages and outage_seed is not None:
            self._outages = ScheduledOutages(outages.share, outages.seconds, outage_seed)
        elif outages:
            self._outages = DrawnOutages(outages.share, outages.seconds, rng)
        self._index_of = {peer: index for index, peer in enumerate(peers)} if self._outages else {}
        regions = next((fault for fault in faults if isinstance(fault, Regions)), None)
        self._region_delay = regions.seconds if regions else 0.0
        self._region_of = {peer: i * regions.count // len(peers) for i, peer in enumerate(peers)} if regions else {}

        # Most runs have none of these, and the network saves a call for every message by asking first.
        self.can_lose = bool(self._partitions or self._losses or self._outages)
        self.has_regions = bool(regions)

    def arrivals(self) -> list[float]:
        """Draws the seconds after which a request and its duplicates arrive."""
        arrivals = [self.latency()]
        for duplication in self._duplications:
            if self._rng.random() < duplication.probability:
                arrivals.append(arrivals[0] + duplication.seconds * self._rng.random())
        return arrivals

    def latency(self) -> float:
        """Draws the seconds that a message takes."""
        usual = self._min_latency + self._latency_spread * self._rng.random()
        added = 0.0
        for latency in self._latencies:
            match latency.law:
                case "exponential":
                    added += self._rng.expovariate(1.0 / latency.seconds)
                case "pareto":
                    added += latency.seconds * self._rng.paretovariate(1.5)
                case _:
                    added += latency.seconds * self._rng.random()
        for reordering in self._reorderings:
            if self._rng.random() < reordering.probability:
                added += reordering.seconds * self._rng.random()
        return usual + min(added, MAX_LATENCY) if added else usual

    def distance(self, sender: bytes, to: bytes) -> float:
        """Returns the seconds that a message takes longer because the two parties are in different regions."""
        regions = self._region_of
        return self._region_delay if regions and regions.get(sender, 0) != regions.get(to, 0) else 0.0

    def delay(self, sender: bytes, to: bytes) -> float:
        """Draws the seconds that a message takes between these two parties."""
        return self.latency() + self.distance(sender, to)

    def _is_offline(self, party: bytes, now: float) -> bool:
        if self._outages is None or party not in self._index_of:
            return False
        return self._outages.is_offline(self._index_of[party], now)

    def partitioned(self, sender: bytes, to: bytes, now: float) -> bool:
        """Whether a partition or an outage keeps the messages of ``sender`` from ``to``."""
        if self._outages and (self._is_offline(sender, now) or self._is_offline(to, now)):
            return True
        for cut, sources, targets in self._partitions:
            if cut.start <= now < cut.start + cut.seconds and (
                (sender in sources and to in targets) or (not cut.one_way and sender in targets and to in sources)
            ):
                return True
        return False

    def lost(self, sender: bytes, to: bytes, now: float) -> bool:
        """Draws whether a message is lost."""
        return self.partitioned(sender, to, now) or any(self._rng.random() < loss for loss in self._losses)
