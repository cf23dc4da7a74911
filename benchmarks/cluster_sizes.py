"""The sizes and the score of clusters of a given size, beside those of k-means with merging.

    python benchmarks/cluster_sizes.py DATA ... [--sizes 20 50 200] [--scored 50] [--seeds 8] [--deployed]

For n training rows and the size S, k-means gets n // S centres and the minimum S. "Members" is the mean size of a
peer's cluster, divided by that of equal parts; the script prints the largest ratio of all seeds. At the size
``--scored``, each seed also runs a round at epsilon 1. Its score is the AUC for two classes, and otherwise the
accuracy. The exit status is 1 if a cluster is below S, a ratio is above 1.2, or the mean score is lower than with
merging. With ``--deployed``, the rounds have the flips of a deployment, and are compared with its default clusters.

DATA is as for smaller_clusters.py.
"""

import argparse
import warnings
from pathlib import Path

import msgspec
import numpy as np
from smaller_clusters import play, read, suggested

from p2p_labeldp import experiment
from p2p_labeldp.config import Clusters, Config
from p2p_labeldp.data.clustering import Clustered
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import fitted_clusters, preparation

LARGEST_RATIO = 1.2


def ratio_to_equal_parts(clustered: Clustered, size: int) -> float:
    sizes = np.bincount(clustered.clusters)
    rows = sizes.sum()
    return float(sizes @ sizes / rows / (rows / (rows // size)))


def check_sizes(name: str, base: Config, table: UserTable, size: int, seeds: int) -> bool:
    """Prints the range of the sizes over all seeds, and returns whether they are as promised."""
    splits = [experiment.split_of(base, seed=seed, table=table) for seed in range(seeds)]
    if size > len(splits[0].train_labels):
        return True
    found = [fitted_clusters.of_size(split.train_features, size, table.label_space.classes) for split in splits]
    sizes = np.concatenate([np.bincount(one.clusters) for one in found])
    ratio = max(ratio_to_equal_parts(one, size) for one in found)
    print(f"{name:10} size {size:4}: {sizes.min():4} to {sizes.max():4} members, at most {ratio:.2f}", flush=True)
    return bool(sizes.min() >= size and ratio <= LARGEST_RATIO)


def score_change(name: str, base: Config, table: UserTable, size: int, seeds: int, *, deployed: bool) -> float:
    """Prints the calls and the score of merged and of equal clusters, and returns the change of the score."""
    rows = len(experiment.split_of(base, seed=0, table=table).train_labels)
    merged = msgspec.structs.replace(base, clusters=Clusters(count=rows // size, minimum_size=size))
    if deployed:
        merged = suggested(preparation.with_deployed_adversary(base), table, epsilon=1.0, seed=0)
    configs = [merged, msgspec.structs.replace(merged, clusters=Clusters(size=size))]
    trials = np.array([[play(config, table, seed) for config in configs] for seed in range(seeds)])
    (merged_score, merged_calls), (equal_score, equal_calls) = trials.mean(axis=0)
    changes = trials[:, 1, 0] - trials[:, 0, 0]
    error = changes.std(ddof=1) / np.sqrt(seeds)
    calls = f"calls {merged_calls:.0f} -> {equal_calls:.0f}"
    scores = f"score {merged_score:.3f} -> {equal_score:.3f}, {changes.mean():+.3f} +- {error:.3f}"
    print(f"{name:10} size {size:4}: {calls}, {scores}", flush=True)
    return float(changes.mean())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="+")
    parser.add_argument("--sizes", nargs="*", type=int, default=[20, 50, 200])
    parser.add_argument("--scored", type=int, default=50)
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--deployed", action="store_true")
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public

    are_even = []
    changes = []
    for data in given.data:
        name = Path(data).name.partition(".")[0]
        base, table = read(data)
        are_even += [check_sizes(name, base, table, size, given.seeds) for size in given.sizes]
        changes.append(score_change(name, base, table, given.scored, given.seeds, deployed=given.deployed))
    print(f"mean change of the score: {np.mean(changes):+.4f}")
    return int(not all(are_even) or np.mean(changes) < 0)


if __name__ == "__main__":
    raise SystemExit(main())
