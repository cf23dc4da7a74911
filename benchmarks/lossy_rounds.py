"""Share of the peers that report if messages are lost or delayed, or if peers leave, on the virtual engine.

    python benchmarks/lossy_rounds.py [--seeds 8] [--mechanism resampling] [--adversary malicious] [--case leaving]

The rounds are the demo's, with 455 peers and default settings under both adversaries, and one of masked counts with
100 peers. The targets are means over the seeds: 99 % report at a message loss of up to 0.2, and 95 % if a delay of
0.3 s is added to that loss. At a loss of 0.4 with that delay, 97 % report. If a tenth of the peers leave, 78 % report.
This case is only for resampling, because the default settings of masked counts do not tolerate it. The exit status is 1
if a target is missed.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from statistics import fmean

from p2p_labeldp import config, experiment
from p2p_labeldp.engines import virtual

ROUNDS = {"resampling": [], "masked_counts": ["mechanism.kind=masked_counts", "data.peers=100", "clusters.count=3"]}
ADVERSARIES = ("curious", "malicious")
CASES = {  # the conditions, and the share of the peers that should report
    "loss-0.1": (["message_loss=0.1"], 0.99),
    "loss-0.1-delay": (["message_loss=0.1", "delay=0.3"], 0.99),
    "loss-0.2": (["message_loss=0.2"], 0.99),
    "loss-0.2-delay": (["message_loss=0.2", "delay=0.3"], 0.95),
    "loss-0.4-delay": (["message_loss=0.4", "delay=0.3"], 0.97),
    "leaving": (["leaving=0.1"], 0.78),
}


def rows(
    mechanisms: Sequence[str], adversaries: Sequence[str], cases: Sequence[str]
) -> Iterator[tuple[str, str, list[str]]]:
    """Yields the name of the round, the case and the round's settings for each row of the output."""
    if "resampling" in mechanisms:
        for adversary in adversaries:
            yield from ((f"resampling, {adversary}", case, [f"exchange.adversary={adversary}"]) for case in cases)
    if "masked_counts" in mechanisms:
        yield from (("masked_counts", case, ROUNDS["masked_counts"]) for case in cases if case != "leaving")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--mechanism", choices=ROUNDS, action="append", help="default: both")
    parser.add_argument("--adversary", choices=ADVERSARIES, action="append", help="of resampling; default: both")
    parser.add_argument("--case", choices=CASES, action="append", help="default: all")
    given, missed = parser.parse_args(), False
    if given.mechanism == ["masked_counts"] and (given.adversary or "leaving" in (given.case or ())):
        parser.error("--adversary and --case leaving are for resampling; leave them out, or add --mechanism resampling")
    print("round                  case            reported  worst seed  target  messages")
    for name, case, settings in rows(
        given.mechanism or list(ROUNDS), given.adversary or ADVERSARIES, given.case or list(CASES)
    ):
        conditions, target = CASES[case]
        chosen = config.load("breast-cancer", [*settings, *(f"conditions.{one}" for one in conditions)])
        shares, messages = [], []
        for seed in range(given.seeds):
            local = experiment.prepare(chosen, engine="virtual", seed=seed).study
            played = virtual.play(local)
            shares.append(len(played.collected.reports) / len(local))
            messages.append(played.messages or 0)
        missed |= fmean(shares) < target
        print(
            f"{name:21}  {case:14}  {fmean(shares):8.2%}  {min(shares):10.2%}  {target:6.0%}  {fmean(messages):8,.0f}",
            flush=True,
        )
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
