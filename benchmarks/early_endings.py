"""Time and CPU time of a round of peer processes whose phases end early, and of the same round without that.

    python benchmarks/early_endings.py [--peers 455] [--packed 1] [--fixed]

With default settings on two idle cores, the targets are 15 s for 64 peers, 40 s and 50 s of CPU time for 455 peers, and
70 s for 1,000 peers. A busy computer needs longer, so compare CPU times, or compare two runs on the same computer. With
``--fixed``, every phase lasts until its deadline.
"""

from __future__ import annotations

import argparse
import collections
import resource
import sys
import time

from p2p_labeldp import config
from p2p_labeldp.engines.interface import EngineResult
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.events import Asked, Committed, Ended, Exchanged, Joined, Reported, Took
from p2p_labeldp.experiment import prepare

MEMBERS = 45  # of a cluster, about as in the breast-cancer configuration


def settings(peers: int, packed: int) -> list[str]:
    """Returns the settings of a round: real data as far as it goes, then synthetic data."""
    clusters = max(1, peers // MEMBERS)
    data = [] if peers <= 455 else ["data.name=synthetic"]
    least = min(20, peers // clusters)
    return [
        *data,
        f"data.peers={peers}",
        f"clusters.count={clusters}",
        f"clusters.minimum_size={least}",
        f"network.peers_per_process={packed}",
    ]


def times(played: EngineResult) -> str:
    """Returns when the last peer did what, in seconds after the opening."""
    steps = {
        "joined": Joined,
        "roster": Committed,
        "asked": Asked,
        "pool": Took,
        "reported": Reported,
        "ended": Ended,
    }
    last = {
        name: max((event.at for event in played.facts if isinstance(event, kind)), default=0.0)
        for name, kind in steps.items()
    }
    return ", ".join(f"{name} {at:.1f} s" for name, at in last.items())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--peers", type=int, default=455)
    parser.add_argument("--packed", type=int, default=1, help="peers in a process")
    parser.add_argument("--fixed", action="store_true", help="keep all deadlines")
    chosen = parser.parse_args()
    fixed = ["exchange.quorum=0"] if chosen.fixed else []
    prepared = prepare(
        config.load("breast-cancer", [*settings(chosen.peers, chosen.packed), *fixed]), engine="processes", seed=1
    )
    began, before = time.monotonic(), time.process_time()
    played = launcher.play(prepared.study)
    took = time.monotonic() - began
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = children.ru_utime + children.ru_stime + time.process_time() - before
    ends = collections.Counter(str(event.outcome) for event in played.facts if isinstance(event, Ended))
    kinds = collections.Counter(event.about for event in played.facts if isinstance(event, Exchanged))
    print(f"{chosen.peers} peers: {dict(ends)}, {took:.1f} s, {cpu:.1f} s of CPU, {played.messages} messages")
    print(f"last of all peers: {times(played)}")
    print(f"requests: {dict(kinds.most_common())}")
    return 0 if ends == {"reported": chosen.peers} else 1


if __name__ == "__main__":
    sys.exit(main())
