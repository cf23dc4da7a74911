"""A peer that knows only its own row finds the cluster that the user has chosen for it."""

import numpy as np
import pytest

from p2p_labeldp.data import given_clusters
from p2p_labeldp.errors import ConfigurationError

ROWS = np.random.default_rng(0).normal(size=(200, 3))
ARBITRARY = np.arange(200) % 5


def test_any_clusters_are_found_from_single_rows():
    clustering = given_clusters.exact(ROWS, ARBITRARY, most_centroids=205)
    assert [clustering.assign(row)[0] for row in ROWS] == ARBITRARY.tolist()


def test_separate_clusters_need_only_their_means():
    clustering = given_clusters.exact(ROWS + 100 * ARBITRARY[:, None], ARBITRARY, most_centroids=5)
    assert len(clustering.centroids) == 5


def test_a_repeated_row_can_equal_the_mean_of_another_cluster():
    rows = np.array([[-1.0], [1.0], [0.0], [0.0]])
    assert given_clusters.exact(rows, np.array([0, 0, 1, 1]), most_centroids=5).assign(rows).tolist() == [0, 0, 1, 1]


def test_clusters_that_need_too_many_centroids_are_refused():
    with pytest.raises(ConfigurationError, match="more than the 100 centres"):
        given_clusters.exact(ROWS, ARBITRARY, most_centroids=100)
