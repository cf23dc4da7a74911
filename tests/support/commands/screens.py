"""A terminal in the test's own process, and the rows that stay on it."""

import io
import math
import re
import sys

_ESCAPE = re.compile(r"\x1b\[[\d;?]*[A-Za-z]")
_ERASED = "\x1b[2K"


class Screen(io.StringIO):
    """Stands for both stdout and stderr of a terminal with so many columns."""

    def __init__(self, monkeypatch, columns=80):
        super().__init__(newline="")
        self.columns = columns
        monkeypatch.setenv("COLUMNS", str(columns))
        monkeypatch.setenv("TERM", "xterm")
        monkeypatch.delenv("NO_COLOR", raising=False)
        monkeypatch.setattr("rich.console.detect_legacy_windows", lambda: False)
        monkeypatch.setattr(sys, "stdout", self)
        monkeypatch.setattr(sys, "stderr", self)

    def isatty(self):
        return True

    @property
    def lines(self):
        """The lines that have not been erased, without colours."""
        lines = [_ESCAPE.sub("", line.rpartition(_ERASED)[2]) for line in self.getvalue().split("\n")]
        return lines if lines[-1] else lines[:-1]

    @property
    def rows(self):
        """The number of rows that the lines take, if the terminal breaks those that are too long."""
        return sum(max(1, math.ceil(len(line) / self.columns)) for line in self.lines)
