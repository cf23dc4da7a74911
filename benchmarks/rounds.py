"""Time and CPU time of whole commands that run rounds of peer processes, with default settings.

    python benchmarks/rounds.py [demo] [masked] [64] [1000] [by-hand]

Targets on two idle cores: the demo in 40 s with 50 s of CPU time, and with masked counts at most twice its CPU time; 64
peers in 15 s; 1,000 in 70 s; three peers by hand in 5 s from the last joining to the last report.
"""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import tempfile
import time
from functools import partial

COMMAND = sys.executable, "-m", "p2p_labeldp"
ROUNDS = {
    "demo": [],
    "masked": ["mechanism.kind=masked_counts"],
    "64": ["data.peers=64", "clusters.count=2"],
    "1000": ["data.name=synthetic", "data.peers=1000", "clusters.count=25"],
}


def cpu_seconds() -> float:
    """Returns the CPU time of all finished child processes."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def run(name: str) -> float:
    """Prints the figures of one round, and returns its CPU time."""
    began, before = time.monotonic(), cpu_seconds()
    settings = [f"--set={setting}" for setting in ROUNDS[name]]
    result = json.loads(subprocess.check_output([*COMMAND, "run", "--json", "--quiet", *settings]))
    took, cpu = time.monotonic() - began, cpu_seconds() - before
    print(f"{name}: {result['outcomes']}, {took:.1f} s, {cpu:.1f} s of CPU, {result['messages']:,} messages")
    print("   ", ", ".join(f"{phase} {seconds:.1f}" for phase, seconds in result["seconds"].items()), flush=True)
    return cpu


def by_hand() -> None:
    """Prints the time from the last joining to the last report of three peers, on the ports 7800 to 7803."""
    with tempfile.TemporaryDirectory() as folder:
        start = partial(subprocess.Popen, cwd=folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        start([*COMMAND, "examples", "--count=3", "--out=people"]).communicate()
        ids = [start([*COMMAND, "keygen", f"{n}.key"]).communicate()[0].strip() for n in range(4)]
        learner = start([*COMMAND, "learner", "by-hand", "--key=3.key", "--set=exchange.quorum=3"])
        learner.stderr.readline()  # it listens
        known = [
            "--classes=malignant,benign",
            f"--learner={ids[3]}@127.0.0.1:7800",
            f"--contact={ids[0]}@127.0.0.1:7801",
        ]
        peers = [
            start([*COMMAND, "peer", f"people/{n}.json", f"--key={n}.key", f"--listen=127.0.0.1:{7801 + n}", *known])
            for n in range(3)
        ]
        lines = [line.split() for peer in peers for line in peer.communicate()[1].splitlines()]
        learner.communicate()
    joined, reported = ([float(line[0]) for line in lines if line[2:3] == [word]] for word in ("joined", "reported"))
    print(f"by-hand: {len(reported)} reported, the last {max(reported) - max(joined):.1f} s after the last joined")


def main() -> None:
    names = sys.argv[1:] or [*ROUNDS, "by-hand"]
    if not set(names) <= {*ROUNDS, "by-hand"}:
        sys.exit(__doc__)
    cpu = {name: run(name) for name in names if name in ROUNDS}
    if {"demo", "masked"} <= cpu.keys():
        print(f"masked counts take {cpu['masked'] / cpu['demo']:.2f} times the CPU time of resampling")
    if "by-hand" in names:
        by_hand()


if __name__ == "__main__":
    main()
