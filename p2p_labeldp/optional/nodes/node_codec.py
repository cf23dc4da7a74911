"""Encodes the messages of a user's nodes, and what a node saves.

Both are MessagePack, with extensions for types that it lacks. Only this codec knows the extensions, so the label
protocol neither sends nor accepts an array.
"""

from collections import Counter, OrderedDict, defaultdict
from typing import Any, get_args

import numpy as np
from msgspec import DecodeError, msgpack

from p2p_labeldp.errors import MalformedMessage, warn_caller
from p2p_labeldp.optional.nodes import node_arrays
from p2p_labeldp.runtime.codec import Codec, Message

# Numbers of the extensions. A message can contain only the first.
_ARRAY = 1
_MESSAGE = 2
_DEFAULT_DICT = 9
_NUMBER = 10
_COLLECTIONS: dict[int, type] = {3: tuple, 4: set, 5: frozenset, 6: dict, 7: Counter, 8: OrderedDict}
_CODES = {kind: code for code, kind in _COLLECTIONS.items()}
_FACTORIES = (None, bool, int, float, str, bytes, list, tuple, set, frozenset, dict, Counter, OrderedDict)
"""The defaults of a ``defaultdict`` that can be saved. The order is part of the format."""
_SCALARS = (bool, int, float, str, bytes)


class NodeCodec(Codec):
    """The codec of the messages ``kinds``, whose fields may also hold NumPy's numbers and arrays."""

    def __init__(self, kinds: Any) -> None:
        super().__init__(kinds, ext_hook=_decode_array, dec_hook=_check_declared_dtype)
        self.encode = self._pack = msgpack.Encoder(enc_hook=_encode_numpy).encode

    def encode_state(self, state: Any) -> bytes:
        """Returns the bytes of plain data, from which ``decode_state`` makes an equal copy.

        Raises:
            TypeError: The data contain something that would not come back as it is.
        """
        try:
            return self._pack(self._wrap_in_extensions(state))
        except OverflowError:
            raise TypeError("an integer has more than 64 bits; save it as text") from None
        except MalformedMessage as exc:
            raise TypeError(str(exc)) from None
        except RecursionError:
            raise TypeError("it contains itself, or is nested too deeply") from None

    def decode_state(self, data: bytes | memoryview) -> Any:
        """Returns the plain data of ``encode_state``. Raises ``ValueError`` if the bytes are not from there."""
        try:
            return msgpack.decode(data, ext_hook=self._decode_extension)
        except (DecodeError, MalformedMessage, TypeError, IndexError, RecursionError) as exc:
            raise ValueError(str(exc)) from exc

    def _wrap_in_extensions(self, value: Any) -> Any:
        """Returns the value with extensions in it. Without them, a set of votes would come back as a list."""
        if isinstance(value, np.generic) and value.dtype in node_arrays.TYPES:
            return msgpack.Ext(_NUMBER, node_arrays.to_bytes(np.asarray(value)))
        if value is None or type(value) in _SCALARS or isinstance(value, np.generic | np.ndarray):
            return value
        if isinstance(value, list):
            if type(value) is not list:
                _warn_of_type(value, list)
            return [self._wrap_in_extensions(item) for item in value]
        if isinstance(value, Message):
            data = self.encode(value)
            self.decode(data)  # a mistake must show now, and not after a crash
            return msgpack.Ext(_MESSAGE, data)
        if isinstance(value, dict):  # as pairs, because a key can be a tuple
            pairs = [self._wrap_in_extensions([*pair]) for pair in value.items()]
            if type(value) is defaultdict and value.default_factory in _FACTORIES:
                return msgpack.Ext(_DEFAULT_DICT, self._pack([_FACTORIES.index(value.default_factory), pairs]))
            if type(value) not in _CODES:
                _warn_of_type(value, dict)
            return msgpack.Ext(_CODES.get(type(value), _CODES[dict]), self._pack(pairs))
        if type(value) in _CODES:
            return msgpack.Ext(_CODES[type(value)], self._pack(self._wrap_in_extensions([*value])))
        allowed = "numbers, strings, bytes, arrays and your messages, also in lists, tuples, sets and dictionaries"
        raise TypeError(f"it contains the type {type(value).__name__}; use {allowed}")

    def _decode_extension(self, code: int, data: memoryview) -> Any:
        if code in _COLLECTIONS:
            kind = _COLLECTIONS[code]
            content = self.decode_state(data)
            return kind(dict(content) if issubclass(kind, dict) else content)  # a Counter would count the pairs
        if code == _DEFAULT_DICT:
            factory, pairs = self.decode_state(data)
            return defaultdict(_FACTORIES[factory], pairs)
        if code == _NUMBER:
            return node_arrays.from_bytes(data)[()]
        if code == _MESSAGE:
            return self.decode(bytes(data))
        return _decode_array(code, data)


def _warn_of_type(value: object, plain: type) -> None:
    """Says that a subclass is not restored. That would need its code, which a state file must not choose."""
    kind = "defaultdict with a function of your own" if type(value) is defaultdict else type(value).__name__
    warn_caller([f"save got a {kind}, but load returns a plain {plain.__name__}; convert it after load"], UserWarning)


def _encode_numpy(value: Any) -> object:
    """Returns what the encoder writes in place of a value whose type it does not know."""
    if isinstance(value, np.ndarray):
        return msgpack.Ext(_ARRAY, node_arrays.to_bytes(value))
    if isinstance(value, np.generic) and value.dtype.kind in "biufSU" and not isinstance(value.item(), np.generic):
        return value.item()
    raise TypeError(f"the type {type(value).__name__} is not supported")


def _decode_array(code: int, data: memoryview) -> Any:
    if code != _ARRAY:
        raise ValueError(f"the extension {code} of MessagePack is not supported")
    return node_arrays.from_bytes(data)


def _check_declared_dtype(declared: Any, value: Any) -> Any:
    """Checks the elements of a field such as ``NDArray[np.float32]``. The decoder itself checks only the class."""
    if isinstance(declared, type) and issubclass(declared, np.generic):
        raise TypeError("declare a single number as float, int or bool")
    if isinstance(value, np.ndarray) and (arguments := get_args(declared)):
        (elements,) = get_args(arguments[-1])[:1] or arguments[-1:]
        if isinstance(elements, type) and issubclass(elements, np.generic) and not np.issubdtype(value.dtype, elements):
            raise TypeError(f"Expected an array of `{elements.__name__}`, got one of `{value.dtype}`")
    return value
