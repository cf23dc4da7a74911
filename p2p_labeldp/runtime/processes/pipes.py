"""Pipes and files that a child process inherits, on every system.

On Linux and macOS, a child inherits a descriptor under its number, and a selector tells which pipes have data. On
Windows it inherits the *handle* behind the descriptor, and selectors take only sockets, so each pipe is polled in turn.
Sockets would be no better there: when a process ends, Windows resets its connections and drops their unread data.
"""

import os
import selectors
import sys
import time
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from typing import IO

if sys.platform == "win32":
    import _winapi
    import msvcrt

PIPE_BYTES = 1 << 20
_PAUSE_SECONDS = 0.01  # between two polls of empty pipes on Windows


def create(reader: ExitStack, writer: ExitStack) -> tuple[IO[bytes], IO[bytes]]:
    """Returns the two unbuffered ends of a new pipe. Each is closed by its stack."""
    if sys.platform == "win32":
        read_fd, write_fd = map(descriptor, _winapi.CreatePipe(None, PIPE_BYTES))  # os.pipe has room for 4 KiB
    else:
        read_fd, write_fd = os.pipe()
    return reader.enter_context(os.fdopen(read_fd, "rb", 0)), writer.enter_context(os.fdopen(write_fd, "wb", 0))


def enlarge(pipe: IO[bytes]) -> None:
    """Gives a pipe with many writers room for ``PIPE_BYTES``, where that is possible. A smaller one is only slower."""
    if sys.platform == "linux":
        import fcntl

        with suppress(AttributeError, OSError):
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, PIPE_BYTES)


def number_for_child(fd: int) -> int:
    """Returns the number under which a child can inherit ``fd``. The child passes it to ``descriptor``."""
    if sys.platform == "win32":
        os.set_handle_inheritable(handle := msvcrt.get_osfhandle(fd), True)
        return handle
    else:  # noqa: RET505  a type checker skips only the other branch
        return fd


def descriptor(number: int) -> int:
    """Returns the descriptor for an inherited number. Call it once for each number."""
    if sys.platform == "win32":
        return msvcrt.open_osfhandle(number, os.O_NOINHERIT)
    else:  # noqa: RET505  as above
        return number


class Incoming:
    """Tells which of some pipes can be read without waiting, because they have data or have ended."""

    def __init__(self, fds: Iterable[int]) -> None:
        self.open = set(fds)
        self._selector = selectors.DefaultSelector()
        if sys.platform != "win32":
            for fd in self.open:
                self._selector.register(fd, selectors.EVENT_READ)

    def ready(self, seconds: float = 0.0) -> list[int]:
        """Returns those pipes. If there is none, it waits for one, but no longer than ``seconds``."""
        if sys.platform == "win32":
            if not (found := list(filter(_can_be_read, self.open))):
                time.sleep(min(seconds, _PAUSE_SECONDS))
            return found
        else:  # noqa: RET505  as above
            return [key.fd for key, _ in self._selector.select(seconds)]

    def forget(self, fd: int) -> None:
        """Stops looking at a pipe that has ended."""
        self.open.remove(fd)
        if sys.platform != "win32":
            self._selector.unregister(fd)

    def close(self) -> None:
        """Frees the selector. The pipes stay open."""
        self._selector.close()


if sys.platform == "win32":

    def _can_be_read(fd: int) -> bool:
        try:
            return bool(_winapi.PeekNamedPipe(msvcrt.get_osfhandle(fd))[0])
        except OSError:  # it has ended
            return True
