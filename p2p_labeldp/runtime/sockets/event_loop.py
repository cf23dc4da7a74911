"""Runs peers and learners on uvloop, which needs less CPU time for a request than asyncio's own event loop."""

import asyncio
import errno
import logging
import os
import signal
import socket
import threading
from collections.abc import Coroutine
from typing import Any

from p2p_labeldp.runtime.sockets import listening

_log = logging.getLogger(__name__)


def busy() -> asyncio.AbstractEventLoop:
    """Creates a uvloop event loop, by default with one worker thread instead of four. Without uvloop, asyncio's."""
    try:
        import uvloop
    except ImportError:  # it does not exist for Windows
        return asyncio.new_event_loop()

    os.environ.setdefault("UV_THREADPOOL_SIZE", "1")  # uvloop would start four threads in each peer process

    class Loop(uvloop.Loop):
        """Looks up numeric addresses without a thread: uvloop does so only if it knows the type of the socket."""

        async def getaddrinfo(self, host: Any, port: Any, *, type: int = 0, **others: Any) -> Any:
            return await super().getaddrinfo(host, port, type=type or socket.SOCK_STREAM, **others)

    return Loop()


def run[T](main: Coroutine[Any, Any, T]) -> T:
    """Runs ``main`` like ``asyncio.run``."""
    with asyncio.Runner(loop_factory=busy) as runner:
        runner.get_loop().set_exception_handler(Complaints())
        try:
            return runner.run(main)
        finally:  # asyncio's loop closes this descriptor first, and a signal at that moment would print a traceback
            if threading.current_thread() is threading.main_thread():
                signal.set_wakeup_fd(-1)


class Complaints:
    """Logs exceptions that no task handles. If no file descriptor is left, it says so once, in one line.

    The event loop would otherwise log a traceback each time it cannot accept a connection.
    """

    def __init__(self) -> None:
        self._warned = False

    def __call__(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Logs the unhandled exception that the event loop reports in ``context``."""
        if listening.is_about_a_reset(context):
            return
        exc = context.get("exception")
        if not (isinstance(exc, OSError) and exc.errno in (errno.EMFILE, errno.ENFILE) and "socket" in context):
            loop.default_exception_handler(context)
        elif not self._warned:
            self._warned = True
            _log.warning(
                "%s: new connections wait until others have ended; `ulimit -n` says how many files may be open",
                exc.strerror,
            )
