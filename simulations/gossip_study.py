"""Measures how long gossip takes until every peer knows its whole cluster, and how many bytes it needs.

The script varies the number n of peers, the fan-out, the message loss and the churn, one at a time. A *round* here is a
unit of eight simulated seconds, not a round of the protocol. A *cell* is one combination of the settings.

Claim: the number of rounds grows as log n. In one cluster of n peers, with fan-out 2 and 5 % of all messages lost,
every peer knows all others within log2(n) + 4 rounds after the last one has started (13.97 at n = 1,000), for every
seed. Fan-out 4 always needs fewer rounds than 1, with nearly the same number of bytes, because the same records
are sent in both cases. With loss and churn it takes more rounds, but in every cell all running peers know each other
in the end.

With many clusters, peers first have to find the members of their own cluster. So the time depends on the number of all
peers: 16 clusters of 64 take up to 5.75 rounds, and one such cluster up to 2.75.

Settings: the real state machines of the peers run on the virtual network, without encryption and without a learner. A
peer starts with four bootstrap peers, which form a random regular graph. There is one cluster, unless the column
``clusters`` says otherwise; then each cluster has 64 members.

- Fan-out f: a round has f gossip periods. A peer passes its news on within one of them.
- Loss: probability with which each request and each reply is lost.
- Churn c: c n peers crash at a uniform time in the first four rounds. Each time another peer starts, which knows four
  running ones.
- A message takes 1 to 20 ms.

Rounds are counted from the last start until every running peer has a record of every other one, checked four times per
round. ``half`` and ``most`` are the rounds until half and 99 % of the peers have them. Bytes are those of message
bodies until then, per peer, each counted once. ``floors`` divides them by the size of all records of the cluster.
Settings that are not varied are n = 256, f = 2, a loss of 0.05 and no churn. The seeds are 50 to 53. Clusters above
1,000 were not tried: a run with 1,000 takes some twenty seconds of CPU time, and twice the peers take more than twice
as long, because each exchange lists all records.

Expected: as claimed, without tolerance: log2(n) + 4 is an upper bound for all seeds.

    OPENBLAS_NUM_THREADS=1 python simulations/gossip_study.py [--quick] [--out simulations/results]

The script writes gossip_study.csv (one row per run) and .svg (with --quick gossip_study_quick.*) and exits with 1 if a
claim fails. It takes about two minutes of CPU time on one core, with --quick about twenty seconds.
"""

import math
import random
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import chain

import numpy as np

import p2p_labeldp
from lib.frame import Simulation
from p2p_labeldp.data import topology
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.interface import LocalRound, local_peer_setup
from p2p_labeldp.engines.virtual import cast
from p2p_labeldp.events import Exchanged
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.virtual.faults import Loss
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

SEEDS = range(50, 54)
ROUND_SECONDS = 8.0
START_SECONDS = 1.0  # all peers start within this time
LOOKS_A_ROUND = 4
LIMIT_ROUNDS = 100
CHURN_ROUNDS = 4
CONTACTS = 4
CLUSTER = 64
CLAIMED = 1000
SIZES, QUICK_SIZES = (64, 128, 256, 512, CLAIMED), (64, 128, 256)
CLUSTERS, QUICK_CLUSTERS = (1, 4, 16), (1, 4)
FANOUTS = (1, 2, 3, 4)
LOSSES = (0.0, 0.05, 0.1, 0.2, 0.3)
CHURNS = (0.0, 0.1, 0.2, 0.3)


@dataclass(frozen=True, kw_only=True)
class Cell:
    """Parameters of one cell."""

    peers: int = 256
    clusters: int = 1
    fanout: int = 2
    loss: float = 0.05
    churn: float = 0.0


@dataclass(frozen=True, kw_only=True)
class Run:
    """One row of the table. Times are rounds after the last start, infinite if the peers never got that far."""

    peers: int
    clusters: int
    fanout: int
    loss: float
    churn: float
    seed: int
    half: float
    most: float
    rounds: float
    seconds: float
    bytes_a_peer: float
    floors: float
    messages_a_peer: float
    version: str = p2p_labeldp.__version__

    @property
    def cell(self) -> Cell:
        return Cell(peers=self.peers, clusters=self.clusters, fanout=self.fanout, loss=self.loss, churn=self.churn)


class World:
    """The peers of one run and their knowledge."""

    def __init__(self, cell: Cell, seed: int) -> None:
        self.cell = cell
        self._rng = random.Random(seed)  # noqa: S311  a seeded run is replayable
        leaving = round(cell.churn * cell.peers)
        self._cast = cast(_local_round(cell, cell.peers + leaving, seed))
        self._network = VirtualNetwork(rng=self._rng, faults=[Loss(probability=cell.loss)] if cell.loss else [])
        self.alive: dict[int, Peer] = {}
        self._record_bytes: list[int] = []
        for i in range(cell.peers):
            self._network.at(START_SECONDS * self._rng.random(), self._start, i)
        leavers = self._rng.sample(range(cell.peers), leaving)
        times = sorted(START_SECONDS + CHURN_ROUNDS * ROUND_SECONDS * self._rng.random() for _ in leavers)
        for place, (leaver, at) in enumerate(zip(leavers, times, strict=True)):
            self._network.at(at, self._replace, leaver, cell.peers + place)
        self.last_start = times[-1] if times else START_SECONDS

    def _start(self, i: int, contacts: tuple[Address, ...] | None = None) -> None:
        ring, spec = self._cast.rings[i], self._cast.specs[i]
        party = local_peer_setup(spec, ring)
        if contacts is not None:
            party = replace(party, contacts=contacts)
        peer = self.alive[i] = party.peer(self._cast.opened)
        self._record_bytes += [len(entry.envelope) for entry in peer.directory.mates]
        self._network.begin(peer, Address(ring.peer_id, spec.host, spec.port))

    def _replace(self, leaver: int, newcomer: int) -> None:
        del self.alive[leaver]
        self._network.kill(self._cast.rings[leaver].peer_id)
        known = self._rng.sample(sorted(self.alive), CONTACTS)
        specs = [self._cast.specs[i] for i in known]
        rings = [self._cast.rings[i] for i in known]
        contacts = (Address(r.peer_id, s.host, s.port) for r, s in zip(rings, specs, strict=True))
        self._start(newcomer, tuple(contacts))

    def _knowing(self) -> float:
        """Returns the share of running peers that know all running members of their cluster."""
        members: dict[int, list[bytes]] = {}
        for i, peer in self.alive.items():
            members.setdefault(peer.cluster, []).append(self._cast.rings[i].peer_id)
        whole = 0
        for peer in self.alive.values():
            cluster_members = members[peer.cluster]
            whole += peer.records >= len(cluster_members) and all(
                member in peer.directory.mates for member in cluster_members
            )
        return whole / len(self.alive)

    def run(self, seed: int) -> Run:
        """Runs until all peers know each other."""
        half = most = rounds = math.inf
        for look in range(LIMIT_ROUNDS * LOOKS_A_ROUND + 1):
            self._network.run(self.last_start + look * ROUND_SECONDS / LOOKS_A_ROUND)
            share, now = self._knowing(), look / LOOKS_A_ROUND
            half, most = (min(half, now) if share >= 0.5 else half), (min(most, now) if share >= 0.99 else most)
            if share == 1.0:
                rounds = now
                break
        exchanges = [event for event in self._network.events if isinstance(event, Exchanged)]
        sent = sum(event.sent + event.received for event in exchanges) / self.cell.peers
        record = sum(self._record_bytes) / len(self._record_bytes)
        return Run(
            **asdict(self.cell),
            seed=seed,
            half=half,
            most=most,
            rounds=rounds,
            seconds=rounds * ROUND_SECONDS,
            bytes_a_peer=round(sent, 1),
            floors=round(sent / (record * self.cell.peers / self.cell.clusters), 3),
            messages_a_peer=round(self._network.messages / self.cell.peers, 2),
        )


def _local_round(cell: Cell, peers: int, seed: int) -> LocalRound:
    """Returns the round with all peers that ever start. Each cluster is a point on a line."""
    clusters = np.arange(peers) % cell.clusters
    centres = np.array([[100.0 * i, 0.0] for i in range(cell.clusters)])
    clustering = Clustering(
        mean=[0.0, 0.0], scale=[1.0, 1.0], centroids=centres, cluster_of_centroid=range(cell.clusters)
    )
    far = 10.0 * LIMIT_ROUNDS * ROUND_SECONDS
    neighbours = topology.neighbours("random_regular", cell.peers, degree=CONTACTS, seed=seed)
    return LocalRound(
        terms=RoundParameters(
            classes=("no", "yes"),
            clustering=clustering.to_payload(),
            target_epsilon=None,
            flip_probability=0.1,
            tolerated_loss=0.05,
            minimum_size=3,
            deadlines=Deadlines(join=far, exchange=far + 10.0, closing=far + 20.0, report=far + 30.0),
            gossip_period=ROUND_SECONDS / cell.fanout,
            study=True,
        ),
        features=centres[clusters],
        labels=np.zeros(peers, dtype=int),
        neighbours=neighbours + [[] for _ in range(peers - cell.peers)],
        seed=seed,
    )


def cells(*, quick: bool) -> Iterator[Cell]:
    """Returns all cells, each once."""
    small = 128 if quick else 256
    found = [
        *(Cell(peers=n) for n in (QUICK_SIZES if quick else SIZES)),
        *(Cell(peers=CLUSTER * count, clusters=count) for count in (QUICK_CLUSTERS if quick else CLUSTERS)),
        *(Cell(peers=small, fanout=fanout) for fanout in FANOUTS),
        *(Cell(peers=small, loss=loss) for loss in LOSSES),
        *(Cell(peers=small, churn=churn) for churn in CHURNS),
    ]
    return iter(dict.fromkeys(found))


def wrong(runs: Sequence[Run]) -> Iterator[str]:
    """Yields the claims that do not hold."""
    for run in runs:
        if run.rounds == math.inf:
            yield f"{run.cell}, seed {run.seed}: some peers do not know all others after {LIMIT_ROUNDS} rounds"
        bound = math.log2(run.peers) + 4
        if run.cell == Cell(peers=run.peers) and run.rounds > bound:
            yield f"{run.cell}, seed {run.seed}: {run.rounds} rounds, more than log2(n) + 4 = {bound:.2f}"
    slow, fast = (
        [run.rounds for run in runs if run.fanout == fanout and run.peers == sweep(runs)] for fanout in (1, FANOUTS[-1])
    )
    if not max(fast) < min(slow):
        yield f"fan-out {FANOUTS[-1]} is not always faster than 1: {fast}, {slow}"


def sweep(runs: Sequence[Run]) -> int:
    """Returns the number of peers in the runs that vary fan-out, loss and churn."""
    return next(run.peers for run in runs if run.fanout == 1)


def draw(runs: Sequence[Run], simulation: Simulation) -> None:
    """Draws rounds above and bytes below, with a column for each parameter. Points are runs, lines are means."""
    base = sweep(runs)
    columns = (
        ("peers", "n", lambda c: (c.fanout, c.loss, c.churn) == (2, 0.05, 0.0)),
        ("fanout", "fan-out", lambda c: (c.peers, c.clusters, c.loss, c.churn) == (base, 1, 0.05, 0.0)),
        ("loss", "messages lost", lambda c: (c.peers, c.clusters, c.fanout, c.churn) == (base, 1, 2, 0.0)),
        ("churn", "peers replaced", lambda c: (c.peers, c.clusters, c.fanout, c.loss) == (base, 1, 2, 0.05)),
    )
    with simulation.figure(2, len(columns), size=(12, 5.6), sharex="col", sharey="row") as (_, axes):
        for column, (name, label, chosen) in enumerate(columns):
            picked = [run for run in runs if chosen(run.cell)]
            groups = {"one cluster": [run for run in picked if run.clusters == 1]}
            if name == "peers":
                groups[f"clusters of {CLUSTER}"] = [run for run in picked if run.peers == CLUSTER * run.clusters]
            for color, (group, some) in zip(("tab:blue", "tab:orange"), groups.items(), strict=False):
                x = sorted({getattr(run, name) for run in some})
                for row, value in enumerate(("rounds", "bytes_a_peer")):
                    axis = axes[row][column]
                    at = {one: [getattr(run, value) for run in some if getattr(run, name) == one] for one in x}
                    axis.plot(x, [np.mean(at[one]) for one in x], "-", color=color, label=group)
                    axis.plot(
                        [one for one in x for _ in at[one]],
                        [*chain.from_iterable(at.values())],
                        ".",
                        color=color,
                        alpha=0.5,
                    )
            axes[1][column].set_xlabel(label)
            for row in (0, 1):
                axes[row][column].grid(alpha=0.25)
            if name == "peers":
                sizes = sorted({run.peers for run in picked})
                axes[0][0].plot(sizes, [math.log2(n) + 4 for n in sizes], "k--", label=r"$\log_2 n + 4$")
                for row in (0, 1):
                    axes[row][0].set_xscale("log", base=2)
            else:
                axes[0][column].set_title(f"n = {base}, one cluster", fontsize=10)
        axes[0][0].set(ylabel="rounds until all peers know all others", ylim=(0, None))
        axes[0][0].set_title("fan-out 2, 5 % lost", fontsize=10)
        axes[1][0].set(ylabel="bytes a peer", yscale="log")
        axes[0][0].legend(frameon=False, fontsize=8)


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="fewer and smaller cells, two seeds")
    runs = []
    for cell in cells(quick=simulation.quick):
        some = [World(cell, seed).run(seed) for seed in (SEEDS[:2] if simulation.quick else SEEDS)]
        runs += some
        times = ", ".join(f"{run.rounds:g}" for run in some)
        print(
            f"n {cell.peers:<5d} clusters {cell.clusters:<3d} fan-out {cell.fanout} loss {cell.loss:<5g} "
            f"churn {cell.churn:<4g} rounds {times}; {np.mean([run.bytes_a_peer for run in some]):,.0f} bytes a peer, "
            f"{np.mean([run.floors for run in some]):.2f} floors",
            flush=True,
        )
    simulation.write_table(map(asdict, runs), header=[f"a round is {ROUND_SECONDS:g} s of virtual time"])
    draw(runs, simulation)
    return simulation.verdict(wrong(runs), held="every cell as claimed")


if __name__ == "__main__":
    sys.exit(main())
