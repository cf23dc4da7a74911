"""Tells the default of ``--engine`` from the same word when it is typed, because a named engine is never replaced."""

import typer

from p2p_labeldp.engines import table


class _Unnamed(str):
    __slots__ = ()


DEFAULT: str = _Unnamed(table.DEFAULT)


def mark_default(context: typer.Context, engine: str) -> str:
    """The option's callback. It returns ``DEFAULT`` if the option was not given."""
    source = context.get_parameter_source("engine")
    return DEFAULT if source is not None and source.name == "DEFAULT" else engine


def is_named(engine: str) -> bool:
    """Whether the user has chosen this engine."""
    return not isinstance(engine, _Unnamed)
