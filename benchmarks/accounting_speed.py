"""CPU time of the accountant, compared with dp-accounting's generic privacy loss distribution for one label count.

    python benchmarks/accounting_speed.py [--long] [--rosters]

Times are CPU seconds of one process. The generic distribution only compares label count 0 with its neighbour, on a grid
of 1e-4. The accountant here covers or bounds all label counts in both directions and needs no grid.

The second table has the planning of rosters, and the third a peer's check of the largest rosters.
"""

import argparse
import sys
import time
from collections.abc import Callable
from itertools import product
from pathlib import Path
from typing import Any

from p2p_labeldp.accounting import cluster, planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE

RULE = Rule.CURIOUS  # the malicious rule needs the same flip probabilities


def timed(question: Callable[..., Any], *arguments: Any, **named: Any) -> tuple[Any, float]:
    start = time.process_time()
    answer = question(*arguments, **named)
    return answer, time.process_time() - start


def generic_epsilon(size: int, flip: float) -> float:
    from support.formulas import bounds

    losses = bounds.loss_distribution(cluster_size=size, flip_probability=flip, ones=0)
    return float(losses.get_epsilon_for_delta(1 / size**2))


def clusters(long: bool) -> None:
    sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))  # the tests have the generic distribution
    generic_epsilon(2, 0.25)  # so that the import is not measured
    print("eps(1/s^2), all label counts, both directions")
    print(f"{'s':>9} {'f':>6} {'eps':>12} {'seconds':>9}   {'one count, generic: eps':>24} {'seconds':>9}")
    for size in (100, 1000, 10**4, *((10**5, 10**6) if long else ())):
        for flip in (0.49, 0.25, 0.1, 0.01):
            ours, seconds = timed(cluster.epsilon, cluster_size=size, flip_probability=flip, delta=1 / size**2)
            row = f"{size:>9} {flip:>6} {ours:>12.8f} {seconds:>9.3f}"
            if size <= 10**4:
                generic, generic_seconds = timed(generic_epsilon, size, flip)
                row += f"   {generic:>24.8f} {generic_seconds:>9.3f}"
            print(row, flush=True)


def rosters(long: bool) -> None:
    planning.plan_roster(5, 1.0, 0.25, num_classes=3, rule=RULE)  # so that imports and tables are not measured
    print("\nrosters, eps 1: seconds to plan, for a peer to check, and for the exact delta")
    print(f"{'s':>14} {'classes':>7} {'loss':>5} {'flip':>10} {'plan':>9} {'fits':>9} {'profile':>9}")
    many = range(21, 712, 23)
    for sizes, num_classes, loss in product(([20], [50], [100], [190], [1000], many), (2, 3, 10, 100), (0.05, 0.25)):
        options = {"num_classes": num_classes, "rule": RULE}
        plans, planned = timed(planning.plan_rosters, sizes, 1.0, loss, **options)
        size, flip = plans[-1].size, plans[-1].flip_probability
        question = (size, plans[-1].holding_minimum, flip, 1.0)
        planning._make_calculators.cache_clear()  # a peer starts with an empty cache
        _, fits = timed(planning.roster_fits, *question, 1 / size**2, **options)
        name = f"{len(sizes)} up to {size}" if len(sizes) > 1 else size
        row = f"{name:>14} {num_classes:>7} {loss:>5} {flip:>10} {planned:>9.3f} {fits:>9.3f}"
        if long or size < 200:
            planning._make_calculators.cache_clear()
            row += f" {timed(planning.roster_profile, *question, **options)[1]:>9.3f}"
        print(row, flush=True)


def largest_rosters() -> None:
    """Times the check of the largest roster, at the flip probability at which the most pools have to be evaluated."""
    print(f"\na peer checks a roster of {MAX_CLUSTER_SIZE} members")
    print(f"{'classes':>7} {'eps':>5} {'loss':>5} {'flip':>10} {'fits':>9}")
    for num_classes, epsilon, loss in product((3, 10, 256), (0.1, 1.0), (0.25, 0.99)):
        options = {"num_classes": num_classes, "rule": RULE}
        plan = planning.plan_roster(MAX_CLUSTER_SIZE, epsilon, loss, **options)
        planning._make_calculators.cache_clear()
        question = (plan.size, plan.holding_minimum, plan.flip_probability, epsilon, plan.delta)
        seconds = timed(planning.roster_fits, *question, **options)[1]
        print(f"{num_classes:>7} {epsilon:>5} {loss:>5} {plan.flip_probability:>10} {seconds:>9.3f}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true", help="also clusters of 100,000 and 1,000,000 members")
    parser.add_argument("--rosters", action="store_true", help="only the planning of rosters")
    arguments = parser.parse_args()
    if not arguments.rosters:
        clusters(arguments.long)
    rosters(arguments.long)
    largest_rosters()
