"""Measures how much labels differ within clusters. It reads true labels, so the result is NOT PRIVATE.

phi = E ||p(.|X) - p(.|c_X)||_1 compares the label distribution of X with that of its cluster, from 0 to 2. It is the
bias that redrawing labels within clusters causes (the working definition for Algorithms 1 and 2 of arXiv 2110.02159v1).
If only the true label of each row is known (``one_hot``), phi is 2 E[1 - p(Y|c_X)] and also includes the randomness of
the labels.

phi is for research on data sets with known labels: it shows how well public clusters fit them. A mechanism's floor tau
has about the same size, but it must be a constant of the configuration. Computed from labels, it would reveal something
about them that no epsilon covers. Therefore this function is not part of the package, and no code in the package can
call it.

    python simulations/heterogeneity.py [--data digits-10] [--clusters 1 10 100] [--seed 0] [--quick]

The script prints phi of a data set for each number of KMeans clusters. For digits-10 and seed 0, expect 1.80 with one
cluster, 0.91 with 10 and 0.16 with 100, each within 0.02.
"""

import argparse
import sys
from typing import Any

import numpy as np
import numpy.typing as npt

from lib.frame import exit_status_of
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.data.datasets import split
from p2p_labeldp.errors import ConfigurationError

NOT_PRIVATE = "NOT PRIVATE: computed from true labels and covered by no epsilon; only for research, never a parameter"

Reals = npt.NDArray[np.float64]
Integers = npt.NDArray[np.integer[Any]]


def one_hot(labels: Integers, num_classes: int) -> Reals:
    """Returns p(.|x) of rows with a known label, shape (n, K)."""
    return np.eye(num_classes)[labels]


def heterogeneity(laws: Reals, clusters: Integers, *, weights: Reals | None = None) -> float:
    """Returns phi, from 0 (all members of a cluster are alike) to 2.

    Args:
        laws: p(.|x) of each row, shape (n, K): the true distributions, or ``one_hot`` of the true labels.
        clusters: Cluster of each row, shape (n,), starting from 0.
        weights: P(x) of each row, shape (n,). Default: all are equal.

    Raises:
        ConfigurationError: The shapes do not match, or a row is not a distribution.
    """
    mass = np.ones(len(laws)) if weights is None else weights
    if laws.ndim != 2 or not len(laws) == len(clusters) == len(mass) > 0:
        raise ConfigurationError(
            f"shapes {laws.shape}, {clusters.shape} and {mass.shape} given; (n, K), (n,) and (n,) are needed",
            field="laws",
        )
    if not (laws >= 0).all() or not np.allclose(laws.sum(axis=1), 1):
        raise ConfigurationError("each row of laws needs values of at least 0 that sum to 1", field="laws")
    of_cluster = np.zeros((int(clusters.max()) + 1, laws.shape[1]))
    np.add.at(of_cluster, clusters, mass[:, None] * laws)
    of_cluster /= np.maximum(np.bincount(clusters, weights=mass), np.finfo(float).tiny)[:, None]
    return float(mass @ np.abs(laws - of_cluster[clusters]).sum(axis=1) / mass.sum())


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
    laws = one_hot(loaded.train_labels, len(loaded.label_space))
    print(NOT_PRIVATE)
    for count in counts:
        fitted = kmeans_clusters.fit(loaded.train_features, count=count, minimum_size=1, seed=given.seed)
        phi = heterogeneity(laws, fitted.assign(loaded.train_features))
        print(line(f"{given.data}, {count} clusters", phi))
    return 0


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
