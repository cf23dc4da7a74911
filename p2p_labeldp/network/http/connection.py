"""Server side of one HTTP connection. Adds limits that aiohttp's request handler lacks."""

from __future__ import annotations

import asyncio
import socket
from typing import Any, Protocol, cast

from aiohttp import web

from p2p_labeldp.network.http.conventions import MAX_FIELD_BYTES, MAX_FIELDS

READ_BYTES = 1 << 15  # aiohttp stops reading a body when twice as much waits for the handler
LINGER_SECONDS = 0.5  # delay before closing, so that a refused client can finish sending and read the reason


class Owner(Protocol):
    """The server, as its connections see it."""

    read_timeout: float

    def admit(self, connection: Connection) -> bool:
        """Counts a new connection; False if it has to be closed."""
        ...

    def gone(self, connection: Connection) -> None:
        """Stops counting a connection that has ended."""
        ...

    def answered(self, connection: Connection) -> None:
        """Called when a response is sent, so the connection can wait for another request."""
        ...

    def refuse_invalid(self) -> web.Response:
        """Returns the response to bytes that are not HTTP."""
        ...


class Connection(web.RequestHandler):
    """Parses requests, calls the server's handler and writes the responses.

    aiohttp closes the connection if a request's header arrives too slowly. This class also closes it if the client
    reads the response too slowly.

    Args:
        owner: Counts connections and answers invalid requests.
        manager: Calls the handler.
    """

    __slots__ = ("_owner", "_unread", "address")

    def __init__(self, owner: Owner, manager: web.Server) -> None:
        super().__init__(
            manager,
            loop=asyncio.get_running_loop(),
            access_log=cast(Any, None),  # documented, but not in the annotation
            auto_decompress=False,
            keepalive_timeout=owner.read_timeout,  # also the time for the first header
            lingering_time=LINGER_SECONDS,
            max_field_size=MAX_FIELD_BYTES,
            max_headers=MAX_FIELDS,
            max_line_size=MAX_FIELD_BYTES,
            read_bufsize=READ_BYTES,
            tcp_keepalive=False,  # an idle connection is closed long before the system would test it
        )
        self._owner = owner
        self._unread: asyncio.TimerHandle | None = None
        self.address = b""  # the client's IPv4 address or IPv6 prefix

    def hang_up(self) -> None:
        """Closes the connection at once. What was not sent yet is lost."""
        transport = self.transport
        self.force_close()
        if transport is not None:
            transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Registers a new connection with the server, or aborts it if the server does not admit it."""
        plain = cast(asyncio.Transport, transport)  # uvloop's transports have this interface, but are not subclasses
        self.address = _network_of(plain.get_extra_info("peername"))
        if not self._owner.admit(self):
            self.force_close()
            plain.abort()
            return
        plain.set_write_buffer_limits(0)  # pause_writing is called as soon as the client reads too slowly
        super().connection_made(transport)

    def connection_lost(self, exc: BaseException | None) -> None:
        """Cancels the write timeout, and tells the server that the connection has ended."""
        self._stop_timer()
        super().connection_lost(exc)
        self._owner.gone(self)

    def pause_writing(self) -> None:
        """Called by the event loop when bytes of a response wait for the client to read."""
        super().pause_writing()
        self._unread = asyncio.get_running_loop().call_later(self._owner.read_timeout, self.hang_up)

    def resume_writing(self) -> None:
        """Called by the event loop when all bytes are sent."""
        self._stop_timer()
        super().resume_writing()

    def _stop_timer(self) -> None:
        if self._unread is not None:
            self._unread.cancel()
            self._unread = None

    async def finish_response(
        self, request: web.BaseRequest, resp: web.StreamResponse, start_time: float | None
    ) -> tuple[web.StreamResponse, bool]:
        """Sends the handler's response, and then tells the server that the request is answered."""
        try:
            return await super().finish_response(request, resp, start_time)
        finally:
            self._owner.answered(self)

    def handle_error(
        self,
        request: web.BaseRequest,
        status: int = 500,
        exc: BaseException | None = None,
        message: str | None = None,
    ) -> web.StreamResponse:
        """Refuses bytes that are not HTTP. aiohttp reports no other errors here, because our handler never raises."""
        return self._owner.refuse_invalid()


def _network_of(peername: tuple[Any, ...] | None) -> bytes:
    """Returns a client's IPv4 address, or the /64 prefix of its IPv6 address: one client can own a whole /64."""
    if not peername:  # the client has gone already
        return b""
    host = str(peername[0]).partition("%")[0]
    return socket.inet_pton(socket.AF_INET6, host)[:8] if ":" in host else socket.inet_aton(host)
