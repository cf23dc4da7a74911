"""Writes a new file. It has its final permissions from the start, so that no other user can ever read a secret."""

import os
import sys

from p2p_labeldp.errors import ConfigurationError


def warn_about_secrets(path: str) -> None:
    """Says on Windows, which ignores the permissions of a new file, where secrets belong."""
    if sys.platform == "win32":
        print(
            f"warning: on Windows, everyone who can read its folder can read {path!r}; keep keys and state files in"
            " your user profile",
            file=sys.stderr,
        )


def write(file: str, content: bytes, *, mode: int, field: str) -> None:
    """Writes a new file with the permissions ``mode``. Errors name the option ``field``, which gave the path."""
    try:
        descriptor = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        with os.fdopen(descriptor, "wb") as opened:
            opened.write(content)
    except FileExistsError as exc:
        raise ConfigurationError(f"{file!r} exists already; choose a new file", field=field) from exc
    except OSError as exc:
        raise ConfigurationError(f"{file!r} can't be written: {exc.strerror}", field=field) from exc
