"""What the models that a round has trained have in common, so that other libraries can use them.

These libraries assume, without checking it, that ``classes_`` is sorted and has the values of ``y``. With the classes
``["well", "ill"]``, for example, the scorer ``roc_auc`` takes the last column of ``predict_proba`` for the scores of
"well", and reports 0.1 for a model whose AUC is 0.9.

The model of ``load_model`` follows that convention. The results of ``simulate``, ``open_round`` and ``federate`` cannot
adopt it: programs rely on the order of their argument ``classes``, as in ``predict_proba(X)[:, 1]``, and would silently
get the other class. So their method ``as_classifier`` returns a model like that of ``load_model``, and a result that
departs from the convention refuses the libraries that would misread it.
"""

import sys
from pathlib import PurePath
from typing import Any, NoReturn, Self

import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, find_caller

_FOLDERS_OF_LIBRARIES = frozenset({"site-packages", "dist-packages"})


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

    def _refuse_scores_to_a_library(self) -> None:
        """Refuses an installed package that would misread ``predict_proba``.

        Libraries such as MAPIE never ask for the tags. They only call that method as the user's own program does, so
        nothing but the place of the calling code tells the two apart.
        """
        caller, _ = find_caller(sys._getframe())
        if caller is None or _FOLDERS_OF_LIBRARIES.isdisjoint(PurePath(caller.f_code.co_filename).parts):
            return
        if not self._has_sorted_classes():
            raise ConfigurationError(
                f"they are not sorted, which libraries assume, so {caller.f_globals.get('__name__')} could compute"
                " wrong figures; give it result.as_classifier() in place of the result",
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
