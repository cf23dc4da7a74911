"""Resolves the paths among the arguments of every command. The placeholder in the help says which are paths."""

import functools
import re
from typing import Any

from p2p_labeldp.user_io import user_paths

PLACEHOLDERS = frozenset(("FILE", "DIR", "PATH", "TABLE", "PAGE", "CSV", "RUN", "EXAMPLE", "STUDY", "INVITATION"))


def is_path(parameter: Any) -> bool:
    """Returns whether an option or argument can be a path, as ``FILE``, ``DIR...`` and ``[NAME|PATH]`` can."""
    return not PLACEHOLDERS.isdisjoint(re.sub(r"[\[\]]|\.\.\.", "", parameter.metavar or "").split("|"))


def resolve_for(command: Any) -> None:
    """Makes a command of typer, or each command of a group, get its paths as ``user_paths`` resolves them."""
    for part in getattr(command, "commands", {}).values():
        resolve_for(part)
    paths = list(filter(is_path, command.params))
    callback = command.callback
    if not paths:
        return

    @functools.wraps(callback)
    def with_paths(**given: Any) -> Any:
        return callback(**given | {one.name: _resolve_paths(given[one.name], one) for one in paths})

    command.callback = with_paths


def _resolve_paths(value: Any, parameter: Any) -> Any:
    if isinstance(value, list | tuple):
        return type(value)(_resolve_paths(item, parameter) for item in value)
    if not isinstance(value, str):
        return value
    field = parameter.opts[0] if parameter.opts[0].startswith("-") else parameter.metavar.strip("[].")
    path = user_paths.resolved(value, field=field)
    if (field, parameter.metavar) == ("--out", "DIR"):
        user_paths.check_directory_name(path, field=field)
    return path
