"""The bounds that the default audit reaches on mechanisms whose worst case is hidden in different places.

    python benchmarks/learned_attack.py [--seeds 3] [--cluster-size 40]

The mechanisms are those of ``tests/support/bugs/leaky_variants.py``, and state nothing. Delta is 1/s^2. The exit status
is 1 if more bounds are above the mechanism's epsilon at delta 0 than their confidence of 99 % explains (binomial test,
level 0.001).
"""

import argparse
import math
import sys
import time
import warnings
from pathlib import Path

from scipy.stats import binom

import p2p_labeldp

VARIANTS = Path(__file__).parents[1] / "tests" / "support" / "bugs" / "leaky_variants.py"
LARGEST_EPSILONS = {
    "Response": math.log(9),
    "GraphNeighbours": math.log(9),
    "GraphOfFiveClasses": math.log(36),
    "ShuffledThreeClasses": math.log(18),
    "OneFlipsLess": math.log(24),
    "OneIsCopied": math.log(9),
    "OneIsQuiet": math.log(50),
    "OneIsFavouredAndShuffled": math.log(9),
    "OneClassOfOneMember": math.log(60),
    "LeaksForAPattern": math.inf,
    "LeaksAtOneCount": math.inf,
    "HidesInAPartialParity": math.log(9),
    "NamesItsParity": math.log(9),
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--cluster-size", type=int, default=40)
    given = parser.parse_args()
    warnings.filterwarnings("ignore", "no check failed")
    above = 0
    for name, largest in LARGEST_EPSILONS.items():
        start = time.process_time()
        bounds = [
            p2p_labeldp.audit(cluster_size=given.cluster_size, mechanism=f"{VARIANTS}:{name}", seed=seed).epsilon_lower
            for seed in range(given.seeds)
        ]
        seconds = (time.process_time() - start) / given.seeds
        print(f"{name:25} at most {largest:.2f}  at least {min(bounds):.2f} to {max(bounds):.2f}  {seconds:.1f} s each")
        above += sum(bound > largest for bound in bounds)
    audits = given.seeds * len(LARGEST_EPSILONS)
    print(f"{above} of {audits} bounds are above epsilon")
    return int(above > binom.isf(0.001, audits, 0.01))


if __name__ == "__main__":
    sys.exit(main())
