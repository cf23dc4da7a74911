"""Handles SIGTERM and SIGINT while a command runs.

After the first signal, a peer or learner finishes its current step or abstains, writes its results and exits with
status 0. Another SIGTERM has no effect, because results are being written. SIGINT after the first signal interrupts the
command at once. On Windows, Ctrl-C is SIGINT and Ctrl-Break counts as SIGTERM.

The handlers are those of ``signal``, because asyncio has none on Windows.
"""

from __future__ import annotations

import asyncio
import signal
from types import FrameType, TracebackType
from typing import Any

_SIGNALS = [getattr(signal, name) for name in ("SIGTERM", "SIGINT", "SIGBREAK") if hasattr(signal, name)]


class Stopping:
    """Context manager that turns SIGTERM and SIGINT into a request to stop. Use it in the main thread."""

    def __init__(self) -> None:
        self.asked = False
        self._event: asyncio.Event | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._before: dict[signal.Signals, Any] = {}

    def __enter__(self) -> Stopping:
        self._before = {number: signal.signal(number, self._handle) for number in _SIGNALS}
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    def event(self) -> asyncio.Event:
        """Returns an event of the running loop that is set after the first signal."""
        self._loop, self._event = asyncio.get_running_loop(), asyncio.Event()
        if self.asked:
            self._event.set()
        return self._event

    def _handle(self, number: int, _frame: FrameType | None) -> None:
        if self.asked and number == signal.SIGINT:
            raise KeyboardInterrupt
        self.asked = True
        if self._loop is not None and self._event is not None and not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._event.set)  # also wakes the loop
