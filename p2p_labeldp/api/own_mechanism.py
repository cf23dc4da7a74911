"""Loads a user's mechanism: ``module:object``, ``path/to/file.py:object``, or a class or object in Python.

A mechanism with ``release`` (``LabelMechanism``) works everywhere. A class or function that creates one gets
``num_classes`` and ``epsilon``. A mechanism with ``sample`` (``auditing.mechanism``) can only be audited and measured.
A class or function that creates one gets ``flip_probability`` if it has a parameter of this name.

Loading runs the user's code. Only an argument may lead here, never the content of a file. A missing file, module or
object, and any failure of the user's code, is a ``ConfigurationError``.
"""

from __future__ import annotations

import hashlib
import importlib
import inspect
import random
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np

from p2p_labeldp.auditing import Mechanism
from p2p_labeldp.errors import ConfigurationError, LabelDPError, check_number, renaming_field
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.interface import Labels, Released
from p2p_labeldp.mechanisms.kinds import Kind

FIELD = "--mechanism"
CLASSES = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class Code:
    """A user's mechanism as it was given. It has the text of its file, so a pickled copy works in any directory.

    Args:
        given: ``module:object``, ``file.py:object``, or the class, function or object itself.
        name: Name of the class, function or object.
        text: Source code; empty if Python does not have it.
    """

    given: Any
    name: str
    text: bytes

    @classmethod
    def of(cls, given: Any) -> Code:
        """Reads the code."""
        if isinstance(given, Code):
            return given
        if not isinstance(given, str):
            maker, text = given if hasattr(given, "__name__") else type(given), ""
            with suppress(OSError, TypeError):
                text = inspect.getsource(maker)
            return cls(given=given, name=maker.__name__, text=text.encode())
        place, separator, name = given.rpartition(":")
        if not (separator and place and name):
            raise ConfigurationError(f"{given!r} given; module:object or file.py:object is needed", field=FIELD)
        with _explaining(f"{place} can't be imported"):
            file = place if place.endswith(".py") else _module(place, b"").__file__
            return cls(given=given, name=name, text=Path(file).read_bytes() if file else b"")

    def __str__(self) -> str:
        return self.given if isinstance(self.given, str) else self.name

    @property
    def digest(self) -> str:
        """Beginning of the SHA-256 of the source code."""
        return hashlib.sha256(self.text).hexdigest()[:12]

    @property
    def found(self) -> Any:
        """The user's class, function or object."""
        if not isinstance(self.given, str):
            return self.given
        place = self.given.rpartition(":")[0]
        with _explaining(f"{place} can't be imported"):
            found = getattr(_module(place, self.text), self.name, None)
        if found is None:
            raise ConfigurationError(
                f"{place} does not define {self.name}; check the name after the colon", field=FIELD
            )
        return found

    @property
    def releases(self) -> bool:
        """Whether the mechanism has ``release``. A function is taken to create one if it requires ``num_classes``."""
        if not inspect.isroutine(self.found):
            return hasattr(self.found, "release")
        classes = inspect.signature(self.found).parameters.get("num_classes")
        return classes is not None and classes.default is classes.empty

    def made(self, **offered: Any) -> Any:
        """Returns the user's object, or calls the class or function with those of the keywords that it takes."""
        maker = self.found
        if isinstance(maker, type):
            maker = getattr(maker, "calibrated", maker) if "epsilon" in offered else maker
        elif hasattr(maker, "sample") or hasattr(maker, "release"):
            return maker
        with _explaining(f"calling {self.name} to create the mechanism failed"):
            known = inspect.signature(maker).parameters
            return maker(**{key: value for key, value in offered.items() if key in known and value is not None})


class _Claimed:
    """The ``LabelMechanism`` around a user's, whose attributes are checked and read only once.

    Only checked labels come out, because no audit sees anything else.
    """

    def __init__(self, code: Code, *, num_classes: int, epsilon: float) -> None:
        self.code, self.num_classes = code, num_classes
        self.own = own = code.made(num_classes=num_classes, epsilon=epsilon)
        with blaming(code):
            if (classes := getattr(own, "num_classes", num_classes)) != num_classes:
                raise ConfigurationError(f"{code} has {classes} classes, but {num_classes} are needed", field=FIELD)
            if getattr(own, "delta", 0):
                raise ConfigurationError(f"{code} states a delta; its epsilon must hold at delta 0", field=FIELD)
            stated: Any = getattr(own, "epsilon", None)
            self.epsilon = check_number(stated, f"{code.name}.epsilon", above=0)
            self.needs_curator = bool(getattr(own, "needs_curator", True))

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        with blaming(self.code):
            answer = self.own.release(labels.astype(np.int64), clusters.astype(np.int64), count=count, rng=rng)
            noisy = np.asarray(answer.labels if isinstance(answer, Released) else answer)
        if noisy.shape != labels.shape or noisy.dtype.kind not in "iub":
            fault = f"{noisy.dtype} of shape {noisy.shape}; whole numbers of shape {labels.shape} are needed"
        elif not 0 <= noisy.min() <= noisy.max() < self.num_classes:
            fault = f"labels from {noisy.min()} to {noisy.max()}; they must be from 0 to {self.num_classes - 1}"
        else:
            return Released(labels=noisy.astype(np.int64), distributions=None, correction=0.0)
        raise ConfigurationError(f"{self.code} returned {fault}", field=FIELD)


def kind_of(given: Any) -> Kind:
    """Returns the ``Kind`` of a key of the table. Anything else is a user's mechanism, which must have ``release``."""
    if _is_key(given):
        with renaming_field({"mechanism.kind": FIELD}):
            return kinds.named(given)
    code = Code.of(given)
    if not code.releases:
        raise ConfigurationError(
            f"{code} needs a method release(labels, clusters, *, count, rng); sample is only for audit and measure",
            field=FIELD,
        )
    return Kind(
        key=kinds.OWN,
        name=code.name,
        trusted="a curator",
        against="everybody but the curator",
        releases="noisy labels; trained without a corrected loss",
        create=partial(_Claimed, code),
        explanation=f"the mechanism is {code.name} (digest of its source: {code.digest}); its labels can be true ones",
        order=80,
    )


def audited(given: Any) -> tuple[Kind | None, Code | None]:
    """Returns the ``Kind`` of a mechanism to audit, unless it has ``sample``, and its ``Code`` if it is a user's."""
    code = None if _is_key(given) else Code.of(given)
    if code is not None and (hasattr(code.found, "sample") or not code.releases):
        return None, code
    kind = kind_of(code or given)
    if kind.create is None and kind.key != kinds.RESAMPLING:
        raise ConfigurationError(f"{kind.key!r} given; it needs features, which an audit does not have", field=FIELD)
    return kind, code


def load(reference: str | Code, *, flip_probability: float | None = None) -> Mechanism:
    """Returns a user's mechanism with ``sample``. Without a ``flip_probability``, it keeps its own default."""
    code = Code.of(reference)
    mechanism = code.made(flip_probability=flip_probability)
    if not isinstance(mechanism, Mechanism):
        needs = "classes and sample(labels, rng), or release(labels, clusters, *, count, rng)"
        raise ConfigurationError(f"{code.name} is not a mechanism: it needs {needs}", field=FIELD)
    return mechanism


def load_flipping(reference: str | Code, *, flip_probability: float | None = None) -> Mechanism:
    """Loads a user's mechanism to measure as resampling. It must have two classes and a ``flip_probability``."""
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


def fingerprint(reference: str | Code) -> str:
    """Returns ``reference`` with a digest of its source, so that changed code is measured again."""
    return f"{reference}@{Code.of(reference).digest}"


@contextmanager
def blaming(reference: str | Code) -> Iterator[None]:
    """Turns an exception of the user's code into a ``ConfigurationError`` of one line, with its location."""
    try:
        yield
    except LabelDPError:
        raise
    except Exception as exc:
        frames = traceback.extract_tb(exc.__traceback__)
        place = f"{Path(frames[-1].filename).name}, line {frames[-1].lineno}"
        raise ConfigurationError(f"{reference} raised {_line(exc)} ({place})", field=FIELD) from exc


def _is_key(given: Any) -> bool:
    return isinstance(given, str) and ":" not in given


@cache
def _module(place: str, text: bytes) -> ModuleType:
    """Imports a module by its name, or runs the ``text`` of a file."""
    if not place.endswith(".py"):
        if "" not in sys.path and str(Path.cwd()) not in sys.path:
            sys.path.append(str(Path.cwd()))  # finds modules in the working directory, as with python -m
        return importlib.import_module(place)
    module = ModuleType(f"_own_mechanism_{hashlib.sha256(text).hexdigest()[:12]}")
    module.__file__ = str(Path(place).resolve())
    sys.modules[module.__name__] = module  # dataclasses look their module up
    exec(compile(text, module.__file__, "exec", dont_inherit=True), vars(module))  # noqa: S102  the user named it
    return module


@contextmanager
def _explaining(failure: str) -> Iterator[None]:
    try:
        yield
    except Exception as exc:  # whatever the user's code raises
        raise ConfigurationError(f"{failure}: {_line(exc)}", field=FIELD) from exc


def _line(exc: Exception) -> str:
    """Returns the exception's type and the first line of its message."""
    text = str(exc).splitlines()
    return f"{type(exc).__name__}: {text[0]}" if text else type(exc).__name__
