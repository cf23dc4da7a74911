"""Makes the user's code in the process of a node behave as it does in the program that runs the nodes.

A class reaches another process by its name, so that process imports the user's file again. Two things then differ from
the virtual network, where all nodes share the program's own objects:

- What the program has changed since its import is lost, such as ``MyNode.rate = 0.5`` in a sweep. ``settings_of`` lists
  the attributes of the class and the global variables that its methods name, and ``apply`` sets those that differ.
- Each process has a copy of every random generator that the import created, so all nodes would draw the same numbers.
  ``separate`` gives each node its own.

A list, array or other object that differs is refused. An earlier run on the virtual network may have filled it, and the
nodes would then begin with the leftovers of that run.
"""

import gc
import inspect
import io
import pickle
import random
import sys
from collections.abc import Iterator
from contextlib import suppress
from enum import Enum
from numbers import Number
from pathlib import PurePath
from types import BuiltinMethodType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any, cast

import msgspec
import numpy as np

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.nodes.node import Node

_Generator = random.Random | np.random.RandomState | np.random.Generator | np.random.BitGenerator
_RandomSource = random.Random | np.random.BitGenerator | np.random.SeedSequence
_SPAWNS_OF_A_NODE = 1 << 18  # of a global seed sequence, whose counter of 32 bits then has room for 16,384 nodes
_IMMUTABLE = (type(None), Number, np.generic, str, bytes, tuple, frozenset, range, Enum, PurePath, type, FunctionType)
_ABSENT = object()


class ProgramSetting(msgspec.Struct):
    """A value in the program. ``pickled`` is None if it cannot travel; ``outline`` then shows whether it differs."""

    pickled: bytes | None
    outline: str


class _Pickler(pickle.Pickler):
    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self.of_main: list[str] = []

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, type | FunctionType) and value.__module__ == "__main__":
            self.of_main.append(value.__name__)
        return NotImplemented


def pickled(value: object) -> tuple[bytes, list[str]]:
    """Returns the pickle of a value, and the classes and functions of the main script that it needs."""
    pickler = _Pickler(file := io.BytesIO())
    pickler.dump(value)
    return file.getvalue(), pickler.of_main


def settings_of(node: type[Node], *, with_main: bool) -> dict[str, ProgramSetting]:
    """Returns what a program can have changed. ``with_main`` says whether the processes import the main script."""
    settings = {}
    for label, (owner, name) in _places(node).items():
        value = vars(owner).get(name, _ABSENT)
        draws = isinstance(value, MethodType | BuiltinMethodType) and isinstance(value.__self__, _Generator)
        if value is _ABSENT or draws or isinstance(value, _Generator | np.random.SeedSequence | ModuleType):
            continue  # such a method, as after `from numpy.random import laplace`, pickles its generator's state
        settings[label] = ProgramSetting(None, _outline(value))
        with suppress(Exception):  # an object's own way to pickle itself can raise anything
            data, of_main = pickled(value)
            settings[label].pickled = data if with_main or not of_main else None
    return settings


def apply(node: type[Node], settings: dict[str, ProgramSetting]) -> None:
    """Sets what differs from the program in a freshly imported class. Raises ``ConfigurationError`` if it cannot."""
    unapplied = []
    places = _places(node)
    for label, setting in settings.items():
        owner_name, _, name = label.rpartition(".")
        owner = next((place for place, _ in places.values() if _name_of(place) == owner_name), None)
        if owner is None:
            continue
        own = vars(owner).get(name, _ABSENT)
        try:
            value = pickle.loads(setting.pickled or b"")  # noqa: S301  from our own parent
        except Exception:  # it has no pickle, or its class exists only below `if __name__ == "__main__":`
            if own is _ABSENT or _outline(own) != setting.outline:
                unapplied.append(label)
            continue
        if own is not _ABSENT and _is_same(own, value):
            continue
        if isinstance(value, _IMMUTABLE) or type(own) is not type(value):
            setattr(owner, name, value)
        else:
            unapplied.append(label)
    if unapplied:
        raise ConfigurationError(
            f"other processes would import another value of {' and '.join(sorted(unapplied))} than this program has;"
            " pass it to the nodes in values, or create it in on_start",
            field="node",
        )


def _places(node: type[Node]) -> dict[str, tuple[Any, str]]:
    """Returns owner and name of the attributes of the user's classes, and of the globals that their methods name."""
    places: list[tuple[Any, str]] = []
    for kind in node.__mro__:
        if kind is Node or kind.__module__.partition(".")[0] in sys.stdlib_module_names:
            continue
        places += [(kind, name) for name in vars(kind) if not name.startswith(("__", "_abc_"))]
        functions = list(_own_functions(kind))
        for function in functions:  # it grows by the helper functions of the same file
            if (module := sys.modules.get(function.__module__)) is None or function.__module__ != kind.__module__:
                continue
            for name in (
                name for code in _code_objects(function) for name in code.co_names if not name.startswith("__")
            ):
                places.append((module, name))
                if inspect.isfunction(helper := vars(module).get(name)) and helper not in functions:
                    functions.append(helper)
    return {f"{_name_of(owner)}.{name}": (owner, name) for owner, name in places}


def _own_functions(kind: type) -> Iterator[FunctionType]:
    """Yields the functions that a class itself defines, without their decorators."""
    for value in list(vars(kind).values()):
        function = value.fget if isinstance(value, property) else value
        is_function = isinstance(function, FunctionType | staticmethod | classmethod)
        if is_function and isinstance(plain := inspect.unwrap(cast("Any", function)), FunctionType):
            yield plain


def _code_objects(function: FunctionType) -> list[CodeType]:
    """Returns the code of a function, and that of the lambdas and functions inside it."""
    codes = [function.__code__]
    for code in codes:
        codes += [one for one in code.co_consts if isinstance(one, CodeType)]
    return codes


def _name_of(owner: Any) -> str:
    return str(owner.__name__).replace("__mp_main__", "__main__")  # the name under which a child imports the script


def _outline(value: object) -> str:
    """Returns the type of a value, and for a function where it was defined."""
    code = getattr(getattr(value, "__func__", value), "__code__", None) if callable(value) else None
    if code is None:
        return type(value).__name__
    return f"{type(value).__name__} {code.co_name} {PurePath(code.co_filename).name} {code.co_firstlineno}"


def _is_same(own: object, value: object) -> bool:
    with suppress(Exception):  # the comparison of arrays has no truth value
        if own is value or (type(own) is type(value) and own == value):
            return True
    with suppress(RecursionError):  # parts are compared one by one, because equal sets can have different pickles
        if type(own) is dict and type(value) is dict and own.keys() == value.keys():
            return all(_is_same(own[key], value[key]) for key in own)
    try:  # both have then been through a pickle once, which decides which of their parts are one object
        return pickle.dumps(pickle.loads(pickle.dumps(own))) == pickle.dumps(value)  # noqa: S301  our own bytes
    except Exception:
        return False


def generators() -> list[_RandomSource]:
    """Returns the state of the global random generators, and of those that imported code has created.

    A generator of NumPy keeps its state in a bit generator, and spawns others from a seed sequence.
    """
    built_in = [vars(random)["getstate"].__self__, np.random.get_bit_generator()]
    created = (value for value in gc.get_objects() if issubclass(type(value), _RandomSource))
    seedable = (source for source in created if not isinstance(source, random.SystemRandom))
    return [*built_in, *(source for source in seedable if source not in built_in)]


def separate(sources: list[_RandomSource], index: int) -> None:
    """Gives generators numbers of their own for one node. These follow from their state, so a seed still fixes them."""
    for source in sources:
        if isinstance(source, random.Random):
            source.seed(f"{source.getrandbits(128)} {index}")
        elif isinstance(source, np.random.SeedSequence):
            _skip_spawns(source, index * _SPAWNS_OF_A_NODE)
        else:
            own_seed = np.random.SeedSequence([*source.random_raw(4).tolist(), index])
            type(source).__init__(source, own_seed)  # the only way to replace the seed sequence too


def _skip_spawns(sequence: np.random.SeedSequence, count: int) -> None:
    """Changes which children a seed sequence spawns next. Its own numbers stay, as they do on the virtual network."""
    np.random.SeedSequence.__init__(
        sequence,
        sequence.entropy,
        spawn_key=sequence.spawn_key,
        pool_size=sequence.pool_size,
        n_children_spawned=(sequence.n_children_spawned + count) % 2**32,
    )
