"""Fixtures for the tests of the dialogue."""

import pytest
from support.commands.at_a_terminal import seminar_in
from support.commands.scripted_dialogue import Account


@pytest.fixture
def account(monkeypatch, own_state):
    return Account(monkeypatch, own_state)


@pytest.fixture
def seminar(tmp_path):
    with seminar_in(tmp_path) as opened:
        yield opened
