"""What a round costs if no peer has an open port. All rounds run on the virtual network, with one seed.

    python benchmarks/no_open_port.py messages [--sizes 50 500]
    python benchmarks/no_open_port.py visits [--leaving 0]
    python benchmarks/no_open_port.py scale [--peers 500 5000]

``messages`` counts what each peer of one cluster sends and receives, with and without ports. Expected: at most 30
messages for a peer without a port.

``visits`` lets 50 peers come by once an hour, in a new random order each time and never together. Each visit is a new
state machine, and the learner restarts every hour. Expected: all report, in at most 6 visits each.

``scale`` measures the learner's CPU time and memory for clusters of 100 peers. The learner runs again on its own, with
the messages that it got in the round, so that the peers' work is not counted. Expected: ten times as many peers need at
most 12 times as much of both.

The keys of the virtual network neither sign nor encrypt, and their sealed labels are 24 bytes longer than real ones. So
the numbers of messages are exact, the bytes are close, and the CPU time leaves out the cryptography.
"""

import argparse
import gc
import random
import sys
import time
import tracemalloc
from collections import Counter
from dataclasses import replace

import numpy as np

from p2p_labeldp.config import Conditions
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import LocalRound, of_study
from p2p_labeldp.events import Away, Ended, Event
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol import stored_events, wire
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import ManifestReply, Message
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Effect
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

HOUR = 3600
MOST_MESSAGES, MOST_VISITS, MOST_GROWTH = 30, 6, 12
CLUSTER_SIZE = 100


def generator() -> random.Random:
    return random.Random(0)  # noqa: S311  a benchmark is repeatable


class Round:
    """A round on the virtual network that counts each party's messages. It is also the network's watcher."""

    def __init__(self, peers: int, *, clusters: int = 1, without_port: float = 1.0, mail: int = 120) -> None:
        centres = np.arange(clusters, dtype=float)[:, None]
        clustering = Clustering(
            mean=np.zeros(1), scale=np.ones(1), centroids=centres, cluster_of_centroid=np.arange(clusters)
        )
        terms = RoundParameters(
            classes=("no", "yes"),
            clustering=clustering.to_payload(),
            target_epsilon=None,
            flip_probability=0.1,
            tolerated_loss=0.25,
            minimum_size=3,
            deadlines=Deadlines(join=60.0, exchange=70.0, closing=80.0, report=90.0),
            gossip_period=1.0,
            study=True,
            quorum=peers,
            adversary="malicious",
            mail=mail,
        )
        local = LocalRound(
            terms=terms.patient(24 * HOUR, keep_join=False),
            features=centres[np.arange(peers) % clusters],
            labels=np.arange(peers) % 2,
            neighbours=[[(peer + 1) % peers] for peer in range(peers)],
            seed=0,
            conditions=Conditions(without_port=without_port),
        )
        self.peers, self.cast = peers, virtual.cast(local)
        self.stores = {party: MemoryStore() for party in (None, *range(peers))}
        self.messages, self.bytes, self.visits = Counter[bytes](), Counter[bytes](), Counter[int]()
        self.requests: list[tuple[float, bytes, bytes]] = []  # to the learner: time, sender and body
        self.ended: set[bytes] = set()
        self.network = VirtualNetwork(rng=generator(), watcher=self, traced=False)
        self.start_learner()

    def new_learner(self, log: list[Event]) -> Collector:
        cast = self.cast
        keys = {"keys": cast.learner_keys, "round_keys": cast.round_keys, "rng": generator()}
        return Collector.restore(
            log, envelope=cast.envelope, opened=cast.opened, adversary="malicious", fan_out=1, **keys
        )

    def start_learner(self) -> None:
        self.learner = self.new_learner(self.stores[None].facts())
        self.network.begin(self.learner, self.cast.learner, store=self.stores[None])

    def start(self, peer: int, once: bool = False) -> None:
        keys, learner = self.cast.rings[peer], self.cast.learner.peer_id
        if keys.peer_id in self.ended:
            return
        setup = replace(of_study(self.cast.specs[peer], keys), store=self.stores[peer], once=once)
        reply = self.network.reached(learner, setup.manifest_request(), keys.peer_id)
        assert isinstance(reply, ManifestReply)
        self.sent(keys.peer_id, learner, setup.manifest_request(), 0.0)
        self.replied(learner, keys.peer_id, setup.manifest_request(), reply, 0.0)
        self.visits[peer] += 1
        machine = setup.peer(self.cast.opened, fan_out=reply.fan_out)
        self.network.begin(machine, Address(keys.peer_id, setup.host, setup.port), store=self.stores[peer])

    def play(self) -> "Round":
        """Starts all peers within a second, and lets them stay online."""
        for peer in range(self.peers):
            self.network.at(virtual.joins_at(0, peer), self.start, peer)
        self.network.run(HOUR)
        return self

    def sent(self, party: bytes, to: bytes, message: Message, _now: float) -> None:
        size = len(wire.encode(message))
        self.messages.update((party, to))
        self.bytes.update({party: size, to: size})

    def replied(self, party: bytes, to: bytes, message: Message, reply: Message, now: float) -> None:
        self.sent(party, to, reply, now)
        if party == self.cast.learner.peer_id:
            self.requests.append((self.network.now, to, wire.encode(message)))

    def happened(self, party: bytes, fact: Event) -> None:
        if isinstance(fact, Ended):
            self.ended.add(party)
        elif isinstance(fact, Away):
            self.network.at(self.network.now, self.network.kill, party)

    def dies(self, _party: bytes, _effect: Effect) -> None:
        return None

    def died(self, _party: bytes) -> None:
        pass


def messages(sizes: list[int], *, compare: bool) -> bool:
    holds = True
    for size in sizes:
        for without_port in (1.0, 0.0) if compare else (1.0,):
            played = Round(size, without_port=without_port, mail=120 if without_port else 0).play()
            counts = [played.messages[keys.peer_id] for keys in played.cast.rings]
            traffic = np.mean([played.bytes[keys.peer_id] for keys in played.cast.rings])
            stored = sum(len(stored_events.encode(event)) for event in played.stores[None].facts())
            print(
                f"{size} members {'without' if without_port else 'with'} a port: {len(played.learner.reports)} reports;"
                f" each peer has {np.mean(counts):.1f} messages, at most {max(counts)}, and {traffic / 1e3:.0f} kB;"
                f" the learner stores {stored / 1e6:.2f} MB",
                flush=True,
            )
            holds &= len(played.learner.reports) == size and (not without_port or max(counts) <= MOST_MESSAGES)
    return holds


def visits(leaving: int, peers: int = 50) -> bool:
    played, rng = Round(peers, mail=2 * HOUR), generator()
    for hour in range(12):
        for turn, peer in enumerate(rng.sample(range(peers), peers)):
            if peer >= leaving or hour < 2:  # those who leave have spent their labels
                played.network.at(hour * HOUR + turn * HOUR / peers, played.start, peer, True)
        played.network.at(hour * HOUR + HOUR / 2 + 30, played.start_learner)
    played.network.run(12 * HOUR)
    needed = dict(sorted(Counter(played.visits[peer] for peer in range(leaving, peers)).items()))
    print(f"{len(played.learner.reports)} of {peers} report, and {leaving} left; peers by their visits: {needed}")
    return bool(leaving) or (len(played.learner.reports) == peers and max(needed) <= MOST_VISITS)


def _repeat_learner(played: Round) -> Collector:
    """Gives a new learner the requests of a round, at the same times. It decodes them and encodes its replies."""
    learner = played.new_learner([])
    learner.start(0.0)
    for now, sender, body in played.requests:
        while (due := learner.wake_at()) is not None and due <= now:
            learner.wake(due)
        wire.encode(learner.receive(wire.decode(body), sender, now))
        learner.effects()
    assert learner.reports.keys() == played.learner.reports.keys()
    return learner


def scale(numbers: list[int]) -> bool:
    costs, all_report = [], True
    for peers in numbers:
        played = Round(peers, clusters=peers // CLUSTER_SIZE).play()
        seconds = []
        for _ in range(3):
            began = time.process_time()
            _repeat_learner(played)
            seconds.append(time.process_time() - began)
        tracemalloc.start()
        _repeat_learner(played)
        costs.append((min(seconds), tracemalloc.get_traced_memory()[1]))
        tracemalloc.stop()
        all_report &= len(played.learner.reports) == peers
        print(
            f"{peers} peers: {len(played.learner.reports)} reports; the learner needs {costs[-1][0]:.2f} s of CPU time"
            f" and {costs[-1][1] / 1e6:.1f} MB",
            flush=True,
        )
    growth = np.divide(costs[-1], costs[0])
    print(f"the last round needs {growth[0]:.1f} times the time and {growth[1]:.1f} times the memory of the first")
    return all_report and growth.max() <= MOST_GROWTH / 10 * numbers[-1] / numbers[0]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("messages", "visits", "scale"))
    parser.add_argument("--sizes", type=int, nargs="+", default=[50, 500], help="members of the cluster, for messages")
    parser.add_argument("--only-without", action="store_true", help="skip the slow comparison with ports, for messages")
    parser.add_argument("--leaving", type=int, default=0, help="members that leave with a spent label, for visits")
    parser.add_argument("--peers", type=int, nargs="+", default=[500, 5000], help="peers of the rounds, for scale")
    given = parser.parse_args()
    gc.disable()  # as the virtual engine does
    if given.what == "messages":
        holds = messages(given.sizes, compare=not given.only_without)
    else:
        holds = visits(given.leaving) if given.what == "visits" else scale(given.peers)
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
