"""Finds out whether a mechanism that was given as a class, function or object is older than its files.

Python keeps a module after its file has been edited. An audit of such a class would judge code that no longer exists.
So each function in memory is compared with what its file compiles to now.
"""

import sys
from collections.abc import Iterator
from functools import lru_cache
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from p2p_labeldp.own_code.own_files import is_own


def edited_file(given: Any) -> str | None:
    """Returns a file of the user in which a function was changed after ``given`` got it; None if there is none."""
    for function in _functions(given):
        loader = function.__globals__.get("__loader__")
        code = function.__code__
        # Only imported files count. A running script, and the cells of a notebook, are the present code.
        if type(loader) is not SourceFileLoader or loader.name == "__main__" or loader.path != code.co_filename:
            continue
        if Path(loader.path).is_file() and _fingerprint(code) not in _fingerprints_in(Path(loader.path).read_bytes()):
            return loader.path
    return None


def _functions(given: Any) -> Iterator[FunctionType]:
    """Yields the user's functions that ``given`` has, and those that they refer to by name."""
    waiting = [given, type(given)]
    visited = dict[int, object]()
    while waiting:
        value = waiting.pop()
        value = value.__func__ if isinstance(value, staticmethod | classmethod) else value
        if id(value) in visited or not isinstance(value, type | FunctionType) or not _is_users(value.__module__):
            continue
        visited[id(value)] = value
        if isinstance(value, type):
            waiting += [*value.__bases__, *vars(value).values()]
            continue
        yield value
        names = {name for code in _walk_code(value.__code__) for name in code.co_names}
        used = [value.__globals__.get(name) for name in names]
        modules = [item for item in used if isinstance(item, ModuleType)]
        waiting += used
        waiting += [vars(module).get(name) for module in modules for name in names]


def _is_users(module: str) -> bool:
    file = getattr(sys.modules.get(module), "__file__", None)
    return module == "__main__" or (file is not None and is_own(file))


@lru_cache(maxsize=32)
def _fingerprints_in(text: bytes) -> frozenset[object]:
    try:
        return frozenset(map(_fingerprint, _walk_code(compile(text, "", "exec", dont_inherit=True))))
    except SyntaxError, ValueError:
        return frozenset()


def _fingerprint(code: CodeType) -> object:
    """Returns what a function does, without its line numbers, so that a new comment does not count as a change."""
    constants = tuple(_fingerprint(item) if isinstance(item, CodeType) else item for item in code.co_consts)
    return code.co_qualname, code.co_code, code.co_names, constants


def _walk_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _walk_code(constant)
