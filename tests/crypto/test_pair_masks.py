"""Masks: both members of a pair get the same one, and unusable keys are refused."""

import numpy as np
import pytest

from p2p_labeldp.crypto.pair_masks import PairKey, decrypt, encrypt, mask, signed
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage


def test_only_the_members_of_a_pair_share_its_secret():
    one, two = PairKey(b"a" * 32), PairKey(b"b" * 32)
    assert one.shared(two.public) == two.shared(one.public) != one.shared(PairKey(b"c" * 32).public)


def test_a_ciphertext_opens_only_unchanged_and_with_its_secret_and_purpose():
    ciphertext = encrypt(b"s" * 32, b"share", info=b"x")
    assert decrypt(b"s" * 32, ciphertext, info=b"x") == b"share"
    for secret, other, info in ((b"t", ciphertext, b"x"), (b"s", ciphertext[::-1], b"x"), (b"s", ciphertext, b"y")):
        with pytest.raises(AuthenticationFailed):
            decrypt(secret * 32, other, info=info)


def test_a_shorter_mask_is_the_start_of_a_longer_one():
    assert mask(b"s" * 32, info=b"", length=3).tolist() == mask(b"s" * 32, info=b"", length=100)[:3].tolist()


def test_bits_of_masks_are_uniform():
    """Ones among 3.2 million bits: 6 standard deviations are passed with probability 2e-9."""
    ones = np.unpackbits(mask(b"s" * 32, info=b"", length=100_000).view(np.uint8)).sum()
    assert abs(int(ones) - 1_600_000) < 6 * 895


@pytest.mark.parametrize("public", [bytes(32), b"\x01" + bytes(31), b"short"])
def test_a_key_that_shares_no_secret_is_refused(public):
    with pytest.raises(MalformedMessage, match="not a usable key"):
        PairKey(b"a" * 32).shared(public)


def test_a_secret_of_another_length_is_refused():
    with pytest.raises(ConfigurationError):
        PairKey(b"short")


def test_sums_are_read_with_their_sign():
    total = np.array([3, 2**32 - 5], dtype=np.uint32) + np.array([4, 2], dtype=np.uint32)
    assert signed(total).tolist() == [7, -3]
