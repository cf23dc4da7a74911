"""The method ``means`` is ordinary training on the mean rows, with the scaling of the single rows."""

import numpy as np
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.preprocessing import StandardScaler

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.learning import cluster_means, erm

RNG = np.random.default_rng(0)
CLUSTERS = RNG.choice([2, 5, 6, 11], 120)  # clusters in which nobody reported leave gaps
ROWS = RNG.standard_normal((120, 6)) + CLUSTERS[:, None] % np.arange(2, 8)
LABELS = np.where(RNG.random(120) < 0.7, CLUSTERS % 4, RNG.integers(1, 4, 120))
SPACE = LabelSpace(classes=tuple("abcd"))


def exact():
    return LogisticRegression(tol=1e-10, max_iter=1000)


def test_weighted_pairs_give_the_model_of_all_reports():
    means = np.array([ROWS[cluster == CLUSTERS].mean(axis=0) for cluster in CLUSTERS])
    scaler = StandardScaler().fit(ROWS)
    expected = exact().fit(scaler.transform(means), LABELS).predict_proba(scaler.transform(ROWS))
    assert cluster_means.fit(exact(), ROWS, LABELS, CLUSTERS).predict_proba(ROWS) == pytest.approx(expected, abs=1e-5)


def test_shares_replace_the_labels():
    by_labels = cluster_means.fit(exact(), ROWS, LABELS, CLUSTERS)
    by_shares = cluster_means.fit(exact(), ROWS, LABELS[::-1], CLUSTERS, shares=np.eye(4)[LABELS])
    assert by_shares.predict_proba(ROWS) == pytest.approx(by_labels.predict_proba(ROWS))


@pytest.mark.parametrize("name", erm.MODELS)
def test_equal_labels_give_a_constant_model(name):
    model = erm.fit_means(name, ROWS, np.full(120, 2), CLUSTERS, label_space=SPACE, seed=0)
    assert set(erm.predictions(model, ROWS)) == {2}


def test_one_cluster_of_many_classes_predicts_the_commonest_without_a_warning():
    labels, space = np.minimum(np.arange(120), 39), LabelSpace(classes=tuple(map(str, range(40))))
    model = erm.fit_means(erm.CORRECTED, ROWS, labels, 0 * CLUSTERS, label_space=space, seed=0)
    assert set(model.predict(ROWS)) == {39}
