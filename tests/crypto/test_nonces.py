"""A nonce is accepted only once while its request could be valid, even if the cache is full."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from p2p_labeldp.crypto.nonces import NonceCache, NonceCacheFull
from p2p_labeldp.errors import ConfigurationError, ReplayedMessage

ADA = b"a" * 32
BEN = b"b" * 32
NOW = 1_700_000_000.0
KEPT_SECONDS = 60 + 2 * 30  # the validity of a request, and the allowed clock skew in both directions


def nonce(number: int) -> bytes:
    return number.to_bytes(16, "big")


def test_repeated_nonce_is_refused_unless_the_sender_differs():
    cache = NonceCache()
    cache.accept(ADA, nonce(1), now=NOW)
    cache.accept(ADA, nonce(2), now=NOW)
    cache.accept(BEN, nonce(1), now=NOW)
    with pytest.raises(ReplayedMessage):
        cache.accept(ADA, nonce(1), now=NOW + KEPT_SECONDS)


def test_nonce_is_kept_as_long_as_a_request_with_it_is_valid():
    cache = NonceCache()
    cache.accept(ADA, nonce(1), now=NOW)
    with pytest.raises(ReplayedMessage):
        cache.accept(ADA, nonce(1), now=NOW + KEPT_SECONDS)
    cache.accept(ADA, nonce(2), now=NOW + KEPT_SECONDS + 1)
    assert len(cache) == 1


def test_a_larger_allowed_clock_skew_keeps_a_nonce_longer():
    cache = NonceCache(allowed_skew_seconds=600)
    cache.accept(ADA, nonce(1), now=NOW)
    with pytest.raises(ReplayedMessage):
        cache.accept(ADA, nonce(1), now=NOW + 60 + 2 * 600)


def test_full_cache_refuses_new_nonces_and_keeps_old_ones():
    cache = NonceCache(3)
    for number in range(3):
        cache.accept(ADA, nonce(number), now=NOW + number)
    with pytest.raises(NonceCacheFull):
        cache.accept(ADA, nonce(3), now=NOW + 3)
    for number in range(3):
        with pytest.raises(ReplayedMessage):
            cache.accept(ADA, nonce(number), now=NOW + 3)
    cache.accept(ADA, nonce(3), now=NOW + KEPT_SECONDS + 0.5)  # the first nonce has expired and made room
    with pytest.raises(NonceCacheFull):
        cache.accept(ADA, nonce(4), now=NOW + KEPT_SECONDS + 0.5)


@given(st.lists(st.tuples(st.integers(0, 5), st.integers(0, 100)), max_size=40), st.integers(1, 4))
def test_no_nonce_is_accepted_twice_within_its_validity(arrivals, capacity):
    cache = NonceCache(capacity)
    accepted_at = {}
    now = NOW
    for number, pause in arrivals:
        now += pause
        try:
            cache.accept(ADA, nonce(number), now=now)
        except ReplayedMessage, NonceCacheFull:
            continue
        if number in accepted_at:
            assert now > accepted_at[number] + KEPT_SECONDS
        accepted_at[number] = now
        assert len(cache) <= capacity


def test_capacity_of_zero_is_refused():
    with pytest.raises(ConfigurationError, match="nonce capacity: 0 given"):
        NonceCache(0)
