"""Writes the tables and texts that ``sweep`` and ``measure`` renew each time they continue in a directory.

Both have saved their finished work before, so a failure costs nothing but the file. Its error names the likely cause.
"""

import errno
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from p2p_labeldp.results.spreadsheet_text import as_csv
from p2p_labeldp.user_io import durable_files

_NO_SPACE = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


def write_csv(file: Path, records: Sequence[Mapping[str, object]]) -> None:
    """Replaces a file as ``write`` does, by the table that ``as_csv`` makes of the records."""
    write(file, as_csv(records))


def write(file: Path, text: str) -> None:
    """Replaces a file by a text in UTF-8. If that fails, the old file stays as it was, and no partial file is left.

    Raises:
        OSError: Its text has the file, the cause and the remedy.
    """
    with explaining_failure(file), durable_files.replacing(file) as partial:
        partial.write_bytes(text.encode(errors="replace"))  # a file name in the text need not be valid Unicode


@contextmanager
def explaining_failure(file: Path | str) -> Iterator[None]:
    """Gives an ``OSError`` the text "FILE can't be written: cause; remedy". It keeps its class and its ``errno``."""
    try:
        yield
    except OSError as exc:
        explained = type(exc)(f"{str(file)!r} can't be written: {exc.strerror or exc}{_remedy(exc)}")
        explained.errno = exc.errno
        raise explained from exc


def _remedy(error: OSError) -> str:
    if error.errno in _NO_SPACE:
        return "; free some space on its disk"
    if isinstance(error, PermissionError):  # Windows does not let anyone replace a file that a spreadsheet has open
        return "; close it if another program has it open, or else check the permissions"
    return ""
