"""Writes counts, times and the texts of other parties for people, and paces lines of progress."""

import math
import re
import time
import unicodedata
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from decimal import ROUND_CEILING, Context
from typing import NamedTuple

SECONDS_BETWEEN_LOOKS = 2.0
"""How often a learner looks at its progress, so that thousands of reports do not cause thousands of lines."""
LEAST_SILENT_SECONDS = 10.0  # between two lines whose counts merely grow
MOST_SILENT_SECONDS = 15.0
LINE_COLUMNS = 66
"""Width of a learner's lines in Compose. With the name that ``up`` puts before each, they fit into 80 columns."""

_STRAIGHT = str.maketrans({
    **dict.fromkeys("\u2018\u2019\u201a\u201b\u2039\u203a\u2032\u02bc\u00b4`", "'"),
    **dict.fromkeys("\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033\uff02", '"'),
    **dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2015\u2212", "-"),
    **dict.fromkeys("\u00a0\u2009\u202f\u3000", " "),
    "\u2026": "...",
})  # fmt: skip
_NEW_EMOJI = re.compile("[\U0001f300-\U0001faff]")  # Python does not know those that are newer than itself
_SPELLING = re.compile(
    r"(?<=[^\x00-\xa0\s\u200b-\u200f])[\u200c\u200d]|(?<=\U0001f3f4)[\U000e0061-\U000e007a]{4,6}\U000e007f"
)
"""Invisible characters that belong to a word or an emoji: one half-space or joiner after it, or the tags of a flag."""
_ESCAPED_JOINER = re.compile(r"(?<=[^\x00-\xa0\s])\\u200[cd]")
_ESCAPE = re.compile(r"\\(x[0-9a-f]{2}|u[0-9a-f]{4}|U000[0-9a-f]{5}|[nrt])")
_VARIATION_SELECTORS = re.compile("[\ufe00-\ufe0f]")


def straightened(text: str) -> str:
    """Undoes what an editor does to typed text: curly quotes and apostrophes, long dashes, special spaces and an
    ellipsis become the characters of a keyboard. The result is for comparisons only.
    """
    # Editors turn two hyphens between words into one dash.
    return re.sub(r"(\w ?)--(?= ?\w)", r"\1-", text.translate(_STRAIGHT))


def as_typed(text: str) -> str:
    """Returns an id or address without what a UTF-8 file adds to it: a byte order mark and a line end.

    Users write ``$(cat learner.id)@HOST:PORT``, and a file from Windows brings both along.
    """
    return re.sub(r"\ufeff|[\r\n]+(?=[@:])", "", text).strip()


def counted(number: int, thing: str, *, separators: bool = False) -> str:
    """Returns a number with its noun, such as ``1 row`` or ``2000 rows``; with ``separators``, ``2,000 rows``."""
    digits = f"{number:,}" if separators else f"{number}"
    noun = thing if number == 1 else f"{thing}s"
    return f"{digits} {noun}"


def listed_ids(ids: Sequence[int], most: int = 15) -> str:
    """Lists the ids of clusters, but only the first of many."""
    more = f" and {len(ids) - most:,} more" if len(ids) > most else ""
    return ", ".join(map(str, ids[:most])) + more


def rounded_up(bound: float) -> str:
    """Returns an upper bound with three significant digits. It is rounded up, so that it stays true."""
    # repr gives the shortest decimal; the exact binary value can be slightly above a round number.
    shortest_decimal = repr(float(bound))
    rounded = Context(prec=3, rounding=ROUND_CEILING).create_decimal(shortest_decimal)
    return f"{float(rounded):.3g}"


def printable(line: str, *, hidden: str = "?") -> str:
    """Replaces control characters by ``hidden``, so that text from another party cannot control or reorder a line.

    A special space becomes a plain one. The half-space of Persian and the joiners of emoji stay, as in any spelling.
    """
    if line.isprintable():
        return line
    spelling = {place for match in _SPELLING.finditer(line) for place in range(*match.span())}

    def shown(place: int, character: str) -> str:
        if character.isprintable() or place in spelling or _NEW_EMOJI.match(character):
            return character
        return " " if unicodedata.category(character) == "Zs" else hidden

    return "".join(map(shown, range(len(line)), line, strict=True))


def shortened(text: str, most: int) -> str:
    """Cuts a text that stands alone, such as a file's name or one cell, to a printable line of ``most`` characters.

    The name of a column, category or class has neighbours, so it needs ``long_names.short_forms`` instead.
    """
    line = printable(text, hidden=" ")
    return line if len(line) <= most else f"{line[: most - 3]}..."


def in_quotes(name: str) -> str:
    """Quotes a user's name within a sentence. Unlike ``repr``, it escapes only unprintable characters."""
    shown = with_joiners("".join(one if one.isprintable() else repr(one)[1:-1] for one in name))
    if "'" not in name:
        return f"'{shown}'"
    return f"\u201c{shown}\u201d" if '"' in name else f'"{shown}"'


def with_joiners(sentence: str) -> str:
    r"""Restores the half-spaces and joiners that ``repr`` has written as ``\u200c`` or ``\u200d`` in a quoted name."""
    return _ESCAPED_JOINER.sub(lambda match: unescaped(match[0]), sentence)


def unescaped(name: str, *, controls: bool = True) -> str:
    r"""Returns a name that was copied from a message, with its characters in place of escapes such as ``\xa0``.

    Only the escapes that ``repr`` writes are read, and those of control characters only with ``controls``.
    """

    def read(match: re.Match[str]) -> str:
        character = match[0].encode("ascii").decode("unicode_escape")
        is_wanted = controls or unicodedata.category(character) in ("Cf", "Zs")
        return character if is_wanted and not character.isprintable() else match[0]

    return _ESCAPE.sub(read, name)


def without_invisible(name: str) -> str:
    """Removes the characters that take no room, such as joiners, soft hyphens and marks of direction."""
    if name.isascii():
        return name
    return "".join(one for one in _VARIATION_SELECTORS.sub("", name) if unicodedata.category(one) != "Cf")


class TimeUnit(NamedTuple):
    """A unit of time: its plural ``name``, the ``symbol`` that follows a number, and its length in ``seconds``."""

    name: str
    symbol: str
    seconds: int


SECONDS = TimeUnit("seconds", "s", 1)
HOURS = TimeUnit("hours", "h", 3600)
DAYS = TimeUnit("days", "days", 86_400)


def unit_for(seconds: float) -> TimeUnit:
    """Returns the unit in which a time is easiest to read: hours from one hour on, and days from two days on."""
    if seconds < HOURS.seconds:
        return SECONDS
    return HOURS if seconds < 2 * DAYS.seconds else DAYS


def measured_time(seconds: float, *, is_simulated: bool = False, short: bool = False) -> str:
    """Returns a time such as ``16.5 seconds``, ``12.2 simulated days`` or, if ``short``, ``3.0 h``."""
    unit = unit_for(seconds)
    clock = " simulated" if is_simulated else ""
    return f"{seconds / unit.seconds:,.1f}{clock} {unit.symbol if short else unit.name}"


def given_time(seconds: float) -> str:
    """Returns the value of a setting, such as ``600 s``, ``16 h`` or ``2 days``. Hours and days have three digits."""
    unit = unit_for(seconds)
    digits = 6 if unit is SECONDS else 3
    return f"{seconds / unit.seconds:.{digits}g} {unit.symbol}"


def duration(seconds: float) -> str:
    """Returns an upper bound such as ``45 s``, ``15 min``, ``24 h 02 min``, ``2 days`` or ``20 days 3 h``."""
    if seconds < 120:
        return f"{max(0, math.ceil(seconds))} s"
    whole_minutes = math.ceil(seconds / 60)
    if whole_minutes < 60:
        return f"{whole_minutes} min"
    if unit_for(60 * whole_minutes) is HOURS:
        hours, minutes = divmod(whole_minutes, 60)
        return f"{hours} h {minutes:02} min"
    days, hours = divmod(math.ceil(seconds / HOURS.seconds), 24)
    return f"{days} days {hours} h" if hours else f"{days} days"


def in_utc(unix_seconds: float) -> datetime:
    """Returns a moment in UTC. ``datetime.fromtimestamp`` fails on Windows before 1970 and after the year 3000."""
    return datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=unix_seconds)


def clock_time(seconds: float) -> str:
    """Returns the moment in so many ``seconds`` from now. It is in UTC, because the parties can be anywhere."""
    return f"{in_utc(time.time() + seconds):%Y-%m-%d %H:%M} UTC"


def stamped(seconds: float, text: str) -> str:
    """Returns a learner's line with the time since its round opened, such as ``  45 s`` or ``2 days 3 h``."""
    stamp = f"{seconds:4.0f} s" if round(seconds) < 1000 else duration(seconds)
    return f"{stamp}  {text}"


class StatusLine:
    """Decides when a learner says how far it is: when that has changed, and again before it is silent too long."""

    def __init__(self) -> None:
        self.said = ""
        self._said_at = -math.inf

    def is_due(self, state: str, now: float, most_silent: float = MOST_SILENT_SECONDS, *, urgent: bool = True) -> bool:
        """Returns whether to say ``state`` now. If so, it counts as said. A change waits unless it is ``urgent``."""
        has_changed = state != self.said and (urgent or now >= self._said_at + LEAST_SILENT_SECONDS)
        would_be_silent_too_long = now + SECONDS_BETWEEN_LOOKS >= self._said_at + most_silent
        if not (has_changed or would_be_silent_too_long):
            return False
        self.said = state
        self._said_at = now
        return True
