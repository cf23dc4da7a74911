"""Keeps a command working if its terminal has closed, its pipe is broken, or the disk of its log is full.

Stderr has only progress, notes and errors, so a failed write there is ignored. Stdout has the result, so a failed write
there ends the command. A command therefore saves its files before it prints, and a learner erases its state afterwards.
"""

import errno
import io
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any


class ReaderGone(BrokenPipeError):
    """The reader of stdout wants no more, as with ``| head``. That needs no message."""


class _Guarded:
    """Stands in for a standard stream, and ignores a failed write."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self.has_failed = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def write(self, text: str) -> int:
        try:
            self._stream.write(text)
        except OSError as exc:
            self._fail(exc)
        return len(text)

    def flush(self) -> None:
        try:
            self._stream.flush()
        except OSError as exc:
            self._fail(exc)

    def _fail(self, error: OSError) -> None:
        self.has_failed = True


class _GuardedResult(_Guarded):
    """Stands in for stdout, and names it in the error of a failed write."""

    def _fail(self, error: OSError) -> None:
        super()._fail(error)
        if error.errno == errno.EPIPE:
            raise ReaderGone(*error.args) from error
        reason = error.strerror or error
        raise OSError(f"stdout can't be written: {reason}; the files that were saved are kept") from error


@contextmanager
def guarded(*, until_exit: bool) -> Iterator[None]:
    """Guards stdout and stderr during a command. ``until_exit`` says that the process ends after the command.

    Python flushes both streams when it exits, and turns a failure into the status 120. A stream that has failed still
    holds the text that it could not write, so it goes on ignoring failures after the block.
    """
    if until_exit:
        _occupy_closed_descriptors()
    _accept_any_text()
    stdout, stderr = sys.stdout, sys.stderr
    result, notes = _GuardedResult(stdout), _Guarded(stderr)
    sys.stdout = stdout and result  # a stream that was closed from the start is None
    sys.stderr = stderr and notes
    try:
        yield
    finally:
        if sys.stdout is result:
            sys.stdout = _Guarded(stdout) if result.has_failed else stdout
        if sys.stderr is notes and not (until_exit or notes.has_failed):
            sys.stderr = stderr


def say(line: str) -> None:
    """Like ``layout.say``, for the modules that ``--help`` and a peer load. These start without that one."""
    from p2p_labeldp.reports.terminal import layout

    layout.say(line)


def _occupy_closed_descriptors() -> None:
    """Opens the null device for a stream that the shell has closed, as with ``2>&-``.

    Otherwise the next file would get its descriptor, and a library or a child process would print into that file.
    """
    with suppress(OSError):
        while (descriptor := os.open(os.devnull, os.O_RDWR)) <= 2:
            os.set_inheritable(descriptor, True)
        os.close(descriptor)


def _accept_any_text() -> None:
    """Makes redirected output UTF-8, also on Windows. A terminal shows codes for the letters that it lacks."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper) and stream.encoding.lower() != "utf-8":
            stream.reconfigure(encoding=stream.encoding if stream.isatty() else "utf-8", errors="backslashreplace")
