"""Accepts and serves the connections of a server, with limits that aiohttp lacks."""

import asyncio
import errno
import socket
import ssl
import sys
from contextlib import suppress
from typing import Any, Protocol, cast

from aiohttp import web

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.address import format_place, is_loopback
from p2p_labeldp.runtime.sockets import listening, open_files
from p2p_labeldp.runtime.sockets.http.conventions import MAX_FIELD_BYTES, MAX_FIELDS
from p2p_labeldp.runtime.sockets.http.tls_connection import Secured
from p2p_labeldp.user_io.remedies import with_options

READ_BYTES = 1 << 15  # aiohttp stops reading a body when twice as much waits for the handler
LINGER_SECONDS = 0.5  # delay before closing, so that a refused client can finish sending and read the reason
RECEIVE_BUFFER_BYTES = 1 << 16  # the kernel's buffer of a connection
SHUTDOWN_SECONDS = 1.0
BACKLOG = 1024  # at a deadline all peers connect to the learner at once
ACCEPTED_AT_ONCE = 32  # accept calls per loop iteration; asyncio reports an error for each if descriptors run out
_BIND_WIDELY = with_options("give {}", "--bind 0.0.0.0")


class Listener:
    """Accepts connections and limits their number. A subclass answers their requests.

    Args:
        max_connections: Maximum number of connections, TLS handshakes included. See ``_make_room``.
        read_timeout_seconds: Timeout for each of three steps: receiving a request's header (including the TLS
            handshake), receiving its body, and sending the response. An idle connection is closed after this time.
    """

    def __init__(self, *, max_connections: int, read_timeout_seconds: float) -> None:
        self.read_timeout = read_timeout_seconds
        self._max_connections = max_connections
        self._connections: dict[Connection, None] = {}  # the oldest first
        # Connections without a whole request, by address; the one that has waited longest first.
        self._arriving: dict[bytes, dict[Connection, None]] = {}
        self._listener: asyncio.Server | None = None
        self._given_host = ""
        self._manager: web.Server | None = None
        self._empty = asyncio.Event()  # set when the last connection ends

    async def _answer(self, request: web.BaseRequest) -> web.Response:
        raise NotImplementedError  # abstract; each kind of server answers in its own way

    def refuse_invalid(self) -> web.Response:
        """Returns the response to bytes that are not HTTP."""
        raise NotImplementedError  # the server defines it

    async def start(self, host: str, port: int, *, tls: ssl.SSLContext | None = None) -> int:
        """Listens on ``host`` and ``port``, with TLS if ``tls`` is given. Returns the port; for 0 the system chooses.

        Raises:
            ConfigurationError: The address cannot be used.
        """
        assert self._listener is None
        self._given_host = host
        try:
            # uvloop would start a thread to look up even a numeric address, in each of a thousand processes.
            place: dict[str, Any] = {"host": host, "port": port}
            if host.replace(".", "").isdigit():
                place = {"sock": socket.create_server((host, port))}
            self._listener = await listening.create_server(
                self.connection if tls is None else lambda: Secured(self.connection(), tls),
                backlog=ACCEPTED_AT_ONCE,
                **place,
            )
            for bound in self._listener.sockets:
                with socket.fromfd(bound.fileno(), bound.family, bound.type) as same:
                    same.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)  # connections inherit it
                    same.listen(BACKLOG)
        except OSError as error:
            is_taken = error.errno == errno.EADDRINUSE
            reason = "another program or party uses this port; choose another one" if is_taken else error
            raise ConfigurationError(
                f"cannot listen on {format_place(host, port)}: {reason}", field="address"
            ) from error
        return int(self._listener.sockets[0].getsockname()[1])

    def loopback_warning(self, remedy: str = _BIND_WIDELY) -> str:
        """Returns a warning if it listens on a name that gives only loopback addresses, and otherwise an empty text.

        Debian and Ubuntu usually map the computer's own name to 127.0.1.1, so only the bound addresses can show that.
        """
        name = self._given_host
        if self._listener is None or is_loopback(name) or "localhost" in name:
            return ""
        addresses = [bound.getsockname()[0] for bound in self._listener.sockets]
        if not all(map(is_loopback, addresses)):
            return ""
        problem = f"{name} stands for the loopback address {min(addresses)} here, which other computers cannot reach"
        return f"{problem}; for them, " + remedy

    async def close(self) -> None:
        """Stops listening, gives clients ``SHUTDOWN_SECONDS`` to read their responses, and closes all connections."""
        if self._listener is None:
            return
        listener = self._listener
        self._listener = None
        for connection in [connection for waiting in self._arriving.values() for connection in waiting]:
            connection.hang_up()
        try:
            await listening.close_server(listener)
            if self._connections:
                with suppress(TimeoutError):
                    await asyncio.wait_for(self._empty.wait(), SHUTDOWN_SECONDS)
        finally:  # also if the wait is cancelled
            for connection in list(self._connections):
                connection.hang_up()
        await listener.wait_closed()

    def connection(self) -> Connection:
        """Creates the asyncio protocol object that serves a new connection."""
        if self._manager is None:
            self._manager = web.Server(self._answer)  # needs the running loop
        return Connection(self, self._manager)

    def admit(self, connection: Connection) -> bool:
        """Counts a new connection; False if it has to be closed."""
        if self._listener is None or (len(self._connections) >= self._max_connections and not self._make_room()):
            return False
        self._connections[connection] = None
        self._arriving.setdefault(connection.address, {})[connection] = None
        self._empty.clear()
        return True

    def _make_room(self) -> bool:
        """Finds the client address with the most incomplete requests, and closes the connection of the oldest.

        Honest clients finish quickly, so neither slow clients nor an address with many connections can keep others out,
        as a Slowloris attack tries to. If all connections have a whole request, the oldest one is closed.
        """
        waiting = max(self._arriving.values(), key=len) if self._arriving else self._connections
        slowest = next(iter(waiting))
        self.gone(slowest)
        slowest.hang_up()
        return True

    def gone(self, connection: Connection) -> None:
        """Stops counting a connection that has ended."""
        self._connections.pop(connection, None)
        self._stop_awaiting_request(connection)
        if not self._connections:
            self._empty.set()

    def _stop_awaiting_request(self, connection: Connection) -> None:
        """Stops counting a connection as waiting for a request: the request is complete or the connection ended."""
        waiting = self._arriving.get(connection.address, {})
        waiting.pop(connection, None)
        if not waiting:
            self._arriving.pop(connection.address, None)

    def answered(self, connection: Connection) -> None:
        """After a response, counts the connection as waiting for a request again, or closes it during shutdown."""
        if self._listener is None:
            connection.close()
        elif connection in self._connections:
            self._arriving.setdefault(connection.address, {})[connection] = None


class Owner(Protocol):
    """The server, as its connections see it."""

    read_timeout: float

    def admit(self, connection: Connection) -> bool:
        """Counts a new connection; False if it has to be closed."""

    def gone(self, connection: Connection) -> None:
        """Stops counting a connection that has ended."""

    def answered(self, connection: Connection) -> None:
        """Called when a response is sent, so the connection can wait for another request."""

    def refuse_invalid(self) -> web.Response:
        """Returns the response to bytes that are not HTTP."""


class Connection(web.RequestHandler):
    """Parses requests, calls the server's handler and writes the responses.

    aiohttp closes the connection if a request's header arrives too slowly. This class also closes it if the client
    reads the response too slowly.
    """

    __slots__ = ("_owner", "_write_timer", "address")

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
        self._write_timer: asyncio.TimerHandle | None = None
        self.address = b""  # the client's IPv4 address or IPv6 prefix

    def hang_up(self) -> None:
        """Closes the connection at once. What was not sent yet is lost."""
        transport = self.transport
        self.force_close()
        if transport is not None:
            transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        plain = cast(asyncio.Transport, transport)  # uvloop's transports have this interface, but are not subclasses
        self.address = _address_prefix(plain.get_extra_info("peername"))
        if (accepted := plain.get_extra_info("socket")) is not None:
            open_files.warn_near_limit(accepted.fileno())
            if sys.platform == "win32":  # its socket exists before the connection, with a buffer of the usual size
                with suppress(OSError):
                    accepted.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
        if not self._owner.admit(self):
            self.force_close()
            plain.abort()
            return
        plain.set_write_buffer_limits(0)  # pause_writing is called as soon as the client reads too slowly
        super().connection_made(transport)

    def connection_lost(self, exc: BaseException | None) -> None:
        self._stop_timer()
        super().connection_lost(exc)
        self._owner.gone(self)

    def pause_writing(self) -> None:
        """Called by the event loop when bytes of a response wait for the client to read."""
        super().pause_writing()
        self._write_timer = asyncio.get_running_loop().call_later(self._owner.read_timeout, self.hang_up)

    def resume_writing(self) -> None:
        self._stop_timer()
        super().resume_writing()

    def _stop_timer(self) -> None:
        if self._write_timer is not None:
            self._write_timer.cancel()
            self._write_timer = None

    async def finish_response(
        self, request: web.BaseRequest, resp: web.StreamResponse, start_time: float | None
    ) -> tuple[web.StreamResponse, bool]:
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


def _address_prefix(peername: tuple[Any, ...] | None) -> bytes:
    """Returns a client's IPv4 address, or the /64 prefix of its IPv6 address: one client can own a whole /64."""
    if not peername:  # the client has gone already
        return b""
    host = str(peername[0]).partition("%")[0]
    return socket.inet_pton(socket.AF_INET6, host)[:8] if ":" in host else socket.inet_aton(host)
