"""Health checks and metrics of a peer or learner for its operator, in Prometheus' text format.

The metrics do not name any peer. They also do not show how many members requested this peer's label, because that would
help to find out which label is whose. So they count neither answers nor the traffic of the server, only the requests
that this process sends.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

from aiohttp import web
from prometheus_client import CollectorRegistry, Counter, Gauge, generate_latest
from prometheus_client.core import GaugeMetricFamily

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted, Answered, Ended, Event, Rejected, Traffic
from p2p_labeldp.network import round_metrics
from p2p_labeldp.network.round_metrics import RoundStatus
from p2p_labeldp.runtime.address import format_place
from p2p_labeldp.runtime.sockets import listening
from p2p_labeldp.runtime.sockets.host import Host, Sink
from p2p_labeldp.runtime.sockets.http.client import TrafficCount

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
SHUTDOWN_SECONDS = 0.2  # for unfinished responses; then open connections are closed
KEEPALIVE_SECONDS = 15.0


class Metrics:
    """Metrics of one process. Call it with each public event."""

    def __init__(self) -> None:
        self._registry = CollectorRegistry()

        def counter(name: str, text: str, *labels: str) -> Counter:
            return Counter(f"p2p_labeldp_{name}", text, labels, registry=self._registry)

        def gauge(name: str, text: str) -> Gauge:
            return Gauge(f"p2p_labeldp_{name}", text, registry=self._registry)

        self._steps = counter("steps", "Steps of the round that were taken.", "step")
        self._step_counters: dict[type[Event], Counter] = {}  # each request is a step, and ``labels`` is slow
        self._ended = counter("rounds_ended", "Rounds that ended, by outcome and reason.", "outcome", "reason")
        self._rejected = counter("messages_rejected", "Signed messages that the round refused.")
        self._accepted = counter("reports_accepted", "Reports that the learner accepted.")
        self._records = gauge("directory_records", "Peer records known, including this peer's own.")
        self._requests = gauge("requests_sent", "Requests sent.")
        self._bytes = gauge("request_bytes_sent", "Bytes of the bodies of requests sent.")

    def add_round(self, status: Callable[[], RoundStatus | None]) -> None:
        """Adds the metrics of a learner's round. ``status`` returns None until the round is open."""
        self._registry.register(_RoundGauges(status))

    def __call__(self, event: Event) -> None:
        """Counts an event."""
        match event:
            case Ended():
                self._ended.labels(event.outcome.value, event.reason.value if event.reason else "").inc()
            case Rejected():
                self._rejected.inc()
            case Accepted():
                self._accepted.inc()
            case _ if not isinstance(event, Answered | Traffic):  # answers are private; traffic has its own metrics
                self._count_step(type(event))

    def _count_step(self, kind: type[Event]) -> None:
        if kind not in self._step_counters:
            self._step_counters[kind] = self._steps.labels(kind.__name__.lower())
        self._step_counters[kind].inc()

    def page(self, *, records: int, sent: TrafficCount) -> bytes:
        """Returns all metrics, with the number of known peer ``records`` and the traffic of the process' client."""
        self._records.set(records)
        self._requests.set(sent.messages_sent)
        self._bytes.set(sent.bytes_sent)
        return generate_latest(self._registry)


@dataclass(frozen=True, slots=True)
class _RoundGauges:
    """Reads the status of a round whenever Prometheus' registry asks for its metrics."""

    status: Callable[[], RoundStatus | None]

    def collect(self) -> Iterator[GaugeMetricFamily]:
        if (status := self.status()) is not None:
            yield from round_metrics.gauges(status)


class Operator:
    """Serves the health checks and metrics of one process over HTTP. Call ``metrics`` with each public event."""

    def __init__(self) -> None:
        self.metrics = Metrics()
        self._hosts: list[Host] = []
        self._web: web.Server | None = None
        self._listener: asyncio.Server | None = None

    def watch(self, host: Host) -> None:
        """Adds the host of a peer or learner to the checks. The process is healthy only if all its hosts are."""
        self._hosts.append(host)

    async def start(self, host: str, port: int) -> int:
        """Starts the server and returns its port. Raises ``ConfigurationError`` if the address can't be used."""
        self._web = web.Server(self._handle_request, access_log=None, keepalive_timeout=KEEPALIVE_SECONDS)
        try:
            self._listener = await listening.create_server(self._web, host, port)
        except OSError as error:
            problem = f"cannot listen on {format_place(host, port)}: {error}"
            raise ConfigurationError(problem, field="--operator") from error
        return int(self._listener.sockets[0].getsockname()[1])

    async def close(self) -> None:
        """Stops the server and closes all connections."""
        if self._listener is not None and self._web is not None:
            await listening.close_server(self._listener)
            self._web.pre_shutdown()
            await self._web.shutdown(SHUTDOWN_SECONDS)
            await self._listener.wait_closed()
            self._listener = self._web = None

    async def _handle_request(self, request: web.BaseRequest) -> web.Response:
        if request.method not in ("GET", "HEAD"):
            return _text_response(405, "GET only")
        match request.path:
            case "/healthz":
                return _health_response(next((host.broken for host in self._hosts if host.broken), None))
            case "/readyz":
                unready = next((host.unready for host in self._hosts if host.unready), None)
                return _health_response(unready if self._hosts else "it does not listen yet")
            case "/metrics" if self._hosts:
                records = sum(host.records for host in self._hosts)
                page = self.metrics.page(records=records, sent=self._hosts[0].sent)
                return web.Response(body=page, headers={"content-type": CONTENT_TYPE})
            case _:
                return _text_response(404, "/healthz, /readyz and /metrics are here")


@asynccontextmanager
async def operating(place: tuple[str, int] | None, sink: Sink) -> AsyncIterator[tuple[Operator | None, Sink]]:
    """Serves health checks and metrics at ``place`` (host and port) while the ``async with`` block runs.

    Yields the server, and a function that counts each event and passes it to ``sink``. If ``place`` is None, yields
    None and ``sink`` itself.
    """
    if place is None:
        yield None, sink
        return
    operator = Operator()

    def count_and_forward(event: Event) -> None:
        operator.metrics(event)
        sink(event)

    await operator.start(*place)
    try:
        yield operator, count_and_forward
    finally:
        await operator.close()


def _health_response(why_not: str | None) -> web.Response:
    return _text_response(200, "ok") if why_not is None else _text_response(503, why_not)


def _text_response(status: int, text: str) -> web.Response:
    return web.Response(status=status, text=text + "\n")
