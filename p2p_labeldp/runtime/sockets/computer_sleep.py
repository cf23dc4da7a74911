"""Measures time so that a sleep of the computer counts exactly once.

A round goes on while a laptop is closed, so a party must count that time. The wall clock would, but it also jumps when
it is set. The clock of the event loop does not jump, but whether it goes on during a sleep depends on the loop: that of
asyncio stands still on Linux and macOS, whereas that of uvloop goes on on macOS. Both systems have a monotonic clock
that goes on, so a party adds the time by which its loop has fallen behind that clock. On Windows the loop's clock goes
on.

A loop also falls behind without any sleep, because uvloop reads its clock only between callbacks. So no more is added
than the computer has slept, which a third clock shows.
"""

import asyncio
import sys
import time

# The first clock goes on during a sleep, and the second stands still.
if sys.platform == "linux":
    # A Python that was built against old headers, as some of conda-forge are, lacks the name of this clock.
    _CLOCKS: tuple[int, int] | None = getattr(time, "CLOCK_BOOTTIME", 7), time.CLOCK_MONOTONIC
elif sys.platform == "darwin":
    _CLOCKS: tuple[int, int] | None = time.CLOCK_MONOTONIC_RAW, time.CLOCK_UPTIME_RAW
else:
    _CLOCKS: tuple[int, int] | None = None

_MIN_SLEEP_SECONDS = 1.0  # a smaller difference comes from reading the two clocks one after the other


class Stopwatch:
    """Counts the seconds from now on by the clock of a ``loop``, and adds the sleep that this clock has missed."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._began_by_loop = self._loop.time()
        self._began = _read_clock_with_sleep()
        self._slept_before = max(_read_seconds_asleep(), _read_seconds_asleep())
        self._slept = 0.0

    def slept(self) -> float:
        """Returns the seconds for which the computer has slept so far. They change only with a sleep."""
        if (slept := _read_seconds_asleep() - self._slept_before) > self._slept + _MIN_SLEEP_SECONDS:
            self._slept = slept
        return self._slept

    def seconds(self) -> float:
        """Returns the seconds so far. They never decrease."""
        slept = self.slept()
        by_loop = self._loop.time() - self._began_by_loop
        if not slept:
            return by_loop
        behind = _read_clock_with_sleep() - self._began - by_loop
        return by_loop + min(max(behind, 0.0), slept)


def _read_clock_with_sleep() -> float:
    if sys.platform == "win32" or _CLOCKS is None:
        return 0.0
    return time.clock_gettime(_CLOCKS[0])


def _read_seconds_asleep() -> float:
    """Returns the seconds asleep since the computer started, or fewer if the process pauses between its readings."""
    if sys.platform == "win32" or _CLOCKS is None:
        return 0.0
    return _read_clock_with_sleep() - time.clock_gettime(_CLOCKS[1])
