"""Sealed data opens only with the right key and the right info."""

import subprocess
import sys

import pytest
from cryptography.hazmat.bindings._rust import openssl
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from hypothesis import given
from hypothesis import strategies as st
from support.features import needs

from p2p_labeldp.crypto import sealing
from p2p_labeldp.crypto.sealing import OVERHEAD_BYTES, SealingKey, box_info, check_public, seal
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage

KEY = SealingKey(bytes(range(32)))
INFO = box_info("label", b"round", b"asker")


def test_rfc_9180_a_2_1_opens():
    # The public interface has no aad, which the vector uses. The cipher suite is the same.
    private = X25519PrivateKey.from_private_bytes(
        bytes.fromhex("8057991eef8f1f1af18f4a9491d16a1ce333f695d4db8e38da75975c4478e0fb")
    )
    encapsulated_key = bytes.fromhex("1afa08d3dec047a643885163f1180476fa7ddb54c6a8029ea33f95796bf2ac4a")
    ciphertext = bytes.fromhex(
        "1c5250d8034ec2b784ba2cfd69dbdb8af406cfe3ff938e131f0def8c8b60b4db21993c62ce81883d2dd1b51a28"
    )
    plaintext = openssl.hpke._decrypt_with_aad(
        sealing._SUITE, encapsulated_key + ciphertext, private, info=b"Ode on a Grecian Urn", aad=b"Count-0"
    )
    assert plaintext == b"Beauty is truth, truth beauty"


def test_sealing_key_has_the_public_key_of_rfc_9180_a_2_1():
    seed = bytes.fromhex("8057991eef8f1f1af18f4a9491d16a1ce333f695d4db8e38da75975c4478e0fb")
    assert SealingKey(seed).public.hex() == "4310ee97d88cc1f088a5576c77ab0cf5c3ac797f3d95139c6c84b5429c59662a"


@given(st.binary(max_size=200))
def test_length_of_sealed_data_depends_only_on_the_length_of_the_content(plaintext):
    ciphertext = seal(KEY.public, plaintext, info=INFO)
    assert len(ciphertext) == len(plaintext) + OVERHEAD_BYTES
    assert KEY.open(ciphertext, info=INFO) == plaintext


def test_sealed_data_does_not_open_with_another_key_or_info():
    ciphertext = seal(KEY.public, b"\x01", info=INFO)
    assert KEY.open(ciphertext, info=INFO) == b"\x01"
    with pytest.raises(AuthenticationFailed):
        SealingKey(bytes(32)).open(ciphertext, info=INFO)
    for info in (b"", INFO + b"\x00", box_info("label", b"round", b"other")):
        with pytest.raises(AuthenticationFailed):
            KEY.open(ciphertext, info=info)


def test_sealed_data_with_any_changed_bit_does_not_open():
    # This includes the top bit of the ephemeral key. X25519 ignores it (RFC 7748, section 5), but HPKE's KEM context
    # does not.
    ciphertext = seal(KEY.public, b"\x01", info=INFO)
    for bit in range(8 * len(ciphertext)):
        altered = bytearray(ciphertext)
        byte, shift = divmod(bit, 8)
        altered[byte] ^= 1 << shift
        with pytest.raises(AuthenticationFailed):
            KEY.open(bytes(altered), info=INFO)


@given(st.binary(max_size=120))
def test_arbitrary_bytes_as_sealed_data_are_refused_with_the_right_error(box):
    with pytest.raises(AuthenticationFailed):
        KEY.open(box, info=INFO)


@given(st.binary(max_size=40).filter(lambda key: len(key) != 32))
def test_arbitrary_bytes_as_public_key_are_refused_with_the_right_error(public):
    with pytest.raises(MalformedMessage):
        seal(public, b"\x01", info=INFO)


def test_public_keys_of_low_order_are_refused():
    for public in (bytes(32), b"\x01" + bytes(31)):
        with pytest.raises(MalformedMessage):
            seal(public, b"\x01", info=INFO)
        for _ in range(2):  # the cache of checked keys must not remember a refused one
            with pytest.raises(MalformedMessage):
                check_public(public)
    check_public(KEY.public)


FORKING_PROGRAM = r"""
import os, sys
from p2p_labeldp.crypto.sealing import seal

public, info = map(bytes.fromhex, sys.argv[1:])


def print_ciphertext():
    os.write(1, seal(public, b"\x01", info=info).hex().encode() + b"\n")


print_ciphertext()
print_ciphertext()
for _ in range(2):
    child = os.fork()
    if child == 0:
        print_ciphertext()
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
"""


@needs("fork")
def test_equal_contents_give_different_results_even_in_forked_processes():
    """This uses another process, because the one that runs the tests may have threads, and forking it could cause a
    deadlock. Two of its keys are equal by chance with a probability below 2^-240."""
    command = [sys.executable, "-c", FORKING_PROGRAM, KEY.public.hex(), INFO.hex()]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    ciphertexts = [bytes.fromhex(line) for line in output.splitlines()]
    assert [KEY.open(ciphertext, info=INFO) for ciphertext in ciphertexts] == [b"\x01"] * 4
    ephemeral_keys = {ciphertext[:32] for ciphertext in ciphertexts}
    assert len(ephemeral_keys) == 4


@given(st.lists(st.binary(max_size=5), max_size=4), st.lists(st.binary(max_size=5), max_size=4))
def test_different_parts_never_have_the_same_info(parts, other_parts):
    has_same_info = box_info("label", *parts) == box_info("label", *other_parts)
    assert has_same_info == (parts == other_parts)


def test_info_has_a_fixed_format():
    assert box_info("ab", b"c") == b"p2p-labeldp box" + b"\0\0\0\2ab" + b"\0\0\0\1c"


@pytest.mark.parametrize("size", [0, 31, 33])
def test_seeds_of_another_length_are_refused(size):
    with pytest.raises(ConfigurationError, match=f"{size} bytes given; 32"):
        SealingKey(bytes(size))
