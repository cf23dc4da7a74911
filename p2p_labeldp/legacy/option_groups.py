"""Lets a command take a group of options as one object.

A group is a dataclass whose fields are declared like the parameters of a command, each with a default. Typer, and
programs that call the command's function, see one parameter for each option. A subclass can give an option another
annotation, and so another help text.
"""

from __future__ import annotations

import functools
import inspect
import typing
from collections.abc import Callable, Mapping
from dataclasses import asdict
from typing import Any, TypeAlias

_Command: TypeAlias = Callable[..., Any]


def grouped(name: str, group: type, *, after: str | Mapping[str, str]) -> Callable[[_Command], _Command]:
    """Returns a decorator that replaces the command's keyword parameter ``name`` by options of ``group``.

    ``after`` names the parameter that all options follow, in the signature and in ``--help``. Or it maps parameters to
    the options that follow them, separated by spaces. The command then lacks the group's other options.
    """
    hints = typing.get_type_hints(group, include_extras=True)
    defaults = asdict(group())
    places = {after: list(defaults)} if isinstance(after, str) else {own: after[own].split() for own in after}
    options = [option for place in places.values() for option in place]

    def decorate(command: _Command) -> _Command:
        parameters = []  # Typer before 0.29.5 does not evaluate annotations that are strings in `__signature__`
        for own in inspect.signature(command, eval_str=True).parameters.values():
            if own.name != name:
                parameters.append(own)
            for option in places.get(own.name, ()):
                parameters.append(own.replace(name=option, default=defaults[option], annotation=hints[option]))
        signature = inspect.Signature(parameters)

        @functools.wraps(command)
        def with_group(*args: Any, **kwargs: Any) -> Any:
            arguments = signature.bind(*args, **kwargs).arguments
            values = {option: arguments.pop(option) for option in options if option in arguments}
            return command(**arguments, **{name: group(**values)})

        with_group.__signature__ = signature  # type: ignore[attr-defined]  # inspect reads it
        with_group.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}
        return with_group

    return decorate
