"""Cost of privacy for a client of the MNIST network: CPU time of its update with and without, by number of images.

Without privacy, a client computes its gradient. With privacy, it also clips it and draws PrivUnit2 (eps1 = 500) and
ScalarDP (eps2 = 10), each of the 3,274,634 entries exactly. This takes the same time for any number of images, and at
least the time for d Gaussians. So the floor of the ratio is 1 + (d Gaussians) / (gradient), and the ratio falls with
the number of images:

    images    1    10    30   100   200
    ratio    3.6   2.8   1.9   1.3   1.13
    floor    3.0   2.2   1.6   1.2   1.09

Claim: with at least 100 local images, the private update takes at most 1.5 times as long as the other one. With 1 to 30
images it takes longer.

    OPENBLAS_NUM_THREADS=1 python benchmarks/federated_cost.py [--images 1 10 30 100 200] [--turns 5]

Times are CPU time of one thread. The parts alternate in one process, and the medians are printed. It needs JAX (extra
``jax``) and exits with 1 if the claim fails.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import time
from collections.abc import Callable

import numpy as np

from p2p_labeldp.legacy.research.networks import MNIST
from p2p_labeldp.updates.mechanisms.separated import Separated

MOST, WITH_IMAGES = 1.5, 100


def cpu_milliseconds(work: Callable[[], object]) -> float:
    before = time.process_time()
    work()
    return 1e3 * (time.process_time() - before)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--images", type=int, nargs="+", default=[1, 10, 30, 100, 200])
    parser.add_argument("--turns", type=int, default=5)
    given = parser.parse_args()
    os.environ.setdefault("XLA_FLAGS", "--xla_cpu_multi_thread_eigen=false")
    rng, d, holds = np.random.default_rng(1), MNIST.dimension, True
    parameters = MNIST.initial(0)
    mechanism = Separated.calibrated(dimension=d, epsilon_direction=500.0, epsilon_magnitude=10.0, max_radius=1.0)
    print(f"one client of the MNIST network, d = {d:,}; ms of CPU, medians of {given.turns} turns")
    print(f"{'images':>7} {'gradient':>9} {'private':>9} {'ratio':>6} {'its floor':>10}")
    for count in given.images:
        pixels, labels = rng.random((1, count, MNIST.inputs), dtype=np.float32), rng.integers(10, size=(1, count))

        def gradient(pixels=pixels, labels=labels):
            (row,) = MNIST.gradients(parameters, pixels, labels)
            return row

        gradient()  # compiles the function
        turns = []
        for _ in range(given.turns):
            plain = cpu_milliseconds(gradient)
            private = cpu_milliseconds(lambda gradient=gradient: mechanism.privatise(gradient(), rng))
            gaussians = cpu_milliseconds(lambda: rng.standard_normal(d))
            turns.append((plain, private, private / plain, 1 + gaussians / plain))
        plain, private, ratio, floor = (statistics.median(column) for column in zip(*turns, strict=True))
        print(f"{count:7d} {plain:9.1f} {private:9.1f} {ratio:6.2f} {floor:10.2f}", flush=True)
        holds = holds and (count < WITH_IMAGES or ratio <= MOST)
    print("the claim holds" if holds else "THE CLAIM FAILS")
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
