"""Fixtures for all tests of commands."""

import pytest

from p2p_labeldp.cli.output import progress


@pytest.fixture(autouse=True)
def _no_progress_of_short_steps(monkeypatch):
    """On a busy machine a short step can take longer than two seconds, and then prints a line that a test does not
    expect."""
    monkeypatch.setattr(progress, "SECONDS_UNNOTICED", 600.0)
