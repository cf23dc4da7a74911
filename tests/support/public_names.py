"""Lists the public interface: names with their arguments, commands with their options, and configuration keys.

    python public_names.py > released-0.1.0.txt

A line is ``module:name(argument, optional=, *, keyword=)``, with the module's path in the package, or ``p2p-labeldp
command --option``, ``configuration key = default``, ``hash of configuration = hash``.
``released-0.1.0.txt`` was written with version 0.1.0, commit 5440487. The file of a later commit has only the lines
that this commit added. Never regenerate these files: they record what was released.
"""

from __future__ import annotations

import importlib
import inspect
import json
import pkgutil
from collections.abc import Iterator
from typing import Any

import msgspec
import typer

import p2p_labeldp
from p2p_labeldp import config


def arguments(value: Any) -> str | None:
    """Returns the arguments of a call, ``=`` behind those that can be left out; None for what has no signature."""
    try:
        parameters = list(inspect.signature(value).parameters.values())
    except (TypeError, ValueError):
        return None
    words, by_keyword = [], False
    for one in parameters:
        if one.kind is one.KEYWORD_ONLY and not by_keyword:
            words.append("*")
            by_keyword = True
        if one.kind is one.VAR_POSITIONAL:
            by_keyword = True
        stars = {one.VAR_POSITIONAL: "*", one.VAR_KEYWORD: "**"}.get(one.kind, "")
        words.append(f"{stars}{one.name}{'' if one.default is one.empty else '='}")
    return ", ".join(words)


def members(module: str, name: str, value: Any) -> Iterator[str]:
    """Yields a line for a public name, and one for each public member of a class."""
    called = arguments(value) if callable(value) else None
    yield f"{module}:{name}" + ("" if called is None else f"({called})")
    if inspect.isclass(value):
        fields = {*getattr(value, "__struct_fields__", ()), *getattr(value, "__dataclass_fields__", ())}
        for member in sorted(
            {n for c in value.__mro__ if c.__module__.startswith("p2p_labeldp") for n in vars(c)} | fields
        ):
            if not member.startswith("_"):
                static = inspect.getattr_static(value, member, None)
                called = arguments(getattr(value, member)) if inspect.isfunction(static) else None
                yield f"{module}:{name}.{member}" + ("" if called is None else f"({called})")


def public_names() -> Iterator[str]:
    """Yields what every module itself defines or lists in ``__all__``."""
    for found in pkgutil.walk_packages(p2p_labeldp.__path__, "p2p_labeldp."):
        if not found.name.endswith("__main__"):
            module = importlib.import_module(found.name)
            for name, value in sorted(vars(module).items()):
                made_here = getattr(value, "__module__", None) == found.name
                if not name.startswith("_") and (made_here or name in getattr(module, "__all__", ())):
                    yield from members(found.name, name, value)
    yield from (f"p2p_labeldp:{name}" for name in p2p_labeldp.__all__)


def options() -> Iterator[str]:
    """Yields every command with each of its options."""
    from p2p_labeldp.cli.app import app

    def walk(command: Any, path: str) -> Iterator[str]:
        for name, sub in getattr(command, "commands", {}).items():
            yield from walk(sub, f"{path} {name}")
        if not hasattr(command, "commands"):
            yield from (
                f"{path} {word}"
                for one in command.params
                for word in [*one.opts, *one.secondary_opts]
                if word[0] == "-"
            )

    return walk(typer.main.get_command(app), "p2p-labeldp")


def settings() -> Iterator[str]:
    """Yields each key of a configuration with its default, and the hash of every configuration that comes along."""

    def flat(tree: Any, path: str = "") -> Iterator[str]:
        if isinstance(tree, dict) and tree:
            for key, value in tree.items():
                yield from flat(value, f"{path}.{key}" if path else key)
        else:
            yield f"configuration {path} = {json.dumps(tree)}"

    yield from flat(msgspec.to_builtins(config.from_mapping({"data": {"name": "breast-cancer"}})))
    yield from (f"hash of {name} = {config.config_hash(config.load(name))}" for name in sorted(config.known()))


if __name__ == "__main__":
    names = {name.removeprefix("p2p_labeldp").removeprefix(".") for name in public_names()}
    print("\n".join(sorted({*names, *options(), *settings()})))
