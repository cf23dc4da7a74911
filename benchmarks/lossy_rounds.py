"""Share of the peers that report if messages are lost and delayed, on the virtual engine.

    python benchmarks/lossy_rounds.py [--seeds 8] [--mechanism resampling]

The rounds are the demo's, with 455 peers, and one of masked counts with 100 peers. Targets, as means over the seeds:
99 % report at a message loss of .1 and 95 % at .2, also with a delay of .3 s. The exit status is 1 if one is missed.
"""

from __future__ import annotations

import argparse
import itertools
import sys
from statistics import fmean

from p2p_labeldp import config, experiment
from p2p_labeldp.engines import virtual

ROUNDS = {"resampling": [], "masked_counts": ["mechanism.kind=masked_counts", "data.peers=100", "clusters.count=3"]}
TARGETS = {0.1: 0.99, 0.2: 0.95}  # share of the peers that report, by message loss
DELAYS = (0.0, 0.3)  # seconds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--mechanism", choices=ROUNDS, action="append", help="default: both")
    given, missed = parser.parse_args(), False
    print("mechanism      loss  delay  reported  worst seed  target  messages")
    for mechanism, loss, delay in itertools.product(given.mechanism or ROUNDS, TARGETS, DELAYS):
        settings = [*ROUNDS[mechanism], f"conditions.message_loss={loss}", f"conditions.delay={delay}"]
        shares, messages = [], []
        for seed in range(given.seeds):
            local = experiment.prepare(config.load("breast-cancer", settings), engine="virtual", seed=seed).study
            played = virtual.play(local)
            shares.append(len(played.collected.reports) / len(local))
            messages.append(played.messages or 0)
        missed |= fmean(shares) < TARGETS[loss]
        print(
            f"{mechanism:13}  {loss:4}  {delay:5}  {fmean(shares):8.2%}  {min(shares):10.2%}  {TARGETS[loss]:6.0%}"
            f"  {fmean(messages):8,.0f}",
            flush=True,
        )
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
