"""Finds mistakes in a user's nodes that would otherwise show late, or only as a run in which nothing happens."""

import difflib
import inspect
import operator
import reprlib
from collections.abc import Callable
from functools import partial, reduce
from types import BuiltinFunctionType, FunctionType, MethodType
from typing import Any, get_args

from p2p_labeldp.errors import ConfigurationError, find_caller
from p2p_labeldp.optional.nodes.node_codec import NodeCodec
from p2p_labeldp.runtime.codec import Done, Message, Refusal
from p2p_labeldp.user_io.signatures import signature

_MIN_SIMILARITY = (
    0.75  # of two names, from which one counts as a misspelling of the other; "start" and "on_start" have 0.77
)
_MAX_REMEMBERED = 4096


def build_codec(node: Any) -> NodeCodec:
    """Checks the ``messages`` of a class of nodes, and returns their codec."""
    field = f"{node.__name__}.messages"
    kinds = get_args(node.messages) or (node.messages,)
    used_tags = {kind.__struct_config__.tag for kind in (Done, Refusal)}
    for kind in kinds:
        if not (isinstance(kind, type) and issubclass(kind, Message)):
            raise ConfigurationError(
                f"{kind!r} given; subclasses of Message are needed, as in Ping | Pong", field=field
            )
        tag = kind.__struct_config__.tag
        if not isinstance(tag, str) or tag in used_tags:
            remedy = f"write class {kind.__name__}(Message, tag=True)"
            raise ConfigurationError(f"{kind.__name__} has no tag of its own; {remedy}", field=field)
        used_tags.add(tag)
        for name in kind.__struct_fields__:
            if name.startswith("_"):  # it could replace a declaration of ``Message``
                raise ConfigurationError(f"{kind.__name__}.{name} begins with an underscore; rename it", field=field)
    try:
        return NodeCodec(reduce(operator.or_, kinds))
    except (TypeError, NameError) as exc:  # msgspec cannot decode the type of a field
        raise ConfigurationError(str(exc), field=field) from exc


def find_misspelling(name: str, node: type) -> str | None:
    """Returns the method of a class that was probably meant to be ``name``, or None."""
    functions = (one for one in dir(node) if inspect.isfunction(inspect.getattr_static(node, one, None)))
    methods = {one.lower(): one for one in functions if one != name}
    return next((methods[one] for one in difflib.get_close_matches(name, methods, 1, _MIN_SIMILARITY)), None)


class Callback:
    """A kind of function that a user hands over, such as the ``then`` of a request.

    Args:
        field: The name under which it is handed over.
        parameters: The names of the arguments with which it will be called.
    """

    def __init__(self, field: str, *parameters: str) -> None:
        self._field = field
        self._parameters = parameters
        self._passed: set[object] = set()  # reading a signature takes longer than sending a message

    def check(self, function: object, name: str = "") -> None:
        """Raises ``ConfigurationError`` if a call would fail or do nothing, while the user's line is on the stack.

        The error calls the function ``name``, by default by its own.
        """
        if type(function) is MethodType and type(function.__func__) is FunctionType:
            form: object = function.__func__  # the usual case, without a further call
        else:
            form = _signature_cache_key(function)
        if form in self._passed:
            return
        if not callable(function):
            remedy = f"pass a function of ({', '.join(self._parameters)}), without calling it"
            raise ConfigurationError(f"{reprlib.repr(function)} given; {remedy}", field=self._field)
        if problem := _why_never_runs(function) or self._why_parameters_differ(function):
            raise ConfigurationError(f"{name or _describe_function(function)} {problem}", field=self._field)
        if form is not None and len(self._passed) < _MAX_REMEMBERED:
            self._passed.add(form)

    def check_deferred(self, function: Any) -> Any:
        """Returns the function, or one that raises the error of ``check`` when it is called.

        The call may never come: a node can cancel an alarm by setting it to a late time, with None as its handler.
        """
        try:
            self.check(function)
        except ConfigurationError as mistake:
            caller, _ = find_caller(inspect.currentframe())
            if caller is not None:
                mistake.add_note(f'It was given in file "{caller.f_code.co_filename}", line {caller.f_lineno}.')
            return partial(_raise, mistake)
        return function

    def _why_parameters_differ(self, function: Callable[..., object]) -> str | None:
        is_method = isinstance(function, MethodType) and isinstance(function.__func__, FunctionType)
        try:
            signature(function, follow_wrapped=False).bind(*self._parameters)
        except ValueError:  # it has no signature: a built-in function, or a method without any parameter
            if not is_method:
                return None
        except TypeError:
            pass
        else:
            return None
        expected = ("self", *self._parameters) if is_method else self._parameters
        return f"must take the parameters ({', '.join(expected)})"


def _raise(error: Exception, *_arguments: object) -> None:
    raise error


def _why_never_runs(function: object) -> str | None:
    is_async = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    if is_async or inspect.isgeneratorfunction(function):
        return f"has `{'async' if is_async else 'yield'}`, so a call would not run it; write a plain function"
    return None


def _signature_cache_key(function: Any) -> object:
    """Returns a value that is equal for all functions with the same parameters and code, or None if there is none."""
    kind = type(function)
    if kind is MethodType:
        return function.__func__ if type(function.__func__) is FunctionType else None
    if kind is FunctionType:
        return function.__code__  # a lambda is a new function each time
    if kind is BuiltinFunctionType:
        return function.__module__, function.__qualname__
    if kind is partial:
        form = _signature_cache_key(function.func)
        return form and (form, len(function.args), *function.keywords)
    return kind if isinstance(inspect.getattr_static(kind, "__call__", None), FunctionType) else None


def _describe_function(function: Any) -> str:
    while isinstance(function, partial):
        function = function.func
    name = str(getattr(function, "__qualname__", type(function).__name__)).rpartition("<locals>.")[2]
    return f"the lambda in line {function.__code__.co_firstlineno}" if name == "<lambda>" else name
