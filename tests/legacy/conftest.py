"""Local rounds in this folder follow the rule of 0.2.0."""

from functools import partial

import pytest


@pytest.fixture(scope="session")
def round_of(round_of):
    return partial(round_of, adversary=None)
