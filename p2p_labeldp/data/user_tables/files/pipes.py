"""Lets a table be looked at before it is used, although a pipe gives its content only once."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

_IS_PEEKING = ContextVar("is_peeking", default=False)
_peeked: dict[tuple[int, int], bytes] = {}  # by device and inode, because the next pipe often gets the same path


@contextmanager
def peeking() -> Iterator[None]:
    """Keeps what the block reads from a pipe for the next reader."""
    token = _IS_PEEKING.set(True)
    try:
        yield
    finally:
        _IS_PEEKING.reset(token)


def read_bytes(file: Path) -> bytes:
    """Returns the content of a file or a pipe."""
    if file.is_file():
        return file.read_bytes()
    status = file.stat()
    pipe = status.st_dev, status.st_ino
    data = _peeked.pop(pipe) if pipe in _peeked else file.read_bytes()
    if _IS_PEEKING.get():
        _peeked[pipe] = data
    return data
