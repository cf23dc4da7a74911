"""Loads a user's mechanism, named as ``module:object`` or ``path/to/file.py:object``.

The object is a ``Mechanism`` (``auditing.mechanism``), or a class or function that creates one. The class or function
gets ``flip_probability`` if it has a parameter of this name. Loading runs the user's code.
"""

from __future__ import annotations

import hashlib
import importlib.util
import inspect
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any

from p2p_labeldp.auditing import Mechanism
from p2p_labeldp.errors import ConfigurationError, LabelDPError

FIELD = "--mechanism"
CLASSES = 2


def load(reference: str, *, flip_probability: float | None = None) -> Mechanism:
    """Returns the mechanism that ``reference`` names.

    Args:
        reference: ``module:object`` or ``file.py:object``.
        flip_probability: Passed to the class or function; None leaves its default.

    Raises:
        ConfigurationError: No such file, module or object, code that fails, or an object that is not a mechanism.
    """
    place, separator, name = reference.rpartition(":")
    if not (separator and place and name):
        raise ConfigurationError(f"{reference!r} given; module:object or file.py:object is needed", field=FIELD)
    module = _imported(place)
    mechanism = getattr(module, name, None)
    if mechanism is None:
        raise ConfigurationError(f"{place} does not define {name}; check the name after the colon", field=FIELD)
    if isinstance(mechanism, type) or not hasattr(mechanism, "sample"):
        mechanism = _made(mechanism, name, flip_probability)
    if not isinstance(mechanism, Mechanism):
        raise ConfigurationError(f"{name} is not a mechanism: it needs classes and sample(labels, rng)", field=FIELD)
    return mechanism


def load_flipping(reference: str, *, flip_probability: float | None = None) -> Mechanism:
    """Loads a user's mechanism to measure as resampling. It must have two classes and a ``flip_probability``.

    Raises:
        ConfigurationError: It cannot be loaded, or is another kind of mechanism.
    """
    mechanism = load(reference, flip_probability=flip_probability)
    if not flips(mechanism):
        raise ConfigurationError(
            f"{reference} cannot be measured as resampling, which needs a flip_probability and {CLASSES} classes;"
            " use the audit command",
            field=FIELD,
        )
    return mechanism


def flips(mechanism: Mechanism) -> bool:
    """Returns whether the mechanism claims to be resampling: it has two classes and a flip probability."""
    return mechanism.classes == CLASSES and getattr(mechanism, "flip_probability", None) is not None


def fingerprint(reference: str) -> str:
    """Returns ``reference`` with a digest of its source, so that changed code is measured again."""
    source = _imported(reference.rpartition(":")[0]).__file__
    content = Path(source).read_bytes() if source else b""
    return f"{reference}@{hashlib.sha256(content).hexdigest()[:12]}"


@contextmanager
def blaming(reference: str) -> Iterator[None]:
    """Turns an exception of the user's code into one line with its location.

    Raises:
        ConfigurationError: The user's code raised an exception.
    """
    try:
        yield
    except LabelDPError:
        raise
    except Exception as exc:
        frames = traceback.extract_tb(exc.__traceback__)
        place = f"{Path(frames[-1].filename).name}, line {frames[-1].lineno}"
        raise ConfigurationError(f"{reference} raised {_line(exc)} ({place})", field=FIELD) from exc


def _imported(place: str) -> ModuleType:
    try:
        if not place.endswith(".py"):
            if "" not in sys.path and str(Path.cwd()) not in sys.path:
                sys.path.append(str(Path.cwd()))  # finds modules in the working directory, as with python -m
            return importlib.import_module(place)
        path = Path(place).resolve()
        name = f"_own_mechanism_{hashlib.sha256(str(path).encode()).hexdigest()[:12]}"
        spec = importlib.util.spec_from_file_location(name, path)
        assert spec is not None
        assert spec.loader is not None
        module = importlib.util.module_from_spec(spec)
        sys.modules[name] = module  # dataclasses look their module up
        spec.loader.exec_module(module)
    except Exception as exc:  # whatever the user's code raises
        raise ConfigurationError(f"{place} can't be imported: {_line(exc)}", field=FIELD) from exc
    return module


def _made(maker: Callable[..., Any], name: str, flip_probability: float | None) -> Any:
    try:
        takes_flip = "flip_probability" in inspect.signature(maker).parameters
        if takes_flip and flip_probability is not None:
            return maker(flip_probability=flip_probability)
        return maker()
    except Exception as exc:
        raise ConfigurationError(f"calling {name} to create the mechanism failed: {_line(exc)}", field=FIELD) from exc


def _line(exc: Exception) -> str:
    """Returns the exception's type and the first line of its message."""
    text = str(exc).splitlines()
    return f"{type(exc).__name__}: {text[0]}" if text else type(exc).__name__
