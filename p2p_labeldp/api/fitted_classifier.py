"""Lets scikit-learn's scorers, displays and inspection tools use a model that a round has trained.

These tools assume, without checking it, that ``classes_`` is sorted and has the values of ``y``. With the classes
``["well", "ill"]``, for example, the scorer ``roc_auc`` takes the last column of ``predict_proba`` for the scores of
"well", and reports 0.1 for a model whose AUC is 0.9.

The model of ``load_model`` follows that convention. The results of ``simulate``, ``open_round`` and ``federate`` cannot
adopt it: programs rely on the order of their argument ``classes``, as in ``predict_proba(X)[:, 1]``, and ``simulate``
predicts texts by default. scikit-learn has no hook through which an object could offer it another view. So a
``ResultWithModel`` checks which module asks for ``classes_``, ``predict`` or ``predict_proba``, and gives scikit-learn
those of a ``SortedClasses``. Each side always gets three that agree with each other.
"""

from __future__ import annotations

import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NoReturn

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError

_DEPEND_ON_CLASSES = frozenset({"classes_", "predict", "predict_proba"})


class FittedClassifier:
    """Tells scikit-learn that an object is a classifier, and is fitted. Importing it does not import scikit-learn."""

    __slots__ = ()

    def fit(self, X: Any, y: Any = None, **parameters: Any) -> NoReturn:
        """Raises ``ConfigurationError``, because a model that is fitted to true labels would have no privacy.

        The method exists because scikit-learn's tools accept only objects that have it.
        """
        raise ConfigurationError(
            "this model was trained in a round and cannot be fitted again; to train a new one, use LabelDPClassifier",
            field="fit",
        )

    def __sklearn_is_fitted__(self) -> bool:
        return True

    def __sklearn_tags__(self) -> Any:
        from sklearn.utils import ClassifierTags, Tags, TargetTags

        return Tags(
            estimator_type="classifier", target_tags=TargetTags(required=True), classifier_tags=ClassifierTags()
        )


class ResultWithModel(FittedClassifier):
    """A result that keeps its caller's order of classes, and shows scikit-learn the sorted order."""

    __slots__ = ()

    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns the score of each class, in the order of the result."""
        raise NotImplementedError  # abstract

    def _predict_indices(self, X: Any) -> npt.NDArray[np.int64]:
        """Returns the position of each row's predicted class in that order."""
        raise NotImplementedError  # abstract

    def _label_values(self) -> npt.NDArray[Any]:
        """Returns the classes in that order, as values that equal the caller's labels."""
        raise NotImplementedError  # abstract

    if not TYPE_CHECKING:  # a type checker would then accept any misspelled attribute

        def __getattribute__(self, name: str) -> Any:
            if name in _DEPEND_ON_CLASSES:
                asking_module = sys._getframe(1).f_globals.get("__name__", "")
                if asking_module.startswith("sklearn."):
                    return getattr(SortedClasses(self), name)
            return super().__getattribute__(name)


@dataclass(frozen=True, slots=True)
class SortedClasses:
    """The classes, predictions and scores of a result, by the convention of scikit-learn."""

    result: ResultWithModel

    @property
    def classes_(self) -> npt.NDArray[Any]:
        return np.sort(self.result._label_values())

    def predict(self, X: Any) -> npt.NDArray[Any]:
        return self.result._label_values()[self.result._predict_indices(X)]

    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:
        return self.result.predict_proba(X)[:, np.argsort(self.result._label_values())]
