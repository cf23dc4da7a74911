"""A file of JSON lines to which ``measure`` and ``sweep`` append each finished row, so that they compute none twice.

If the file system has locks, only one process can use the file at a time. A line that was cut off by a crash is dropped
when the file is opened again.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.results import output_files
from p2p_labeldp.user_io import durable_files


@contextmanager
def opened[Row](
    file: Path,
    read: Callable[[bytes], Row],
    *,
    work: str,
    foreign_files: Callable[[Path], list[str]],
    mode: int = 0o666,
) -> Iterator[tuple[int, list[Row]]]:
    """Yields the descriptor of the file, and what ``read`` makes of each line. Creates the directory if it is missing.

    ``work`` is the name of the work in errors. ``foreign_files`` names the files that it must not replace when it
    begins in a directory. A new file gets the permissions ``mode``.

    Raises:
        ConfigurationError: The directory cannot be written, has such a file, or is in use by another process.
    """
    directory = file.parent
    with refusing_path(directory, "written to", field="--out"):
        if not file.exists() and (taken := foreign_files(directory)):
            problem = f"{str(directory / taken[0])!r} exists already, and is of no {work}; choose another directory"
            raise ConfigurationError(problem, field="--out")
        directory.mkdir(parents=True, exist_ok=True)
        descriptor = os.open(file, os.O_RDWR | os.O_CREAT | os.O_APPEND | durable_files.BINARY, mode)
    try:
        try:
            durable_files.lock_if_possible(descriptor, directory)
        except BlockingIOError as exc:
            problem = f"{str(directory)!r} is in use by another {work}; wait, or choose another directory"
            raise ConfigurationError(problem, field="--out") from exc
        content = file.read_bytes()
        whole = content.rfind(b"\n") + 1
        rows = [read(line) for line in content[:whole].splitlines()]
        os.ftruncate(descriptor, whole)
        yield descriptor, rows
    finally:
        os.close(descriptor)


def append(descriptor: int, line: bytes, *, name: str) -> None:
    """Appends a line to the open file of this name, and flushes it to disk.

    Raises:
        OSError: The disk is full, for example. What was written of the line is dropped when the file is next opened.
    """
    with output_files.explaining_failure(name):
        while line:  # a full disk takes a part of the line, and only the next attempt gets the reason
            written = os.write(descriptor, line)
            line = line[written:]
        durable_files.flush(descriptor)
