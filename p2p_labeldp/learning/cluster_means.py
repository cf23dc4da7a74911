"""The method ``means``: pairs each report with the mean row of its cluster, and trains with the ordinary loss.

A report has the label of a random member of its cluster. How the sender's row differs from the other rows of that
cluster therefore says nothing about the label, and a model that is fitted to these differences learns only noise. The
mean row is the expected row of the label's owner.

Logistic regression carries over from the mean rows to single rows, because it is linear, and because its penalty keeps
it from following the noise of each cluster. A forest or naive Bayes needs to see how single rows spread, and usually
gets worse. So only logistic regression gets the mean rows by default, as a step of the method ``risk``.
"""

from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import far_values
from p2p_labeldp.learning.scaling import fitted_scaler, training_rows
from p2p_labeldp.user_io.hidden_warnings import hiding

Floats = npt.NDArray[np.float64]
Ids = npt.NDArray[np.int64]


def mean_rows(features: Floats, clusters: Ids) -> Floats:
    """Returns the mean row of each row's cluster, shape (n, d). Far values are bounded first."""
    _, group, sizes = np.unique(clusters, return_inverse=True, return_counts=True)
    return np.asarray((_sums(far_values.bounded(features), group) / sizes[:, None])[group])


def fit(model: Any, features: Floats, labels: npt.NDArray[Any], clusters: Ids, *, shares: Floats | None = None) -> Any:
    """Fits standard scaling to the rows and ``model`` to their cluster means, and returns the pipeline of both.

    Args:
        model: An unfitted classifier of scikit-learn.
        features: The row of each report, shape (n, d).
        labels: The reported labels, shape (n,).
        clusters: The cluster of each report, shape (n,).
        shares: For masked counts, the share of each class in each report's cluster, shape (n, K). Logistic regression
            is fitted to them instead of the labels, which were only drawn from them.
    """
    from sklearn.linear_model import LogisticRegression
    from sklearn.pipeline import make_pipeline

    scaler = fitted_scaler(features)
    rows = training_rows(scaler, mean_rows(features, clusters))
    if isinstance(model, LogisticRegression):
        rows, labels, weights = _distinct_pairs(rows, labels, clusters, shares)
        with hiding("The number of unique classes"):  # it does not count the weights
            model.fit(rows, labels, sample_weight=weights)
    else:
        model.fit(rows, labels)
    pipeline = make_pipeline(scaler, model)
    pipeline.fitted_to_means_ = True
    return pipeline


def is_fitted_to_means(model: Any) -> bool:
    """Returns whether ``fit`` has trained this pipeline."""
    return hasattr(model, "fitted_to_means_")


def _distinct_pairs(
    rows: Floats, labels: npt.NDArray[Any], clusters: Ids, shares: Floats | None
) -> tuple[Floats, npt.NDArray[Any], Floats]:
    """Returns each pair of a mean row and a label once, with its number as a weight. That makes the fit faster."""
    _, first, group = np.unique(clusters, return_index=True, return_inverse=True)
    if shares is None:
        values, index = np.unique(labels, return_inverse=True)
        counts = np.zeros((len(first), len(values)))
        np.add.at(counts, (group, index), 1)
    else:
        values = np.arange(shares.shape[1])
        counts = _sums(shares, group)
    cluster, label = np.nonzero(counts)
    return rows[first[cluster]], values[label], counts[cluster, label]


def _sums(rows: Floats, group: npt.NDArray[np.intp]) -> Floats:
    sums = np.zeros((group.max() + 1, rows.shape[1]))
    np.add.at(sums, group, rows)
    return sums
