"""Starts and closes listeners without the faults of asyncio. Every server of the package starts and ends here.

asyncio loses a socket if a task is cancelled while its listener starts, or if a listener is closed just after it has
accepted a connection. A program that runs parties in its own event loop would keep those sockets.

On Windows, asyncio closes a listener for good at the first accept that fails, and an accept fails if the client has
reset its connection in the meantime. That would allow an unauthenticated denial of service against a learner or a peer.
The other event loop of Windows is not an alternative, because it holds only 512 sockets, and a user's program brings
its own loop anyway. Therefore the running loop is patched when its first server starts. The loops of other systems are
not patched.
"""

import asyncio
import itertools
import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Any

_QUICK_ATTEMPTS = 100  # failed accepts in a row, after which the error may be a lasting one, such as a lack of memory
_PAUSE_SECONDS = 0.01  # between later attempts, so that such an error does not take all CPU time
_STEPS_TO_REFUSE = 2  # of the event loop: one tells a new connection's protocol, the next closes the socket


async def create_server(factory: Callable[[], asyncio.BaseProtocol], *place: Any, **options: Any) -> asyncio.Server:
    """Works like ``create_server`` of the running event loop, but leaves no port open if it is cancelled."""
    loop = asyncio.get_running_loop()
    proactor = getattr(loop, "_proactor", None)
    if proactor is not None and "accept" not in vars(proactor):
        _keep_accepting(proactor)
        _hide_resets(loop)
    server = await loop.create_server(factory, *place, start_serving=False, **options)
    try:
        await server.start_serving()
    except BaseException:
        await close_server(server)
        raise
    return server


async def close_server(server: asyncio.Server) -> None:
    """Works like ``server.close``, but first hands every accepted connection to its protocol, which can close it.

    asyncio's selector loop accepts a connection in one step, and creates its transport in the next. If the server is
    closed in between, that fails in silence, and the socket stays open until the garbage collector finds it.
    """
    loop = asyncio.get_running_loop()
    if not isinstance(loop, asyncio.SelectorEventLoop):
        server.close()
        return
    for listener in server.sockets:
        loop.remove_reader(listener.fileno())
    try:
        await asyncio.sleep(0)
    finally:
        server.close()
    for _ in range(_STEPS_TO_REFUSE):
        await asyncio.sleep(0)


class _Accepted(socket.socket):
    """The socket of an incoming connection, which is closed even if the client has reset it."""

    def shutdown(self, how: int, /) -> None:
        with suppress(OSError):  # asyncio would skip the closing, and its server would wait for that for ever
            super().shutdown(how)

    def __del__(self) -> None:
        self.close()  # asyncio drops the socket of a failed accept


def _keep_accepting(proactor: Any) -> None:
    """Makes each accept of the loop try again until it has a connection, or the listener is closed."""
    accept_once = proactor.accept

    async def accept(listener: socket.socket) -> Any:
        failures = itertools.count()
        while True:
            try:
                return await accept_once(listener)
            except OSError:
                if listener.fileno() == -1:
                    raise
            await asyncio.sleep(0 if next(failures) < _QUICK_ATTEMPTS else _PAUSE_SECONDS)

    proactor.accept = lambda listener: asyncio.ensure_future(accept(listener))
    proactor._get_accept_socket = _Accepted


def _hide_resets(loop: asyncio.AbstractEventLoop) -> None:
    """Keeps asyncio from logging a traceback for each reset connection, with which an attacker could fill the log."""
    others = loop.get_exception_handler() or type(loop).default_exception_handler

    def handle(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if not is_about_a_reset(context):
            others(loop, context)

    loop.set_exception_handler(handle)


def is_about_a_reset(context: dict[str, Any]) -> bool:
    """Whether the event loop of Windows reports that its own code could not accept or shut down a connection."""
    source = repr(context.get("future") or context.get("handle"))
    ours = "IocpProactor.accept" in source or "_ProactorBasePipeTransport._call_connection_lost" in source
    return ours and isinstance(context.get("exception"), OSError)
