"""Finds out which parameters of a ``LabelDPClassifier`` were given, because its attributes cannot show that.

scikit-learn allows only plain numbers as defaults, so ``minimum_size=20`` looks like no minimum. And a subclass can use
the name of one of our parameters for something else, such as ``flip`` for the probability of mirroring an image. Nobody
can tell what such a value means, and a wrong guess changes the protection, so it is refused.
"""

import functools
import inspect
import traceback
from collections.abc import Callable, Mapping
from typing import Any, cast

from p2p_labeldp.errors import ConfigurationError, PrivacyError
from p2p_labeldp.user_io.signatures import signature

_GUARDED = frozenset({"flip", "flip_probability", "cluster_size", "adversary"})
"""The parameters that override the usual protection as soon as they are not None."""
_OUR_MODULE = "p2p_labeldp.api.estimator"


def recorded[F: Callable[..., Any]](constructor: F) -> F:
    """Decorator for the classifier's constructor, which cannot see for itself which keywords it got."""

    @functools.wraps(constructor)
    def recording(model: Any, *args: Any, **kwargs: Any) -> None:
        model._given_names = chosen(model, kwargs) | (_of_subclass(model) & _GUARDED.intersection(kwargs))
        refuse_own_values(model)  # before the constructor overwrites them
        constructor(model, *args, **kwargs)

    return cast("F", recording)


def chosen(model: Any, params: Mapping[str, Any]) -> frozenset[str]:
    """Returns those of our parameters for which the caller has chosen a value in ``params``."""
    names = frozenset(name for name, value in params.items() if value is not None) - _of_subclass(model)
    is_copy = params.keys() >= {"estimator", *model._get_param_names()}  # from get_params, which has the defaults too
    return names & _GUARDED if is_copy else names


def refuse_own_values(model: Any) -> None:
    """Raises ``ConfigurationError`` if a subclass has a value under a guarded name that it has not handed to us."""
    if type(model).__module__ == _OUR_MODULE:
        return
    for name in sorted(_GUARDED - model._given_names):
        if inspect.getattr_static(model, name) is not None:
            raise ConfigurationError(
                f"{type(model).__name__} has its own attribute of this name, which would change the protection; pass"
                " the value to the constructor of LabelDPClassifier, or rename the attribute",
                field=name,
            )


def refuse_seed_of_ensemble(model: Any, params: Mapping[str, Any]) -> None:
    """Raises ``PrivacyError`` if an ensemble of scikit-learn gives a private classifier a seed.

    Bagging does that even if it has no seed itself. Only the caller shows that the seed is not the user's choice.
    """
    if params.get("random_state") is None or model.random_state is not None:
        return
    if any(frame.f_globals.get("__name__") == "sklearn.ensemble._base" for frame, _ in traceback.walk_stack(None)):
        raise PrivacyError(
            "an ensemble would release the labels once for each of its members, and with a seed that gives every flip;"
            " put it inside, as in LabelDPClassifier(BaggingClassifier(...))"
        )


def _of_subclass(model: Any) -> set[str]:
    """Returns the parameters of a subclass's own constructor, whose defaults reach ours as if they were given."""
    return set() if model.__init__.__module__ == _OUR_MODULE else set(signature(model.__init__).parameters)
