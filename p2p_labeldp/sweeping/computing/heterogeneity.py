"""The heterogeneity of clusters. It reads true labels, so it is not private, and only a sweep computes it.

phi = E ||p(.|X) - p(.|c_X)||_1 is the mean distance between the label distribution of a row and that of its cluster,
from 0 to 2. It is the bias that redrawing labels within clusters causes (arXiv 2110.02159v1).

A table shows only one label of each row, and not its distribution. With these labels in place of the distributions, phi
would mostly measure their randomness: labels that are tosses of a coin would give 1 in any large cluster, although
their phi is 0. So the distributions are estimated, each by models that have not seen the label of its row. These do not
know the clusters, so the same estimate serves all cluster sizes.

The result must never become a parameter of a mechanism, such as the floor of ClusterRR, because no epsilon covers it.
"""

from typing import Any

import numpy as np
from scipy.special import log_softmax

from p2p_labeldp.learning.label_sums import Integers
from p2p_labeldp.learning.penalty import LOGISTIC_C
from p2p_labeldp.learning.scaling import new_scaler
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.user_io.hidden_warnings import hiding

_FOLDS = 3
_MOST_ROWS = 10_000  # that one model is fitted to, so that a large table takes little longer than its runs
_TREES = 8
_LEAF_ROWS = 10
_SPLITS = 12  # features that are tried at each node; with one or two, the trees miss interactions
_FLOOR = 0.05  # share of the overall distribution in each prediction, because a few trees can give a class nothing
_LARGEST_WEIGHT = 10.0  # of a model; labels without any randomness would drive it to infinity


def of_clusters(distributions: Floats, clusters: Integers, *, weights: Floats | None = None) -> float:
    """Returns phi, from 0 (all members of a cluster are alike) to 2.

    Args:
        distributions: p(.|x) of each row, shape (n, K).
        clusters: Cluster of each row, shape (n,), starting from 0.
        weights: P(x) of each row, shape (n,). Default: all are equal.
    """
    mass = np.ones(len(distributions)) if weights is None else weights
    totals = np.column_stack([np.bincount(clusters, mass * of_class) for of_class in distributions.T])
    of_own_cluster = totals[clusters] / np.bincount(clusters, mass)[clusters, None]
    return float(np.average(np.abs(distributions - of_own_cluster).sum(axis=1), weights=mass))


def estimated_distributions(features: Floats, labels: Integers) -> Floats:
    """Estimates p(.|x) of each row for the classes that occur, shape (n, K). The same rows give the same estimate.

    Logistic regression finds trends, and a few randomized trees find interactions. Both predict each third of the rows
    from the other two. They are then combined with the weights that explain the labels best. A model that has only
    fitted noise gets a weight near 0, so its errors do not pass for differences between the rows.
    """
    _, labels, counts = np.unique(labels, return_inverse=True, return_counts=True)
    overall = counts / len(labels)
    shuffled = np.random.default_rng(0).permutation(len(labels))
    folds = np.empty(len(labels), dtype=np.int64)
    folds[shuffled[np.argsort(labels[shuffled], kind="stable")]] = np.arange(len(labels)) % _FOLDS  # alike in classes

    models = _models(features.shape[1])
    predicted = np.zeros((len(models), len(labels), len(overall)))
    for fold in range(_FOLDS):
        training = shuffled[folds[shuffled] != fold][:_MOST_ROWS]
        others = np.flatnonzero(folds == fold)
        if len(others) and len(np.unique(labels[training])) > 1:
            for model, of_model in zip(models, predicted, strict=True):
                _fit(model, features[training], labels[training])
                of_model[np.ix_(others, model.classes_)] = model.predict_proba(features[others])
    evidence = np.log((1 - _FLOOR) * predicted / overall + _FLOOR)
    return _combined(np.log(overall), evidence, labels)


def _models(width: int) -> list[Any]:
    from sklearn.ensemble import ExtraTreesClassifier
    from sklearn.linear_model import LogisticRegression
    from sklearn.pipeline import make_pipeline

    return [
        make_pipeline(new_scaler(), LogisticRegression(alpha=1 / LOGISTIC_C, max_iter=50, tol=1e-3)),
        ExtraTreesClassifier(_TREES, min_samples_leaf=_LEAF_ROWS, max_features=min(width, _SPLITS), random_state=0),
    ]


def _fit(model: Any, features: Floats, labels: Integers) -> None:
    """Fits a model without warnings. One that has stopped early only gets a smaller weight."""
    from sklearn.exceptions import ConvergenceWarning

    with hiding("lbfgs failed to converge", ConvergenceWarning), hiding("The number of unique classes"):
        model.fit(features, labels)


def _combined(log_overall: Floats, evidence: Floats, labels: Integers) -> Floats:
    """Returns softmax(``log_overall`` + weights @ ``evidence``), with the weights that make the labels most likely.

    ``evidence`` has the logarithm of the factor by which each model changes each probability, shape (models, n, K).
    """
    from scipy.optimize import minimize

    rows = np.arange(len(labels))
    for_labels = evidence[:, rows, labels].mean(axis=1)

    def logarithms(weights: Floats) -> Floats:
        return np.asarray(log_softmax(log_overall + np.tensordot(weights, evidence, 1), axis=1))

    def loss_and_gradient(weights: Floats) -> tuple[float, Floats]:
        logs = logarithms(weights)
        return -logs[rows, labels].mean(), np.tensordot(evidence, np.exp(logs), 2) / len(labels) - for_labels

    bounds = [(0.0, _LARGEST_WEIGHT)] * len(evidence)
    found = minimize(loss_and_gradient, np.full(len(evidence), 0.5), jac=True, method="L-BFGS-B", bounds=bounds)
    return np.exp(logarithms(found.x))
