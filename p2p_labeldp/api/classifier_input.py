"""Checks the rows that ``LabelDPClassifier`` gets, with scikit-learn's errors and a remedy of our own."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn import config_context
from sklearn.utils.multiclass import check_classification_targets
from sklearn.utils.validation import check_consistent_length, validate_data

from p2p_labeldp.api.common_arguments import ENCODE_FIRST, OWN_MODEL_RECIPE
from p2p_labeldp.api.frames import check_row_order
from p2p_labeldp.data.labels import RATINGS_RECIPE
from p2p_labeldp.data.user_tables import vector_advice

_TEXT_OR_GAP = re.compile(r".* (string|dtype) to float.*|dtype='numeric' is not [^.]*|Input X contains NaN|.*'NAType'")


def for_training(model: Any, X: Any, y: Any, *, has_groups: bool) -> tuple[Any, npt.NDArray[Any]]:
    """Returns the features as an array of numbers, and the labels. Sets the number and names of the model's features.

    If there are groups and an estimator of the caller's, nothing of ours needs numbers. So other features are accepted
    too, such as texts, and the array is then None.
    """
    check_row_order(y, X, "y")
    nullable = getattr(getattr(y, "dtype", None), "numpy_dtype", None)  # pandas' Int64 would become float
    try:
        with _advising_on(X), config_context(assume_finite=False):  # a gap must show before the release
            array, labels = validate_data(model, X, y, ensure_min_samples=2)
    except (TypeError, ValueError) as exc:
        if model.estimator is None:
            raise
        if not has_groups:
            exc.add_note("If the estimator reads X as it is, give groups= to fit, because only clusters need numbers.")
            raise
        array = None
    if array is None:
        labels = validate_data(model, y=y)
        check_consistent_length(X, labels)
        vars(model).pop("n_features_in_", None)  # a list of texts has none that would replace it
        validate_data(model, X, labels, skip_check_array=True)
    labels = labels if nullable is None else labels.astype(nullable)
    _check_labels(labels)
    return array, labels


def for_prediction(model: Any, X: Any, *, needs_numbers: bool) -> Any:
    """Checks the number and names of the features. Returns an array if it ``needs_numbers``, and otherwise ``X``."""
    if not needs_numbers:
        return validate_data(model, X, reset=False, skip_check_array=True)
    with _advising_on(X):
        return validate_data(model, X, reset=False)


def _check_labels(y: npt.NDArray[Any]) -> None:
    """Adds a remedy to scikit-learn's refusal of continuous labels. Its checks expect its own words too."""
    try:
        check_classification_targets(y)
    except ValueError as exc:
        if np.issubdtype(y.dtype, np.floating):
            exc.args = (f"{exc} To estimate a number, see {RATINGS_RECIPE}",)
        raise


@contextmanager
def _advising_on(X: Any) -> Iterator[None]:
    """Adds a remedy to scikit-learn's refusal of features that are not plain numbers, and keeps the error's class."""
    try:
        yield
    except (TypeError, ValueError) as exc:
        if problem := vector_advice.about_form(X):  # scikit-learn advises toarray, also for a matrix of words
            in_pipeline = f"; for a table, see {OWN_MODEL_RECIPE}" if hasattr(X, "toarray") else ""
            exc.args = (f"X: {problem}{in_pipeline}",)
        elif refusal := _TEXT_OR_GAP.match(str(exc)):  # it advises models that accept gaps, but clustering does not
            exc.args = (f"X: {refusal[0]}; {ENCODE_FIRST}",)
        raise
