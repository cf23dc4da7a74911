"""What a round costs if all peers are outbound-only, on the virtual network.

    python benchmarks/no_open_port.py messages [--sizes 50 500]
    python benchmarks/no_open_port.py visits [--leaving 0]
    python benchmarks/no_open_port.py people [--seeds 20]

``messages`` counts what each peer of one cluster sends and receives, with and without ports. Expected: at most 30
messages for a peer without a port.

``visits`` lets 50 peers come by once an hour, in a new random order each time and never together. Each visit is a new
state machine, and the learner restarts every hour. Expected: all report, in at most 6 visits each.

``people`` simulates a cluster of 30 with outages, nights and people who give up, and counts how many labels are spent
and how many give a report. Expected: the fraction that ``BEHAVIOURS`` names. No rule helps if people stop with a spent
label.

The keys of the virtual network neither sign nor encrypt, and their sealed labels are 24 bytes longer than real ones. So
the numbers of messages are exact, and the bytes are close.
"""

import argparse
import gc
import math
import random
import sys
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np

from p2p_labeldp.config import Conditions
from p2p_labeldp.config.sections import Exchange
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import LocalRound, local_peer_setup
from p2p_labeldp.events import Away, Ended, Event, Flipped
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol import stored_events, wire
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import ManifestReply, Message
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Effect
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

HOUR = 3600
MOST_MESSAGES, MOST_VISITS = 30, 6
PEOPLE = 30


def generator(seed: int = 0) -> random.Random:
    return random.Random(seed)  # noqa: S311  a benchmark is repeatable


class Round:
    """A round on the virtual network that counts each party's messages. It is also the network's watcher.

    Joining ends when all peers are there or, if ``join`` is given, after so many seconds.
    """

    def __init__(
        self,
        peers: int,
        *,
        clusters: int = 1,
        without_port: float = 1.0,
        mail: int = 120,
        join: float = 0.0,
        seed: int = 0,
    ) -> None:
        end = join or 60.0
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
            deadlines=Deadlines(join=end, exchange=end + 10, closing=end + 20, report=end + 30),
            gossip_period=1.0,
            study=True,
            quorum=0 if join else peers,
            adversary="malicious",
            mail=mail,
        )
        local = LocalRound(
            terms=terms.with_grace_period(
                Exchange(mail=mail or None).patience_seconds(usual=24 * HOUR), keep_join=bool(join)
            ),
            features=centres[np.arange(peers) % clusters],
            labels=np.arange(peers) % 2,
            neighbours=[[(peer + 1) % peers] for peer in range(peers)],
            seed=seed,
            conditions=Conditions(without_port=without_port),
        )
        self.peers, self.cast = peers, virtual.cast(local)
        self.stores = {party: MemoryStore() for party in (None, *range(peers))}
        self.messages, self.bytes, self.visits = Counter[bytes](), Counter[bytes](), Counter[int]()
        self.ended: set[bytes] = set()
        self.spent = 0
        self.network = VirtualNetwork(rng=generator(), watcher=self, traced=False)
        self.start_learner()

    def new_learner(self, log: list[Event]) -> Collector:
        cast = self.cast
        ends_joining = bool(cast.opened.manifest.quorum)
        context = LearnerRoundContext(
            envelope=cast.envelope,
            opened=cast.opened,
            keys=cast.learner_keys,
            adversary="malicious",
            fan_out=1,
            ends_joining=ends_joining,
        )
        return Collector(context, round_keys=cast.round_keys, rng=generator(), log=log)

    def start_learner(self) -> None:
        self.learner = self.new_learner(self.stores[None].facts())
        self.network.begin(self.learner, self.cast.learner, store=self.stores[None])

    def start(self, peer: int, once: bool = False) -> None:
        keys, learner = self.cast.rings[peer], self.cast.learner.peer_id
        if keys.peer_id in self.ended:
            return
        setup = replace(local_peer_setup(self.cast.specs[peer], keys), store=self.stores[peer], once=once)
        reply = self.network.reached(learner, setup.manifest_request(), keys.peer_id)
        assert isinstance(reply, ManifestReply)
        self.sent(keys.peer_id, learner, setup.manifest_request(), 0.0)
        self.replied(learner, keys.peer_id, setup.manifest_request(), reply, 0.0)
        self.visits[peer] += 1
        machine = setup.peer(self.cast.opened, fan_out=reply.fan_out)
        self.network.begin(machine, Address(keys.peer_id, setup.host, setup.port), store=self.stores[peer])

    def play(self) -> Round:
        """Starts all peers within a second, and lets them stay online."""
        for peer in range(self.peers):
            self.network.at(virtual.joins_at(0, peer), self.start, peer)
        self.network.run(HOUR)
        return self

    def sent(self, party: bytes, to: bytes, message: Message, _now: float) -> None:
        size = len(wire.encode(message))
        self.messages.update((party, to))
        self.bytes.update({party: size, to: size})

    def replied(self, party: bytes, to: bytes, _message: Message, reply: Message, now: float) -> None:
        self.sent(party, to, reply, now)

    def happened(self, party: bytes, event: Event) -> None:
        self.spent += isinstance(event, Flipped)
        if isinstance(event, Ended):
            self.ended.add(party)
        elif isinstance(event, Away):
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


def _online(seed: int, *, leaving: float, join: float) -> Round:
    """All stay online, but in each minute the share ``leaving`` switches its peer off."""
    played, rng = Round(PEOPLE, mail=60, join=join, seed=seed), generator(seed)
    for keys in played.cast.rings:
        played.network.at(3 + 60 * rng.expovariate(-math.log(1 - leaving)), played.network.kill, keys.peer_id)
    return played.play()


def _hourly(
    seed: int, *, comes: Callable[[int, int], bool] = lambda *_: True, leaving: float = 0.0, join: float = 0.0
) -> Round:
    """All visit on the hour, if ``comes`` allows it for peer and hour. The share ``leaving`` then gives up."""
    played, rng = Round(PEOPLE, mail=5400, join=join, seed=seed), generator(seed)
    for peer in range(PEOPLE):
        for hour in filter(partial(comes, peer), range(30)):
            played.network.at(hour * HOUR + 60 * rng.random(), played.start, peer, True)
            if rng.random() < leaving:
                break
    played.network.run(30 * HOUR)
    return played


BEHAVIOURS: dict[str, tuple[Callable[[int], Round], float]] = {  # with the share of spent labels that must report
    "hourly, nobody gets through at one hour": (partial(_hourly, comes=lambda _, hour: hour != 2), 1.0),
    "hourly, a third never return during 6 hours of joining": (
        partial(_hourly, comes=lambda peer, hour: peer >= 10 or not hour, join=6.0 * HOUR),
        1.0,
    ),
    "hourly, a third join and are then away for 20 hours": (
        partial(_hourly, comes=lambda peer, hour: peer >= 10 or not 0 < hour < 20),
        1.0,
    ),
    "hourly, a third spend their labels and are then away for 20 hours": (
        partial(_hourly, comes=lambda peer, hour: peer >= 10 or not 1 < hour < 21),
        0.0,
    ),
    "hourly, 2 % give up at each visit": (partial(_hourly, leaving=0.02), 0.0),
    "hourly, 10 % give up at each visit": (partial(_hourly, leaving=0.1), 0.0),
    "online, 5 % leave each minute, 1 minute of joining": (partial(_online, leaving=0.05, join=60.0), 0.7),
    "online, 5 % leave each minute, 15 minutes of joining": (partial(_online, leaving=0.05, join=900.0), 0.7),
}


def people(seeds: int) -> bool:
    holds = True
    for name, (play, least) in BEHAVIOURS.items():
        spent, reports = np.array([(one.spent, len(one.learner.reports)) for one in map(play, range(seeds))]).T / PEOPLE
        error = reports.std(ddof=1) / math.sqrt(seeds)
        print(f"{name}: {spent.mean():.0%} spend their label, {reports.mean():.0%} ± {error:.0%} report", flush=True)
        holds &= reports.sum() >= least * spent.sum()
        gc.collect()
    return holds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("messages", "visits", "people"))
    parser.add_argument("--sizes", type=int, nargs="+", default=[50, 500], help="members of the cluster, for messages")
    parser.add_argument("--only-without", action="store_true", help="skip the slow comparison with ports, for messages")
    parser.add_argument("--leaving", type=int, default=0, help="members that leave with a spent label, for visits")
    parser.add_argument("--seeds", type=int, default=20, help="rounds of each behaviour, for people")
    given = parser.parse_args()
    gc.disable()  # as the virtual engine does
    benchmarks = {
        "messages": lambda: messages(given.sizes, compare=not given.only_without),
        "visits": lambda: visits(given.leaving),
        "people": lambda: people(given.seeds),
    }
    return 0 if benchmarks[given.what]() else 1


if __name__ == "__main__":
    sys.exit(main())
