"""Shares give the secret at the threshold and not below it."""

import contextlib
import random

import numpy as np
import pytest
from scipy import stats

from p2p_labeldp.crypto import secret_sharing
from p2p_labeldp.crypto.secret_sharing import PRIME, join, split
from p2p_labeldp.errors import ConfigurationError, MalformedMessage

SECRET = bytes(range(32))
RANDOMNESS = b"r" * 32


def test_values_are_those_of_the_polynomial():
    """The polynomials are 7 + 3x + 2x^2, and p - 1 + x, which wraps around. They are evaluated at 1, 2, 3 and 4."""
    values = secret_sharing.evaluate(np.array([[7, PRIME - 1], [3, 1], [2, 0]]), holders=4)
    assert values.T.tolist() == [[12, 21, 34, 51], [0, 1, 2, 3]]


def test_values_of_a_large_polynomial_are_exact():
    coefficients = [PRIME - 1 - i % 3 for i in range(512)]
    values = secret_sharing.evaluate(np.array(coefficients)[:, None], holders=512)
    for x in (1, 2, 311, 512):
        exact_value = sum(coefficient * x**power for power, coefficient in enumerate(coefficients))
        assert values[x - 1, 0] == exact_value % PRIME


def test_any_set_of_enough_shares_gives_the_secret():
    rng = random.Random(4)
    for holders, threshold in ((1, 1), (5, 3), (20, 12), (512, 270)):
        shares = split(SECRET, holders=holders, threshold=threshold, randomness=RANDOMNESS)
        assert all(len(share) == secret_sharing.SHARE_BYTES for share in shares)
        for _ in range(3):
            positions = rng.sample(range(1, holders + 1), threshold)
            assert join({position: shares[position - 1] for position in positions}) == SECRET


def test_the_smallest_and_largest_secrets_are_recovered():
    for secret in (bytes(32), b"\xff" * 32):
        shares = split(secret, holders=3, threshold=2, randomness=RANDOMNESS)
        assert join({1: shares[0], 3: shares[2]}) == secret


def test_one_share_too_few_gives_uniform_digits():
    """Interpolates a line through two of three needed shares. Uniform digits fail this test with probability 1e-6."""
    digits = []
    for number in range(200):
        shares = split(bytes(32), holders=3, threshold=3, randomness=number.to_bytes(32, "big"))
        first, second = (np.frombuffer(share, dtype="<u2").astype(int) for share in shares[:2])
        values_at_zero = (2 * first - second) % PRIME
        digits.extend(values_at_zero / PRIME)
    assert stats.kstest(digits, "uniform").pvalue > 1e-6


@pytest.mark.parametrize("threshold", [2, 4, 12])
def test_one_share_too_few_does_not_give_the_secret(threshold):
    shares = split(SECRET, holders=20, threshold=threshold, randomness=RANDOMNESS)
    too_few = dict(enumerate(shares[: threshold - 1], start=1))
    with pytest.raises(MalformedMessage, match="do not belong to one secret"):
        join(too_few)


def test_shares_of_two_secrets_do_not_join_to_either():
    ours = split(SECRET, holders=3, threshold=2, randomness=RANDOMNESS)
    others = split(bytes(32), holders=3, threshold=2, randomness=b"s" * 32)
    with contextlib.suppress(MalformedMessage):
        assert join({1: ours[0], 2: others[1]}) not in (SECRET, bytes(32))


def test_values_that_give_no_secret_of_32_bytes_are_refused():
    with pytest.raises(MalformedMessage, match="do not belong to one secret"):
        join({1: b"\x11" * secret_sharing.SHARE_BYTES})


def test_a_secret_of_another_length_is_refused():
    with pytest.raises(ConfigurationError, match="secret: 5 bytes given"):
        split(b"short", holders=3, threshold=2, randomness=RANDOMNESS)


@pytest.mark.parametrize(("threshold", "holders"), [(0, 3), (4, 3), (2, PRIME)])
def test_impossible_numbers_of_shares_are_refused(threshold, holders):
    """The share at the position ``PRIME`` would be the value at 0, which is the secret itself."""
    with pytest.raises(ConfigurationError, match=f"threshold: {threshold} of {holders} given"):
        split(SECRET, holders=holders, threshold=threshold, randomness=RANDOMNESS)
