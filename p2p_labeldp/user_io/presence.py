"""Decides whether a file is absent, wherever its absence means that a label or a key is unused.

``Path.exists`` and ``Path.glob`` also find nothing in a folder that cannot be read, or behind a link to a disk that is
not mounted. A party that believed them would begin a new ledger beside the one that it cannot see.
"""

import os
from pathlib import Path

from p2p_labeldp.errors import ConfigurationError


def is_present(path: str | Path, *, field: str | None = None) -> bool:
    """Returns whether a file or folder exists. It is absent only if the system says "not found", and no link is broken.

    Raises:
        ConfigurationError: It is unknown whether the path exists. The error is about ``field``.
    """
    path = Path(path)
    try:
        os.stat(path)
    except FileNotFoundError, NotADirectoryError:
        _refuse_broken_link(path, field)
        return False
    except (OSError, ValueError) as exc:  # ValueError: a null character in the path
        raise _unreadable(path, exc, field) from exc
    return True


def files_in(folder: Path, pattern: str, *, field: str | None = None) -> list[Path]:
    """Returns the sorted entries of a folder whose names match a pattern, such as ``*.key``. An absent one has none.

    Raises:
        ConfigurationError: It is unknown what the folder holds.
    """
    try:
        entries = sorted(folder.iterdir()) if is_present(folder, field=field) else []
    except OSError as exc:
        raise _unreadable(folder, exc, field) from exc
    return [entry for entry in entries if entry.match(pattern)]


def _refuse_broken_link(path: Path, field: str | None) -> None:
    for place in (path, *path.parents):
        if os.path.exists(place):
            return
        if os.path.islink(place):
            problem = f"{str(place)!r} is a link to {os.readlink(place)!r}, which is not there"
            raise ConfigurationError(f"{problem}; mount its disk, or correct the link", field=field)


def _unreadable(path: Path, error: OSError | ValueError, field: str | None) -> ConfigurationError:
    reason = error.strerror if isinstance(error, OSError) else error
    is_forbidden = isinstance(error, PermissionError)
    remedy = (
        "run this as its owner, or let this user into its folders" if is_forbidden else "check the path and its disk"
    )
    return ConfigurationError(f"{str(path)!r} can't be read: {reason}; {remedy}", field=field)
