"""Secrets that two members share, and what derives from them: masks, and a private channel through the learner.

In secure aggregation, each pair of members shares a *pair mask*, which one adds and the other subtracts, so that it
cancels in the sum. Each member also adds an *own mask*, which the learner learns only for members that are summed.

A pair's secret is that of X25519 (RFC 7748). Masks, keys and tags are SHAKE-256 (FIPS 202) of a secret of 32 bytes and
an ``info`` that says what they are for. A mask is a vector of uniform 32-bit numbers. Vectors add modulo 2^32.
"""

import hashlib

import numpy as np
import numpy.typing as npt
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from p2p_labeldp.crypto.sealing import SealingKey
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError

KEY_BYTES = 32
NUMBER_BYTES = 4
TAG_BYTES = 16
_NONCE = bytes(12)  # each key encrypts one content only

Vector = npt.NDArray[np.uint32]


class PairKey(SealingKey):
    """X25519 private key of 32 uniformly random bytes, with which a member agrees on a secret with each other one."""

    __slots__ = ()

    def __init__(self, secret: bytes) -> None:
        if len(secret) != KEY_BYTES:
            raise ConfigurationError(f"{len(secret)} bytes given; {KEY_BYTES} are needed", field="pair key")
        super().__init__(secret)


def mask(secret: bytes, *, info: bytes, length: int) -> Vector:
    """Expands ``secret`` and ``info`` into a mask of ``length`` pseudorandom 32-bit numbers."""
    return np.frombuffer(_derive(secret, info, NUMBER_BYTES * length), dtype="<u4")


def signed(total: Vector) -> npt.NDArray[np.int64]:
    """Returns a sum modulo 2^32 as numbers from -2^31 to 2^31 - 1."""
    return total.view(np.int32).astype(np.int64)


def tag(secret: bytes, *, info: bytes) -> bytes:
    """Returns a message authentication code of ``info``."""
    return _derive(secret, info, TAG_BYTES)


def encrypt(secret: bytes, content: bytes | bytearray, *, info: bytes) -> bytes:
    """Encrypts ``content``, which adds ``TAG_BYTES``. Never use the same secret and ``info`` for another content."""
    return ChaCha20Poly1305(_derive(secret, info, KEY_BYTES)).encrypt(_NONCE, content, None)


def decrypt(secret: bytes, box: bytes, *, info: bytes) -> bytes:
    """Decrypts the result of ``encrypt``.

    Raises:
        AuthenticationFailed: The ciphertext was changed, or made with another secret or ``info``.
    """
    try:
        return ChaCha20Poly1305(_derive(secret, info, KEY_BYTES)).decrypt(_NONCE, box, None)
    except InvalidTag as error:
        raise AuthenticationFailed("the ciphertext was changed, or encrypted with another key") from error


def _derive(secret: bytes, info: bytes, length: int) -> bytes:
    return hashlib.shake_256(secret + info).digest(length)
