"""What the models that a round has trained have in common, so that other libraries can use them.

These libraries assume, without checking it, that ``classes_`` is sorted and has the values of ``y``. With the classes
``["well", "ill"]``, for example, the scorer ``roc_auc`` takes the last column of ``predict_proba`` for the scores of
"well", and reports 0.1 for a model whose AUC is 0.9.

So every model sorts its classes, whatever the order of its round's ``classes``.
"""

from __future__ import annotations

from typing import Any, NoReturn, Self

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError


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
    """A result that predicts."""

    __slots__ = ()

    def __sklearn_tags__(self) -> Any:
        """Refuses a tool that would misread the classes. Tools ask for the tags to learn that they have a classifier.

        Only a result that an earlier version has pickled has classes in another order, on which its program can rely.
        The error must not be a ``ValueError``, ``TypeError`` or ``AttributeError``, which a ``Pipeline`` ignores.
        """
        order = sorting_order(self.classes_).tolist()  # type: ignore[attr-defined]  # a field or a property
        if order != sorted(order):
            raise ConfigurationError(
                "scikit-learn's tools would compute wrong figures, because they assume sorted classes; give them"
                " result.as_classifier() in place of the result",
                field="classes",
            )
        return super().__sklearn_tags__()

    def __sklearn_clone__(self) -> Self:
        """Returns the result itself, because it cannot change. If a tool then calls ``fit``, it gets the remedy."""
        return self


def sorting_order(classes: npt.NDArray[Any]) -> npt.NDArray[np.intp]:
    """Returns the indices that sort the classes. Classes that cannot be compared keep their order."""
    try:
        return np.argsort(classes)
    except TypeError:
        return np.arange(len(classes))
