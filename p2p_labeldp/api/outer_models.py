"""Refuses a model of scikit-learn that would learn from the true labels which it passes to ``LabelDPClassifier``.

A stack, for example, fits its members and then trains a last model on the same ``y``. That model can give every label
away, while the account of the private member shows a small epsilon. scikit-learn does not tell a member what contains
it, so ``callers`` reads the call stack. The classifier does that when it is fitted, when it is cloned, and when it is
asked for its tags. The last two happen before an outer model starts its workers, whose stacks do not show it, and the
tags are asked for even if the classifier is frozen or fitted already. It also does that before it takes new parameters,
because bagging gives its members a seed, and a classifier with a seed refuses nothing.

Only the models in ``_PASSING`` may contain the classifier, so one that scikit-learn adds later is refused.
"""

import inspect
import sys
import traceback
from collections.abc import Iterator, Sequence
from types import FrameType
from typing import Any

from sklearn.base import BaseEstimator, ClassifierMixin
from sklearn.compose import ColumnTransformer
from sklearn.feature_selection import SelectorMixin
from sklearn.frozen import FrozenEstimator
from sklearn.impute import IterativeImputer
from sklearn.model_selection import FixedThresholdClassifier, GridSearchCV
from sklearn.multioutput import ClassifierChain, MultiOutputClassifier
from sklearn.pipeline import FeatureUnion, Pipeline
from sklearn.semi_supervised import SelfTrainingClassifier
from sklearn.utils import get_tags

from p2p_labeldp.errors import PrivacyError

SEARCH: Any = GridSearchCV.__base__
"""The class of all searches, which has no public name."""

_PASSING = (
    *(Pipeline, ColumnTransformer, FeatureUnion),  # `refuse_steps` looks at their other steps
    *(FixedThresholdClassifier, FrozenEstimator, MultiOutputClassifier),  # they learn nothing themselves
    SEARCH,  # it reads true labels for its scores, as its user has asked
)
_FITS = ("fit", "_fit", "fit_transform", "fit_predict", "partial_fit")
_WORKERS = {
    "_fit_single_estimator": "StackingClassifier",
    "_fit_binary": "OneVsRestClassifier",
    "_set_random_states": "BaggingClassifier",
}
"""The functions of ensembles that can be the first to touch a member, in a worker, and a model that uses each."""
_ON_RELEASED = "train it on the labels of release_labels"


def callers(model: object) -> list[FrameType]:
    """Returns the running functions of scikit-learn that have led to a method of ``model``, from the inside out.

    There are none if another private classifier contains the model, because all within it see only released labels.
    """
    frames = []
    for frame, _ in traceback.walk_stack(sys._getframe()):
        module = frame.f_globals.get("__name__", "")
        if module == "p2p_labeldp.api.estimator" and frame.f_locals.get("self", model) is not model:
            if frame.f_code.co_name == "fit":
                return []
        elif module.startswith("sklearn.") and module != "sklearn.base":
            frames.append(frame)
    return frames


def model_in(frame: FrameType) -> Any:
    """Returns the model that a function of scikit-learn is fitting, or None."""
    model = frame.f_locals.get("self") if frame.f_code.co_name in _FITS else None
    return model if isinstance(model, BaseEstimator) else None


def refuse(frames: Sequence[FrameType]) -> None:
    """Raises ``PrivacyError`` if the callers are fitting a model that learns from the labels itself."""
    for frame in reversed(frames):  # the outermost is the one that its user wrote
        model = model_in(frame)
        if model is not None and not isinstance(model, _PASSING):
            raise _refusal(f"{type(model).__name__} around LabelDPClassifier", _way_out(model))
        if example := _WORKERS.get(frame.f_code.co_name):
            raise _refusal("an ensemble around LabelDPClassifier", _put_inside(f"{example}(...)"))


def refuse_steps(frames: Sequence[FrameType]) -> None:
    """Raises ``PrivacyError`` if the callers are fitting a pipeline in which an earlier step reads the labels."""
    for model in map(model_in, frames):
        if isinstance(model, Pipeline) and (step := next(label_readers(model.steps[:-1]), None)) is not None:
            name = type(step).__name__
            raise _refusal(f"{name} before LabelDPClassifier", _put_inside(f"make_pipeline({name}(...), model)"))


def label_readers(part: Any) -> Iterator[Any]:
    """Yields the estimators that read ``y`` when ``part`` is fitted, which is an estimator or any parameter of one."""
    if isinstance(part, list | tuple):
        for inner in part:
            yield from label_readers(inner)
    elif isinstance(part, type | FrozenEstimator | IterativeImputer) or getattr(part, "prefit", False) is True:
        return  # the imputer's estimator predicts features
    elif hasattr(part, "fit") and _reads_labels(part):
        yield part
    elif hasattr(part, "get_params"):
        yield from label_readers(list(part.get_params(deep=False).values()))


def _reads_labels(step: Any) -> bool:
    """The tag for that is false in some steps of scikit-learn, which can do without ``y`` or call it a second view."""
    if hasattr(step, "fit_resample") or hasattr(step, "score_func"):  # a sampler, or a selector such as SelectKBest
        return True
    if isinstance(step, SelectorMixin) and hasattr(step, "estimator"):
        return not isinstance(step.estimator, FrozenEstimator)
    if getattr(step.fit, "__module__", "").startswith("sklearn."):  # others often require a `y` that they ignore
        y = inspect.signature(step.fit).parameters.get("y")
        if y is not None and y.default is y.empty:
            return True
    return isinstance(step, BaseEstimator) and bool(get_tags(step).target_tags.required)


def _way_out(model: Any) -> str:
    name = type(model).__name__
    if isinstance(model, SelectorMixin):
        return _put_inside(f"make_pipeline({name}(...), model)")
    takes_one_label_a_row = not isinstance(model, ClassifierChain | SelfTrainingClassifier)
    return _put_inside(f"{name}(...)") if isinstance(model, ClassifierMixin) and takes_one_label_a_row else _ON_RELEASED


def _put_inside(model: str) -> str:
    return f"put it inside, as in LabelDPClassifier({model})"


def _refusal(subject: str, way_out: str) -> PrivacyError:
    return PrivacyError(f"{subject} would use the true labels, which epsilon then does not protect; {way_out}")
