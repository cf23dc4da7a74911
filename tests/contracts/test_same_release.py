"""``release_labels`` gives the peers of a simulation the clusters, the flips and the reports of that simulation."""

import numpy as np
import pytest

from p2p_labeldp import release_labels, simulate

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")]
RANDOM = np.random.default_rng(0)
X = RANDOM.normal(size=(200, 3))
LABELS = RANDOM.integers(6, size=200)


@pytest.mark.parametrize(
    ("classes", "arguments"),
    [
        (2, {}),
        (3, {"epsilon": 2.0}),
        (2, {"clusters": 4, "minimum_size": 40}),
        (2, {"cluster_size": 12}),
        (2, {"flip": 0.2}),
        (2, {"tolerated_loss": 0.0}),
        (2, {"adversary": "malicious", "cluster_size": 30}),
        (2, {"adversary": "malicious", "clusters": 3, "tolerated_loss": 0.25}),
        (2, {"mechanism": "masked_counts"}),
        (3, {"mechanism": "uniform_rr", "clusters": 3}),
    ],
    ids=str,
)
def test_the_same_arguments_give_the_same_release(classes, arguments):
    y = LABELS % classes
    reports = simulate(X, y, seed=3, model="naive_bayes", **arguments).noisy
    label_of = {row.tobytes(): label for row, label in zip(X, y, strict=True)}
    labels = [label_of[row.tobytes()] for row in reports.features]

    released = release_labels(reports.features, labels, seed=3, **arguments)
    assert released.cluster.tolist() == reports.clusters.tolist()
    if "mechanism" not in arguments:
        assert released.flip_probability.tolist() == [reports.flips[cluster] for cluster in reports.clusters]
    assert released.y.tolist() == reports.labels.tolist()


@pytest.mark.parametrize("mechanism", ["uniform_rr", "masked_feature_sums"])
def test_a_mechanism_that_uses_no_clusters_gets_only_those_that_were_asked_for(mechanism):
    plain = release_labels(X, LABELS % 2, seed=3, mechanism=mechanism)
    assert not plain.cluster.any()
    for asked in ({"clusters": 3}, {"cluster_size": 30}, {"minimum_size": 25}, {"groups": X[:, 0] > 0}):
        clustered = release_labels(X, LABELS % 2, seed=3, mechanism=mechanism, **asked)
        assert clustered.cluster.any()
        assert (clustered.y.tolist(), clustered.release) == (plain.y.tolist(), plain.release)


def test_a_malicious_learner_does_not_shrink_the_clusters_because_that_would_raise_delta():
    rows = np.random.default_rng(1).normal(size=(2000, 2))
    y = np.arange(2000) % 2
    curious, malicious = (release_labels(rows, y, seed=3, adversary=name) for name in ("curious", "malicious"))
    assert malicious.cluster.tolist() == curious.cluster.tolist()
