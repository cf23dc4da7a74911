"""Locates the directory for what this package must remember between commands, whatever the working directory."""

import os
from pathlib import Path

from p2p_labeldp.user_io import durable_files


def state_directory() -> Path:
    """Returns ``$XDG_STATE_HOME/p2p-labeldp``, by default in ``~/.local/state``. Creates it, for the user alone.

    Raises:
        OSError: The user has no home directory, or the directory cannot be created. Both are usual in containers.
    """
    directory = state_location()
    durable_files.create_directory(directory, mode=0o700)
    return directory


def state_location() -> Path:
    """Returns the path of the ``state_directory``, without creating it. Raises ``FileNotFoundError`` without a home."""
    base = os.environ.get("XDG_STATE_HOME", "")
    if not os.path.isabs(base):  # a relative path would give each working directory its own state
        base = os.path.expanduser("~/.local/state")
    if not os.path.isabs(base):
        raise FileNotFoundError("the user has no home directory, and XDG_STATE_HOME is not set")
    return Path(base, "p2p-labeldp")
