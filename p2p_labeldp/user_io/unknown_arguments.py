"""Says what to write in place of an argument that a public function does not have.

Python's own error only repeats the unknown name, so the hint of ``meanings`` is added. The error stays a ``TypeError``
that begins with Python's words, because programs may test for both.
"""

import functools
import inspect
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, cast

from p2p_labeldp.user_io import meanings
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.signatures import signature

type KeysOfCall = Callable[[Mapping[str, Any]], Mapping[str, str]]
"""Gets the arguments of a call, and returns the ``keys`` for ``meanings.hint``."""


def check_call(
    function: Callable[..., Any], keys: KeysOfCall | None = None
) -> Callable[[Sequence[Any], Mapping[str, Any]], None]:
    """Returns a check that raises ``TypeError`` for an unknown keyword, or for too many positional arguments.

    ``keys`` is for a function that has a configuration.
    """
    title = function.__qualname__.removesuffix(".__init__")
    parameters = signature(function).parameters
    kinds = {parameter.kind for parameter in parameters.values()}
    positional = [name for name, one in parameters.items() if one.kind <= inspect.Parameter.POSITIONAL_OR_KEYWORD]
    names = [name for name in parameters if name not in ("self", "cls") and not name.startswith("_")]

    def check(args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        if len(args) > len(positional) and inspect.Parameter.VAR_POSITIONAL not in kinds:
            raise TypeError(_about_positions(title, names, positional, surplus=len(args) - len(positional)))
        for name in kwargs:
            if name not in parameters and inspect.Parameter.VAR_KEYWORD not in kinds:
                given = dict(zip(positional, args, strict=False)) | {
                    key: value for key, value in kwargs.items() if key in parameters
                }
                remedy = _remedy(title, name, names, keys(given) if keys else {})
                raise TypeError(f"{title}() got an unexpected keyword argument {name!r}; {remedy}")

    return check


def explains_arguments[F: Callable[..., Any]](function: F) -> F:
    """Decorator that applies ``check_call``, for a function that must get its arguments unchanged."""
    check = check_call(function)

    @functools.wraps(function)
    def checked(*args: Any, **kwargs: Any) -> Any:
        check(args, kwargs)
        return function(*args, **kwargs)

    return cast("F", checked)


def explains_fields[Class: type](cls: Class) -> Class:
    """Applies ``explains_arguments`` to the constructor of a dataclass. Write it above ``@dataclass``."""
    cls.__init__ = explains_arguments(cls.__init__)  # type: ignore[misc]  # it is that of this very class
    return cls


def _about_positions(title: str, names: Sequence[str], positional: Collection[str], *, surplus: int) -> str:
    by_position = [name for name in names if name in positional]
    by_name = [f"{name}=" for name in names if name not in positional]
    takes = f"only {', '.join(by_position)}" if by_position else "no argument"
    text = f"{title}() takes {takes} by position, but got {len(by_position) + surplus}"
    if weights := meanings.WORDS["sample_weight"][0].answer_for(f"{title}()"):  # in scikit-learn, they follow X and y
        text = f"{text}; {weights}"
    if not by_name:
        return text
    return f"{text}; give {'the others' if by_position else 'each'} by name: {', '.join(by_name)}"


def _remedy(title: str, unknown: str, names: Sequence[str], keys: Mapping[str, str]) -> str:
    taken = {name: f"{name}=" for name in names}
    for key in keys:
        if "settings" in names:
            taken[key] = f"settings={{{key!r}: ...}}"
        elif "conditions" in names and key.startswith("conditions."):
            taken[key] = f"conditions={{{key.partition('.')[2]!r}: ...}}"
    if hint := meanings.hint(unknown, taken, keys, caller=f"{title}()"):
        return for_python(hint)
    listed = f"its arguments are {', '.join(names)}" if names else "it takes none"
    if "overrides" in names:
        return f"{listed}; set a value of the configuration with overrides=['SECTION.KEY=VALUE']"
    return listed
