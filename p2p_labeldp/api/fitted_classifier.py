"""What the models that a round has trained have in common, so that other libraries can use them.

These libraries assume, without checking it, that ``classes_`` is sorted and has the values of ``y``. With the classes
``["well", "ill"]``, for example, the scorer ``roc_auc`` takes the last column of ``predict_proba`` for the scores of
"well", and reports 0.1 for a model whose AUC is 0.9.

The model of ``load_model`` follows that convention, and so does a result whose classes were taken from ``y``. But a
result keeps any order that it was given or stored with, because its reports are indices into its classes. If that
order is not sorted, it refuses ``predict_proba``, and ``as_classifier`` returns a model like that of ``load_model``.
Sorting the columns instead would silently give the other class to a program that takes ``predict_proba(X)[:, 1]``.
"""

import reprlib
from typing import Any, NoReturn, Self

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
    """A result that predicts, with the classes in its caller's order."""

    __slots__ = ()

    def _has_sorted_classes(self) -> bool:
        """Returns whether the columns of ``predict_proba`` are in the order that sorting ``y`` would give."""
        raise NotImplementedError  # abstract

    def _has_type_of_y(self) -> bool:
        """Returns whether ``classes_`` has the type of the labels with which its user will compare them."""
        return True

    def _refuse_unsorted_scores(self, classes: npt.NDArray[Any]) -> None:
        """Refuses columns that a library would misread. Some libraries, such as MAPIE, never ask for the tags."""
        if not self._has_sorted_classes():
            raise ConfigurationError(
                f"{reprlib.repr(classes.tolist())} are not sorted as libraries assume; call"
                " result.as_classifier().predict_proba, whose columns follow its sorted classes_",
                field="classes",
            )

    def __sklearn_tags__(self) -> Any:
        """Refuses a tool that would misread the classes. Tools ask for the tags to learn that they have a classifier.

        The error must not be a ``ValueError``, ``TypeError`` or ``AttributeError``, which a ``Pipeline`` ignores.
        """
        if not (self._has_sorted_classes() and self._has_type_of_y()):
            raise ConfigurationError(
                "scikit-learn's tools would compute wrong figures, because they assume sorted classes with the type of"
                " y; give them result.as_classifier() in place of the result",
                field="classes",
            )
        return super().__sklearn_tags__()

    def __sklearn_clone__(self) -> Self:
        """Returns the result itself, because it cannot change. If a tool then calls ``fit``, it gets the remedy."""
        return self


def is_sorted(classes: npt.NDArray[Any]) -> bool:
    """Returns whether the classes are in ascending order. Classes that cannot be compared are not."""
    try:
        return bool(classes.tolist() == sorted(classes.tolist()))
    except TypeError:
        return False
