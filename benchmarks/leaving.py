"""Whether rounds on ``virtual`` in which peers leave take as long as the program announces.

    python benchmarks/leaving.py

The exit status is 1 unless each round takes from half to twice the announced time.
"""

import argparse
import itertools
import sys
import time

from p2p_labeldp import experiment, load
from p2p_labeldp.experiment import quicker_engine, run_round


def main() -> int:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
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
    return int(not all(0.5 <= ratio <= 2 for ratio in ratios))


if __name__ == "__main__":
    sys.exit(main())
