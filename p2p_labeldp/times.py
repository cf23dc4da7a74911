"""Writes lengths of time and moments for people."""

import math
import time


def duration(seconds: float) -> str:
    """Returns an upper bound such as ``45 s`` or ``24 h 02 min``."""
    if seconds < 3600:
        return f"{max(0, math.ceil(seconds))} s"
    hours, minutes = divmod(math.ceil(seconds / 60), 60)
    return f"{hours} h {minutes:02} min"


def clock_time(seconds: float) -> str:
    """Returns the moment in so many ``seconds`` from now. It is in UTC, because the parties can be anywhere."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(time.time() + seconds))
