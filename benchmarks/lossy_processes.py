"""Compares a bad network between real processes with the same conditions on the virtual engine.

    python benchmarks/lossy_processes.py [--seeds 5] [--loss 0.2] [--adversary curious]

Each round has 60 peers of the demo, and its messages have a mean delay of 0.2 s. There are two targets for the default
loss. The engines' mean shares of reports differ by at most 0.03. And against a curious learner, the whole command on
processes takes at most twice the CPU time that it takes on a flawless network. The exit status is 1 if one is missed.
"""

import argparse
import json
import resource
import subprocess
import sys
from statistics import fmean
from typing import NamedTuple

PEERS = 60
ADVERSARIES = ("curious", "malicious")
LARGEST_DIFFERENCE = 0.03
LARGEST_CPU_RATIO = 2.0


class Measured(NamedTuple):
    """The share of the peers whose report the learner has, and the cost of the round."""

    share: float
    messages: float
    cpu_seconds: float


def cpu_seconds_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run(engine: str, seed: int, settings: list[str]) -> Measured:
    command = [sys.executable, "-m", "p2p_labeldp", "run", "--json", f"--engine={engine}", f"--seed={seed}"]
    command += [f"--set={setting}" for setting in settings]
    before = cpu_seconds_of_children()
    finished = subprocess.run(command, capture_output=True, check=True)
    result = json.loads(finished.stdout)
    reports = result["conditions"]["reports"] if "conditions" in result else result["outcomes"]["reported"]
    return Measured(reports / PEERS, result["messages"], cpu_seconds_of_children() - before)


def meets_targets(adversary: str, loss: float, seeds: int) -> bool:
    """Runs and prints the rounds against one adversary."""
    flawless = [f"data.peers={PEERS}", f"exchange.adversary={adversary}"]
    lossy = [*flawless, f"conditions.message_loss={loss}", "conditions.delay=0.2"]
    cases = {"virtual": ("virtual", lossy), "processes": ("processes", lossy), "flawless": ("processes", flawless)}
    rounds: dict[str, list[Measured]] = {name: [] for name in cases}
    for seed in range(seeds):  # the cases take turns, so that a busy spell of the computer affects all alike
        for name, (engine, settings) in cases.items():
            rounds[name].append(run(engine, seed, settings))

    means = {name: Measured(*map(fmean, zip(*measured, strict=True))) for name, measured in rounds.items()}
    for name, mean in means.items():
        print(f"{adversary:9}  {name:9}  {mean.share:8.3f}  {mean.messages:8,.0f}  {mean.cpu_seconds:11.1f}")
    difference = abs(means["processes"].share - means["virtual"].share)
    cpu_ratio = means["processes"].cpu_seconds / means["flawless"].cpu_seconds
    print(f"the shares differ by {difference:.3f}; {cpu_ratio:.2f} times the CPU time of a flawless round", flush=True)
    return difference <= LARGEST_DIFFERENCE and (adversary != "curious" or cpu_ratio <= LARGEST_CPU_RATIO)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--loss", type=float, default=0.2)
    parser.add_argument("--adversary", choices=ADVERSARIES, action="append", help="default: both")
    given = parser.parse_args()
    print("learner    round      reported  messages  CPU seconds", flush=True)
    met = [meets_targets(adversary, given.loss, given.seeds) for adversary in given.adversary or ADVERSARIES]
    return int(not all(met))


if __name__ == "__main__":
    sys.exit(main())
