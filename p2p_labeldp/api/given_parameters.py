"""Finds out which parameters of a ``LabelDPClassifier`` were given, because its attributes cannot show that.

scikit-learn allows only plain numbers as defaults, so ``minimum_size=20`` looks like no minimum. And a subclass that is
older than one of our parameters can use its name for something else, such as ``flip`` for mirroring images. Nobody
can tell what such a value means, so it applies if it protects more, and has no effect otherwise.
"""

import functools
import inspect
from collections.abc import Mapping
from numbers import Real
from typing import Any, cast

from p2p_labeldp.api.arguments import warn
from p2p_labeldp.user_io.unknown_arguments import F

ADDED = ("flip", "flip_probability", "cluster_size", "adversary")
"""The parameters that came with version 0.10.0. In a subclass, they are ours if they were handed to our class."""
_OUR_MODULE = "p2p_labeldp.api.estimator"


def recorded(constructor: F) -> F:
    """Decorator for the classifier's constructor, which cannot see for itself which keywords it got."""

    @functools.wraps(constructor)
    def recording(model: Any, *args: Any, **kwargs: Any) -> None:
        constructor(model, *args, **kwargs)
        model._given_names = chosen(model, kwargs) | of_subclass(model).intersection(ADDED, kwargs)

    return cast("F", recording)


def chosen(model: Any, params: Mapping[str, Any]) -> frozenset[str]:
    """Returns those of our parameters for which the caller has chosen a value in ``params``."""
    names = frozenset(name for name, value in params.items() if value is not None) - of_subclass(model)
    is_copy = params.keys() >= {"estimator", *model._get_param_names()}  # from get_params, which has the defaults too
    return names.intersection(ADDED) if is_copy else names


def of_subclass(model: Any) -> set[str]:
    """Returns the parameters of a subclass's own constructor, whose defaults reach ours as if they were given."""
    return set() if model.__init__.__module__ == _OUR_MODULE else set(inspect.signature(model.__init__).parameters)


def foreign(model: Any) -> set[str]:
    """Returns those of the ``ADDED`` names that a subclass is free to use for itself."""
    return set() if type(model).__module__ == _OUR_MODULE else set(ADDED).difference(model._given_names)


def added_values(model: Any) -> dict[str, Any]:
    """Returns those of the ``ADDED`` parameters that are ours and are set."""
    values = {name: getattr(model, name, None) for name in ADDED if name not in foreign(model)}
    return {name: value for name, value in values.items() if value is not None}


def foreign_values(model: Any) -> dict[str, Any]:
    """Returns a subclass's own values of these names that may have been meant as ours, because of their type."""
    values = {name: getattr(model, name, None) for name in sorted(foreign(model))}
    return {name: one for name, one in values.items() if isinstance(one, Real | str) and not isinstance(one, bool)}


def warn_of_foreign(name: str, value: object, *, is_applied: bool) -> None:
    """Says whether a subclass's own value applies to the release. It does only if it protects more."""
    effect = "applies to the release, since it protects more, although" if is_applied else "has no effect, because"
    warn(f"{name} {value!r} {effect} it belongs to a subclass; pass it to the base class, or rename it")
