"""Shares give the secret at the threshold and not below it."""

import contextlib
import random

import numpy as np
import pytest
from scipy import stats

from p2p_labeldp.crypto import secret_sharing
from p2p_labeldp.crypto.secret_sharing import PRIME, join, split
from p2p_labeldp.errors import ConfigurationError, MalformedMessage

SECRET, RANDOM = bytes(range(32)), b"r" * 32


def test_values_are_those_of_the_polynomial():
    """By hand: 7 + 3x + 2x^2 at 1, 2, 3, 4; and p - 1 + x, which wraps."""
    values = secret_sharing.evaluate(np.array([[7, PRIME - 1], [3, 1], [2, 0]]), holders=4)
    assert values.T.tolist() == [[12, 21, 34, 51], [0, 1, 2, 3]]


def test_values_of_a_large_polynomial_are_exact():
    coefficients = [PRIME - 1 - i % 3 for i in range(512)]
    values = secret_sharing.evaluate(np.array(coefficients)[:, None], holders=512)
    for x in (1, 2, 311, 512):
        assert values[x - 1, 0] == sum(c * x**i for i, c in enumerate(coefficients)) % PRIME


def test_any_set_of_enough_shares_gives_the_secret():
    rng = random.Random(4)
    for holders, threshold in ((1, 1), (5, 3), (20, 12), (512, 270)):
        shares = split(SECRET, holders=holders, threshold=threshold, randomness=RANDOM)
        assert all(len(share) == secret_sharing.SHARE_BYTES for share in shares)
        for _ in range(3):
            chosen = rng.sample(range(1, holders + 1), threshold)
            assert join({x: shares[x - 1] for x in chosen}) == SECRET


def test_the_smallest_and_largest_secrets_are_recovered():
    for secret in (bytes(32), b"\xff" * 32):
        shares = split(secret, holders=3, threshold=2, randomness=RANDOM)
        assert join({1: shares[0], 3: shares[2]}) == secret


def test_one_share_too_few_gives_uniform_digits():
    """The line through two of three needed shares meets 0 anywhere. False alarm: 1e-6."""
    digits = []
    for number in range(200):
        shares = split(bytes(32), holders=3, threshold=3, randomness=number.to_bytes(32, "big"))
        first, second = (np.frombuffer(share, dtype="<u2").astype(int) for share in shares[:2])
        digits += ((2 * first - second) % PRIME / PRIME).tolist()
    assert stats.kstest(digits, "uniform").pvalue > 1e-6


def test_shares_of_two_secrets_do_not_join_to_either():
    ours = split(SECRET, holders=3, threshold=2, randomness=RANDOM)
    others = split(bytes(32), holders=3, threshold=2, randomness=b"s" * 32)
    with contextlib.suppress(MalformedMessage):
        assert join({1: ours[0], 2: others[1]}) not in (SECRET, bytes(32))


def test_values_that_give_no_secret_of_32_bytes_are_refused():
    with pytest.raises(MalformedMessage, match="do not belong to one secret"):
        join({1: b"\x11" * secret_sharing.SHARE_BYTES})


@pytest.mark.parametrize(("secret", "threshold"), [(b"short", 2), (SECRET, 0), (SECRET, 4)])
def test_impossible_settings_are_refused(secret, threshold):
    with pytest.raises(ConfigurationError):
        split(secret, holders=3, threshold=threshold, randomness=RANDOM)
