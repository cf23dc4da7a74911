"""Lets a dataclass gain fields although users have pickled it.

Python pickles a frozen dataclass with slots as a list of its values, without their names. If the class has gained a
field since, that slot stays empty after loading, and printing or copying the object raises ``AttributeError``. So a
result, or a class that results contain, gets a new field in three steps: put the field last, give it a default, and
decorate the class with ``fills_added_fields``.

A ``msgspec.Struct`` needs only the default, because it is restored by its constructor.

The estimators of scikit-learn inside a result gain parameters too. ``fill_added_parameters`` does the same for them.
"""

from dataclasses import MISSING, Field, fields
from inspect import signature
from typing import Any


def fills_added_fields[Class: type](cls: Class) -> Class:
    """Gives the fields that a pickle lacks their defaults. Write it above ``@dataclass(frozen=True, slots=True)``."""
    # A base class could not do this, because `dataclass` overrides an inherited `__setstate__`.
    cls.__setstate__ = _restore  # type: ignore[attr-defined]  # `type` does not declare it, but pickle reads it
    return cls


def _restore(self: Any, stored_values: list[Any]) -> None:
    for position, field in enumerate(fields(self)):
        value = stored_values[position] if position < len(stored_values) else _default_of(field)
        object.__setattr__(self, field.name, value)
        if hasattr(type(value), "get_params"):
            fill_added_parameters(value)


def fill_added_parameters(model: Any) -> None:
    """Gives a model of an older scikit-learn, and the models in it, the defaults of the parameters that they lack.

    Otherwise they could predict, but not be printed or cloned.
    """
    if isinstance(model, list | tuple):  # the steps of a pipeline
        for part in model:
            fill_added_parameters(part)
    elif hasattr(type(model), "get_params") and getattr(model.__init__, "__module__", "").startswith("sklearn."):
        for name, parameter in signature(type(model)).parameters.items():
            if not hasattr(model, name) and parameter.default is not parameter.empty:
                setattr(model, name, parameter.default)
            fill_added_parameters(getattr(model, name, None))


def _default_of(field: Field[Any]) -> Any:
    if field.default_factory is not MISSING:
        return field.default_factory()
    if field.default is MISSING:
        raise TypeError(f"the pickle has no value for the field {field.name!r}, which has no default")
    return field.default
