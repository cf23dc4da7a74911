"""Private runs get the same randomness whenever their test runs."""

import os
import random
import secrets
import uuid

import numpy as np
import pytest
from support.seeded_system import seeded_system

from p2p_labeldp import release_labels


def private_labels():
    rows = np.random.default_rng(0)
    return release_labels(rows.random((200, 2)), rows.integers(2, size=200), mechanism="uniform_rr").y.tolist()


SOURCES = {
    "os": lambda: os.urandom(16),
    "random": lambda: random.SystemRandom().random(),
    "secrets": lambda: secrets.token_hex(16),
    "numpy": lambda: np.random.default_rng().random(),
    "a private release": private_labels,
}


def drawn_twice(seed, draw):
    with seeded_system(seed):
        return draw(), draw()


@pytest.mark.parametrize("source", SOURCES)
def test_a_seed_repeats_its_draws_and_these_differ_from_each_other(source):
    first, second = drawn_twice("one", SOURCES[source])
    assert first != second
    assert drawn_twice("one", SOURCES[source]) == (first, second)
    assert drawn_twice("another", SOURCES[source]) != (first, second)


def test_every_test_is_seeded_by_its_name(request):
    assert private_labels() == drawn_twice(request.node.nodeid, private_labels)[0]


@pytest.fixture(scope="module")
def shared_labels():
    return private_labels()


def test_a_shared_fixture_is_seeded_by_its_own_name(shared_labels):
    assert shared_labels == drawn_twice("tests/test_seeded_system.py shared_labels 0", private_labels)[0]


def test_a_further_nonce_changes_no_flip():
    with seeded_system("one"):
        os.urandom(16)
        assert private_labels() == drawn_twice("one", private_labels)[0]


def test_libraries_still_get_unique_names():
    """Fails by chance with the probability 2^-244."""
    assert drawn_twice("one", uuid.uuid4) != drawn_twice("one", uuid.uuid4)
