"""Writes a file whose name the user has chosen.

It never replaces a file, except an earlier page by a new one. A page or a table is never written under the name of
another format, because other programs open it by its name. A file has its final permissions from the start, so that no
other user can ever read a secret.
"""

import os
import stat
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.cli.output import streams
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.user_io import durable_files, user_paths

_PAGE_START = b"<!DOCTYPE html>"
_PAGE_POLICY = b"""content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">"""
_PAGE_HEAD_BYTES = 512  # the pages of every version have their policy within these


@dataclass(frozen=True, slots=True)
class NewFileKind:
    """What a file holds: its ``name`` in a message, and its usual ``ending``.

    Any name fits a file that only this package reads.
    """

    name: str
    ending: str


PAGE = NewFileKind("an HTML page", ".html")
TABLE = NewFileKind("CSV text, which spreadsheets open", ".csv")
EXAMPLE = NewFileKind("an example", ".json")
KEY = NewFileKind("a secret key", ".key")
ENROLMENT = NewFileKind("an enrolment", ".enrolment")
MANIFEST = NewFileKind("a manifest", ".manifest")
INVITATION = NewFileKind("an invitation", ".invite")


def warn_about_secrets(path: str) -> None:
    """Says on Windows, which ignores the permissions of a new file, where secrets belong."""
    if sys.platform == "win32":
        readers = f"on Windows, everyone who can read its folder can read {path!r}"
        streams.say(f"warning: {readers}; keep keys and state files in your user profile")


def mode_of_copy(source: str, file: str) -> int:
    """Returns the permissions of a ``file`` that has the cells of ``source``, so that nobody new can read them."""
    try:
        original = os.stat(user_paths.resolved(source, field="FILE"))
        folder = Path(file).parent.stat()
    except OSError:
        return 0o600
    mode = stat.S_IRUSR | (original.st_mode & 0o666)
    if sys.platform != "win32":
        takes_group_of_folder = folder.st_mode & stat.S_ISGID or sys.platform == "darwin"
        group = folder.st_gid if takes_group_of_folder else os.getegid()
        if group != original.st_gid:  # its members had only the rights of all others
            as_others = (mode & 0o006) << 3
            mode &= 0o606 | as_others
    return mode


def check(file: str, *, field: str, kind: NewFileKind | None = None) -> None:
    """Refuses a name that ``write`` would refuse. A command calls it before long work."""
    if os.path.lexists(file) and not (kind is PAGE and _is_replaceable(file, field)):
        other = ", and is not a page that this program wrote" if kind is PAGE else ""
        raise ConfigurationError(f"{file!r} exists already{other}; choose a new file", field=field)
    named = user_paths.format_named(file)
    if kind is PAGE and file.lower().endswith(".md"):  # Markdown can contain HTML
        return
    if kind in (PAGE, TABLE) and kind and named not in (None, user_paths.format_named(f"name{kind.ending}")):
        raise ConfigurationError(
            f"{file!r} is named like {named}, but the command writes {kind.name}; end the name with {kind.ending}",
            field=field,
        )


def write(file: str, content: bytes, *, mode: int, field: str, kind: NewFileKind | None = None) -> None:
    """Writes a file completely or not at all, with the permissions ``mode``. Errors name the option ``field``."""
    check(file, field=field, kind=kind)
    with refusing_path(file, "written to", field=field):
        if kind is not PAGE or not os.path.lexists(file):
            _create(Path(file), content, mode)
            return
        with durable_files.replacing(Path(file).resolve()) as partial:  # a link to the page stays a link
            _create(partial, content, mode)


def _create(file: Path, content: bytes, mode: int) -> None:
    descriptor = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with os.fdopen(descriptor, "wb") as opened:
            opened.write(content)
    except BaseException:
        with suppress(OSError):
            file.unlink()
        raise


def _is_replaceable(file: str, field: str) -> bool:
    """Returns whether a file is a page of this program, or empty, as a script's temporary file is."""
    if not os.path.isfile(file):
        return False
    with refusing_path(file, "read", field=field), open(file, "rb") as opened:
        head = opened.read(_PAGE_HEAD_BYTES)
    return not head or (head.lstrip().startswith(_PAGE_START) and _PAGE_POLICY in head)
