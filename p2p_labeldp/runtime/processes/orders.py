"""How a process of a local run gets its launcher's control commands (*orders*): wake up, start the round, stop.

A forked process gets signals, and sees the opening as the end of a pipe that it shares with the others. Windows has no
such signals, so a spawned process has a pipe of its own, ``--orders=FD``, in which each order is one byte. A thread
reads it, and ends the process when the pipe ends. So the process does not outlive its launcher, even if it is busy.
"""

import asyncio
import os
import signal
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from enum import IntEnum
from functools import cache, partial

from p2p_labeldp.runtime.processes import pipes

OPTION = "--orders="


class LauncherOrder(IntEnum):
    """An order, with its byte in the pipe."""

    WAKE = ord("w")
    OPEN = ord("o")
    STOP = ord("s")


class _Pipe:
    """Passes the orders in the pipe ``fd`` to their receivers, also those that came before a receiver was there."""

    def __init__(self, fd: int) -> None:
        self._fd = fd
        self._receivers: dict[int, Callable[[], object]] = {}
        self._heard: set[int] = set()
        self._lock = threading.Lock()

    def on(self, order: LauncherOrder, receiver: Callable[[], object]) -> None:
        with self._lock:
            self._receivers[order] = receiver
            if order in self._heard:
                receiver()

    def read_until_the_end(self) -> None:
        with suppress(OSError):
            while orders := os.read(self._fd, 1024):
                with self._lock, suppress(RuntimeError):  # the event loop is closed already
                    self._heard.update(orders)
                    for order in self._receivers.keys() & orders:
                        self._receivers[order]()
        os._exit(1)


@cache
def _own_pipe() -> _Pipe | None:
    numbers = [int(word.removeprefix(OPTION)) for word in sys.argv if word.startswith(OPTION)]
    if not numbers:
        return None
    pipe = _Pipe(pipes.descriptor(numbers[0]))
    threading.Thread(target=pipe.read_until_the_end, name="orders", daemon=True).start()
    return pipe


def is_spawned() -> bool:
    """Whether a launcher has spawned this process. If so, the process ends with the launcher from this call on."""
    return _own_pipe() is not None


def on(order: LauncherOrder, call: Callable[[], object]) -> None:
    """Makes the running event loop call ``call`` when the launcher gives ``order``."""
    loop = asyncio.get_running_loop()
    if (pipe := _own_pipe()) is not None:
        pipe.on(order, partial(loop.call_soon_threadsafe, call))
    elif order is LauncherOrder.OPEN:
        opened_fd = int(sys.argv[4])

        def once() -> None:
            loop.remove_reader(opened_fd)
            call()

        loop.add_reader(opened_fd, once)
    elif sys.platform != "win32":
        loop.add_signal_handler(signal.SIGURG if order is LauncherOrder.WAKE else signal.SIGTERM, call)
