"""Shamir's secret sharing: any ``threshold`` shares give the secret, and fewer reveal nothing about it.

A secret of 32 bytes is written as 17 digits to the base 65521, the largest prime below 2^16. Each digit is the value at
0 of its own random polynomial modulo this prime. A holder's share has the 17 values at its position: 1, 2, ... .
Secrecy is perfect in a field of any size, and in a small field all shares can be computed as one product of integer
matrices.
"""

import hashlib
from collections.abc import Mapping
from functools import lru_cache

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, MalformedMessage

PRIME = 65521
SECRET_BYTES = 32
DIGITS = 17
SHARE_BYTES = 2 * DIGITS
KEPT_WEIGHTS = 16  # cached sets of holders; a learner reconstructs all secrets of a group from the same set

Numbers = npt.NDArray[np.int64]


def split(secret: bytes, *, holders: int, threshold: int, randomness: bytes) -> list[bytes]:
    """Returns the share of each holder, at the positions 1 to ``holders``.

    Args:
        secret: The 32 bytes to share.
        holders: Number of shares, below ``PRIME``.
        threshold: Number of shares that are needed to reconstruct the secret.
        randomness: 32 secret bytes, used for nothing else. The same ones give the same shares.
    """
    if len(secret) != SECRET_BYTES:
        raise ConfigurationError(f"{len(secret)} bytes given; {SECRET_BYTES} are needed", field="secret")
    if not 1 <= threshold <= holders < PRIME:
        raise ConfigurationError(
            f"{threshold} of {holders} given; 1 <= threshold <= holders < {PRIME} is needed", field="threshold"
        )
    number = int.from_bytes(secret, "big")
    digits = [number // PRIME**place % PRIME for place in range(DIGITS)]
    drawn = _uniform_below_prime(randomness, (threshold - 1) * DIGITS).reshape(-1, DIGITS)
    values = evaluate(np.vstack([np.array(digits), drawn]), holders=holders).astype("<u2").tobytes()
    return [values[start : start + SHARE_BYTES] for start in range(0, len(values), SHARE_BYTES)]


def evaluate(coefficients: Numbers, *, holders: int) -> Numbers:
    """Returns the values of polynomials at 1 to ``holders``. Each polynomial is a column, its constant term first."""
    values: Numbers = _powers(holders, len(coefficients)) @ coefficients % PRIME
    return values


def join(shares: Mapping[int, bytes]) -> bytes:
    """Reconstructs the secret. ``shares`` maps positions to shares, and needs at least ``threshold`` entries.

    Raises:
        MalformedMessage: The shares combine to a number that does not fit into 32 bytes.
    """
    values = np.frombuffer(b"".join(shares.values()), dtype="<u2").reshape(len(shares), DIGITS)
    digits = (_lagrange_coefficients(tuple(shares)) @ values % PRIME).tolist()
    secret: int = sum(digit * PRIME**place for place, digit in enumerate(digits))
    if secret >> 8 * SECRET_BYTES:
        raise MalformedMessage("the shares do not belong to one secret")
    return secret.to_bytes(SECRET_BYTES, "big")


def _uniform_below_prime(randomness: bytes, count: int) -> Numbers:
    """Returns ``count`` uniform numbers below the prime. It draws over twice as many 16-bit numbers, which is enough
    because only 1 in 4,369 is too large and is rejected."""
    stream = hashlib.shake_256(b"p2p-labeldp shares" + randomness).digest(4 * count + 64)
    words = np.frombuffer(stream, dtype="<u2")
    return np.array(words[words < PRIME][:count], dtype=np.int64)


@lru_cache(maxsize=4)
def _powers(holders: int, count: int) -> Numbers:
    """Returns x^0, x^1, ... for each position x, shape (holders, count)."""
    positions = np.arange(1, holders + 1)
    powers = np.ones((holders, count), dtype=np.int64)
    for exponent in range(1, count):
        powers[:, exponent] = powers[:, exponent - 1] * positions % PRIME
    return powers


@lru_cache(maxsize=KEPT_WEIGHTS)
def _lagrange_coefficients(positions: tuple[int, ...]) -> Numbers:
    """Returns the Lagrange coefficients at 0, by which the shares at ``positions`` combine to the secret."""
    coefficients = []
    for x in positions:
        numerator = denominator = 1
        for other in positions:
            if other != x:
                numerator = numerator * other % PRIME
                denominator = denominator * (other - x) % PRIME
        coefficients.append(numerator * pow(denominator, -1, PRIME) % PRIME)
    return np.array(coefficients, dtype=np.int64)
