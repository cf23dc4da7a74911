"""CPU time in which a peer checks the largest roster that a learner can sign.

    python benchmarks/accounting_speed.py

The flip probability is the smallest that meets the target, at which the most pools have to be evaluated.
"""

import argparse
import time
from itertools import product

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE

RULE = Rule.CURIOUS  # the malicious rule needs the same flip probabilities


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    print(f"a peer checks a roster of {MAX_CLUSTER_SIZE} members")
    print(f"{'classes':>7} {'eps':>5} {'loss':>5} {'flip':>10} {'fits':>9}")
    for num_classes, epsilon, loss in product((3, 10, 256), (0.1, 1.0), (0.25, 0.99)):
        options = {"num_classes": num_classes, "rule": RULE}
        plan = planning.plan_roster(MAX_CLUSTER_SIZE, epsilon, loss, **options)
        planning._make_calculators.cache_clear()  # a peer starts with an empty cache
        question = (plan.size, plan.holding_minimum, plan.flip_probability, epsilon, plan.delta)
        start = time.process_time()
        planning.roster_fits(*question, **options)
        seconds = time.process_time() - start
        print(f"{num_classes:>7} {epsilon:>5} {loss:>5} {plan.flip_probability:>10} {seconds:>9.3f}", flush=True)


if __name__ == "__main__":
    main()
