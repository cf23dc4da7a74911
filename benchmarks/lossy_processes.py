"""Compares a bad network between real processes with the same conditions on the virtual engine.

    python benchmarks/lossy_processes.py [--seeds 5] [--loss 0.2] [--adversary curious]

Each round has 60 peers of the demo, and its messages have a mean delay of 0.2 s. The exit status is 1 if the
engines' mean shares of reports differ by more than 0.03.
"""

import argparse
import json
import subprocess
import sys
from statistics import fmean
from typing import NamedTuple

PEERS = 60
ADVERSARIES = ("curious", "malicious")
LARGEST_DIFFERENCE = 0.03


class Measured(NamedTuple):
    """The share of the peers whose report the learner has, and the messages of the round."""

    share: float
    messages: float


def run(engine: str, seed: int, settings: list[str]) -> Measured:
    command = [sys.executable, "-m", "p2p_labeldp", "run", "--json", f"--engine={engine}", f"--seed={seed}"]
    command += [f"--set={setting}" for setting in settings]
    finished = subprocess.run(command, capture_output=True, check=True)
    result = json.loads(finished.stdout)
    reports = result["conditions"]["reports"] if "conditions" in result else result["outcomes"]["reported"]
    return Measured(reports / PEERS, result["messages"])


def engines_agree(adversary: str, loss: float, seeds: int) -> bool:
    """Runs and prints the rounds against one adversary."""
    settings = [f"data.peers={PEERS}", f"exchange.adversary={adversary}"]
    settings += [f"conditions.message_loss={loss}", "conditions.delay=0.2"]
    shares = []
    for engine in ("virtual", "processes"):
        rounds = [run(engine, seed, settings) for seed in range(seeds)]
        mean = Measured(*map(fmean, zip(*rounds, strict=True)))
        print(f"{adversary:9}  {engine:9}  {mean.share:8.3f}  {mean.messages:8,.0f}", flush=True)
        shares.append(mean.share)
    return max(shares) - min(shares) <= LARGEST_DIFFERENCE


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--loss", type=float, default=0.2)
    parser.add_argument("--adversary", choices=ADVERSARIES, action="append", help="default: both")
    given = parser.parse_args()
    print("learner    engine     reported  messages", flush=True)
    met = [engines_agree(adversary, given.loss, given.seeds) for adversary in given.adversary or ADVERSARIES]
    return int(not all(met))


if __name__ == "__main__":
    sys.exit(main())
