"""Time and CPU time of a round of ten thousand peers in clusters of 100, in a few processes.

    python benchmarks/packed_peers.py [--peers 10000] [--per-process 5000] [--clock simulated] [--slow 1]

Each peer has its own address, key, server and state. Peers use HTTP even within one process. The phases have their
default lengths and end early; ``--slow 2`` doubles their deadlines, for ``--clock real``. The floor is the CPU time of
as many signed requests without any protocol, on all cores and without a pause. The exit status is 1 unless all report.

A process verifies each record once for all its peers, so use as many processes as there are cores.
"""

from __future__ import annotations

import argparse
import collections
import dataclasses
import os
import resource
import sys
import time

import numpy as np
from http_cost import signed

from p2p_labeldp.data import topology
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.events import Ended
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.sockets import event_loop

CLUSTER_SIZE = 100
DEGREE = 4


def local_round(
    peers: int,
    *,
    per_process: int,
    graph: str = "seeds",
    deadlines: Deadlines | None = None,
    gossip_period: float | None = None,
) -> LocalRound:
    """Returns peers near the points (0, 0), (20, 0), ... Their first contacts do not depend on clusters."""
    clusters = peers // CLUSTER_SIZE
    rng = np.random.default_rng(0)
    centres = np.array([[20.0 * i, 0.0] for i in range(clusters)])
    features = np.repeat(centres, CLUSTER_SIZE, axis=0) + rng.uniform(-1.0, 1.0, size=(clusters * CLUSTER_SIZE, 2))
    rng.shuffle(features)
    clustering = Clustering(mean=[0.0, 0.0], scale=[1.0, 1.0], centroids=centres, cluster_of_centroid=range(clusters))
    pace = phases(peers=peers, engine="processes", clusters=clusters, gossip_period=gossip_period)
    terms = RoundParameters(
        classes=("no", "yes"),
        clustering=clustering.to_payload(),
        target_epsilon=1.0,
        flip_probability=None,
        tolerated_loss=0.05,
        minimum_size=CLUSTER_SIZE // 2,
        deadlines=deadlines or pace.deadlines(),
        gossip_period=pace.gossip_period,
        quorum=0 if deadlines else len(features),
        study=True,
    )
    return LocalRound(
        terms=terms,
        features=features,
        labels=(features[:, 1] > 0).astype(np.int64),
        neighbours=topology.neighbours(graph, len(features), degree=DEGREE, seed=0),
        seed=0,
        peers_per_process=per_process,
    )


def cpu_seconds() -> float:
    """Returns the CPU time of this process and all its finished children."""
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--peers", type=int, default=10_000)
    parser.add_argument("--per-process", type=int, default=5000)
    parser.add_argument("--clock", default="simulated", choices=("simulated", "real"))
    parser.add_argument("--slow", type=float, default=1.0, help="factor for the length of each phase")
    parser.add_argument("--graph", default="seeds", choices=("seeds", "random_regular"), help="of first contacts")
    options = parser.parse_args()
    chosen = local_round(options.peers, per_process=options.per_process, graph=options.graph)
    chosen = dataclasses.replace(
        chosen, terms=chosen.terms.slowed(options.slow), simulated_clock=options.clock == "simulated"
    )
    began, cpu = time.monotonic(), cpu_seconds()
    played = launcher.play(chosen)
    took, cpu = time.monotonic() - began, cpu_seconds() - cpu
    outcomes = collections.Counter(
        f"{event.outcome} {event.reason or ''}".strip() for event in played.facts if isinstance(event, Ended)
    )
    print(f"{len(chosen)} peers, {options.per_process} a process: {dict(outcomes)}")
    exchanges = (played.messages or 0) / 2
    request = min(event_loop.run(signed(400)) for _ in range(5)) / 1e6
    floor = exchanges * request / len(os.sched_getaffinity(0))
    print(f"{took:.0f} s, {cpu:.0f} s of CPU; floor {floor:.0f} s at {1000 * request:.2f} ms a signed request")
    print(
        f"a peer: {1000 * cpu / len(chosen):.1f} ms, {exchanges / len(chosen):.1f} exchanges of"
        f" {1000 * cpu / exchanges:.2f} ms"
    )
    print(f"phases { ({name: round(value, 1) for name, value in played.seconds.items()}) }")
    whole = outcomes == {"reported": len(chosen)}
    return 0 if whole else 1


if __name__ == "__main__":
    sys.exit(main())
