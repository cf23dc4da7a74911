"""Time and CPU time of whole commands that run rounds, with default settings.

    python benchmarks/rounds.py [demo] [packed] [malicious] [virtual] [graph-virtual] [real] [masked] [10] [64]
                                [1000] [loaded] [by-hand] [--beside PYTHON]

Each name chooses a round, and without a name all of them run:

- ``demo`` has one process for each of the demo's 455 peers, and ``packed`` has them in two processes.
- ``malicious`` is the demo with protection against a malicious learner.
- ``virtual`` has 10,000 peers in 100 clusters on the virtual engine, which start from seed peers. In ``graph-virtual``
  they start from a random graph.
- ``real`` is the demo on the real clock, and ``masked`` is the demo with masked counts.
- ``10``, ``64`` and ``1000`` have that many peer processes.
- ``loaded`` runs the demo beside four busy loops, and stops all its processes for 20 s in the exchange.
- ``by-hand`` starts a learner and three peers as separate commands.

``--beside`` also runs each round with the Python of another environment, such as an earlier release, and prints ratios.
Each environment uses its own configuration of the demo.

Targets on idle cores: wall time is at most 1.2 times the CPU time over the cores. Masked counts take at most twice the
demo's CPU time. Three peers by hand need at most 2 s from joining to reporting.
"""

import argparse
import json
import os
import resource
import signal
import subprocess
import sys
import tempfile
import time
from functools import partial

from p2p_labeldp.results.gossip_spread import GossipResult

PROGRAM = "-P", "-m", "p2p_labeldp"
COMMAND = sys.executable, *PROGRAM
TEN_THOUSAND = ["data.name=synthetic", "data.peers=10000", "clusters.count=100"]
ROUNDS = {
    "demo": [],
    "packed": ["network.peers_per_process=228"],
    "malicious": ["exchange.adversary=malicious"],
    "virtual": TEN_THOUSAND,
    "graph-virtual": [*TEN_THOUSAND, "topology.kind=random_regular"],
    "real": ["network.clock=real"],
    "masked": ["mechanism.kind=masked_counts"],
    "10": ["data.peers=10", "clusters.size=10"],
    "64": ["data.peers=64", "clusters.count=2"],
    "1000": ["data.name=synthetic", "data.peers=1000", "clusters.count=25"],
}
BUSY_LOOPS, STOPPED_SECONDS = 4, 20.0


def cpu_seconds() -> float:
    """Returns the CPU time of all finished child processes."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def run(name: str, python: str = sys.executable) -> tuple[float, float]:
    """Prints the figures of one round, and returns its wall time and CPU time."""
    began, before = time.monotonic(), cpu_seconds()
    settings = [f"--set={setting}" for setting in ROUNDS[name]]
    settings += ["--engine=virtual"] * name.endswith("virtual")
    result = json.loads(subprocess.check_output([python, *PROGRAM, "run", "--json", "--quiet", *settings]))
    took, cpu = time.monotonic() - began, cpu_seconds() - before
    print(
        f"{name}, version {result['versions']['p2p_labeldp']}: {result['outcomes']}, {took:.1f} s, {cpu:.1f} s of CPU,"
        f" {took * (os.cpu_count() or 1) / cpu:.2f} times the CPU time over the cores, {result['messages']:,} messages"
    )
    if "gossip" in result:
        print(f"    {GossipResult(**result['gossip'])}")
    print("   ", ", ".join(f"{phase} {seconds:.1f}" for phase, seconds in result["seconds"].items()), flush=True)
    return took, cpu


def family(pid: int) -> list[int]:
    """Returns a process and all its descendants."""
    lines = subprocess.check_output(["/bin/ps", "-e", "-o", "pid=", "-o", "ppid="], text=True).splitlines()
    pairs, found = [tuple(map(int, line.split())) for line in lines], [pid]
    for member in found:
        found += [child for child, parent in pairs if parent == member]
    return found


def loaded() -> None:
    """Prints the outcomes of the demo on an overloaded computer, and compares it with the population engine."""
    command, began = [*COMMAND, "run", "--json", "--set=output.reports=true"], time.monotonic()
    loops = [subprocess.Popen([sys.executable, "-c", "while True: pass"]) for _ in range(BUSY_LOOPS)]
    try:
        with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as demo:
            next(line for line in demo.stderr if "in a roster" in line)
            time.sleep(3.0)  # until peers have the timetable
            processes = family(demo.pid)
            try:
                for pid in processes:
                    os.kill(pid, signal.SIGSTOP)
                time.sleep(STOPPED_SECONDS)
            finally:
                for pid in processes:
                    os.kill(pid, signal.SIGCONT)
            result = json.loads(demo.communicate()[0])
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()
    took = time.monotonic() - began
    same = (
        result["reports"]
        == json.loads(subprocess.check_output([*command, "--engine=population", "--quiet"]))["reports"]
    )
    print(f"loaded: {result['outcomes']}, {took:.0f} s, {len(processes)} processes stopped; the same reports: {same}")


def by_hand() -> None:
    """Prints the time from the last joining to the last report of three peers, on the ports 7800 to 7803."""
    with tempfile.TemporaryDirectory() as folder:
        start = partial(subprocess.Popen, cwd=folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        start([*COMMAND, "examples", "--count=3", "--out=people"]).communicate()
        ids = [start([*COMMAND, "keygen", f"{n}.key"]).communicate()[0].strip() for n in range(4)]
        learner = start([*COMMAND, "learner", "by-hand", "--key=3.key", "--out=out", "--set=exchange.quorum=3"])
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
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--beside", metavar="PYTHON")
    options, known = parser.parse_args(), [*ROUNDS, "loaded", "by-hand"]
    names, cpu = options.names or known, {}
    if not set(names) <= set(known):
        parser.error(f"the names are {', '.join(known)}")
    for name in filter(ROUNDS.__contains__, names):
        took, cpu[name] = run(name)
        if options.beside:
            other_took, other_cpu = run(name, options.beside)
            print(f"    {took / other_took:.2f} of its wall time, {cpu[name] / other_cpu:.2f} of its CPU time")
    if {"demo", "masked"} <= cpu.keys():
        print(f"masked counts take {cpu['masked'] / cpu['demo']:.2f} times the CPU time of resampling")
    if "loaded" in names:
        loaded()
    if "by-hand" in names:
        by_hand()


if __name__ == "__main__":
    main()
