"""An event loop for parties in one process, with real sockets and files, on a clock that moves only when all wait."""

import asyncio
import functools
import selectors
import time
from datetime import UTC, datetime
from unittest import mock

from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer

NOON = datetime(2100, 1, 1, 12, tzinfo=UTC).timestamp()


class _Clock(selectors.DefaultSelector):
    """Moves on when no socket has anything to do and no thread computes. So the computer's speed does not matter."""

    def __init__(self, step):
        super().__init__()
        self.now, self._step = 0.0, step
        self.computing = set()

    def select(self, timeout=None):
        events = super().select(0 if timeout == 0 else 0.001)
        if not events and timeout != 0 and not self.computing:
            self.now += self._step
        return events


class _Loop(asyncio.SelectorEventLoop):
    """Tells the clock about the work of ``asyncio.to_thread``, such as the training of a model."""

    def __init__(self, clock):
        super().__init__(clock)
        self._computing = clock.computing

    def run_in_executor(self, executor, *call):
        future = super().run_in_executor(executor, *call)
        if executor is None:
            self._computing.add(future)
            future.add_done_callback(self._computing.discard)
        return future


def run(coroutine, *, step, limit):
    """Runs a coroutine from ``NOON``, in steps of ``step`` seconds. It fails after ``limit`` seconds of that clock."""
    clock = _Clock(step)
    with (
        mock.patch.multiple(time, time=lambda: NOON + clock.now, monotonic=lambda: clock.now),
        mock.patch.dict(HttpServer.__init__.__kwdefaults__, wall_clock=time.time, monotonic=time.monotonic),
        mock.patch.dict(HttpClient.__init__.__kwdefaults__, wall_clock=time.time),
        asyncio.Runner(loop_factory=lambda: _Loop(clock)) as runner,
    ):
        # On Windows, the loop would run every timer that is due within 16 ms at once, so this clock could stand still.
        runner.get_loop()._clock_resolution = 1e-9
        runner.run(asyncio.wait_for(coroutine, limit))


def skip(seconds):
    """Moves the clock of ``run`` on at once, as if the computer had slept."""
    asyncio.get_running_loop()._selector.now += seconds


def on_own_clock(test):
    """Runs an asynchronous test whose rounds have phases of some seconds."""

    @functools.wraps(test)
    def timed(*arguments, **options):
        run(test(*arguments, **options), step=0.05, limit=300.0)

    return timed


class _JumpingClock(selectors.DefaultSelector):
    """Jumps to the next timer."""

    now = 0.0

    def select(self, timeout=None):
        assert timeout is not None, "the test would wait for ever"
        self.now += timeout
        return []


def without_waiting(test):
    """Runs an asynchronous test that uses no socket and no thread. Its timers take no real time."""

    @functools.wraps(test)
    def timed(*arguments, **options):
        clock = _JumpingClock()
        loop = asyncio.SelectorEventLoop(clock)
        loop.time = lambda: clock.now
        loop._clock_resolution = 1e-9
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.run(test(*arguments, **options))

    return timed
