"""NumPy generator whose random bits derive from a secret key.

NumPy's own bit generators can be reconstructed from their output, and a released vector is a lot of output. Here
predicting a bit from the others requires the key. The same key gives the same bits. Each key has two streams:

- ``generator`` gives NumPy single words, for any of its distributions: SHAKE-256 of the key and a block counter
  (FIPS 202). NumPy calls a Python function for each word, which takes some 0.5 us.
- ``random_words`` gives many words at once: AES-256 in counter mode, which takes some 3 ns a word.

NumPy accepts a foreign bit generator as a C struct of callbacks (``bitgen_t`` of numpy/random/bitgen.h) in a capsule.
"""

from __future__ import annotations

import ctypes
import hashlib
import struct
import threading
from typing import Any, cast

import numpy as np
import numpy.typing as npt

BLOCK_WORDS = 1024
KEY_BYTES = 32

_Word = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_void_p)
_Half = ctypes.CFUNCTYPE(ctypes.c_uint32, ctypes.c_void_p)
_Real = ctypes.CFUNCTYPE(ctypes.c_double, ctypes.c_void_p)
_NAME = b"BitGenerator"  # NumPy expects this name; the capsule only refers to it, so it must stay in memory


class _BitGen(ctypes.Structure):
    _fields_ = (
        ("state", ctypes.c_void_p),
        ("next_uint64", _Word),
        ("next_uint32", _Half),
        ("next_double", _Real),
        ("next_raw", _Word),
    )


def _wrap_in_capsule(struct_: _BitGen) -> Any:
    new_capsule = ctypes.pythonapi.PyCapsule_New
    new_capsule.restype = ctypes.py_object
    new_capsule.argtypes = (ctypes.c_void_p, ctypes.c_char_p, ctypes.c_void_p)
    return new_capsule(ctypes.addressof(struct_), _NAME, None)


class _KeyedBits:
    """Bit generator; ``np.random.Generator`` uses its attributes ``capsule`` and ``lock``."""

    def __init__(self, key: bytes) -> None:
        self._key = key
        self._block = 0
        self._words: list[int] = []
        self._bulk: Any = None
        self.lock = threading.Lock()
        self._struct = _BitGen(
            None,
            _Word(lambda _: self.word()),
            _Half(lambda _: self.word() >> 32),
            _Real(lambda _: (self.word() >> 11) * 2.0**-53),
            _Word(lambda _: self.word()),
        )
        self.capsule = _wrap_in_capsule(self._struct)

    def word(self) -> int:
        """Returns the next 64 random bits of the SHAKE-256 stream, which serves single draws."""
        if not self._words:
            stream = hashlib.shake_256(self._key + self._block.to_bytes(8, "big")).digest(8 * BLOCK_WORDS)
            self._words = list(struct.unpack(f"<{BLOCK_WORDS}Q", stream))[::-1]
            self._block += 1
        return self._words.pop()

    def words(self, count: int) -> npt.NDArray[np.uint64]:
        """Returns the next ``count`` random 64-bit words of the AES stream, which serves bulk draws."""
        if self._bulk is None:
            from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes  # only learners need it

            key = hashlib.shake_256(self._key + b"many words").digest(32)
            self._bulk = Cipher(algorithms.AES(key), modes.CTR(bytes(16))).encryptor()
        return np.frombuffer(self._bulk.update(bytes(8 * count)), dtype="<u8").astype(np.uint64, copy=False)


def generator(key: bytes) -> np.random.Generator:
    """Returns a generator whose bits all derive from ``key``: 32 secret bytes that are used for nothing else."""
    assert len(key) == KEY_BYTES
    return np.random.Generator(cast(Any, _KeyedBits(key)))


def random_words(rng: np.random.Generator, count: int) -> npt.NDArray[np.uint64]:
    """Draws ``count`` uniform 64-bit integers from ``rng``. A keyed generator uses its fast AES stream for this."""
    bits: object = rng.bit_generator
    if isinstance(bits, _KeyedBits):
        return bits.words(count)
    return rng.integers(0, 2**64 - 1, size=count, dtype=np.uint64, endpoint=True)
