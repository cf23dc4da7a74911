"""Public-key encryption: HPKE in base mode (RFC 9180) with X25519, HKDF-SHA256 and ChaCha20-Poly1305.

Sealed data consists of an ephemeral public key, the ciphertext and a tag. It is always ``OVERHEAD_BYTES`` longer than
its content, so contents of equal length stay equally long. Base mode does not authenticate the sender. ``info`` says
what the data is for, and data sealed with one ``info`` cannot be opened with another.
"""

from functools import lru_cache

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.hpke import AEAD, KDF, KEM, Suite

from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage

SEED_BYTES = 32
PUBLIC_BYTES = 32
OVERHEAD_BYTES = 32 + 16  # ephemeral key and tag
KEPT_PUBLIC_KEYS = 64  # a peer rarely encrypts for anyone but the learner

_DOMAIN = b"p2p-labeldp box"
_SUITE = Suite(KEM.X25519, KDF.HKDF_SHA256, AEAD.CHACHA20_POLY1305)


def box_info(purpose: str, *parts: bytes) -> bytes:
    """Returns the HPKE ``info`` that binds sealed data to a purpose and to ``parts``, such as a round's id. Each part
    is preceded by its length, so different lists give different results."""
    framed = [_DOMAIN]
    for part in (purpose.encode(), *parts):
        framed += (len(part).to_bytes(4, "big"), part)
    return b"".join(framed)


class SealingKey:
    """An X25519 private key. ``seed`` is the scalar of RFC 7748 before clamping: 32 uniformly random bytes."""

    __slots__ = ("_private", "public")

    def __init__(self, seed: bytes) -> None:
        if len(seed) != SEED_BYTES:
            raise ConfigurationError(f"{len(seed)} bytes given; {SEED_BYTES} are needed", field="sealing seed")
        self._private = X25519PrivateKey.from_private_bytes(seed)
        self.public = self._private.public_key().public_bytes_raw()

    def open(self, box: bytes, *, info: bytes) -> bytes:
        """Decrypts data that was sealed to this key with the same ``info``.

        Raises:
            AuthenticationFailed: The data was sealed to another key or with another ``info``, was changed, or is not
                sealed data.
        """
        try:
            return _SUITE.decrypt(box, self._private, info)
        except (InvalidTag, ValueError) as error:
            raise AuthenticationFailed(f"sealed data of {len(box)} bytes cannot be decrypted") from error

    def shared(self, public: bytes) -> bytes:
        """Returns the secret of X25519 that only the owners of this key and of ``public`` know.

        Raises:
            MalformedMessage: ``public`` is not an X25519 key, or has low order and so gives an all-zero secret.
        """
        try:
            return self._private.exchange(X25519PublicKey.from_public_bytes(public))
        except ValueError as error:
            raise MalformedMessage(f"not a usable key: {public[:PUBLIC_BYTES].hex()}") from error


def seal(public: bytes, plaintext: bytes | bytearray, *, info: bytes) -> bytes:
    """Encrypts ``plaintext`` for the owner of ``public``. Only the same ``info`` opens it.

    The library draws a new ephemeral key for each call, also in a forked process, so equal contents give different
    results.

    Raises:
        MalformedMessage: ``public`` is not an X25519 key, or has low order and so gives an all-zero secret.
    """
    try:
        return _SUITE.encrypt(plaintext, _parse_public_key(public), info)
    except ValueError as error:
        raise MalformedMessage(f"not a usable X25519 public key: {public[:PUBLIC_BYTES].hex()}") from error


@lru_cache(maxsize=KEPT_PUBLIC_KEYS)
def check_public(public: bytes) -> None:
    """Raises as ``seal`` would for this key. A key for a whole round is checked before the round begins."""
    seal(public, b"", info=b"")


@lru_cache(maxsize=KEPT_PUBLIC_KEYS)
def _parse_public_key(public: bytes) -> X25519PublicKey:
    return X25519PublicKey.from_public_bytes(public)
