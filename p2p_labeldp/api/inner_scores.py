"""Reads a score for every class from any fitted classifier, which may have seen only some of the classes."""

from typing import Any

import numpy as np
import numpy.typing as npt
from scipy.special import softmax

from p2p_labeldp.learning.class_calibration import scores_of_shares
from p2p_labeldp.learning.terms import Floats

_TIE_BREAK = 1e-6
"""Weight of a share's plain logarithm in its score. It keeps the ranks of tiny shares, such as those of naive Bayes."""


def scores(model: Any, X: Any, classes: npt.NDArray[Any]) -> Floats:
    """Returns scores for a calibration, shape (n, K). They rank the rows as the classifier does."""
    if not hasattr(model, "predict_proba") and _has_decisions(model) and len(_seen(model, classes)) == len(classes):
        return _decisions(model, X)
    known = shares(model, X, classes)
    plain = np.log(np.maximum(np.nan_to_num(known), np.finfo(np.float64).tiny))
    return np.asarray(scores_of_shares(known) + _TIE_BREAK * plain)


def shares(model: Any, X: Any, classes: npt.NDArray[Any]) -> Floats:
    """Returns the classifier's probabilities, or what comes nearest to them, shape (n, K)."""
    if hasattr(model, "predict_proba"):
        return _by_class(model.predict_proba(X), model, classes, absent=0.0)
    if _has_decisions(model):
        return _by_class(softmax(_decisions(model, X), axis=1), model, classes, absent=0.0)
    is_predicted = np.asarray(model.predict(X)).reshape(-1, 1) == classes
    if not is_predicted.any(axis=1).all():
        raise ValueError("it predicts a value that is no class")
    return np.asarray(is_predicted, dtype=np.float64)


def decision_function(model: Any, X: Any, classes: npt.NDArray[Any]) -> Floats:
    """Returns the classifier's own scores in scikit-learn's form. A class that it has not seen gets the lowest."""
    if not hasattr(model, "decision_function"):
        return as_decisions(scores(model, X, classes))
    if len(_seen(model, classes)) == len(classes):
        return np.asarray(model.decision_function(X))
    return _by_class(2 * _decisions(model, X), model, classes, absent=float(np.finfo(np.float32).min))


def as_decisions(logits: Floats) -> Floats:
    """Returns scores of shape (n, K) as they are, but for two classes only the lead of the second, shape (n,)."""
    return np.asarray(logits[:, 1] - logits[:, 0]) if logits.shape[1] == 2 else logits


def _has_decisions(model: Any) -> bool:
    """Returns whether ``decision_function`` scores classes. A support vector machine can score pairs of them."""
    if not hasattr(model, "decision_function"):
        return False
    parameters = model.get_params() if hasattr(model, "get_params") else {}
    scores_pairs = any(name.endswith("decision_function_shape") and how == "ovo" for name, how in parameters.items())
    return not scores_pairs or len(model.classes_) == 2


def _decisions(model: Any, X: Any) -> Floats:
    """Returns the output of ``decision_function`` with a column for each class, also if there are two."""
    known = np.asarray(model.decision_function(X), dtype=np.float64)
    return np.outer(known, [-0.5, 0.5]) if known.size == len(known) else known


def _seen(model: Any, classes: npt.NDArray[Any]) -> Any:
    return getattr(model, "classes_", classes)


def _by_class(known: Any, model: Any, classes: npt.NDArray[Any], *, absent: float) -> Floats:
    """Adds a column with the value ``absent`` for each class that the classifier has not seen."""
    columns = np.full((len(known), len(classes)), absent, dtype=np.float64)
    columns[:, np.searchsorted(classes, _seen(model, classes))] = known
    return columns
