"""Lists the public interface: names with their arguments, commands with their options, and configuration keys.

    python tests/support/public_names.py > tests/compatibility/public.txt    # after an intended change of the names
    python tests/support/public_names.py --release > tests/compatibility/released-VERSION.txt    # once, at a release

A line is ``module:name(argument, optional=, *, keyword=)``, with the module's path in the package. A release also
records ``p2p-labeldp command --option``, ``configuration key = default`` and ``hash of configuration = hash``.

Up to version 0.2.0, every name without an underscore was public, so the files of those releases list all modules.
``released-0.1.0.txt`` was written with commit 5440487, and the file of a later version has only the lines that this
version added, so it can be empty. Three releases before 0.2.0 still called themselves 0.1.0. Here they are 0.1.0.post1
to 0.1.0.post3, the commits dfdbeed, 1d20dad and a86ebb7. ``released-constants.txt`` has the constants and type aliases
of the releases up to 0.2.0, which their own files lack. Never regenerate the file of a release, because it records what
programs can rely on.
"""

from __future__ import annotations

import inspect
import json
import runpy
import sys
from collections.abc import Iterator
from pathlib import Path
from types import FunctionType
from typing import Any

import msgspec
import typer

import p2p_labeldp
from p2p_labeldp import config

REFERENCE = Path(__file__).parents[2] / "docs" / "generators"
ENTRIES = runpy.run_path(str(REFERENCE / "interface.py"))["ENTRIES"]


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


def line(module: str, name: str, value: Any) -> str:
    """Returns the line of a name, with its arguments if ``value`` can be called."""
    called = arguments(value) if callable(value) else None
    return f"{module.removeprefix('p2p_labeldp').removeprefix('.')}:{name}" + ("" if called is None else f"({called})")


def public_names() -> Iterator[str]:
    """Yields what the package exports and what the reference documents. Other modules are not even looked at."""
    documented = {entry.path for entry in ENTRIES}
    yield from (f":{name}" for name in p2p_labeldp.__all__ if name not in documented)
    for entry in ENTRIES:
        yield line(entry.module, entry.name, None if entry.returned else entry.value)
        for member in entry.members():
            is_method = isinstance(inspect.getattr_static(entry.value, member, None), FunctionType | classmethod)
            yield line(entry.module, f"{entry.name}.{member}", getattr(entry.value, member) if is_method else None)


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
                if word[0] == "-" and word != "-h"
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
    more = [*options(), *settings()] if sys.argv[1:] == ["--release"] else []
    print("\n".join(sorted({*public_names(), *more})))
