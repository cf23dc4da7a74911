"""Measures how much labels differ within clusters. It reads true labels, so the result is NOT PRIVATE.

phi = E ||p(.|X) - p(.|c_X)||_1 compares the label distribution of X with that of its cluster, from 0 to 2. It is the
bias that redrawing labels within clusters causes (the working definition for Algorithms 1 and 2 of arXiv 2110.02159v1).
The script estimates it as ``sweep`` does for its column ``heterogeneity``.

phi is for research on data sets with known labels: it shows how well public clusters fit them. A mechanism's floor tau
has about the same size, but it must be a constant of the configuration. Computed from labels, it would reveal something
about them that no epsilon covers.

    python simulations/heterogeneity.py [--data digits-10] [--clusters 1 10 100] [--seed 0] [--quick]

The script prints phi of a data set for each number of KMeans clusters. For digits-10 and seed 0, expect 1.75 with one
cluster, 0.85 with 10 and 0.20 with 100, each within 0.02.
"""

import argparse
import sys

from lib.frame import exit_status_of
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.data.datasets import split
from p2p_labeldp.sweeping.computing import heterogeneity

NOT_PRIVATE = "NOT PRIVATE: computed from true labels and covered by no epsilon; only for research, never a parameter"


def line(what: str, phi: float) -> str:
    """Returns the line that shows phi."""
    return f"{what}: phi = {phi:.4f} (NOT PRIVATE)"


def main() -> int:
    """Prints phi of a named data set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", default="digits-10", choices=split.known())
    parser.add_argument("--clusters", type=int, nargs="+", default=[1, 10, 100])
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--quick", action="store_true", help="only the first two numbers of clusters")
    given = parser.parse_args()
    counts = given.clusters[:2] if given.quick else given.clusters
    loaded = split.load(given.data, seed=given.seed, test_share=0.25)
    distributions = heterogeneity.estimated_distributions(loaded.train_features, loaded.train_labels)
    print(NOT_PRIVATE)
    for count in counts:
        fitted = kmeans_clusters.fit(loaded.train_features, count=count, minimum_size=1, seed=given.seed)
        phi = heterogeneity.of_clusters(distributions, fitted.assign(loaded.train_features))
        print(line(f"{given.data}, {count} clusters", phi))
    return 0


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
