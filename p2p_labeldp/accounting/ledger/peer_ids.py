"""Reads the argument ``peers``, so that one person has the same id in every release, whatever holds the ids.

If the accountant took one person for two, its total would be too small. Python's own comparison does that: the elements
of a tensor are hashed by identity, Arrow's scalars equal no number, and 7 differs from "7". So each id becomes a whole
number, a text or a tuple of these. Anything else is refused, because nobody can list all forms in which it can return.
A date, for example, comes with or without a time and a time zone, and as a count of nanoseconds.
"""

import math
import re
import reprlib
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping
from decimal import Decimal
from numbers import Integral, Real
from typing import Any
from uuid import UUID

import numpy as np

from p2p_labeldp.errors import ConfigurationError

_WHOLE_NUMBER = re.compile(r"([+-]?[0-9]{1,640})(?:\.0*)?")  # Python converts 640 digits under every setting


def check_peers(peers: Iterable[Hashable]) -> list[Hashable]:
    """Returns the ids in ``peers``, in a form in which they are compared by value.

    Raises:
        ConfigurationError: There is no id, or an id is missing, repeated or cannot be compared by value. Each would
            make epsilon too small.
    """
    given = _listed(peers)
    ids = [_by_value(peer) for peer in given]
    [(repeated, times)] = Counter(ids).most_common(1)
    if times > 1:
        forms = dict.fromkeys(_shown(peer) for peer, value in zip(given, ids, strict=True) if value == repeated)
        spelled = f", as {' and '.join(list(forms)[:2])}" if len(forms) > 1 else ""
        raise ConfigurationError(
            f"{_shown(repeated)} given {times} times{spelled}; the guarantee is for one label, so keep one row for each"
            " peer",
            field="peers",
        )
    return ids


def _listed(peers: Any) -> list[Any]:
    """Returns the elements of a collection, or of the only column of a table."""
    if isinstance(peers, Mapping):
        raise _refusal(peers, "give its keys or its values, whichever are the ids")
    if hasattr(peers, "__array__"):  # iterating over a frame would give the names of its columns
        peers = _as_array(peers)
        if peers.shape[1:] not in ((), (1,)):
            raise ConfigurationError(f"shape {peers.shape} given; one column of ids is needed", field="peers")
        if peers.ndim:
            peers = peers.ravel().tolist() if peers.dtype.kind in "iuSU" else peers.ravel()
    try:
        given = [] if isinstance(peers, str | bytes | bytearray) else list(peers)
    except TypeError:
        given = []
    if not given:
        raise _refusal(peers, "a list with a whole number or a text for each label is needed")
    return given


def _as_array(values: Any) -> np.ndarray[Any, Any]:
    if np.ma.isMaskedArray(values) and np.ma.is_masked(values):
        raise ConfigurationError("masked ids given; each label needs the id of its owner", field="peers")
    try:
        return np.asarray(values)
    except Exception as exc:  # each library has its own errors, for a tensor on a GPU or integers of 128 bits
        raise _refusal(values, "NumPy cannot read it, so give its values as a list") from exc


def _by_value(peer: Any) -> Hashable:
    if type(peer) is int:
        return peer
    if isinstance(peer, str):
        return _of_text(peer)
    if isinstance(peer, bytes):
        try:
            return _of_text(peer.decode())
        except UnicodeDecodeError:  # a digest, whose text is hexadecimal
            return _of_text(peer.hex())
    if isinstance(peer, UUID):
        return str(peer)
    if isinstance(peer, tuple) or (isinstance(peer, np.void) and peer.dtype.names):
        parts = tuple(map(_by_value, peer))  # type: ignore[arg-type]  # a record of NumPy is iterable
        return parts[0] if len(parts) == 1 else parts  # a database gives each id as a row with one value
    if isinstance(peer, Real | Decimal) and not isinstance(peer, bool | np.timedelta64):
        return _of_number(peer)
    if hasattr(peer, "as_py"):  # a scalar of Arrow
        is_float = isinstance(peer.as_py(), float)
        return _by_value(peer.type.to_pandas_dtype()(peer.as_py()) if is_float else peer.as_py())
    if hasattr(peer, "__array__") and not isinstance(peer, np.generic) and (array := _as_array(peer)).size == 1:
        return _by_value(array.flat[0])
    raise _refusal(peer, "each id must be a whole number, a text or a tuple of these")


def _of_text(text: str) -> Hashable:
    """Returns the number if the text spells one, because a reader of tables can turn "007" into 7 or 7.0."""
    stripped = text.strip()
    if not stripped:
        raise _refusal(text, "each label needs the id of its owner")
    number = _WHOLE_NUMBER.fullmatch(stripped)
    return int(number[1]) if number else stripped


def _of_number(number: Any) -> int:
    if isinstance(number, Integral):
        return int(number)
    if not (number.is_finite() if isinstance(number, Decimal) else math.isfinite(number)):
        raise _refusal(number, "each label needs the id of its owner")
    if number != int(number):
        raise _refusal(number, "a fraction changes with its precision, so give the ids as texts")
    if isinstance(number, float | np.floating) and abs(np.spacing(number)) > 1:
        raise _refusal(number, "a float of this size has lost digits, so read the ids as integers or texts")
    return int(number)


def _refusal(given: object, remedy: str) -> ConfigurationError:
    return ConfigurationError(f"{_shown(given)} given; {remedy}", field="peers")


def _shown(given: object) -> str:
    is_number = isinstance(given, np.generic) and given.dtype.kind in "biuf"
    return str(given) if is_number else " ".join(reprlib.repr(given).split())
