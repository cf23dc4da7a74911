"""Rate-limits the log lines that other parties can cause, so that they cannot fill a disk or hide other lines."""

import time
from collections.abc import Callable

from p2p_labeldp.events import printable
from p2p_labeldp.runtime.sockets.http.rate_limit import Limiter, Rate

LINES = Rate(per_second=0.1, burst=20.0)
SAME_LINE = Rate(per_second=1 / 60, burst=1.0)  # a request that fails is usually retried several times a second
_KEPT_LINES = 64


class LimitedLog:
    """Passes on 20 lines at once and then one every ten seconds, and the same line at most once a minute.

    Each line is shortened and made printable, because it can quote what another party has sent. ``monotonic`` returns
    the seconds of a clock that is never set back.
    """

    def __init__(self, write: Callable[[str], None], monotonic: Callable[[], float] = time.monotonic) -> None:
        self._write = write
        self._monotonic = monotonic
        self._all_lines_limit = Limiter(LINES, capacity=1)
        self._same_line_limit = Limiter(SAME_LINE, capacity=_KEPT_LINES)
        self._left_out = 0

    def say(self, text: str) -> None:
        """Writes a line if the limits allow it, with the number of other lines that were left out before it."""
        line = printable(text)
        now = self._monotonic()
        if self._same_line_limit.charge(line.encode(), now):
            return
        if self._all_lines_limit.charge(b"", now):
            self._left_out += 1
            return
        if self._left_out:
            line = f"{line} (after {self._left_out:,} lines that were left out)"
        self._write(line)
        self._left_out = 0
