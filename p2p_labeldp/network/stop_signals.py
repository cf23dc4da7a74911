"""Handles SIGTERM and SIGINT while a command runs.

After the first signal, a peer or learner finishes its current step or abstains, writes its results and exits with
status 0. Another SIGTERM has no effect, because results are being written. SIGINT after the first signal interrupts the
command at once. On Windows, Ctrl-C is SIGINT and Ctrl-Break counts as SIGTERM.

A party that is cancelled instead leaves its round in its state file, and can resume it. SIGUSR1 never cancels, so an
operator can end a round with it even where SIGTERM would only interrupt the round.

The handlers are those of ``signal``, because asyncio has none on Windows.
"""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Awaitable, Callable
from types import FrameType
from typing import Any, TypeVar

T = TypeVar("T")

_SIGNALS = [getattr(signal, name) for name in ("SIGTERM", "SIGINT", "SIGBREAK", "SIGUSR1") if hasattr(signal, name)]


class Stopping:
    """Context manager that turns SIGTERM and SIGINT into a request to stop. Use it in the main thread."""

    def __init__(self) -> None:
        self.asked = False
        self._to_end = False  # whether the first signal was SIGUSR1
        self._event: asyncio.Event | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._before: dict[signal.Signals, Any] = {}

    def __enter__(self) -> Stopping:
        self._before = {number: signal.signal(number, self._handle) for number in _SIGNALS}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    def event(self) -> asyncio.Event:
        """Returns an event of the running loop that is set after the first signal."""
        self._loop, self._event = asyncio.get_running_loop(), asyncio.Event()
        if self.asked:
            self._event.set()
        return self._event

    async def around(self, work: Callable[[asyncio.Event], Awaitable[T]], *, cancel: bool = False) -> T | None:
        """Returns the result of ``work(stopped)``. A signal sets ``stopped``, or cancels the work and gives None."""
        signalled = self.event()
        if not cancel:
            return await work(signalled)
        stopped = asyncio.Event()

        async def cancelled() -> None:
            await signalled.wait()
            if self._to_end:
                stopped.set()
                await asyncio.Future()  # the work ends by itself

        return await first_of(work(stopped), cancelled())

    def _handle(self, number: int, _frame: FrameType | None) -> None:
        if self.asked and number == signal.SIGINT:
            raise KeyboardInterrupt
        self._to_end |= not self.asked and number == getattr(signal, "SIGUSR1", None)
        self.asked = True
        if self._loop is not None and self._event is not None and not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._event.set)  # also wakes the loop


async def first_of(work: Awaitable[T], *others: Awaitable[object]) -> T | None:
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
