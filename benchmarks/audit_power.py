"""The share of seeds with which the default audit of real peers finds a fault that shows only in some reports.

    python benchmarks/audit_power.py [--seeds 1000] [--real 0] [--cluster-size 64] [--flip 0.1]

A peer's random words decide whether it flips and whom it selects. So they also decide whether a fault changes any
report, and the audit finds the fault exactly if it does. This script computes that from the words, without running a
round. The words are the same on both engines and under both rules.

``--real N`` checks this computation. For each fault, it plants the fault in real peers and audits them on the engine
``virtual``, with the first N seeds that should find it and the first N that should miss it. It does the same with the
trials alone, which miss more often.

The exit status is 1 if a fault is found with fewer than 95 % of the seeds, or if a real audit has another result.
"""

import argparse
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import numpy.typing as npt

import p2p_labeldp
from p2p_labeldp.auditing.audit import labels_of_peers
from p2p_labeldp.auditing.observations import Array
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.measuring.computing import small_clusters
from p2p_labeldp.measuring.computing.peer_plan import PeerPlan
from p2p_labeldp.randomness import FLIP_WORD, MATE_WORD

LEAST_POWER = 0.95
Flags = npt.NDArray[np.bool_]


@dataclass(frozen=True)
class Choices:
    """What correct peers do in some clusters. Each array has one entry for each member of a pool."""

    label: Array
    """True label of the selected member."""
    flip_word: npt.NDArray[np.float64]
    """That member's word, divided by the flip probability, so that it flips below 1."""
    selects_itself: Flags
    reports: Flags

    def loses_a_flip(self, factor: float) -> Flags:
        """Returns which reports change if the flip probability is multiplied by ``factor``."""
        return self.reports & (factor <= self.flip_word) & (self.flip_word < 1)


SHOWS_IN: dict[str, Callable[[Choices], Flags]] = {
    "FlipsTooSeldom": lambda peers: peers.loses_a_flip(0.8),
    "FlipsOnesHalfAsOften": lambda peers: peers.loses_a_flip(0.5) & (peers.label == 1),
    "FlipsZerosHalfAsOften": lambda peers: peers.loses_a_flip(0.5) & (peers.label == 0),
    "TrueLabelForItself": lambda peers: peers.loses_a_flip(0) & peers.selects_itself,
    "OwnLabelForAnAbstention": lambda peers: ~peers.reports,
}
"""The peers whose report a fault changes, by its name in ``tests/support/bugs/faulty_peers.py``."""


def choices_of(source: NetworkSource, labels: Array) -> Choices:
    size = source.cluster_size
    pool = source.pool or size
    words = source.words(len(labels)) / 2.0**64
    selected = (words[:, :pool, MATE_WORD] * size).astype(int)
    return Choices(
        label=np.take_along_axis(labels, selected, axis=1),
        flip_word=np.take_along_axis(words[:, :, FLIP_WORD], selected, axis=1) / source.flip_probability,
        selects_itself=selected == np.arange(pool),
        reports=selected < pool,
    )


def plan_of(given: argparse.Namespace, seed: int) -> PeerPlan:
    source = NetworkSource(engine="virtual", cluster_size=given.cluster_size, flip_probability=given.flip, seed=seed)
    return PeerPlan(source=source, given_trials=None, confidence=0.99)


def count_surprises(given: argparse.Namespace, fault: str, expected: Flags, **trials: int) -> int:
    """Runs real audits with a fault, and counts those whose verdict is not the ``expected`` one for their seed."""
    sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))
    from support.bugs import faulty_peers

    seeds = [*np.flatnonzero(expected)[: given.real], *np.flatnonzero(~expected)[: given.real]]
    surprises = 0
    for seed in seeds:
        with faulty_peers.planted(fault):
            found = p2p_labeldp.audit(
                engine="virtual", cluster_size=given.cluster_size, flip_probability=given.flip, seed=int(seed), **trials
            )
        is_expected = (found.verdict == "fail") == expected[seed]
        surprises += not is_expected
        print(
            f"    seed {seed} {trials or ''}: {found.verdict}, {'as' if is_expected else 'NOT as'} computed", flush=True
        )
    return surprises


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=1000)
    parser.add_argument("--real", type=int, default=0, metavar="N")
    parser.add_argument("--cluster-size", type=int, default=64)
    parser.add_argument("--flip", type=float, default=0.1)
    given = parser.parse_args()

    plans = [plan_of(given, seed) for seed in range(given.seeds)]
    trials = [choices_of(plan.source, labels_of_peers(plan.trials, given.cluster_size)) for plan in plans]
    small = [
        choices_of(small_clusters.source_beside(plan.source), small_clusters.labels(plan.small_clusters))
        for plan in plans
    ]
    failures = 0
    for fault, shows_in in SHOWS_IN.items():
        by_trials = np.array([shows_in(peers).any() for peers in trials])
        by_default = by_trials | np.array([shows_in(peers).any() for peers in small])
        print(f"{fault:24} {by_default.sum()} of {given.seeds} seeds; the trials alone {by_trials.sum()}", flush=True)
        failures += by_default.mean() < LEAST_POWER
        if given.real:
            failures += count_surprises(given, fault, by_default)
            failures += count_surprises(given, fault, by_trials, trials=plans[0].trials)
    print(f"{failures} claims failed" if failures else "all claims hold")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
