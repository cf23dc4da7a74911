"""Clusters of a given size are never smaller, are about even, and are those that a single peer computes."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sklearn.datasets import load_breast_cancer
from support import depth

from p2p_labeldp.data import centre_search, sized_clusters
from p2p_labeldp.data.clustering import Clustering, standardise
from p2p_labeldp.errors import ConfigurationError

CANCER = load_breast_cancer().data


def normal(rows, features):
    return np.random.default_rng(0).standard_normal((rows, features))


def far_group():
    """Returns 400 rows, of which 38 are far from the others, and so lack two members for two clusters of 20."""
    rows = normal(400, 12)
    rows[:38] += 15
    return rows


def sizes_of(rows, size, **limits):
    return np.bincount(sized_clusters.clustered(rows, size=size, **limits).clusters)


def ratio_to_equal_parts(sizes, size):
    rows = sizes.sum()
    return (sizes @ sizes / rows) / (rows / (rows // size))


@pytest.mark.parametrize("first", [0, 100, 200])
def test_rows_that_are_just_enough_give_exactly_the_size(first):
    assert sizes_of(CANCER[first : first + 100], 20).tolist() == [20] * 5


@pytest.mark.parametrize(
    ("rows", "size"),
    [
        pytest.param(CANCER, 20, id="measurements"),
        pytest.param(CANCER, 128, id="few clusters"),
        pytest.param(normal(600, 1), 20, id="one feature"),
        pytest.param(np.exp(1.5 * normal(800, 3)), 25, id="long tails"),
        pytest.param(normal(800, 4).round(), 50, id="some equal rows"),
        pytest.param(np.c_[normal(300, 2), np.full(300, 7.0)], 30, id="a constant feature"),
        pytest.param(1e140 * normal(300, 2), 30, id="huge values"),
        pytest.param(np.r_[normal(400, 1), [[999_999_999]]], 20, id="one extreme value"),
        pytest.param(normal(12_000, 3), 100, id="many rows"),
    ],
)
def test_no_cluster_is_too_small_and_they_are_about_even(rows, size):
    sizes = sizes_of(rows, size)
    assert sizes.min() >= size
    assert ratio_to_equal_parts(sizes, size) <= 1.2
    assert sizes.max() < 2 * size


@settings(max_examples=depth.choose(usual=25, full=400))
@given(st.integers(1, 90), st.integers(1, 4), st.sampled_from([1, 2, 3, 1000]), st.integers(1, 30), st.integers(0, 99))
def test_any_table_gets_clusters_of_at_least_the_size(rows, features, values, size, seed):
    table = np.random.default_rng(seed).integers(values, size=(rows, features))
    assert sizes_of(table, min(size, rows)).min() >= min(size, rows)


def test_a_peer_finds_its_cluster_from_the_manifest_alone():
    clustered = sized_clusters.clustered(CANCER[:200], size=20)
    received = Clustering.from_payload(clustered.clustering.to_payload())
    assert [received.assign(row).item() for row in CANCER[:200]] == clustered.clusters.tolist()


def test_a_far_group_that_lacks_members_gets_them_by_a_further_centre():
    clustered = sized_clusters.clustered(far_group(), size=20)
    assert len(clustered.clustering.centroids) > clustered.clustering.count
    assert np.bincount(clustered.clusters).max() < 30


def test_no_centre_is_added_beyond_the_room_of_a_manifest():
    clustered = sized_clusters.clustered(far_group(), size=20, most_centres=19)
    assert len(clustered.clustering.centroids) <= 19
    assert np.bincount(clustered.clusters).min() >= 20


def test_no_centre_is_a_row():
    rows = far_group()
    rows[-1] += 100  # k-means would give this row a centre of its own
    fitted = sized_clusters.clustered(rows, size=20).clustering
    standardised = standardise(rows, fitted.mean, fitted.scale)
    assert np.abs(standardised[:, None] - fitted.centroids).max(axis=2).min() > 0.01


def test_clusters_that_the_search_leaves_too_small_are_dissolved(monkeypatch):
    monkeypatch.setattr(centre_search, "_MOST_SERIES", 0)
    sizes = sizes_of(CANCER, 20)
    assert sizes.min() >= 20
    assert len(sizes) < 25


def test_the_order_of_the_rows_does_not_decide_who_shares_a_cluster():
    rows = normal(300, 5)
    order = np.random.default_rng(1).permutation(300)
    shuffled = sized_clusters.clustered(rows[order], size=20).clusters
    assert shuffled.tolist() == sized_clusters.clustered(rows, size=20).clusters[order].tolist()


def test_equal_rows_form_one_cluster_and_leave_the_others_their_size():
    assert sizes_of(np.ones((70, 3)), 20).tolist() == [70]
    *others, largest = sorted(sizes_of(np.r_[np.full((200, 3), 9.0), normal(200, 3)], 20))
    assert 200 <= largest < 230
    assert max(others) < 30


def test_a_size_above_the_rows_is_refused():
    with pytest.raises(ConfigurationError, match=r"^clusters.size: 11 given; it must be from 1 to 10, the number of"):
        sized_clusters.clustered(normal(10, 2), size=11)


def test_earlier_clusters_are_kept_only_for_their_rows_and_their_size():
    rows = normal(100, 3)
    earlier = sized_clusters.clustered(rows, size=20)
    assert sized_clusters.kept(earlier.clustering, rows, size=20).clusters.tolist() == earlier.clusters.tolist()
    assert sized_clusters.kept(earlier.clustering, rows, size=26) is None
    assert sized_clusters.kept(earlier.clustering, rows, size=10) is None
    assert sized_clusters.kept(earlier.clustering, rows + 1e-6, size=20) is None
    assert sized_clusters.kept(earlier.clustering, rows[:, :2], size=20) is None
