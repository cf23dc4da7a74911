"""The person's terminal: prompts that only the person can answer, and input that never appears on the screen.

The person pastes text that the organiser has written. Its further lines must not answer later prompts, or reach the
shell when the program ends. So pending input is discarded before each prompt, and at the end.
"""

import io
import os
import sys
import textwrap
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress

from p2p_labeldp.cli.dialogue.typed_choices import simplify

# A long paste arrives in pieces, because the terminal's buffer is small. It is over after this time without input.
QUIET_SECONDS = 0.15
_MAX_PASTED_CHARACTERS = 1 << 16
_MAX_COLUMNS = 100  # longer lines are hard to read
_DEFAULT_COLUMNS = 80
_MIN_COLUMNS = 30
_REFUSALS = ("", "n", "no", "stop", "quit", "exit")


class DialogueDeclined(Exception):
    """The person does not want to go on."""


def is_available() -> bool:
    """Returns whether a person can read the prompts and answer them."""
    return all(stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr))


class Terminal:
    """Writes to stderr and reads from stdin. Use it as a context manager, which restores the terminal at the end."""

    def __init__(self) -> None:
        self._restoring = ExitStack()

    def __enter__(self) -> Terminal:
        if isinstance(sys.stdin, io.TextIOWrapper):
            sys.stdin.reconfigure(errors="replace")  # a decoding error would show a part of what was typed
        return self

    def __exit__(self, *_: object) -> None:
        with self._restoring, suppress(EOFError):
            _discard_pending_input()

    @property
    def columns(self) -> int:
        """The number of columns that a line may fill."""
        try:
            width = os.get_terminal_size(sys.stderr.fileno()).columns or _DEFAULT_COLUMNS
        except OSError:
            width = _DEFAULT_COLUMNS
        return max(_MIN_COLUMNS, min(width - 1, _MAX_COLUMNS))

    def show(self, line: str = "") -> None:
        """Writes one line as it is."""
        with suppress(OSError):  # a closed window must not end a round in which the label is spent
            print(line, file=sys.stderr, flush=True)

    def say(self, paragraph: str) -> None:
        """Writes the program's own sentences, broken into lines between words."""
        self.show(textwrap.fill(paragraph, self.columns, break_long_words=False, break_on_hyphens=False))

    def ask(self, prompt: str) -> str:
        """Returns the line that is typed after the prompt has appeared. Raises ``EOFError`` at the end of input."""
        _discard_pending_input()
        print(prompt, end="", file=sys.stderr, flush=True)
        line = sys.stdin.readline()
        if not line.endswith("\n"):
            raise EOFError
        return line.strip()

    def ask_for_paste(self, prompt: str) -> str:
        """Like ``ask``, but also returns the further lines that were pasted with the first."""
        first_line = self.ask(prompt)
        rest = self._read_rest_of_paste()
        if rest and not rest.endswith("\n"):
            self.show()
        return f"{first_line}\n{rest}"

    def _read_rest_of_paste(self) -> str:
        rest = ""
        for piece in _pending_input():
            rest = (rest + piece)[:_MAX_PASTED_CHARACTERS]
        return rest

    def ask_or_stop(self, prompt: str) -> str:
        """Returns the simplified reply. Raises ``DialogueDeclined`` only for Enter or a clear no, not for a slip."""
        reply = simplify(self.ask(prompt))
        if reply in _REFUSALS:
            raise DialogueDeclined
        return reply

    def require(self, word: str, purpose: str) -> None:
        """Asks until the person types this word, or declines."""
        while self.ask_or_stop(f"Type '{word}' {purpose}: ") != word:
            pass

    def ask_hidden(self, prompt: str) -> str:
        """Like ``ask``, but shows nothing of the input.

        Input stays hidden until the end, because a person who sees no reaction may type their answer once more.
        """
        self._restoring.enter_context(_without_echo())
        if sys.platform == "win32":
            import getpass

            _discard_pending_input()
            return getpass.getpass(prompt).strip()
        line = self.ask(prompt)
        self.show()
        return line


if sys.platform == "win32":
    import msvcrt

    def _pending_input() -> Iterator[str]:
        time.sleep(QUIET_SECONDS)
        while msvcrt.kbhit():
            while msvcrt.kbhit():
                yield msvcrt.getwch()
            time.sleep(QUIET_SECONDS)

    def _discard_pending_input() -> None:
        for _ in _pending_input():
            pass

    def _without_echo() -> AbstractContextManager[None]:
        """A console shows input only while a program reads a line, and ``getpass`` reads single keys instead."""
        return nullcontext()

else:
    import select
    import signal
    import termios

    _LOCAL_MODES = 3  # their place in the list of `tcgetattr`

    def _pending_input() -> Iterator[str]:
        """The terminal's line mode is off meanwhile, because it would hold back a last line that has no line end."""
        try:
            usual_modes = termios.tcgetattr(sys.stdin)
            modes = list(usual_modes)
            modes[_LOCAL_MODES] &= ~termios.ICANON
            termios.tcsetattr(sys.stdin, termios.TCSANOW, modes)
        except termios.error as exc:  # the window was closed
            raise EOFError from exc
        try:
            while select.select([sys.stdin], [], [], QUIET_SECONDS)[0] and (piece := os.read(sys.stdin.fileno(), 4096)):
                yield piece.decode(errors="replace")
        finally:
            with suppress(termios.error):
                termios.tcsetattr(sys.stdin, termios.TCSANOW, usual_modes)

    def _discard_pending_input() -> None:
        try:
            while select.select([sys.stdin], [], [], QUIET_SECONDS)[0]:
                termios.tcflush(sys.stdin, termios.TCIFLUSH)
            termios.tcflush(sys.stdin, termios.TCIFLUSH)  # `select` does not report an unfinished line
        except termios.error as exc:  # the window was closed
            raise EOFError from exc

    @contextmanager
    def _without_echo() -> Iterator[None]:
        usual_modes = termios.tcgetattr(sys.stdin)
        hiding_modes = list(usual_modes)
        hiding_modes[_LOCAL_MODES] &= ~(termios.ECHO | termios.ECHONL)

        def hide(*_: object) -> None:
            termios.tcsetattr(sys.stdin, termios.TCSANOW, hiding_modes)

        def hide_again(*_: object) -> None:
            """After Ctrl-Z the shell has turned the echo on. In the background, the terminal is the shell's."""
            with suppress(OSError, termios.error):
                if os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp():
                    hide()

        hide()
        usual_handler = signal.signal(signal.SIGCONT, hide_again)
        try:
            yield
        finally:
            signal.signal(signal.SIGCONT, usual_handler)
            with suppress(termios.error):
                termios.tcsetattr(sys.stdin, termios.TCSANOW, usual_modes)
