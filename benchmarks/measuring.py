"""Accuracy, coverage and cost of the measured epsilon.

    python benchmarks/measuring.py sizes
    python benchmarks/measuring.py coverage [--seeds 100] [--steps 40000] [--cases 64:0.1 256:0.1 64:0.02]
    python benchmarks/measuring.py faults
    python benchmarks/measuring.py peer-faults
    python benchmarks/measuring.py peer-seeds [--seeds 100]
    python benchmarks/measuring.py peer-costs [--engine virtual]

Each argument checks one claim, and the exit status is 1 if the claim fails. s is the cluster size, and f the flip
probability.

- ``sizes``: at f = 0.1 and s = 8, 64, 512 and 4,096 the estimate is within 5 % of the exact epsilon. Its 99 % interval
  holds the exact value and is narrower than 20 % of it. All four take at most 90 s of CPU time, in under 1 GB.
- ``coverage``: the 90 % and 99 % intervals miss as seldom as they state (binomial test, level 0.001 each).
- ``faults``: for each planted fault, the default audit either fails, or its interval reaches the true epsilon.
- ``peer-faults``: an audit of real peers finds each fault that is planted in the malicious rule alone, with its
  default settings. ``audit_power.py`` computes how this depends on the seed.
- ``peer-seeds``: correct real peers pass with every seed and get an interval, which misses as seldom as it states.
- ``peer-costs``: the CPU time of rounds of real peers is within a factor of three of the estimate that a user gets.
"""

import argparse
import os
import resource
import sys
import time
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path

import numpy as np
from scipy import stats

import p2p_labeldp
from p2p_labeldp.auditing.epsilon_estimates.umbrella import by_umbrella_sampling
from p2p_labeldp.engines.peer_source import PEERS, NetworkSource
from p2p_labeldp.engines.population_source import PopulationSource
from p2p_labeldp.measuring.computing.peer_plan import FEW_PEERS, PeerPlan
from p2p_labeldp.reports import measurements

FAULTS = Path(__file__).parents[1] / "tests" / "support" / "bugs" / "planted_faults.py"
TRUE_EPSILONS = (
    ("FlipsTooSeldom", 64, 0.843),
    ("FavouredMember", 64, 1.440),
    ("SelectsItself", 64, 0.805),
    ("SelectsItself", 512, 0.691),
    ("FlipsForEachRequest", 64, 1.108),
    ("PairsShareACoin", 64, 0.935),
    ("SometimesTrue", 64, 1.281),
)
"""Class, cluster size and true epsilon. All but the first were computed for a few pairs of data sets only."""


def sizes(given: argparse.Namespace) -> Iterator[bool]:
    first = time.process_time()
    for size in (8, 64, 512, 4096):
        start = time.process_time()
        (row,) = p2p_labeldp.measure(sizes=[size], flip_probability=0.1, trials=20_000).rows
        low, middle, high, exact = (
            row.epsilon_measured_low,
            row.epsilon_measured,
            row.epsilon_measured_high,
            row.epsilon,
        )
        print(
            f"s {size:4}  exact {exact:.4f}  measured {middle:.4f} ({low:.4f} to {high:.4f})"
            f"  error {middle / exact - 1:+.1%}  width {(high - low) / exact:.1%}  {time.process_time() - start:.1f} s"
        )
        yield abs(middle / exact - 1) <= 0.05 and low <= exact <= high and high - low < 0.2 * exact
    seconds = time.process_time() - first
    megabytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (1e6 if sys.platform == "darwin" else 1e3)
    print(f"{seconds:.0f} s of CPU time, {megabytes:.0f} MB")
    yield seconds <= 90 and megabytes < 1000


def coverage(given: argparse.Namespace) -> Iterator[bool]:
    for case in given.cases:
        size, flip = int(case.partition(":")[0]), float(case.partition(":")[2])
        exact = p2p_labeldp.account(cluster_size=size, flip_probability=flip, rule="all_answer").epsilon
        engine, errors, start = (
            PopulationSource(cluster_size=size, flip_probability=flip, seed=0),
            [],
            time.process_time(),
        )
        for seed in range(given.seeds):
            rng = np.random.default_rng([seed, size, 2])  # as in `measure --seed`
            found = by_umbrella_sampling(
                engine, cluster_size=size, delta=size**-2, confidence=0.99, steps=given.steps, rng=rng
            )
            error = (found.epsilon_measured_high - found.epsilon_measured) / stats.t.ppf(0.995, 31)
            errors.append((found.epsilon_measured - exact) / error)
        held = {level: int(np.sum(np.abs(errors) <= stats.t.ppf((1 + level) / 2, 31))) for level in (0.9, 0.99)}
        print(
            f"s {size:4}  f {flip:<5} 90 % held {held[0.9]}, 99 % held {held[0.99]} of {given.seeds}; in standard"
            f" errors: mean {np.mean(errors):+.2f}, spread {np.std(errors):.2f}  {time.process_time() - start:.0f} s"
        )
        yield all(stats.binom.cdf(count, given.seeds, level) > 0.001 for level, count in held.items())


def faults(given: argparse.Namespace) -> Iterator[bool]:
    for name, size, true in TRUE_EPSILONS:
        found = p2p_labeldp.audit(cluster_size=size, mechanism=f"{FAULTS}:{name}")
        estimate = measurements.measured(asdict(found))
        print(
            f"{name:20} s {size:3}  stated {found.epsilon:.3f}  true {true:.3f}  at least {found.epsilon_lower:.3f}"
            f"  {found.verdict} {', '.join(found.failed)}\n    measured: {estimate}\n    {found.attack}"
        )
        yield found.verdict == "fail" or true <= (found.epsilon_measured_high or 0.0)


def peer_faults(given: argparse.Namespace) -> Iterator[bool]:
    sys.path.insert(0, str(FAULTS.parents[2]))
    from support.bugs import faulty_peers

    for name in faulty_peers.FAULTS:
        with faulty_peers.planted(name):
            found = p2p_labeldp.audit(engine="virtual")
        print(f"{name:24} {found.verdict} {', '.join(found.failed)}", flush=True)
        yield found.verdict == "fail"


def peer_seeds(given: argparse.Namespace) -> Iterator[bool]:
    audits = [p2p_labeldp.audit(cluster_size=8, engine="virtual", peers=32, seed=seed) for seed in range(given.seeds)]
    passed = sum(found.verdict == "pass" for found in audits)
    estimated = [found for found in audits if found.epsilon_measured is not None]
    held = sum(found.epsilon_measured_low <= found.epsilon <= found.epsilon_measured_high for found in estimated)
    print(f"of {given.seeds} seeds, {passed} passed, {len(estimated)} had an interval, and {held} of those held")
    yield passed == given.seeds
    yield stats.binom.cdf(len(estimated), given.seeds, 0.998) > 0.001
    yield stats.binom.cdf(held, len(estimated), 0.99) > 0.001


def peer_costs(given: argparse.Namespace) -> Iterator[bool]:
    cases = [("malicious", 8, FEW_PEERS, 96), ("malicious", 8, PEERS, 96), ("malicious", 128, 128, 3)]
    cases += [("curious", 8, PEERS, 96), ("curious", 512, 512, 3)]
    for rule, size, peers, trials in cases:
        source = NetworkSource(
            engine=given.engine, cluster_size=size, flip_probability=0.1, seed=0, peers=peers, adversary=rule
        )
        plan = PeerPlan(source=source, given_trials=trials, confidence=0.99)
        start = sum(os.times()[:4])
        source.draw_rounds(labels=np.zeros((plan.trials, size), np.uint8))
        seconds = sum(os.times()[:4]) - start
        print(
            f"{rule:9} s {size:3}  {peers:3} peers a round  {1000 * seconds / plan.trials:6.0f} ms a trial"
            f"  {seconds / plan.seconds:.1f} times the estimate",
            flush=True,
        )
        yield 1 / 3 < seconds / plan.seconds < 3


def main() -> int:
    functions = (sizes, coverage, faults, peer_faults, peer_seeds, peer_costs)
    claims = {claim.__name__.replace("_", "-"): claim for claim in functions}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("claim", choices=claims)
    parser.add_argument("--seeds", type=int, default=100)
    parser.add_argument("--steps", type=int, default=40_000)
    parser.add_argument("--cases", nargs="+", default=["64:0.1", "256:0.1", "64:0.02"], metavar="S:F")
    parser.add_argument("--engine", choices=("virtual", "processes"), default="virtual")
    given = parser.parse_args()
    failed = list(claims[given.claim](given)).count(False)
    print(f"{failed} claims failed" if failed else "all claims hold")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
