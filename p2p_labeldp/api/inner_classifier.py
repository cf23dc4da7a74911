"""Finds mistakes in the classifier that ``LabelDPClassifier`` is to train, before a label is released for it.

A release cannot be taken back. If the mistake showed only in the training, the corrected call would need a second one.
"""

from __future__ import annotations

import reprlib
import warnings
from collections.abc import Callable
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn.base import clone
from sklearn.utils import _safe_indexing

from p2p_labeldp.errors import ConfigurationError

_TRIAL_ROWS = 200


def check(estimator: Any) -> None:
    """Refuses what is no classifier. An invalid parameter raises the error that scikit-learn's ``fit`` would raise."""
    if isinstance(estimator, type):
        problem = f"the class {estimator.__name__} given; an object is needed, so write {estimator.__name__}()"
        raise ConfigurationError(problem, field="estimator")
    if not hasattr(estimator, "fit") or not (hasattr(estimator, "predict") or _is_search(estimator)):
        hint = "; write epsilon= before a number" if isinstance(estimator, int | float) else ""
        raise ConfigurationError(
            f"{reprlib.repr(estimator)} given; a classifier with fit and predict is needed, such as"
            f" LogisticRegression(){hint}",
            field="estimator",
        )
    _check_parameters(clone(estimator))


def _is_search(estimator: Any) -> bool:
    return hasattr(estimator, "param_grid") or hasattr(estimator, "param_distributions")


def _check_parameters(value: Any) -> None:
    """Checks a classifier of scikit-learn and its parts, such as the steps of a pipeline."""
    if isinstance(value, list | tuple):
        for part in value:
            _check_parameters(part)
    elif type(value).__module__.startswith("sklearn.") and hasattr(value, "_parameter_constraints"):
        value._validate_params()  # scikit-learn has no public way to do this without a fit
        if not _is_search(value):  # a search replaces parameters of its estimator, so they can be placeholders
            _check_parameters(list(value.get_params(deep=False).values()))


def rehearse(fit: Callable[[Any, Any, Any], object], array: Any, frame: Any, classes: npt.NDArray[Any]) -> None:
    """Trains on made-up labels, and raises the error of that training. It finds what depends on the features.

    ``fit`` takes the features as an array and as a frame, which can be None, and the labels. A few rows are tried
    first. Only if they fail, which can be because they are few, all rows decide. The labels follow a feature, because
    some classifiers refuse labels that nothing predicts.
    """
    rows, state = len(array), np.random.get_state()
    labels = classes[array[:, array.std(axis=0).argmax()].argsort().argsort() * len(classes) // rows]
    few = np.unique(np.linspace(0, rows - 1, _TRIAL_ROWS).astype(np.int64))
    try:
        with warnings.catch_warnings(action="ignore"):
            try:
                fit(array[few], None if frame is None else _safe_indexing(frame, few), labels[few])
            except Exception:  # whatever the user's classifier raises
                fit(array, frame, labels)
    except Exception as exc:
        exc.add_note("This happened in a trial with made-up labels. No label was released, and no budget was spent.")
        raise
    finally:
        np.random.set_state(state)
