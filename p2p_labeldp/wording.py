"""Writes counts, times and the texts of other parties for people, and paces lines of progress."""

import math
import re
import time
from datetime import UTC, datetime, timedelta
from decimal import ROUND_CEILING, Context

SECONDS_BETWEEN_LOOKS = 2.0
"""How often a learner looks at its progress, so that thousands of reports do not cause thousands of lines."""
MOST_SILENT_SECONDS = 15.0

# A byte order mark as Python sees it: decoded, undecodable in an argument, read as Latin-1, or replaced.
_MARKS = "\ufeff|\udcff\udcfe|\udcfe\udcff|\udcef\udcbb\udcbf|\xff\xfe|\xfe\xff|\xef\xbb\xbf|\ufffd{2,3}"
_STRAIGHT = str.maketrans({
    **dict.fromkeys("\u2018\u2019\u201a\u201b\u2039\u203a\u2032\u02bc\u00b4`", "'"),
    **dict.fromkeys("\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033\uff02", '"'),
    **dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2015\u2212", "-"),
    **dict.fromkeys("\u00a0\u2009\u202f\u3000", " "),
    "\u2026": "...",
})  # fmt: skip


def straightened(text: str) -> str:
    """Undoes what an editor does to typed text: curly quotes and apostrophes, long dashes, special spaces and an
    ellipsis become the characters of a keyboard. The result is for comparisons only.
    """
    # Editors turn two hyphens between words into one dash.
    return re.sub(r"(\w ?)--(?= ?\w)", r"\1-", text.translate(_STRAIGHT))


def as_typed(text: str) -> str:
    """Returns an id or address without what a file adds to it: a byte order mark, a line end and the zeros of UTF-16.

    Users write ``$(cat learner.id)@HOST:PORT``, and a file from Windows brings all three along.
    """
    without_marks = re.sub(f"\0|{_MARKS}", "", text)
    return re.sub(r"[\r\n]+(?=[@:])", "", without_marks).strip()


def counted(number: int, thing: str, *, separators: bool = False) -> str:
    """Returns a number with its noun, such as ``1 row`` or ``2000 rows``; with ``separators``, ``2,000 rows``."""
    digits = f"{number:,}" if separators else f"{number}"
    noun = thing if number == 1 else f"{thing}s"
    return f"{digits} {noun}"


def rounded_up(bound: float) -> str:
    """Returns an upper bound with three significant digits. It is rounded up, so that it stays true."""
    # repr gives the shortest decimal; the exact binary value can be slightly above a round number.
    shortest_decimal = repr(float(bound))
    rounded = Context(prec=3, rounding=ROUND_CEILING).create_decimal(shortest_decimal)
    return f"{float(rounded):.3g}"


def printable(line: str) -> str:
    """Replaces control characters by "?", so that text from another party cannot control the terminal."""
    if line.isprintable():
        return line
    return "".join(character if character.isprintable() else "?" for character in line)


def duration(seconds: float) -> str:
    """Returns an upper bound such as ``45 s`` or ``24 h 02 min``."""
    if seconds < 3600:
        return f"{max(0, math.ceil(seconds))} s"
    hours, minutes = divmod(math.ceil(seconds / 60), 60)
    return f"{hours} h {minutes:02} min"


def in_utc(unix_seconds: float) -> datetime:
    """Returns a moment in UTC. ``datetime.fromtimestamp`` fails on Windows before 1970 and after the year 3000."""
    return datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=unix_seconds)


def clock_time(seconds: float) -> str:
    """Returns the moment in so many ``seconds`` from now. It is in UTC, because the parties can be anywhere."""
    return f"{in_utc(time.time() + seconds):%Y-%m-%d %H:%M} UTC"


class StatusLine:
    """Decides when a learner says how far it is: whenever that has changed, and again before it is silent too long."""

    def __init__(self) -> None:
        self.said = ""
        self._said_at = -math.inf

    def is_due(self, state: str, now: float, most_silent: float = MOST_SILENT_SECONDS) -> bool:
        """Returns whether to say ``state`` now. If so, it counts as said."""
        has_changed = state != self.said
        would_be_silent_too_long = now + SECONDS_BETWEEN_LOOKS >= self._said_at + most_silent
        if not (has_changed or would_be_silent_too_long):
            return False
        self.said = state
        self._said_at = now
        return True
