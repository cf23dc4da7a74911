"""The proofs assume that a deployed peer's choices are uniform, independent of each other, and unknown to others."""

import hmac
import os
import struct

import pytest

from p2p_labeldp import randomness

SECRET = b"s" * 32
SYSTEM_BYTES = b"o" * 32


@pytest.fixture
def known_system_randomness(monkeypatch):
    monkeypatch.setattr(os, "urandom", lambda count: SYSTEM_BYTES[:count])


def expected_word(*parts):
    message = b"".join(len(part).to_bytes(4, "big") + part for part in (b"p2p-labeldp coin", *parts))
    return int.from_bytes(hmac.digest(SECRET, message, "sha256")[:8], "big")


def test_flip_and_selection_are_64_bits_of_an_hmac_that_names_their_purpose():
    """These values must also stay the same in later versions, or a peer without its state would flip again."""
    choices = randomness.Secret(SECRET)
    flip_word = choices.flip_word(label_id="id", flip_probability=0.25)
    selection_word = choices.mate_word(label_id="id", round_id=b"round", roster=b"roster")
    assert flip_word == expected_word(b"flip", b"id", struct.pack(">d", 0.25))
    assert selection_word == expected_word(b"mate", b"id", b"round", b"roster")


def test_unforeseeable_choices_come_from_the_operating_system_and_not_from_the_key(known_system_randomness):
    choices = randomness.unforeseeable(randomness.Secret(SECRET))
    assert choices.to_hex() == SYSTEM_BYTES.hex()


def test_the_secret_of_a_round_comes_from_the_operating_system(known_system_randomness):
    assert randomness.new_round_secret(randomness.Secret(SECRET)) == SYSTEM_BYTES


def test_the_choices_within_a_round_need_both_the_key_and_the_secret_of_the_round():
    def derived_secret(key, round_secret):
        return randomness.within_round(randomness.Secret(key), round_secret).to_hex()

    reference = derived_secret(SECRET, b"first")
    assert derived_secret(SECRET, b"first") == reference
    assert derived_secret(SECRET, b"second") != reference
    assert derived_secret(b"t" * 32, b"first") != reference
