"""How long the noise of a release takes, compared with NumPy's Gaussian noise in doubles.

Claim: noise for 3.3 million coordinates takes at most twice as long as ``standard_normal``, in a seeded run and for a
deployed learner, whose random words derive from a secret key.

    OPENBLAS_NUM_THREADS=1 python benchmarks/noise_speed.py [--dimension 3274634] [--repeats 9]

CPU time of one process, the shortest of all repeats. The floor, ``standard_normal`` with the same kind of seeded
generator, is measured in turn with the others, so that other programs on the computer affect all of them.
"""

from __future__ import annotations

import argparse
import math
import time
from collections.abc import Callable

import numpy as np

from p2p_labeldp import randomness
from p2p_labeldp.mechanisms.rounded_gaussian import standard
from p2p_labeldp.randomness import keyed_stream


def seconds(work: Callable[[], object]) -> float:
    start = time.process_time()
    work()
    return time.process_time() - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--dimension", type=int, default=3_274_634, help="coordinates of a release")
    parser.add_argument("--repeats", type=int, default=9)
    given = parser.parse_args()
    seeded = randomness.replay(0, 0).noise_generator(round_id=b"", number=0, reports=b"")
    keyed = randomness.secure().noise_generator(round_id=b"", number=0, reports=b"")
    print(f"tables, once a process: {1e3 * seconds(standard):.0f} ms")

    def exact(rng: np.random.Generator) -> Callable[[], object]:
        return lambda: standard().draw(given.dimension, lambda count: keyed_stream.random_words(rng, count))

    works = {
        "standard_normal": lambda: seeded.standard_normal(given.dimension),
        "exact, seeded": exact(seeded),
        "exact, deployed": exact(keyed),
    }
    spent = dict.fromkeys(works, math.inf)
    for _ in range(given.repeats):
        spent = {name: min(spent[name], seconds(work)) for name, work in works.items()}
    for name, taken in spent.items():
        print(f"{name:16} {1e3 * taken:6.0f} ms  {taken / spent['standard_normal']:.2f} times standard_normal")


if __name__ == "__main__":
    main()
