"""Finds mistakes in the classifier that ``LabelDPClassifier`` is to train, before a label is released for it.

A release cannot be taken back. If the mistake showed only in the training, the corrected call would need a second one.
"""

import reprlib
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

import joblib
import numpy as np
import numpy.typing as npt
from sklearn import config_context
from sklearn.pipeline import Pipeline

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.hidden_warnings import hiding
from p2p_labeldp.user_io.plain_values import plain_arguments

_TRIAL_ROWS = 200
_PREDICTIONS = ("predict", "predict_proba", "decision_function")


def check(estimator: Any) -> None:
    """Refuses anything but a classifier. Its invalid parameters are found by ``rehearse``."""
    if isinstance(estimator, type):
        problem = f"the class {estimator.__name__} given; an object is needed, so write {estimator.__name__}()"
        raise ConfigurationError(problem, field="estimator")
    last = estimator
    while isinstance(last, Pipeline) and last.steps:
        last = last.steps[-1][1]
    # Some have `predict` only after `fit`, such as a stack of classifiers. Their class has it already.
    predicts = any(hasattr(owner, name) for owner in (last, type(last)) for name in _PREDICTIONS)
    if not hasattr(estimator, "fit") or not predicts:
        hint = "; write epsilon= before a number" if isinstance(estimator, int | float) else ""
        raise ConfigurationError(
            f"{reprlib.repr(estimator)} given; a classifier with fit and predict is needed, such as"
            f" LogisticRegression(){hint}",
            field="estimator",
        )


@plain_arguments
def classes_of(y: Any, *, classes: Sequence[Any] | None) -> npt.NDArray[Any]:
    """Returns the values that released labels can have. A flip can give a class that ``y`` lacks."""
    present = np.unique(y)
    named = present if classes is None else np.unique(list(classes))
    if not set(present.tolist()) <= set(named.tolist()):  # ``release_labels`` will say so
        return present
    return named.astype(present.dtype) if len(named) == len(present) else named


def rows_of(X: Any, positions: npt.NDArray[np.intp]) -> Any:
    """Selects rows by position. pandas and PyArrow have a method for that, and other arrays take them as an index."""
    if isinstance(X, Sequence):
        return [X[position] for position in positions]
    if hasattr(X, "tocsr"):  # not every sparse format can select rows
        return X.tocsr()[positions]
    return X.take(positions) if hasattr(X, "iloc") or hasattr(X, "to_pylist") else X[positions]


def rehearse(
    fit: Callable[[Any, Any, Any], object], array: Any, frame: Any, classes: npt.NDArray[Any], rows: int
) -> None:
    """Trains on made-up labels, and raises the error of that training. This finds wrong parameters and features.

    ``fit`` takes the features as an array of numbers and as they were given, one of which can be None, and the labels.
    Of an array, a few rows are tried first, among them those with each column's extremes. Only if they fail, which can
    be because they are few, all rows decide. Other features can have a gap in any row, so all are tried. The labels
    follow a feature, because some classifiers refuse labels that nothing predicts. Others refuse labels that a feature
    predicts perfectly, or need a rare class, so such labels are tried too before the error counts.
    """
    with np.errstate(all="ignore"):  # the square of a huge value overflows
        feature = np.random.default_rng(1).random(rows) if array is None else array[:, array.std(axis=0).argmax()]
    state = np.random.get_state()
    ranks = feature.argsort().argsort() / rows
    labels = classes[(ranks * len(classes)).astype(np.int64)]
    blurred = (ranks + np.random.default_rng(0).random(rows)).argsort().argsort() / rows
    others = [classes[(share * len(classes)).astype(np.int64)] for share in (blurred, blurred**6, blurred ** (1 / 3))]
    few = np.unique(np.linspace(0, rows - 1, _TRIAL_ROWS).astype(np.int64))
    try:
        # The warnings of a worker could not be hidden, and a program can have turned the checks of parameters off.
        with hiding(), joblib.parallel_config("sequential"), config_context(skip_parameter_validation=False):
            if array is not None:
                few = np.union1d(few, [array.argmin(axis=0), array.argmax(axis=0)])
                with suppress(Exception):  # whatever the user's classifier raises
                    fit(array[few], None if frame is None else rows_of(frame, few), labels[few])
                    return
            for other in others:
                with suppress(Exception):
                    fit(array, frame, other)
                    return
            fit(array, frame, labels)
    except Exception as exc:
        exc.add_note("This happened in a trial with made-up labels. No label was released, and no budget was spent.")
        raise
    finally:
        np.random.set_state(state)
