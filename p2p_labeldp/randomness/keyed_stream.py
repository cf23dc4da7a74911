"""NumPy generator whose random bits derive from a secret key.

NumPy's own bit generators can be reconstructed from their output, and a released vector is a lot of output. Here
predicting a bit from the others requires the key. The same key gives the same bits. Each key has two streams:

- ``generator`` gives NumPy single words, for any of its distributions: SHAKE-256 of the key and a block counter
  (FIPS 202). NumPy makes a callback for each word, which takes some 0.2 us.
- ``random_words`` gives many words at once: AES-256 in counter mode, which takes some 3 ns a word.

NumPy accepts a foreign bit generator as a C struct of callbacks (``bitgen_t`` of numpy/random/bitgen.h) in a capsule.
A callback cannot raise an exception. ctypes would only print it, and NumPy would go on with whatever is in memory,
usually the previous word, so the noise would be wrong. Two rules prevent this:

- No Python code runs in a callback. Python runs signal handlers, which raise ``KeyboardInterrupt`` for example, only
  between bytecodes. So the words come from a chain of built-in iterators, and Ctrl-C takes effect after the draw. Do
  not put a lambda, a generator or a method of ours into that chain.
- A block of words can still fail, if memory runs out. The draw then raises an exception when it ends (``_DrawLock``).
"""

import ctypes
import hashlib
import itertools
import operator
import random
import struct
import threading
from collections.abc import Iterator
from functools import partial
from typing import Any, cast

import numpy as np
import numpy.typing as npt

BLOCK_WORDS = 1024
KEY_BYTES = 32

_Word = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_void_p)
_Half = ctypes.CFUNCTYPE(ctypes.c_uint32, ctypes.c_void_p)
_Real = ctypes.CFUNCTYPE(ctypes.c_double, ctypes.c_void_p)
_NAME = b"BitGenerator"  # NumPy expects this name; the capsule only refers to it, so it must stay in memory
_FILLER = iter(partial(random.Random(0).getrandbits, 64), None)  # noqa: S311  # only for draws that are discarded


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


class _DrawLock:
    """The lock that NumPy holds during each draw. Unlike a callback, it can raise an exception when the draw ends."""

    def __init__(self, failed_blocks: Iterator[int]) -> None:
        self._failed_blocks = failed_blocks
        self._lock = threading.RLock()  # Ctrl-C can prevent the release, which must not block the thread's next draw

    def __enter__(self) -> None:
        self._lock.acquire()

    def __exit__(self, *_: object) -> None:
        has_failed = next(self._failed_blocks)
        self._lock.release()
        if has_failed:
            raise MemoryError("secret random numbers could not be computed, so the draw was discarded")


def _shake_words(key: bytes) -> tuple[Iterator[int], Iterator[int]]:
    """Returns the 64-bit words of the SHAKE-256 stream, and an iterator that says how many blocks have failed."""
    begun = itertools.count(1)
    finished = itertools.count(1)
    numbers = itertools.compress(itertools.count(), begun)  # drops nothing, but advances the counter with each item
    inputs = map(key.__add__, map(struct.Struct(">Q").pack, numbers))
    digests = map(operator.methodcaller("digest", 8 * BLOCK_WORDS), map(hashlib.shake_256, inputs))
    blocks = itertools.compress(map(struct.Struct(f"<{BLOCK_WORDS}Q").unpack, digests), finished)
    # A failed block ends the stream. NumPy's rejection sampling then needs further words to finish its draw.
    words = itertools.chain(itertools.chain.from_iterable(blocks), _FILLER)
    return words, map(operator.sub, begun, finished, strict=False)


class _KeyedBits:
    """Bit generator; ``np.random.Generator`` uses its attributes ``capsule`` and ``lock``."""

    def __init__(self, key: bytes) -> None:
        self._key = key
        self._bulk: Any = None
        words, failed_blocks = _shake_words(key)
        top_32_bits = map(operator.rshift, words, itertools.repeat(32))
        top_53_bits = map(operator.rshift, words, itertools.repeat(11))
        reals = map(operator.mul, top_53_bits, itertools.repeat(2.0**-53))
        next_word = _Word(partial(next, words))  # NumPy's argument becomes the default of `next`, which is never used
        next_half = _Half(partial(next, top_32_bits))
        next_real = _Real(partial(next, reals))
        self._struct = _BitGen(None, next_word, next_half, next_real, next_word)
        self.capsule = _wrap_in_capsule(self._struct)
        self.lock = _DrawLock(failed_blocks)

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
