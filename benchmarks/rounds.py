"""Time and CPU time of whole commands that run rounds, with default settings.

    python benchmarks/rounds.py [demo] [packed] [10] [malicious] [virtual] [graph-virtual] [loaded] [--beside PYTHON]

Each name chooses a round, and without a name all of them run:

- ``demo`` has one process for each of the demo's 455 peers, and ``packed`` has them in two processes.
- ``10`` has ten peers, each in its own process.
- ``malicious`` is the demo with protection against a malicious learner.
- ``virtual`` has 10,000 peers in 100 clusters on the virtual engine, which start from seed peers. In ``graph-virtual``
  they start from a random graph.
- ``loaded`` runs the demo beside four busy loops, and stops all its processes for 20 s in the exchange.

The first two and ``malicious`` are followed by their floor, in which bare processes send as many signed requests
(``process_floor.py``).

``--beside`` also runs each round with the Python of another environment, such as an earlier release, and prints ratios.
Each environment uses its own configuration of the demo.
"""

import argparse
import json
import os
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path

from p2p_labeldp.results.gossip_spread import GossipResult

PROGRAM = "-P", "-m", "p2p_labeldp"
COMMAND = sys.executable, *PROGRAM
TEN_THOUSAND = ["data.name=synthetic", "data.peers=10000", "clusters.count=100"]
ROUNDS = {
    "demo": [],
    "packed": ["network.peers_per_process=228"],
    "10": ["data.peers=10", "clusters.size=10"],
    "malicious": ["exchange.adversary=malicious"],
    "virtual": TEN_THOUSAND,
    "graph-virtual": [*TEN_THOUSAND, "topology.kind=random_regular"],
}
FLOORS = {"demo": (455, 22, 54), "packed": (2, 5000, 0), "malicious": (455, 130, 82)}
"""The arguments of ``process_floor.py``. The messages include the learner's, as ``message_kinds.py`` counts them."""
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


def floor(name: str) -> tuple[float, float]:
    """Prints the wall time and CPU time of a round's floor, with the start of Python, and returns them."""
    began, before = time.monotonic(), cpu_seconds()
    script = Path(__file__).with_name("process_floor.py")
    subprocess.check_output([sys.executable, "-Wignore", script, *map(str, FLOORS[name])])
    took, cpu = time.monotonic() - began, cpu_seconds() - before
    print(f"floor of {name}: {took:.1f} s, {cpu:.1f} s of CPU", flush=True)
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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--beside", metavar="PYTHON")
    options, known = parser.parse_args(), [*ROUNDS, "loaded"]
    names = options.names or known
    if not set(names) <= set(known):
        parser.error(f"the names are {', '.join(known)}")
    for name in filter(ROUNDS.__contains__, names):
        took, cpu = run(name)
        if name in FLOORS:
            floor(name)
        if options.beside:
            other_took, other_cpu = run(name, options.beside)
            print(f"    {took / other_took:.2f} of its wall time, {cpu / other_cpu:.2f} of its CPU time")
    if "loaded" in names:
        loaded()


if __name__ == "__main__":
    main()
