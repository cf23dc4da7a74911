"""Handles the signals that stop a command.

A party can stop in two ways. If it *ends* its round, it tells the others, and cannot come back. If it is *interrupted*,
its work is cancelled and the round stays in its state file, so the same command continues it. A system sends SIGTERM
before a reboot, and Ctrl-C is pressed by accident, so neither shows that anybody wants to end a round. Both only
interrupt. SIGUSR1 is always sent on purpose, and ends it.

Only the first signal counts. Another SIGTERM has no effect, because results are being written. SIGINT after the first
signal aborts the command at once. On Windows, Ctrl-C is SIGINT. Ctrl-Break counts as SIGTERM and cannot stand for
SIGUSR1, because a window that is closed sends the same signal.

The handlers are those of ``signal``, because asyncio has none on Windows.
"""

import asyncio
import signal
from collections.abc import Awaitable, Callable
from types import FrameType
from typing import Any

_SIGNALS = [getattr(signal, name) for name in ("SIGTERM", "SIGINT", "SIGBREAK", "SIGUSR1") if hasattr(signal, name)]


class Stopping:
    """Context manager that turns SIGTERM and SIGINT into a request to stop. Use it in the main thread.

    Attributes:
        asked: Whether a signal has arrived.
        interrupted: Whether ``around`` has cancelled its work because of that signal.
    """

    def __init__(self) -> None:
        self.asked = self.interrupted = False
        self._signals: list[str] = []  # their names, in order
        self._event: asyncio.Event | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._before: dict[signal.Signals, Any] = {}

    def __enter__(self) -> Stopping:
        self._before = {number: signal.signal(number, self._handle_signal) for number in _SIGNALS}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    def expect_another(self) -> None:
        """Forgets the signal that has ended a round, before further work. Any other signal asks for an exit."""
        if set(self._signals) == {"SIGUSR1"}:
            self.asked = False
            self._signals.clear()

    def event(self) -> asyncio.Event:
        """Returns an event of the running loop that is set after the first signal."""
        self._loop = asyncio.get_running_loop()
        self._event = asyncio.Event()
        if self.asked:
            self._event.set()
        return self._event

    async def around[T](self, work: Callable[[asyncio.Event], Awaitable[T]]) -> T | None:
        """Returns the result of ``work(stopped)``. SIGUSR1 sets ``stopped``, which ends the round.

        Any other signal cancels the work, and the result is None.
        """
        signalled = self.event()
        stopped = asyncio.Event()

        async def cancelled() -> None:
            await signalled.wait()
            if self._signals[0] == "SIGUSR1":
                stopped.set()
                await asyncio.Future()  # the work ends by itself
            self.interrupted = True

        return await first_of(work(stopped), cancelled())

    def _handle_signal(self, number: int, _frame: FrameType | None) -> None:
        if self.asked and number == signal.SIGINT:
            raise KeyboardInterrupt
        self._signals.append(signal.Signals(number).name)
        self.asked = True
        if self._loop is not None and self._event is not None and not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._event.set)  # also wakes the loop


async def first_of[T](work: Awaitable[T], *others: Awaitable[object]) -> T | None:
    """Returns the result of ``work``, or None if an awaitable in ``others`` ends first. If the first awaitable to end
    fails, its exception is raised. The unfinished awaitables are cancelled."""
    main = asyncio.ensure_future(work)
    tasks = [main, *map(asyncio.ensure_future, others)]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            task.result()
        return main.result() if main in done else None
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
