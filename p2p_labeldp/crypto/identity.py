"""Ed25519 keys (RFC 8032). A peer's id is the SHA-256 of its public key, so the id proves which key is the peer's.

Two signatures and two verifications are most of the cost of a request. They use libsodium, which needs half the time of
OpenSSL for a verification and two thirds for a signature. The signatures are identical. libsodium also refuses public
keys of small order, with which one signature fits many messages.
"""

import hashlib
import hmac

from nacl.bindings import crypto_sign, crypto_sign_open, crypto_sign_seed_keypair
from nacl.exceptions import BadSignatureError

from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError

SEED_BYTES = 32
PUBLIC_BYTES = 32
SIGNATURE_BYTES = 64
ID_BYTES = 32


def peer_id(public: bytes) -> bytes:
    """Returns the id that belongs to the key ``public``, 32 bytes."""
    return hashlib.sha256(public).digest()


def derive_seed(secret: bytes, purpose: str) -> bytes:
    """Derives a 32-byte seed for one purpose from a peer's uniformly random 32-byte secret.

    This is HKDF-Expand with SHA-256 for one block (RFC 5869, section 2.3). HKDF-Extract is only needed for secrets that
    are not uniform.
    """
    if len(secret) != SEED_BYTES:
        raise ConfigurationError(f"{len(secret)} bytes given; {SEED_BYTES} are needed", field="secret")
    return hmac.digest(secret, b"p2p-labeldp key " + purpose.encode() + b"\x01", "sha256")


class SigningKey:
    """An Ed25519 private key. ``seed`` is the private key of RFC 8032, 32 bytes."""

    __slots__ = ("_private", "peer_id", "public")

    def __init__(self, seed: bytes) -> None:
        if len(seed) != SEED_BYTES:
            raise ConfigurationError(f"{len(seed)} bytes given; {SEED_BYTES} are needed", field="signing seed")
        self.public, self._private = crypto_sign_seed_keypair(seed)
        self.peer_id = peer_id(self.public)

    def sign(self, message: bytes) -> bytes:
        """Returns the signature of ``message``, 64 bytes. The same message always gives the same signature."""
        return crypto_sign(message, self._private)[:SIGNATURE_BYTES]


def verify(public: bytes, signature: bytes, message: bytes) -> None:
    """Checks that ``signature`` is a signature of ``message`` by ``public``.

    Raises:
        AuthenticationFailed: The signature is invalid, or ``public`` is not a valid key.
    """
    # The Python binding does not check the lengths.
    if len(public) != PUBLIC_BYTES or len(signature) != SIGNATURE_BYTES:
        raise AuthenticationFailed(f"wrong length: key of {len(public)} bytes, signature of {len(signature)}")
    try:
        crypto_sign_open(signature + message, public)
    except BadSignatureError as error:
        raise AuthenticationFailed(f"signature does not verify under key {public.hex()}") from error
