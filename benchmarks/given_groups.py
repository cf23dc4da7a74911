"""CPU time of ``simulate`` with the caller's own groups, compared with the same call without them.

Claim: 100,000 rows take no longer with groups than without, unless the groups have more different sizes than the
clusters of k-means. The noise is planned once for each size.

    python benchmarks/given_groups.py [--rows 100000] [--classes 2] [--groups 5 50 500 2000]

The groups are ranges of one feature, of unequal sizes, and have texts as names. Each call has a process of its own,
because guarantees are cached. The calls take turns, and the best time of each counts. Imports are not timed.
"""

import argparse
import time
from concurrent.futures import ProcessPoolExecutor

import numpy as np

from p2p_labeldp import simulate

TURNS = 3
FEATURES = 20


def cpu_seconds(rows: int, classes: int, group_count: int | None) -> float:
    random = np.random.default_rng(0)
    features = random.normal(size=(rows, FEATURES))
    scores = features @ random.normal(0, 0.3, size=(FEATURES, classes))
    labels = (scores + random.gumbel(size=scores.shape)).argmax(axis=1)
    groups = None
    if group_count is not None:
        ends = random.uniform(1, 3, size=group_count).cumsum()
        ranges = np.searchsorted(np.quantile(features[:, 0], ends / ends[-1]), features[:, 0])
        groups = [f"district {number}" for number in ranges]
    simulate(X=features[:200], y=labels[:200])  # imports what a round needs
    before = time.process_time()
    simulate(X=features, y=labels, groups=groups)
    return time.process_time() - before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--classes", type=int, default=2)
    parser.add_argument("--groups", type=int, nargs="+", default=[5, 50, 500, 2000])
    given = parser.parse_args()
    times: dict[int | None, list[float]] = {count: [] for count in (None, *given.groups)}
    with ProcessPoolExecutor(max_workers=1, max_tasks_per_child=1) as pool:
        for _ in range(TURNS):
            for count, seconds in times.items():
                seconds.append(pool.submit(cpu_seconds, given.rows, given.classes, count).result())
    print(f"{'groups':>6} {'seconds':>8} {'ratio':>6}")
    for count, seconds in times.items():
        print(f"{count or 'none':>6} {min(seconds):8.2f} {min(seconds) / min(times[None]):6.2f}")


if __name__ == "__main__":
    main()
