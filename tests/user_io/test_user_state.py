"""The user's state directory."""

import os

import pytest
from support.features import WINDOWS, has_mode

from p2p_labeldp.user_io.user_state import state_directory


def test_the_directory_is_created_for_the_user_alone(own_state):
    assert state_directory() == own_state
    assert has_mode(own_state, 0o700)


@pytest.mark.parametrize("value", ["", "relative"])
def test_the_directory_is_in_the_home_unless_the_variable_is_an_absolute_path(value, monkeypatch, tmp_path):
    monkeypatch.setenv("USERPROFILE" if WINDOWS else "HOME", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", value)
    assert state_directory() == tmp_path / ".local/state/p2p-labeldp"


def test_a_user_without_a_home_gets_an_error(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("XDG_STATE_HOME")
    monkeypatch.setattr(os.path, "expanduser", lambda path: path)
    with pytest.raises(OSError, match="XDG_STATE_HOME"):
        state_directory()
