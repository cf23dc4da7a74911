"""Lets a user's class keep its own ``save``, ``load`` and ``traffic``.

``Node`` got these methods in version 0.5.0, when programs already used the names. An attribute of the user's class
comes before them anyway. One of a mixin does not, if the class is written as ``class Mine(Node, Mixin)``. Nor does one
that the node creates after a test such as ``hasattr(self, "load")``. In both cases the method of ``Node`` is hidden, so
that the user's attribute wins.
"""

import dis
import functools
import inspect
from collections.abc import Callable, Iterator
from types import CodeType, FunctionType
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])

NAMES = ("save", "load", "traffic")


class _Skipping:
    """An attribute that is looked up as if the class ``base`` did not have it."""

    def __init__(self, base: type, name: str) -> None:
        self._base = base
        self._name = name

    def __get__(self, instance: object, owner: type) -> Any:
        return getattr(super(self._base, owner if instance is None else instance), self._name)


def hide_clashing_methods(kind: type, base: type) -> None:
    """Hides those of the methods of ``base`` from its new subclass ``kind`` whose names the user has taken."""
    for name in NAMES:
        first, *later = (vars(one)[name] for one in kind.__mro__ if name in vars(one))
        if first is not vars(base)[name] and not isinstance(first, _Skipping):
            continue
        later = [one for one in later if one is not vars(base)[name] and not isinstance(one, _Skipping)]
        if later and inspect.isdatadescriptor(later[0]):  # a property has to see assignments too
            setattr(kind, name, later[0])
        elif later or _is_created_on_demand(kind, name):
            setattr(kind, name, _Skipping(base, name))


def unless_inherited(method: F) -> F:
    """Decorator by which ``super().save(...)`` in a user's class reaches a mixin that comes after ``Node``."""

    @functools.wraps(method)
    def called(self: object, *args: Any, **kwargs: Any) -> Any:
        base = next(one for one in type(self).__mro__[::-1] if vars(one).get(method.__name__) is called)
        inherited = getattr(super(base, self), method.__name__, None)
        return method(self, *args, **kwargs) if inherited is None else inherited(*args, **kwargs)

    return cast("F", called)


def _is_created_on_demand(kind: type, name: str) -> bool:
    """Whether the methods of a class both ask if an attribute exists, and assign it."""
    codes = [
        code for one in kind.__mro__ for function in iter_own_functions(one) for code in list_code_objects(function)
    ]
    if not any(name in code.co_consts and {"hasattr", "getattr"} & {*code.co_names} for code in codes):
        return False
    return any((step.opname, step.argval) == ("STORE_ATTR", name) for code in codes for step in dis.Bytecode(code))


def iter_own_functions(kind: type) -> Iterator[FunctionType]:
    """Yields the functions that a class itself defines, without their decorators."""
    for value in list(vars(kind).values()):
        function = value.fget if isinstance(value, property) else value
        is_function = isinstance(function, FunctionType | staticmethod | classmethod)
        if is_function and isinstance(plain := inspect.unwrap(cast("Any", function)), FunctionType):
            yield plain


def list_code_objects(function: FunctionType) -> list[CodeType]:
    """Returns the code of a function, and that of the lambdas and functions inside it."""
    codes = [function.__code__]
    for code in codes:
        codes += [one for one in code.co_consts if isinstance(one, CodeType)]
    return codes
