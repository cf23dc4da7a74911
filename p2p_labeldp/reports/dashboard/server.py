"""Web server of the dashboard, in its own thread, so that viewers never delay the round.

    GET /         the page
    GET /events   server-sent events (HTML standard, section 9.2): ``state`` with changed cells, ``end`` at the end

A viewer gets changes at most every ``TELL_SECONDS``, and the next ones only after it has received the last. So a slow
viewer costs no more memory than one event. The id of an event has its version, so a reconnecting viewer gets exactly
what it missed.

Nothing is signed or encrypted, and by default the server only listens on loopback. A malicious web page could still
reach it through its own host name (DNS rebinding). So the server only answers requests for an IP address, for
``localhost`` or for the name that it listens on.
"""

from __future__ import annotations

import asyncio
import ipaddress
import os
import re
import secrets
import threading
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

import msgspec
from aiohttp import web

from p2p_labeldp.engines import table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Event
from p2p_labeldp.reports.dashboard.board import Board, RoundSecrecy
from p2p_labeldp.reports.dashboard.page import closing_of, page
from p2p_labeldp.reports.dashboard.resources import look
from p2p_labeldp.results.result import Result
from p2p_labeldp.runtime.address import authority, format_place, is_loopback
from p2p_labeldp.runtime.sockets import listening

if TYPE_CHECKING:
    from p2p_labeldp.engines.phase_lengths import Pace
    from p2p_labeldp.runtime.sockets.host import Host

LOOPBACK = "127.0.0.1"
PORT = 7880
"""Default port. If it is in use, another one is chosen."""
MAX_VIEWERS = 16
MAX_CONNECTIONS = 64  # leaves file descriptors for the round, which runs in the same process
TELL_SECONDS = 0.25
HEARTBEAT_SECONDS = 10.0  # between writes without changes, which detect disconnected viewers
SLOW_SECONDS = 30.0  # until a viewer that does not read is disconnected
RETRY_MILLISECONDS = 1000  # until a disconnected viewer connects again
FAREWELL_SECONDS = 0.5  # for viewers to receive the last event
LOOK_SECONDS = 1.0  # between two readings of resources
LOOK_SHARE = 0.02  # the largest share of a core that these readings may take

_HEADERS = {
    "Cache-Control": "no-store",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
}


class _Server(web.Server):
    """Web server that limits its connections, by closing the oldest ones that are not those of ``viewers``."""

    def __init__(
        self,
        answer: Callable[[web.BaseRequest], Awaitable[web.StreamResponse]],
        viewers: Mapping[asyncio.Task[None], web.RequestHandler],
        **options: Any,
    ) -> None:
        super().__init__(answer, **options)
        self._watching = viewers

    def connection_made(self, handler: web.RequestHandler, transport: asyncio.Transport) -> None:
        super().connection_made(handler, transport)
        others = [other for other in self.connections if other is not handler and other not in self._watching.values()]
        for other in others[: max(len(self.connections) - MAX_CONNECTIONS, 0)]:
            if other.transport is not None:
                other.transport.abort()


class Dashboard:
    """The dashboard of one round, created by :func:`serving`. The engine reports its progress to this object."""

    def __init__(self, board: Board, *, host: str) -> None:
        self._board = board
        self._host = host
        self._lock = threading.Lock()  # protects the board, which two threads use
        self._token = secrets.token_hex(8)  # distinguishes this round's event ids from those of other rounds
        self._viewers: dict[asyncio.Task[None], web.RequestHandler] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._stop = asyncio.Event()
        self._thread: threading.Thread | None = None
        self._hosts: list[Host] = []
        self._over = False
        self.url = ""
        """Address of the page, once ``serving`` has started it."""
        self._spent = 0.0, 0.0  # CPU time of the processes, and when it was read

    # -- input -----------------------------------------------------------------------------------------------------

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        """Shows the size and the deadlines of the round that begins."""
        d = pace.deadlines()
        with self._lock:
            ends = d.join, d.exchange, d.closing, d.report
            self._board.playing(peers=peers, clusters=clusters, ends=ends, simulated=pace.clock == "simulated")
            self._board.count_processes(pace.processes if table.named(engine).has_processes else None)

    def happened(self, event: Event) -> None:
        """Updates the dashboard with an event of the round."""
        records = sum(host.records for host in self._hosts)  # before the lock, because hosts belong to this thread
        with self._lock:
            self._board.hear(event, time.monotonic())
            if self._hosts:
                self._board.know(records)

    def watch(self, host: Host) -> None:
        """Makes the dashboard show how many peers ``host``, such as a deployed learner, has discovered."""
        self._hosts.append(host)

    def joined(self, count: int, *, expected: int) -> None:
        """Shows how many peers have joined a deployed learner, and its quorum. Joining causes no events there."""
        with self._lock:
            self._board.count_joined(count, expected=expected)

    def learning(self) -> None:
        """Shows that the round is over and the model is being trained."""
        with self._lock:
            self._board.training()

    def finished(self, result: Result) -> None:
        """Shows the final result."""
        self._over = True
        self._look()  # also without viewers, because one can come while the page stays
        with self._lock:
            self._board.count_processes(result.peer_processes)
            self._board.finish(closing_of(result))

    # -- the thread ------------------------------------------------------------------------------------------------

    def start(self, port: int) -> int:
        """Starts the server and returns its port. With port 0 a free one is chosen.

        Raises:
            OSError: The server cannot listen on the address.
        """
        started: Future[int] = Future()
        self._thread = threading.Thread(
            target=lambda: asyncio.run(self._serve(port, started)), name="dashboard", daemon=True
        )
        self._thread.start()
        if started.exception() is not None:
            self._thread.join()  # it is closing its event loop
        return started.result()

    def close(self) -> None:
        """Sends the last event to all viewers and stops the server."""
        with self._lock:
            self._board.break_off()
        if self._thread is not None and self._loop is not None:
            self._loop.call_soon_threadsafe(self._stop.set)
            self._thread.join()
        self._thread = None

    async def _serve(self, port: int, started: Future[int]) -> None:
        self._loop = loop = asyncio.get_running_loop()
        server = _Server(self._answer, self._viewers, access_log=None)
        try:
            listener = await listening.create_server(server, self._host, port)
        except OSError as error:
            started.set_exception(error)
            return
        looking = loop.create_task(self._sample_resources())
        started.set_result(int(listener.sockets[0].getsockname()[1]))
        await self._stop.wait()
        looking.cancel()
        await listening.close_server(listener)
        if self._viewers:
            await asyncio.wait(self._viewers, timeout=FAREWELL_SECONDS)
        server.pre_shutdown()
        await server.shutdown(0.0)
        await listener.wait_closed()

    # -- resources -------------------------------------------------------------------------------------------------

    async def _sample_resources(self) -> None:
        """Samples CPU and memory use while there are viewers. The more a sample costs, the longer the next pause."""
        while not self._over:
            took = await asyncio.to_thread(self._look) if self._viewers else 0.0
            await asyncio.sleep(max(LOOK_SECONDS, took / LOOK_SHARE))

    def _look(self) -> float:
        """Samples CPU and memory use once. Returns the CPU time that this took, in seconds."""
        began = time.thread_time()
        usage = look(os.getpid())
        previous_cpu_seconds, previous_time = self._spent
        now = time.monotonic()
        if usage and now - previous_time >= LOOK_SECONDS / 2:
            self._spent = usage["cpu_seconds"], now
            if previous_time:
                usage["busy"] = max(usage["cpu_seconds"] - previous_cpu_seconds, 0.0) / (now - previous_time)
        with self._lock:
            self._board.take({**usage, "cores": os.cpu_count() or 1})
        return time.thread_time() - began

    # -- answers ---------------------------------------------------------------------------------------------------

    async def _answer(self, request: web.BaseRequest) -> web.StreamResponse:
        if not addressed(request.headers.get("Host", ""), self._host):
            return _text(421, "use the IP address of this page, or start the dashboard with this host name")
        if request.method not in ("GET", "HEAD"):
            return _text(405, "GET only")
        match request.path:
            case "/":
                headers = {**_HEADERS, "Content-Security-Policy": page().policy}
                return web.Response(body=page().body, content_type="text/html", charset="utf-8", headers=headers)
            case "/events" if request.headers.get("Sec-Fetch-Site", "same-origin") not in ("same-origin", "none"):
                return _text(403, "only the dashboard page can read events")
            case "/events" if len(self._viewers) >= MAX_VIEWERS:
                return _text(503, "too many viewers")
            case "/events" if request.method == "GET":
                task = asyncio.current_task()
                assert task is not None
                self._viewers[task] = request.protocol
                try:
                    return await self._stream(request)
                finally:
                    self._viewers.pop(task, None)
            case _:
                return _text(404, "not found; the page is at /")

    async def _stream(self, request: web.BaseRequest) -> web.StreamResponse:
        """Streams changes to one viewer until it disconnects or the server stops. Nothing is queued for the viewer."""
        response = web.StreamResponse(headers={**_HEADERS, "Content-Type": "text/event-stream; charset=utf-8"})
        response.headers["X-Accel-Buffering"] = "no"  # nginx would hold events back until its buffer is full
        sent_version = self._version_of(request.headers.get("Last-Event-ID", ""))
        quiet = 0.0
        ended = False
        with suppress(OSError, TimeoutError):
            await response.prepare(request)
            await response.write(f"retry: {RETRY_MILLISECONDS}\n\n".encode())
            while not ended:
                ended = self._stop.is_set()  # read before the board, so that the last change is sent
                sent_version, event = self._event(sent_version)
                if event or quiet >= HEARTBEAT_SECONDS:
                    quiet = 0.0
                    async with asyncio.timeout(SLOW_SECONDS):
                        await response.write(event or b":\n\n")
                if ended:
                    await response.write(b"event: end\ndata:\n\n")
                    await response.write_eof()
                    return response
                with suppress(TimeoutError):
                    await asyncio.wait_for(self._stop.wait(), TELL_SECONDS)
                quiet += TELL_SECONDS
        if request.transport is not None:
            request.transport.abort()  # drops unsent data
        return response

    def _version_of(self, event_id: str) -> int:
        """Returns the board version in a viewer's last event id; 0 if the id is invalid or from another round."""
        token, _, version = event_id.partition(".")
        return int(version) if token == self._token and re.fullmatch("[0-9]{1,18}", version) else 0

    def _event(self, sent_version: int) -> tuple[int, bytes]:
        with self._lock:
            changes = self._board.since(sent_version, time.monotonic())
            if not changes.cells:
                return changes.version, b""
            data = msgspec.json.encode(changes)
        return changes.version, f"id: {self._token}.{changes.version}\nevent: state\ndata: ".encode() + data + b"\n\n"


@contextmanager
def serving(
    place: tuple[str, int] | None, *, title: str, kind: RoundSecrecy, say: Callable[[str], None]
) -> Iterator[Dashboard]:
    """Serves a dashboard while a command runs. ``say`` receives the line with its address.

    The default ``place`` is loopback with ``PORT``, or with a free port if that is in use.

    Raises:
        ConfigurationError: The server cannot listen on the address.
    """
    host, port = place or (LOOPBACK, PORT)
    dashboard = Dashboard(Board(title=title, kind=kind), host=host)
    try:
        port = dashboard.start(port)
    except OSError as error:
        if place is not None:
            problem = f"cannot listen on {format_place(host, port)}: {error}"
            raise ConfigurationError(problem, field="--dashboard") from error
        port = dashboard.start(0)
    if not is_loopback(host):
        say(f"note: anyone who can reach {authority(host, port)} can watch; the page is neither signed nor encrypted")
    dashboard.url = f"http://{authority(host, port)}/"
    say(f"dashboard: {dashboard.url}")
    try:
        yield dashboard
    finally:
        dashboard.close()


def addressed(header: str, own: str) -> bool:
    """Returns whether a Host header names this server: by IP address, ``localhost`` or its own name."""
    host, colon, port = header.rpartition(":")
    if not colon or not port.isdigit():  # no port; a given port is not compared, because a tunnel changes it
        host = header
    host = host.lower().removeprefix("[").removesuffix("]")
    with suppress(ValueError):
        ipaddress.ip_address(host)
        return True
    return host in ("localhost", own.lower())


def _text(status: int, text: str) -> web.Response:
    return web.Response(status=status, text=text + "\n", headers=_HEADERS)
