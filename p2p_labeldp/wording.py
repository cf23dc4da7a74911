"""Writes counts, times and the texts of other parties for people."""

import math
import time


def counted(number: int, thing: str, *, separators: bool = False) -> str:
    """Returns a number with its noun, such as ``1 row`` or ``2000 rows``; with ``separators``, ``2,000 rows``."""
    return f"{number:{',' * separators}} {thing}{'' if number == 1 else 's'}"


def printable(line: str) -> str:
    """Replaces control characters by "?", so that text from another party cannot control the terminal."""
    return line if line.isprintable() else "".join(character if character.isprintable() else "?" for character in line)


def duration(seconds: float) -> str:
    """Returns an upper bound such as ``45 s`` or ``24 h 02 min``."""
    if seconds < 3600:
        return f"{max(0, math.ceil(seconds))} s"
    hours, minutes = divmod(math.ceil(seconds / 60), 60)
    return f"{hours} h {minutes:02} min"


def clock_time(seconds: float) -> str:
    """Returns the moment in so many ``seconds`` from now. It is in UTC, because the parties can be anywhere."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(time.time() + seconds))
