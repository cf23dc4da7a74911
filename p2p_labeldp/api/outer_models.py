"""Refuses a model that would learn from the true labels which it passes to a private ``LabelDPClassifier``.

A stack, for example, fits its members and then trains a last model on the same ``y``. That model can give every label
away, while the account of the private member shows a small epsilon. Searches, folds and ensembles clone their member,
so the classifier stops them by refusing to be cloned.

But a pipeline does not clone its last step, and nobody clones a frozen classifier. scikit-learn does not tell a member
what contains it, so ``running_fits`` reads that from the call stack. The rule does not depend on who wrote a model:
only a pipeline may hold the classifier while it is fitted, and none of its earlier steps may require ``y``.
"""

import inspect
import traceback
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sklearn.base import BaseEstimator, ClassifierMixin
from sklearn.feature_selection import SelectFromModel, SelectorMixin
from sklearn.frozen import FrozenEstimator
from sklearn.impute import IterativeImputer
from sklearn.model_selection import FixedThresholdClassifier
from sklearn.multioutput import ClassifierChain, MultiOutputClassifier
from sklearn.pipeline import Pipeline
from sklearn.semi_supervised import SelfTrainingClassifier
from sklearn.utils import get_tags

from p2p_labeldp.errors import PrivacyError

_FITS = ("fit", "fit_transform", "fit_predict", "partial_fit")
_UNPROTECTED = "would use the true labels, which epsilon then does not protect"
_TRIAL = "for a trial that is not private, give random_state"


def running_fits(classifier: object, kind: type) -> list[Any]:
    """Returns the other estimators whose fit has led to a method of ``classifier``, from the outside in.

    There are none if one is a private classifier too, which has the class ``kind``. All within that one see only
    released labels.
    """
    frames = (frame for frame, _ in traceback.walk_stack(inspect.currentframe()) if frame.f_code.co_name in _FITS)
    owners = {id(owner): owner for frame in frames if isinstance(owner := frame.f_locals.get("self"), BaseEstimator)}
    others = [owner for owner in reversed(owners.values()) if owner is not classifier]
    return [] if any(isinstance(other, kind) for other in others) else others


def clone_error(fits: Sequence[Any]) -> PrivacyError:
    """Returns the refusal of a clone, with the way out that suits the outermost model among the running ``fits``."""
    if models := _without_pipelines(fits):
        way_out = _way_out(models[0])
    else:
        way_out = f"{_put_inside('GridSearchCV(...)', what='a search')}, or cross-validate on release_labels"
    return PrivacyError(
        "a LabelDPClassifier without a seed cannot be cloned, because each copy would release the labels again;"
        f" {way_out}; {_TRIAL}"
    )


def refuse_holders(fits: Sequence[Any], kind: type) -> None:
    """Raises ``PrivacyError`` if one of the running ``fits`` is no pipeline, and holds a classifier of this class."""
    for model in _without_pipelines(fits):
        if any(isinstance(part, kind) for part in _parts(model)):
            raise _around(model)


def refuse_release(fits: Sequence[Any], kind: type) -> None:
    """Raises ``PrivacyError`` unless a classifier of this class may release labels within the running ``fits``.

    An estimator that creates the classifier in its own ``fit`` is a program like any other, and is not checked. But no
    further model may be fitted around that one.
    """
    refuse_holders(fits, kind)
    if len(models := _without_pipelines(fits)) > 1:
        raise _around(models[0])
    earlier_steps = [model.steps[:-1] for model in fits if isinstance(model, Pipeline)]
    for step in label_readers(earlier_steps):
        name = type(step).__name__
        way_out = _put_inside(f"make_pipeline({name}(...), model)")
        raise PrivacyError(
            f"{name} before LabelDPClassifier {_UNPROTECTED}; {way_out}; a step of your own that ignores y needs y=None"
        )


def label_readers(value: Any) -> Iterator[Any]:
    """Yields the estimators that read ``y`` when ``value`` is fitted, which is an estimator or any parameter of one."""
    if isinstance(value, type | FrozenEstimator | IterativeImputer):  # the imputer's estimator predicts features
        return
    if isinstance(value, SelectFromModel) and value.prefit:
        return
    if _reads_labels(value):
        yield value
    else:
        for inner in _contents(value):
            yield from label_readers(inner)


def _reads_labels(step: Any) -> bool:
    """The tag for that is false in many steps, which never set it, can do without ``y`` or call it a second view."""
    if hasattr(step, "fit_resample") or hasattr(step, "score_func"):  # a sampler, or a selector such as SelectKBest
        return True
    if isinstance(step, SelectorMixin) and hasattr(step, "estimator"):
        return not isinstance(step.estimator, FrozenEstimator)
    if any(_needs_more_than_features(getattr(step, name, None)) for name in ("fit", "fit_transform")):
        return True
    return isinstance(step, BaseEstimator) and bool(get_tags(step).target_tags.required)


def _needs_more_than_features(method: Any) -> bool:
    """Returns whether a method cannot be called with ``X`` alone, whatever it calls its labels."""
    try:
        signature = inspect.signature(method)
    except TypeError, ValueError:  # there is no such method, or it is compiled and does not tell
        return False
    try:
        signature.bind("X")
    except TypeError:
        return True
    return False


def _contents(value: Any) -> list[Any]:
    """Returns the parameters of an estimator, or the items of a collection."""
    if isinstance(value, list | tuple):
        return list(value)
    if isinstance(value, Mapping):
        return list(value.values())
    return list(value.get_params(deep=False).values()) if hasattr(type(value), "get_params") else []


def _parts(value: Any) -> Iterator[Any]:
    """Yields the contents at every depth. ``get_params`` would not look into a frozen estimator, or into a list."""
    for inner in _contents(value):
        yield inner
        yield from _parts(inner)


def _without_pipelines(fits: Sequence[Any]) -> list[Any]:
    return [model for model in fits if not isinstance(model, Pipeline)]


def _around(model: Any) -> PrivacyError:
    name = type(model).__name__
    if isinstance(model, FrozenEstimator):  # in a worker, it is all that the stack shows of an ensemble
        name = "a model that fits a FrozenEstimator"
    return PrivacyError(
        f"{name} around LabelDPClassifier {_UNPROTECTED}, and each copy that it fits would release the labels again;"
        f" {_way_out(model)}; {_TRIAL}"
    )


def _way_out(model: Any) -> str:
    name = type(model).__name__
    if isinstance(model, FrozenEstimator):
        return "call predict or score of the classifier itself, and put any model that learns inside it"
    if isinstance(model, FixedThresholdClassifier):
        return f"fit the classifier first, and then only predict with {name}(classifier)"
    if isinstance(model, MultiOutputClassifier | ClassifierChain):
        return "fit one classifier for each column of labels, and give them one accountant"
    if isinstance(model, SelectorMixin):
        return _put_inside(f"make_pipeline({name}(...), model)")
    is_classifier = isinstance(model, ClassifierMixin) or hasattr(type(model), "predict_proba")  # as a search has
    if is_classifier and not isinstance(model, SelfTrainingClassifier):  # which needs rows without a label
        return _put_inside(f"{name}(...)")
    return "train it on the labels of release_labels"


def _put_inside(model: str, *, what: str = "it") -> str:
    return f"put {what} inside, as in LabelDPClassifier({model})"
