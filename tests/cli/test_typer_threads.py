"""Commands in several threads do not trip over the variable that Typer sets and deletes for each option."""

import os
from contextlib import ExitStack

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.cli.typer_threads import VARIABLE, keeping_variable


def test_typer_never_deletes_the_variable_which_another_thread_could_have_deleted_first(monkeypatch):
    monkeypatch.delenv(VARIABLE, raising=False)
    deleted = []
    unsetenv = os.unsetenv
    monkeypatch.setattr(os, "unsetenv", lambda name: (deleted.append(os.fsdecode(name)), unsetenv(name)))
    assert main(["learner", "missing.csv", "--peers", "5", "--out", "missing"]) == 2
    assert deleted == [VARIABLE]  # once, after the command


@pytest.mark.parametrize("own_value", [None, "one-plugin"])
def test_the_last_command_to_end_restores_the_programs_own_value(monkeypatch, own_value):
    monkeypatch.setenv(VARIABLE, own_value or "")
    if own_value is None:
        monkeypatch.delenv(VARIABLE)
    with ExitStack() as first, ExitStack() as second:
        first.enter_context(keeping_variable())
        os.environ[VARIABLE] = "1"  # Typer leaves this behind if two threads overlap
        second.enter_context(keeping_variable())
        first.close()
        assert VARIABLE in os.environ
    assert os.environ.get(VARIABLE) == own_value
