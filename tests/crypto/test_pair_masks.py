"""Masks: both members of a pair get the same one, and unusable keys are refused."""

import hashlib

import numpy as np
import pytest

from p2p_labeldp.crypto.pair_masks import PairKey, decrypt, encrypt, mask, signed, tag
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage

SECRET = b"s" * 32


def test_only_the_members_of_a_pair_share_its_secret():
    ada = PairKey(b"a" * 32)
    ben = PairKey(b"b" * 32)
    eve = PairKey(b"c" * 32)
    assert ada.shared(ben.public) == ben.shared(ada.public)
    assert ada.shared(ben.public) != ada.shared(eve.public)


def test_a_ciphertext_opens_only_unchanged_and_with_its_secret_and_purpose():
    ciphertext = encrypt(SECRET, b"share", info=b"x")
    assert decrypt(SECRET, ciphertext, info=b"x") == b"share"
    with pytest.raises(AuthenticationFailed):
        decrypt(b"t" * 32, ciphertext, info=b"x")
    with pytest.raises(AuthenticationFailed):
        decrypt(SECRET, ciphertext[::-1], info=b"x")
    with pytest.raises(AuthenticationFailed):
        decrypt(SECRET, ciphertext, info=b"y")


def test_masks_and_tags_are_shake_256_of_the_whole_secret_and_the_purpose():
    stream = hashlib.shake_256(SECRET + b"purpose")
    assert mask(SECRET, info=b"purpose", length=3).tobytes() == stream.digest(12)
    assert tag(SECRET, info=b"purpose") == stream.digest(16)


def test_a_shorter_mask_is_the_start_of_a_longer_one():
    shorter = mask(SECRET, info=b"", length=3)
    longer = mask(SECRET, info=b"", length=100)
    assert shorter.tolist() == longer[:3].tolist()


def test_bits_of_masks_are_uniform():
    """Counts the ones among 3.2 million bits. A uniform mask fails this test with probability 2e-9."""
    numbers = mask(SECRET, info=b"", length=100_000)
    ones = int(np.unpackbits(numbers.view(np.uint8)).sum())
    standard_deviation = 895
    assert abs(ones - 1_600_000) < 6 * standard_deviation


@pytest.mark.parametrize("public", [bytes(32), b"\x01" + bytes(31), b"short"])
def test_a_key_that_shares_no_secret_is_refused(public):
    with pytest.raises(MalformedMessage, match="not a usable key"):
        PairKey(b"a" * 32).shared(public)


def test_a_secret_of_another_length_is_refused():
    with pytest.raises(ConfigurationError, match="pair key: 5 bytes given; 32"):
        PairKey(b"short")


def test_sums_are_read_with_their_sign():
    total = np.array([3, 2**32 - 5], dtype=np.uint32) + np.array([4, 2], dtype=np.uint32)
    assert signed(total).tolist() == [7, -3]
