"""The generator has NumPy's distributions, and its bits derive from the key."""

import gc
import hashlib
import struct
import sys
import threading
from unittest.mock import Mock

import numpy as np
import pytest
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from scipy import stats

from p2p_labeldp.randomness import keyed_stream

KEY = bytes(range(32))
DRAWS = {  # each needs several blocks of words
    "words": lambda rng: rng.integers(2**64, size=3000, dtype=np.uint64),
    "halves": lambda rng: rng.integers(1000, size=3000, dtype=np.uint32),
    "reals": lambda rng: rng.random(3000),
    "Gaussians": lambda rng: rng.standard_normal(3000),
}


def test_the_bits_are_shake_256_of_key_and_block():
    words = keyed_stream.generator(KEY).integers(0, 2**64 - 1, size=2000, dtype=np.uint64, endpoint=True)
    stream = b"".join(hashlib.shake_256(KEY + bytes(7) + bytes([block])).digest(8 * 1024) for block in (0, 1))
    assert words.tolist() == list(struct.unpack("<2048Q", stream))[:2000]


def test_halves_and_reals_come_from_the_same_words_as_in_0_8_0():
    """A restarted peer must repeat its report, also after an upgrade. Version 0.8.0 has drawn these values."""
    rng = keyed_stream.generator(KEY)
    assert rng.integers(2**32, size=3, dtype=np.uint32).tolist() == [2416565626, 3994449074, 80786925]
    assert rng.random(2).tolist() == [0.8761708500663938, 0.6953759929264564]
    assert rng.random(3000)[-1] == 0.7880525205040878
    assert rng.integers(2**32, dtype=np.uint32) == 1398684073
    assert rng.integers(2**64, dtype=np.uint64) == 7029380192201118242


@pytest.mark.parametrize("draw", DRAWS.values(), ids=DRAWS)
def test_no_python_code_runs_in_a_callback_where_ctrl_c_would_be_lost(draw):
    rng = keyed_stream.generator(KEY)
    called = []

    def note_call(frame, event, _):
        if event == "call":
            called.append(frame.f_code.co_name)

    usual_profiler = sys.getprofile()
    gc.disable()  # a finalizer of another test's object would count as a call
    sys.setprofile(note_call)
    try:
        draw(rng)
    finally:
        sys.setprofile(usual_profiler)
        gc.enable()
    assert called[called.index("__enter__") :] == ["__enter__", "__exit__"]  # NumPy holds its lock while it draws


@pytest.mark.parametrize("draw", DRAWS.values(), ids=DRAWS)
def test_a_draw_fails_if_a_block_of_words_has_failed(draw, monkeypatch):
    monkeypatch.setattr(hashlib, "shake_256", Mock(side_effect=[hashlib.shake_256(KEY), MemoryError]))
    monkeypatch.setattr(sys, "unraisablehook", lambda _: None)
    rng = keyed_stream.generator(KEY)
    for _ in range(2):  # the generator stays unusable
        with pytest.raises(MemoryError, match="discarded"):
            draw(rng)


def test_the_key_determines_the_stream():
    first, again, other = (keyed_stream.generator(key).standard_normal(50) for key in (KEY, KEY, bytes(32)))
    assert (first == again).all()
    assert (first != other).all()


@pytest.mark.parametrize(
    ("draw", "law"),
    [
        (lambda rng: rng.random(20_000), stats.uniform()),
        (lambda rng: rng.standard_normal(20_000), stats.norm()),
        (lambda rng: rng.chisquare(7.0, 20_000), stats.chi2(7.0)),
        (lambda rng: rng.integers(1, 28, size=20_000, endpoint=True) + rng.random(20_000), stats.uniform(1, 28)),
    ],
)
def test_distributions_are_those_of_numpy(draw, law):
    assert stats.kstest(draw(keyed_stream.generator(KEY)), law.cdf).pvalue > 1e-6


def test_a_generator_works_in_threads_without_a_reference_to_its_bits():
    results = []

    def work(key):
        rng = keyed_stream.generator(bytes([key]) * 32)
        results.append((key, rng.standard_normal(2000).sum()))

    threads = [threading.Thread(target=work, args=(key,)) for key in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len({total for _, total in results}) == 4
    for key, total in results:
        assert total == keyed_stream.generator(bytes([key]) * 32).standard_normal(2000).sum()


def test_many_words_are_aes_256_in_counter_mode_for_any_sizes_of_requests():
    derived = hashlib.shake_256(KEY + b"many words").digest(32)
    stream = Cipher(algorithms.AES(derived), modes.CTR(bytes(16))).encryptor().update(bytes(8 * 100))
    rng = keyed_stream.generator(KEY)
    words = np.concatenate([keyed_stream.random_words(rng, count) for count in (1, 0, 60, 39)])
    assert words.tolist() == list(struct.unpack("<100Q", stream))


def test_many_words_leave_the_stream_of_single_words_unchanged():
    rng, other = keyed_stream.generator(KEY), keyed_stream.generator(KEY)
    many = keyed_stream.random_words(rng, 1000)
    single = rng.integers(0, 2**64 - 1, size=1000, dtype=np.uint64, endpoint=True)
    assert (single == other.integers(0, 2**64 - 1, size=1000, dtype=np.uint64, endpoint=True)).all()
    assert not set(many.tolist()) & set(single.tolist())
