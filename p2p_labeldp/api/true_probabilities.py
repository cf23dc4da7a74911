"""Finds the calibration that gives ``LabelDPClassifier`` the probabilities of the true class, where there is one."""

from collections.abc import Callable
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import inner_scores
from p2p_labeldp.api.inner_classifier import rows_of
from p2p_labeldp.api.memorised_rows import MemorisedRows
from p2p_labeldp.api.released_labels import ReleasedLabels
from p2p_labeldp.learning import held_out_calibration
from p2p_labeldp.learning.class_calibration import ClassCalibration, FlippedReports
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms import masked_counts, masked_feature_sums, uniform_rr
from p2p_labeldp.mechanisms.kinds import RESAMPLING
from p2p_labeldp.user_io.hidden_warnings import hiding

Trainer = Callable[[Any, npt.NDArray[np.intp]], Any]
"""Takes the features of some rows and the positions of these rows, and returns a classifier of their labels."""

_BY_CLUSTER = (RESAMPLING, masked_counts.KIND.key)
_BY_ROW = (uniform_rr.KIND.key, masked_feature_sums.KIND.key)
_NOISY_ONES = "estimator_ has the scores for the noisy label"


def obstacle(mechanism: object, classes: int = 2) -> str:
    """Says why the labels of a mechanism allow no calibration. The text is empty if they do."""
    is_predicted = mechanism == masked_feature_sums.KIND.key and classes > 2  # these labels are a model's best guesses
    if mechanism in (*_BY_CLUSTER, *_BY_ROW) and not is_predicted:
        return ""
    return (
        f"the noise of this mechanism cannot be undone, so use {RESAMPLING}, {masked_counts.KIND.key} or"
        f" {uniform_rr.KIND.key} for probabilities; {_NOISY_ONES}"
    )


def calibration_of(
    model: Any, train: Trainer, X: Any, array: Floats | None, released: ReleasedLabels, mechanism: object
) -> tuple[ClassCalibration | None, MemorisedRows | None, str]:
    """Returns the calibration of ``model``, which was trained on all rows of ``X``, or None and the obstacle.

    If these rows are numbers, which ``array`` then has, those that the model has memorised are returned too.
    A classifier that fails on a part of the rows raises no error here, because its labels are released already.
    """
    if problem := obstacle(mechanism, len(released.classes)):
        return None, None, problem
    labels = np.searchsorted(released.classes, released.y)
    try:
        with hiding():  # the training on all rows has given the classifier's warnings
            scores = inner_scores.scores(model, X, released.classes)
            held_out = _held_out_scores(train, X, held_out_calibration.folds_of(labels), released.classes)
        if not (np.isfinite(scores).all() and np.isfinite(held_out).all()):
            raise ValueError("a score is missing or infinite")
    except Exception as exc:  # whatever the user's classifier raises
        problem = f"probabilities need copies of the estimator for parts of the rows, but: {exc}; {_NOISY_ONES}"
        return None, None, problem
    clusters = released.cluster if mechanism in _BY_CLUSTER else np.arange(len(labels))
    flips = np.nan_to_num(released.flip_probability)  # the labels of masked sums are drawn without flips
    reports = FlippedReports.of(clusters, labels, flips, len(released.classes))
    calibration = held_out_calibration.fit(scores, held_out, reports, released._counts)
    # With clusters, the calibration has already shrunk the scores by the share of them that is noise.
    if mechanism in _BY_CLUSTER or array is None:
        return calibration, None, ""
    return calibration, MemorisedRows.of(array, scores, held_out, calibration), ""


def _held_out_scores(train: Trainer, X: Any, folds: npt.NDArray[Any], classes: npt.NDArray[Any]) -> Floats:
    scores = np.empty((len(folds), len(classes)))
    for fold in np.unique(folds):
        used, held_out = np.flatnonzero(folds != fold), np.flatnonzero(folds == fold)
        scores[held_out] = inner_scores.scores(train(rows_of(X, used), used), rows_of(X, held_out), classes)
    return scores
