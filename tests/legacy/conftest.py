"""Local rounds in this folder follow the rule of 0.2.0."""

from functools import partial

import pytest
from support.rounds.rules import RULE_OF_0_2_0


@pytest.fixture(scope="session")
def round_of(round_of):
    return partial(round_of, adversary=RULE_OF_0_2_0)
