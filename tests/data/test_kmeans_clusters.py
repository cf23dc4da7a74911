"""K-means clusters depend only on the features and the seed, and none of them is too small."""

import inspect
import itertools
import os
import subprocess
import sys

import numpy as np
import pytest

from p2p_labeldp.data import datasets, kmeans_clusters
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.errors import ConfigurationError


def blobs(sizes, seed=0, width=3):
    random = np.random.default_rng(seed)
    centres = 20.0 * np.arange(len(sizes))
    return np.concatenate(
        [centre + random.standard_normal((n, width)) for centre, n in zip(centres, sizes, strict=True)]
    )


def test_labels_are_no_argument():
    assert list(inspect.signature(kmeans_clusters.fit).parameters) == ["features", "count", "minimum_size", "seed"]
    assert list(inspect.signature(Clustering.assign).parameters) == ["self", "features"]


def test_permuting_labels_changes_nothing():
    split = datasets.load("breast-cancer", seed=0, test_share=0.2)
    before = kmeans_clusters.fit(split.train_features, count=15, minimum_size=20, seed=0).to_payload()
    np.random.default_rng(1).shuffle(split.train_labels)
    assert kmeans_clusters.fit(split.train_features, count=15, minimum_size=20, seed=0).to_payload() == before


def test_separate_blobs_are_found():
    rows = blobs([30, 40, 50])
    found = kmeans_clusters.fit(rows, count=3, minimum_size=2, seed=0).assign(rows)
    assert sorted(np.bincount(found)) == [30, 40, 50]
    assert all(len(set(part)) == 1 for part in np.split(found, [30, 70]))


def test_the_smallest_is_merged_first_into_the_nearest_until_all_are_large_enough():
    rows = blobs([3, 5, 30, 30])  # on a line: 3 joins 5 (now 8, still too small), then 8 joins the first 30
    found = kmeans_clusters.fit(rows, count=4, minimum_size=9, seed=0).assign(rows)
    assert sorted(np.bincount(found)) == [30, 38]
    assert len(set(found[:38])) == 1
    positive = kmeans_clusters.fit(rows, count=4, minimum_size=8, seed=0).assign(rows)
    assert sorted(np.bincount(positive)) == [8, 30, 30]


def test_merging_stops_at_one_cluster():
    rows = blobs([5, 5, 5])
    assert kmeans_clusters.fit(rows, count=3, minimum_size=15, seed=0).count == 1


def test_fewer_distinct_rows_than_clusters_cause_no_warning():
    rows = np.repeat([[0.0, 1.0], [5.0, 2.0]], 10, axis=0)
    assert kmeans_clusters.fit(rows, count=6, minimum_size=2, seed=0).count == 2


def test_a_constant_feature_has_scale_one_and_changes_no_cluster():
    rows = blobs([20, 20])
    with_constant = np.c_[rows, np.full(40, 0.1)]
    fitted = kmeans_clusters.fit(with_constant, count=2, minimum_size=2, seed=0)
    assert (fitted.scale[-1], fitted.mean[-1]) == (1.0, 0.1)
    plain = kmeans_clusters.fit(rows, count=2, minimum_size=2, seed=0)
    assert (fitted.assign(with_constant) == plain.assign(rows)).all()


def test_one_seed_gives_one_clustering_and_another_seed_another():
    rows = datasets.load("digits", seed=0, test_share=0.2).train_features
    a, b, c = (kmeans_clusters.fit(rows, count=10, minimum_size=20, seed=seed).to_payload() for seed in (0, 0, 1))
    assert a == b
    assert a != c


@pytest.mark.parametrize(
    ("count", "minimum_size", "line"),
    [
        (21, 2, "clusters.count: 21 given; it must be from 1 to 20, the number of rows"),
        (
            21,
            22,
            "clusters.count: it is 21 and clusters.minimum_size is 22; both must be from 1 to 20, the number of rows",
        ),
        (0, 2, "clusters.count: 0 given; it must be from 1 to 20, the number of rows"),
        (2, 21, "clusters.minimum_size: 21 given; it must be from 1 to 20, the number of rows"),
    ],
)
def test_impossible_sizes_are_refused(count, minimum_size, line):
    rows = blobs([10, 10])
    assert kmeans_clusters.fit(rows, count=20, minimum_size=20, seed=0).count == 1
    with pytest.raises(ConfigurationError) as caught:
        kmeans_clusters.fit(rows, count=count, minimum_size=minimum_size, seed=0)
    assert str(caught.value) == line


@pytest.mark.parametrize("value", [float("nan"), float("inf"), -float("inf"), 1e300])
def test_features_that_are_not_finite_are_refused(value):
    rows = blobs([10, 10])
    fitted = kmeans_clusters.fit(rows, count=2, minimum_size=2, seed=0)
    rows[3, 1] = value
    for attempt in (lambda: kmeans_clusters.fit(rows, count=2, minimum_size=2, seed=0), lambda: fitted.assign(rows[3])):
        with pytest.raises(ConfigurationError, match=r"^features: "):
            attempt()


FIRST_CLUSTERING = """
import numpy, threadpoolctl
from p2p_labeldp.data import kmeans_clusters

def watched(*arguments, kmeans=kmeans_clusters._run_kmeans, **options):
    centroids = kmeans(*arguments, **options)
    print({pool["num_threads"] for pool in threadpoolctl.threadpool_info()})
    return centroids

kmeans_clusters._run_kmeans = watched
kmeans_clusters._fit_centroids(numpy.eye(4), 2, 0)
"""


@pytest.mark.slow
def test_the_first_clustering_of_a_process_has_one_thread_too():
    """With several threads, a seed could give different centroids."""
    environment = os.environ | {"OMP_NUM_THREADS": "2"}
    assert subprocess.check_output([sys.executable, "-c", FIRST_CLUSTERING], env=environment, text=True) == "{1}\n"


@pytest.mark.medium
def test_every_training_row_of_every_seed_lies_in_a_cluster_of_at_least_the_minimum():
    rows = blobs([4, 9, 2, 40, 7])
    for seed, minimum in itertools.product(range(5), (2, 5, 10, 30)):
        fitted = kmeans_clusters.fit(rows, count=8, minimum_size=minimum, seed=seed)
        assert np.bincount(fitted.assign(rows), minlength=fitted.count).min() >= minimum


def test_many_clusters_of_many_rows_are_compact():
    """Uniform points on a line: with 320 equal cells the mean squared distance would be 1/(12 320^2)."""
    rows = np.linspace(0, 1, 12_000)[:, None]
    fitted = kmeans_clusters.fit(rows, count=320, minimum_size=1, seed=0)
    centroids = fitted.centroids * fitted.scale + fitted.mean
    nearest = centroids[fitted.assign(rows), 0]
    assert len(centroids) == 320
    assert ((rows[:, 0] - nearest) ** 2).mean() < 1.5 / (12 * 320**2)


def test_rare_categories_do_not_hide_a_measurement():
    side = np.arange(600) % 2
    features = np.column_stack([10.0 * side, np.eye(30)[np.arange(600) // 20]])
    clusters = kmeans_clusters.clustered(features, count=4, minimum_size=1, seed=0).clusters
    assert not set(clusters[side == 0]) & set(clusters[side == 1])


def test_a_feature_that_is_one_in_a_few_rows_only_is_standardised():
    features = np.column_stack([np.arange(100.0), np.arange(100) == 7])
    assert kmeans_clusters.fit(features, count=2, minimum_size=1, seed=0).scale == pytest.approx(features.std(axis=0))
