"""Share of the peers that report if messages are lost or delayed, or if peers leave, on the virtual engine.

    python benchmarks/lossy_rounds.py [--seeds 8] [--mechanism resampling] [--adversary malicious] [--case leaving]

The rounds are the demo's, with 455 peers and default settings under both adversaries, and one of masked counts with
100 peers. The targets are means over the seeds: 99 % report at a message loss of up to 0.2, and 95 % if a delay of
0.3 s is added to that loss. At a loss of 0.4 with that delay, 97 % report. If a tenth of the peers leave, 78 % report.
This case is only for resampling, because the default settings of masked counts do not tolerate it. The exit status is 1
if a target is missed. The seconds are simulated ones.
"""

import argparse
import sys
from statistics import fmean
from typing import Any

from p2p_labeldp import sweep

MECHANISMS = ("resampling", "masked_counts")
MASKED_COUNTS = {"mechanism.kind": "masked_counts", "data.peers": 100, "clusters.count": 3}
ADVERSARIES = ("curious", "malicious")
CASES = {  # the conditions, and the share of the peers that should report
    "loss-0.1": ({"loss": [0.1]}, 0.99),
    "loss-0.1-delay": ({"loss": [0.1], "conditions.delay": [0.3]}, 0.99),
    "loss-0.2": ({"loss": [0.2]}, 0.99),
    "loss-0.2-delay": ({"loss": [0.2], "conditions.delay": [0.3]}, 0.95),
    "loss-0.4-delay": ({"loss": [0.4], "conditions.delay": [0.3]}, 0.97),
    "leaving": ({"conditions.leaving": [0.1]}, 0.78),
}


def meets_target(name: str, settings: dict[str, Any], case: str, seeds: int) -> bool:
    """Runs and prints one case. The cases form no grid, so each is a sweep of a single point."""
    conditions, target = CASES[case]
    done = sweep("breast-cancer", vary=conditions, settings=settings, trials=seeds)
    (point,) = done.means
    share, worst = point["reported_share"], min(point["reported_share_runs"])
    messages = fmean(row["messages"] for row in done.rows)
    seconds = fmean(row["round_seconds"] for row in done.rows)
    figures = f"{share:8.2%}  {worst:10.2%}  {target:6.0%}  {messages:8,.0f}  {seconds:7.0f}"
    print(f"{name:21}  {case:14}  {figures}", flush=True)
    return share >= target


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--mechanism", choices=MECHANISMS, action="append", help="default: both")
    parser.add_argument("--adversary", choices=ADVERSARIES, action="append", help="of resampling; default: both")
    parser.add_argument("--case", choices=CASES, action="append", help="default: all")
    given = parser.parse_args()
    if given.mechanism == ["masked_counts"] and (given.adversary or "leaving" in (given.case or ())):
        parser.error("--adversary and --case leaving are for resampling; leave them out, or add --mechanism resampling")
    print("round                  case            reported  worst seed  target  messages  seconds")
    mechanisms, cases = given.mechanism or MECHANISMS, given.case or CASES
    met = []
    if "resampling" in mechanisms:
        for adversary in given.adversary or ADVERSARIES:
            settings = {"exchange.adversary": adversary}
            met += [meets_target(f"resampling, {adversary}", settings, case, given.seeds) for case in cases]
    if "masked_counts" in mechanisms:
        met += [meets_target("masked_counts", MASKED_COUNTS, case, given.seeds) for case in cases if case != "leaving"]
    return int(not all(met))


if __name__ == "__main__":
    sys.exit(main())
