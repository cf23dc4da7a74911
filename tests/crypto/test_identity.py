"""Ed25519 keys, the ids that derive from them, and seeds for single purposes."""

import hashlib

import pytest
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDFExpand
from hypothesis import given
from hypothesis import strategies as st

from p2p_labeldp.crypto import identity
from p2p_labeldp.crypto.identity import SigningKey, derive_seed, peer_id, verify
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError

SEED = bytes(range(32))
KEY = SigningKey(SEED)
OTHER_KEY = SigningKey(bytes(32))
SIGNATURE = KEY.sign(b"message")


def test_rfc_8032_test_2_gives_its_key_and_signature():
    key = SigningKey(bytes.fromhex("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb"))
    assert key.public.hex() == "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c"
    assert key.sign(b"\x72").hex() == (
        "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da"
        "085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00"
    )


def test_id_is_the_sha_256_of_the_public_key():
    assert peer_id(KEY.public) == hashlib.sha256(KEY.public).digest()
    assert KEY.peer_id == peer_id(KEY.public)


@pytest.mark.parametrize(
    ("public", "signature", "message", "reason"),
    [
        pytest.param(KEY.public, SIGNATURE, b"massage", "does not verify", id="another message"),
        pytest.param(OTHER_KEY.public, SIGNATURE, b"message", "does not verify", id="another key"),
        pytest.param(KEY.public, OTHER_KEY.sign(b"message"), b"message", "does not verify", id="another signer"),
        pytest.param(KEY.public, SIGNATURE[:-1], b"message", "wrong length", id="short signature"),
        pytest.param(KEY.public[:-1], SIGNATURE, b"message", "wrong length", id="short key"),
        # libsodium reads 32 bytes of the key, and gets signature and message as one string. So it would accept these.
        pytest.param(KEY.public + b"x", SIGNATURE, b"message", "wrong length", id="long key"),
        pytest.param(KEY.public, SIGNATURE + b"m", b"essage", "wrong length", id="long signature"),
    ],
)
def test_only_the_right_signature_verifies(public, signature, message, reason):
    verify(KEY.public, SIGNATURE, b"message")
    with pytest.raises(AuthenticationFailed) as caught:
        verify(public, signature, message)
    assert str(caught.value) == "authentication failed"
    assert reason in caught.value.detail


@given(st.binary(max_size=40), st.binary(max_size=70))
def test_arbitrary_bytes_as_key_and_signature_are_refused_with_the_right_error(public, signature):
    with pytest.raises(AuthenticationFailed):
        verify(public, signature, b"message")


@given(st.binary(min_size=32, max_size=32), st.binary(max_size=200))
def test_keys_and_signatures_equal_those_of_another_library(seed, message):
    ours = SigningKey(seed)
    theirs = Ed25519PrivateKey.from_private_bytes(seed)
    assert ours.public == theirs.public_key().public_bytes_raw()
    assert ours.sign(message) == theirs.sign(message)
    verify(ours.public, theirs.sign(message), message)


def test_public_key_of_small_order_is_refused():
    """The neutral element is the public key and R, with S = 0. S B = R + h A then holds for every message."""
    neutral = b"\1" + bytes(31)
    universal_signature = neutral + bytes(32)
    unchecked_key = Ed25519PublicKey.from_public_bytes(neutral)  # the control: a library without this check
    for message in (b"one", b"another"):
        unchecked_key.verify(universal_signature, message)
        with pytest.raises(AuthenticationFailed):
            verify(neutral, universal_signature, message)

    with pytest.raises(InvalidSignature):  # that library does check the equation, which fails for S = 1
        unchecked_key.verify(neutral + b"\1" + bytes(31), b"another")


def test_seeds_are_hkdf_expand_of_the_secret_and_differ_by_purpose():
    secret = bytes(range(32))
    for purpose in ("ed25519", "x25519"):
        expand = HKDFExpand(algorithm=hashes.SHA256(), length=32, info=b"p2p-labeldp key " + purpose.encode())
        assert derive_seed(secret, purpose) == expand.derive(secret)
    assert derive_seed(secret, "ed25519") != derive_seed(secret, "x25519")
    assert derive_seed(secret, "x25519") != derive_seed(bytes(32), "x25519")


@pytest.mark.parametrize("size", [0, 31, 33])
def test_seeds_and_secrets_of_another_length_are_refused(size):
    with pytest.raises(ConfigurationError, match=f"{size} bytes given; 32"):
        SigningKey(bytes(size))
    with pytest.raises(ConfigurationError, match=f"{size} bytes given; 32"):
        derive_seed(bytes(size), "x")


def test_representation_does_not_contain_the_private_key():
    assert len(SEED) == identity.SEED_BYTES
    assert SEED.hex() not in repr(KEY) + repr(KEY._private)
    assert repr(KEY._private) not in repr(KEY)
