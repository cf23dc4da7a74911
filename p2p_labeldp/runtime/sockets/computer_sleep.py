"""How long this computer has slept.

A round goes on while a laptop is closed, so a party must count that time. The wall clock would, but it also jumps when
it is set. The monotonic clock of the event loop does not jump, but on Linux and macOS it stands still during a sleep.
Both systems have a second monotonic clock that goes on, so the difference of the two is the time asleep. On Windows the
loop's own clock goes on.
"""

import sys
import time

if sys.platform == "linux":
    # A Python that was built against old headers, as some of conda-forge are, lacks the name of this clock.
    _CLOCKS: tuple[int, int] | None = getattr(time, "CLOCK_BOOTTIME", 7), time.CLOCK_MONOTONIC
elif sys.platform == "darwin":
    _CLOCKS: tuple[int, int] | None = time.CLOCK_MONOTONIC_RAW, time.CLOCK_UPTIME_RAW
else:
    _CLOCKS: tuple[int, int] | None = None

_MIN_SLEEP_SECONDS = 1.0  # a smaller difference comes from reading the two clocks one after the other


class SleepCounter:
    """Counts the seconds that the computer sleeps from now on."""

    def __init__(self) -> None:
        self._before = max(_read_seconds_asleep(), _read_seconds_asleep())
        self._seconds = 0.0

    def seconds(self) -> float:
        """Returns the seconds so far. They never decrease."""
        if (seconds := _read_seconds_asleep() - self._before) > self._seconds + _MIN_SLEEP_SECONDS:
            self._seconds = seconds
        return self._seconds


def _read_seconds_asleep() -> float:
    """Returns the seconds asleep since the computer started, or fewer if the process pauses between its readings."""
    if sys.platform == "win32" or _CLOCKS is None:
        return 0.0
    return time.clock_gettime(_CLOCKS[0]) - time.clock_gettime(_CLOCKS[1])
