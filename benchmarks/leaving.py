"""What it costs to let peers leave. Run it on Linux.

    python benchmarks/leaving.py sweep --table heart.csv.gz --label disease
    python benchmarks/leaving.py many-peers
    python benchmarks/leaving.py estimate

Targets: ``sweep`` runs 100 rounds on the engine ``population`` in at most a minute of CPU time. In ``many-peers``,
100,000 peers of which a fifth leave take at most 1.2 times the CPU time of the same command without leaving, including
the saving. ``estimate`` times rounds on ``virtual``, which must take from half to twice the time that is announced for
them. The exit status is 1 if a target is missed.
"""

import argparse
import itertools
import statistics
import sys
import tempfile
import time

from sweeps import measured

from p2p_labeldp import experiment, load
from p2p_labeldp.experiment import quicker_engine, run_round

SWEEP = "--vary conditions.leaving=0,0.1,0.2,0.3,0.4 --vary cluster-size=10,20,40,80 --trials 5"
MANY_PEERS = "run --set data.name=synthetic --peers 100000 --set mechanism.tolerated_loss=0.4"
PAIRS = 3  # of commands, which take turns so that a change in the computer's speed affects both alike


def cpu_seconds(*words: str) -> float:
    """Runs a command on the engine ``population``, and lets it save its result."""
    with tempfile.TemporaryDirectory() as folder:
        options = ["--engine", "population", "--quiet", "--out", f"{folder}/out"]
        return measured(["-m", "p2p_labeldp", *words, *options])[1]


def sweep(given: argparse.Namespace) -> bool:
    data = [given.table, "--label", given.label] if given.table else ["breast-cancer"]
    seconds = cpu_seconds("sweep", *data, *SWEEP.split())
    print(f"100 runs: {seconds:.1f} CPU seconds")
    return seconds <= 60


def many_peers(_given: argparse.Namespace) -> bool:
    ratios = []
    for _ in range(PAIRS):
        staying, leaving = (cpu_seconds(*MANY_PEERS.split(), f"--set=conditions.leaving={share}") for share in (0, 0.2))
        ratios.append(leaving / staying)
        print(f"100,000 peers: {staying:.1f} CPU seconds, and {leaving:.1f} if a fifth leave", flush=True)
    print(f"median ratio: {statistics.median(ratios):.2f}")
    return statistics.median(ratios) <= 1.2


def estimate(_given: argparse.Namespace) -> bool:
    ratios = []
    for adversary, size, leaving in itertools.product(("curious", "malicious"), (10, 40), (0.1, 0.4)):
        settings = [f"exchange.adversary={adversary}", f"clusters.size={size}", f"conditions.leaving={leaving}"]
        config = load("breast-cancer", settings)
        experiment.accuracy(config, seed=0)  # plans the noise, which takes as long on every engine and is then cached
        prepared = experiment.prepare(config, engine="virtual", seed=0)
        began = time.process_time()
        run_round.play(prepared, run_round.NoProgress())
        seconds = time.process_time() - began
        ratios.append(seconds / quicker_engine.virtual_seconds(prepared.config, prepared.sizes.tolist()))
        print(f"{' '.join(settings)}: {seconds:.1f} CPU seconds, {ratios[-1]:.2f} of the estimate", flush=True)
    return all(0.5 <= ratio <= 2 for ratio in ratios)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    benchmarks = {"sweep": sweep, "many-peers": many_peers, "estimate": estimate}
    parser.add_argument("benchmark", choices=benchmarks)
    parser.add_argument("--table", help="a table for sweep; default: the data set breast-cancer")
    parser.add_argument("--label", default="disease", help="its column with the labels")
    given = parser.parse_args()
    return 0 if benchmarks[given.benchmark](given) else 1


if __name__ == "__main__":
    sys.exit(main())
