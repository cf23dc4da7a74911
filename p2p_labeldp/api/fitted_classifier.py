"""What the models that a round has trained have in common, so that other libraries can use them.

These libraries assume, without checking it, that ``classes_`` is sorted and has the values of ``y``. With the classes
``["well", "ill"]``, for example, the scorer ``roc_auc`` takes the last column of ``predict_proba`` for the scores of
"well", and reports 0.1 for a model whose AUC is 0.9.

The model of ``load_model`` follows that convention. The results of ``simulate``, ``open_round`` and ``federate`` cannot
adopt it: programs rely on the order of their argument ``classes``, as in ``predict_proba(X)[:, 1]``, and ``simulate``
predicts texts by default. So their method ``as_classifier`` returns a model like that of ``load_model``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn, Self

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import sorted_view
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
            "this model was trained in a round and cannot be fitted again; for a tool that calls fit, wrap it in"
            " sklearn.frozen.FrozenEstimator, and to train a new one, use LabelDPClassifier",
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
    """A result that predicts, with the classes in its caller's order."""

    __slots__ = ()

    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns the score of each class, in the order of the result."""
        raise NotImplementedError  # abstract

    def _predict_indices(self, X: Any) -> npt.NDArray[np.int64]:
        """Returns the position of each row's predicted class in that order."""
        raise NotImplementedError  # abstract

    def _values_for_scorers(self) -> npt.NDArray[Any]:
        """Returns the classes in that order, as values that equal the caller's labels."""
        return self._own_classes()

    def _own_classes(self) -> npt.NDArray[Any]:
        classes: npt.NDArray[Any] = object.__getattribute__(self, "classes_")
        return classes

    def _follows_convention(self) -> bool:
        """Returns whether ``classes_`` is sorted and has the values of ``y``. Classes without an order count too."""
        try:
            return bool(self._own_classes().tolist() == sorted(self._values_for_scorers().tolist()))
        except TypeError:
            return True

    def __sklearn_clone__(self) -> Self:
        """Returns the result itself, because it cannot change. If a tool then calls ``fit``, it gets the remedy."""
        return self

    if not TYPE_CHECKING:  # a type checker would then accept any misspelled attribute

        def __getattribute__(self, name: str) -> Any:
            if name in _DEPEND_ON_CLASSES and not self._follows_convention():
                return sorted_view.attribute(self, name)
            return super().__getattribute__(name)
