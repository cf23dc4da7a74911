"""Phi is computed correctly from distributions, and its estimate from labels is near the known value.

All draws have fixed seeds. The tolerances are about twice the largest error of twenty other seeds, so another
generator would fail a case with a probability of well under 5 %.
"""

import numpy as np
import pytest
from scipy.special import softmax

from p2p_labeldp.sweeping.computing.heterogeneity import estimated_distributions, of_clusters

ROWS = 4000
LOGITS = {
    "coin": lambda x: 0 * x[:, :2],
    "die": lambda x: 0 * x,
    "trend": lambda x: x[:, :2],
    "five trends": lambda x: x,
    "interaction": lambda x: np.c_[2 * x[:, 0] * x[:, 1], 0 * x[:, 0]],
}


def true_and_estimated(world, seed=0):
    """Returns phi and its estimate for clusters of 10, 100 and 1,000 rows, which are cut along one feature."""
    rng = np.random.default_rng(seed)
    features = rng.normal(size=(ROWS, 5))
    true = softmax(LOGITS[world](features), axis=1)
    labels = (rng.random((ROWS, 1)) > true.cumsum(axis=1)).sum(axis=1)
    estimated = estimated_distributions(features, labels)
    ranks = features[:, 0].argsort().argsort()
    return np.array([[of_clusters(one, ranks // size) for size in (10, 100, 1000)] for one in (true, estimated)])


def test_pure_clusters_have_phi_0_and_mixed_ones_do_not():
    distributions = np.eye(2)[[0, 0, 1, 1]]
    assert of_clusters(distributions, np.array([0, 0, 3, 3])) == 0
    assert of_clusters(distributions, np.array([0, 1, 0, 1])) == pytest.approx(1)


def test_a_minority_of_share_a_gives_4_h_a_times_1_minus_a():
    h, a = 0.6, 0.1  # P(1|x) of majority and minority differ by h
    phi = of_clusters(np.array([[0.2, 0.8], [0.8, 0.2]]), np.array([0, 0]), weights=np.array([1 - a, a]))
    assert phi == pytest.approx(4 * h * a * (1 - a))


@pytest.mark.medium
@pytest.mark.parametrize("world", LOGITS)
def test_the_estimate_is_near_the_known_phi_at_every_cluster_size(world):
    true, estimated = true_and_estimated(world)  # the labels themselves would give over 0.5 more
    assert estimated == pytest.approx(true, abs=0.08)


@pytest.mark.medium
@pytest.mark.parametrize("labels", [[1], [0, 1], [2, 2, 2, 2], [0, 0, 0, 0, 5], list(range(30))])
def test_tiny_tables_and_rare_classes_get_distributions(labels):
    features = np.c_[np.arange(len(labels)), np.ones(len(labels))]
    distributions = estimated_distributions(features, np.array(labels))
    assert distributions.sum(axis=1) == pytest.approx(1)
