"""Reads the lines that are typed into a command's terminal, without ever blocking or stopping the command.

A process that reads its terminal from the background, as under ``&``, is stopped by SIGTTIN. A stopped learner would
stall its whole round. So the terminal is read only while the command is its foreground job, which can change at any
time with ``fg`` and ``bg``. Input from a pipe or a file is never read, because a script may need it.
"""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

_STDIN = 0
_MOST_BYTES = 4096  # of one read, and of a line


class TypedLines:
    """The terminal of this process. ``descriptor`` is None if there is none; on Windows its value is not used."""

    def __init__(self, descriptor: int | None) -> None:
        self._descriptor = descriptor
        self._unfinished = ""

    @property
    def is_attended(self) -> bool:
        """Whether a line that is typed now would reach this process."""
        if self._descriptor is None:
            return False
        if sys.platform == "win32":
            return True
        try:
            return os.tcgetpgrp(self._descriptor) == os.getpgrp()
        except OSError:
            return False

    def take(self) -> list[str]:
        """Returns the lines that were finished since the last call. An error ends all reading, but Ctrl-D does not."""
        if self._descriptor is None or not self.is_attended:
            return []
        try:
            text = _read_waiting_text(self._descriptor)
        except OSError:
            if self.is_attended:  # otherwise the command has just been moved to the background
                self._descriptor = None
            return []
        *lines, unfinished = (self._unfinished + text).replace("\r", "\n").split("\n")
        self._unfinished = unfinished[:_MOST_BYTES]
        return list(map(_without_erased_characters, lines))


def _without_erased_characters(line: str) -> str:
    """Applies backspaces, which the console of Windows passes on as characters."""
    kept = ""
    for character in line:
        kept = kept[:-1] if character == "\b" else kept + character
    return kept


if sys.platform == "win32":
    import ctypes
    import msvcrt

    def _open_terminal(_stack: ExitStack) -> int | None:
        handle = ctypes.c_void_p(msvcrt.get_osfhandle(_STDIN))
        is_console = ctypes.windll.kernel32.GetConsoleMode(handle, ctypes.byref(ctypes.c_ulong()))  # NUL passes isatty
        return _STDIN if is_console else None

    def _read_waiting_text(_descriptor: int) -> str:
        text = ""
        while len(text) < _MOST_BYTES and msvcrt.kbhit():
            text += msvcrt.getwche()
        if "\r" in text:
            msvcrt.putwch("\n")
        return text

else:

    def _open_terminal(stack: ExitStack) -> int | None:
        os.tcgetpgrp(_STDIN)  # fails unless the standard input is the controlling terminal
        # The standard input is shared with the shell, so it must not be made non-blocking.
        descriptor = os.open(os.ctermid(), os.O_RDONLY | os.O_NONBLOCK)
        stack.callback(os.close, descriptor)
        stack.callback(signal.signal, signal.SIGTTIN, signal.signal(signal.SIGTTIN, signal.SIG_IGN))
        return descriptor

    def _read_waiting_text(descriptor: int) -> str:
        try:
            typed = os.read(descriptor, _MOST_BYTES)
        except BlockingIOError:
            return ""
        return typed.decode(errors="replace")


@contextmanager
def typed_lines() -> Iterator[TypedLines]:
    """Opens the terminal for the block, if there is one. Use it in the main thread."""
    with ExitStack() as stack:
        try:
            descriptor = _open_terminal(stack)
        except OSError:
            descriptor = None
        yield TypedLines(descriptor)
