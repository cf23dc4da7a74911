"""Loads a user's mechanism: ``module:object``, ``path/to/file.py:object``, or a class or object in Python.

A mechanism with ``release`` (``LabelMechanism``) works everywhere. A class or function that creates one gets
``num_classes`` and ``epsilon``. A mechanism with ``sample`` (``auditing.mechanism``) works everywhere but
in ``release_labels``, and ``variants`` runs it in a round. A class or function that creates one gets
``flip_probability`` if it has a parameter of this name.

Loading runs the user's code. Only an argument may lead here, never the content of a file. A missing file, module or
object, and any failure of the user's code, is a ``ConfigurationError``.
"""

import hashlib
import importlib
import inspect
import random
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np

from p2p_labeldp.auditing import AuditedMechanism
from p2p_labeldp.errors import ConfigurationError, LabelDPError, check_number, renaming_field
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.interface import Labels, Released
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.own_code import edited_code, own_files, variants
from p2p_labeldp.user_io.signatures import signature

FIELD = "--mechanism"
CLASSES = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class Code:
    """A user's mechanism as it was given. It has the texts of its files, so a pickled copy works in any directory.

    Args:
        given: ``module:object``, ``file.py:object``, or the class, function or object itself.
        name: Name of the class, function or object.
        text: Source code; empty if Python does not have it.
        sources: The user's files that ``given`` names or that these import; empty for an installed module or an object.
        data: Digest of the files that the ``sources`` name, such as a table of rates; empty if there are none.
        must_be_current: Whether a class or object is refused if its file has been edited since the import.
    """

    given: Any
    name: str
    text: bytes
    sources: tuple[own_files.ModuleSource, ...] = ()
    data: str = ""
    must_be_current: bool = False

    @classmethod
    def of(cls, given: Any) -> Code:
        """Reads the code."""
        if isinstance(given, Code):
            return given
        if not isinstance(given, str):
            maker = given if hasattr(given, "__name__") else type(given)
            text = ""
            with suppress(OSError, TypeError):
                text = inspect.getsource(maker)
            return cls(given=given, name=maker.__name__, text=text.encode())
        place, separator, name = given.rpartition(":")
        if not (separator and place and name):
            raise ConfigurationError(f"{given!r} given; module:object or file.py:object is needed", field=FIELD)
        with _explaining(f"{place} can't be imported"):
            sources = own_files.read(place)
            first = sources[0].text if sources else _text_at_import(place)
            return cls(given=given, name=name, text=first, sources=sources, data=own_files.data_digest(sources))

    def __str__(self) -> str:
        return self.given if isinstance(self.given, str) else self.name

    @property
    def digest(self) -> str:
        """Beginning of the SHA-256 of the source code, with the user's files that it imports."""
        return (own_files.digest(self.sources) if self.sources else hashlib.sha256(self.text).hexdigest())[:12]

    @property
    def found(self) -> Any:
        """The user's class, function or object."""
        if not isinstance(self.given, str):
            return self.given
        place = self.given.rpartition(":")[0]
        with _explaining(f"{place} can't be imported"):
            member = getattr(_module(place, self.sources, self.data), self.name, None)
        if member is None:
            raise ConfigurationError(
                f"{place} does not define {self.name}; check the name after the colon", field=FIELD
            )
        return member

    @property
    def releases(self) -> bool:
        """Whether the mechanism has ``release``. A function is taken to create one if it requires ``num_classes``."""
        if not inspect.isroutine(self.found):
            return hasattr(self.found, "release")
        classes = signature(self.found).parameters.get("num_classes")
        return classes is not None and classes.default is classes.empty

    def takes(self, keyword: str) -> bool:
        """Returns whether ``made`` passes this keyword on. A finished object takes none."""
        is_finished = not isinstance(self.found, type) and hasattr(self.found, "sample")
        return not is_finished and keyword in signature(self.found).parameters

    def made(self, **offered: Any) -> Any:
        """Returns the user's object, or calls the class or function with those of the keywords that it takes."""
        maker = self.found
        if self.must_be_current and (file := edited_code.edited_file(maker)):
            raise ConfigurationError(
                f"{Path(file).name} has changed since Python imported it, so its old code would run; restart Python, or"
                f" give the mechanism as 'FILE.py:{self.name}', which is read anew in each call",
                field=FIELD,
            )
        if isinstance(maker, type):
            maker = getattr(maker, "calibrated", maker) if "epsilon" in offered else maker
        elif hasattr(maker, "sample") or hasattr(maker, "release"):
            return maker
        with _explaining(f"calling {self.name} to create the mechanism failed"):
            known = signature(maker).parameters
            return maker(**{key: value for key, value in offered.items() if key in known and value is not None})


class _Claimed:
    """The ``LabelMechanism`` around a user's, whose attributes are checked and read only once.

    Only checked labels come out, because no audit sees anything else.
    """

    def __init__(self, code: Code, *, num_classes: int, epsilon: float) -> None:
        self.code = code
        self.num_classes = num_classes
        self.own = own = code.made(num_classes=num_classes, epsilon=epsilon)
        with blaming(code):
            if (classes := getattr(own, "num_classes", num_classes)) != num_classes:
                raise ConfigurationError(f"{code} has {classes} classes, but {num_classes} are needed", field=FIELD)
            if getattr(own, "delta", 0):
                raise ConfigurationError(f"{code} states a delta; its epsilon must hold at delta 0", field=FIELD)
            stated: Any = getattr(own, "epsilon", None)
            self.epsilon = check_number(stated, f"{code.name}.epsilon", above=0)
            self.needs_curator = bool(getattr(own, "needs_curator", True))
            self.statistic = getattr(own, "statistic", None)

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


def kind_of(given: Any, *, needs_release: bool = False) -> Kind:
    """Returns the ``Kind`` of a key of the table. Anything else is a user's, with ``release`` or ``sample``."""
    if _is_key(given):
        with renaming_field({"mechanism.kind": FIELD}):
            return kinds.named(given)
    code = Code.of(given)
    kind = Kind(
        key=kinds.OWN,
        name=code.name,
        trusted="a curator",
        against="everybody but the curator",
        releases="noisy labels; trained without a corrected loss",
        create=partial(_Claimed, code),
        explanation=f"the mechanism is {code.name} (digest of its source: {code.digest}); its labels can be true ones",
        order=80,
    )
    if code.releases:
        return kind
    if needs_release or not (inspect.isroutine(code.found) or hasattr(code.found, "sample")):
        other = (
            "; sample is only for simulations and audits" if needs_release else ", or classes and sample(labels, rng)"
        )
        raise ConfigurationError(f"{code} needs a method release(labels, clusters, *, count, rng){other}", field=FIELD)
    takes_flip = code.takes("flip_probability")
    variant = variants.VariantCode(str(code), partial(load, code), partial(blaming, code), takes_flip)
    return replace(
        kind,
        trusted="not stated",
        against="the learner alone",
        releases=kind.releases if takes_flip else "labels with its own noise, whatever the target epsilon is",
        create=partial(variants.SampledClusters, variant),
        settings=("flip_probability",) if takes_flip else (),
        uses_epsilon=takes_flip,
    )


def audited(given: Any) -> tuple[Kind | None, Code | None]:
    """Returns the ``Kind`` of a mechanism to audit, unless it has ``sample``, and its ``Code`` if it is a user's."""
    code = None if _is_key(given) else replace(Code.of(given), must_be_current=True)
    if code is not None and (hasattr(code.found, "sample") or not code.releases):
        return None, code
    kind = kind_of(code or given)
    if kind.create is None and kind.key != kinds.RESAMPLING:
        raise ConfigurationError(f"{kind.key!r} given; it needs features, which an audit does not have", field=FIELD)
    return kind, code


def load(reference: str | Code, *, flip_probability: float | None = None) -> AuditedMechanism:
    """Returns a user's mechanism with ``sample``. Without a ``flip_probability``, it keeps its own default."""
    code = Code.of(reference)
    mechanism = code.made(flip_probability=flip_probability)
    if not isinstance(mechanism, AuditedMechanism):
        needs = "classes and sample(labels, rng), or release(labels, clusters, *, count, rng)"
        raise ConfigurationError(f"{code.name} is not a mechanism: it needs {needs}", field=FIELD)
    return mechanism


def flips(mechanism: AuditedMechanism) -> bool:
    """Returns whether the mechanism can be compared with resampling: it has two classes and a flip probability."""
    return mechanism.classes == CLASSES and getattr(mechanism, "flip_probability", None) is not None


def fingerprint(reference: str | Code) -> str:
    """Returns ``reference`` with a digest of its source and data, so that a changed mechanism is measured again."""
    code = Code.of(reference)
    return f"{reference}@{code.digest}" + (f"+{code.data}" if code.data else "")


@contextmanager
def blaming(reference: str | Code) -> Iterator[None]:
    """Turns an exception of the user's code into a ``ConfigurationError`` of one line, with its location."""
    try:
        yield
    except LabelDPError:
        raise
    except Exception as exc:
        place = _place(exc) or _place(exc, anywhere=True)
        raise ConfigurationError(f"{reference} raised {_line(exc)}{place}", field=FIELD) from exc


def _is_key(given: Any) -> bool:
    return isinstance(given, str) and ":" not in given


@cache
def _module(place: str, sources: tuple[own_files.ModuleSource, ...], _data: str) -> ModuleType:
    """Runs the user's files, again if they or their data have changed, or imports an installed module."""
    if str(Path.cwd()) not in sys.path and "" not in sys.path and not place.endswith(".py"):
        sys.path.append(str(Path.cwd()))  # finds modules in the working directory, as with python -m
    return own_files.run(sources) if sources else importlib.import_module(place)


@cache
def _text_at_import(place: str) -> bytes:
    """Returns the source code of an installed module. It is read once, because Python imports the module only once."""
    file = getattr(_module(place, (), ""), "__file__", None)
    return Path(file).read_bytes() if file else b""


@contextmanager
def _explaining(failure: str) -> Iterator[None]:
    try:
        yield
    except Exception as exc:  # whatever the user's code raises
        raise ConfigurationError(f"{failure}: {_line(exc)}{_place(exc)}", field=FIELD) from exc


def _line(exc: Exception) -> str:
    """Returns the exception's type and the first line of its message."""
    text = str(exc).splitlines()
    return f"{type(exc).__name__}: {text[0]}" if text else type(exc).__name__


def _place(exc: Exception, *, anywhere: bool = False) -> str:
    """Names the last line of the user's code that led to the exception, or of any code; empty if there is none."""
    for frame in reversed(traceback.extract_tb(exc.__traceback__)):
        file = frame.filename
        if anywhere or file.startswith(("<ipython", "<stdin")) or (file.endswith(".py") and own_files.is_own(file)):
            return f" ({Path(file).name}, line {frame.lineno})"
    return ""
