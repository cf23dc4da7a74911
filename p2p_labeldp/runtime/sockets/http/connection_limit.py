"""Decides which of a process' requests may open a connection next.

A process with a hundred peers has thousands of requests at once, but opens only a few dozen connections. A living
server returns a connection within milliseconds, while a dead or frozen one keeps it until the request times out. So in
a single queue, requests to a dead host soon hold every connection, even if they are a small share of all requests. A
limit for each address does not prevent this, because every peer on that host has a port of its own.

A process therefore has spare connections for servers that do not answer:

- A request that has no response after ``OVERDUE_SECONDS`` is *overdue*. It stays open, since the server may only be
  slow, but it now counts as a spare connection, and the next request takes its place.
- If nothing else was answered there meanwhile, its address is *silent* until the next response. Requests to a silent
  address use only spare connections, so repeating them delays nobody else.
- A host becomes silent in the same way. Its other ports are then tried two at a time. They are not given up, because
  they can belong to other processes. Any other host can have half of the usual connections, so that one host that has
  just died does not stop the others even for a second.

Only senders, addresses and times decide the order. This module never sees the content of a request.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

HostPort = tuple[str, int]

OVERDUE_SECONDS = 1.0
_TO_A_SILENT_HOST = 2  # requests that are not overdue yet
_KEPT_SILENT = 1 << 16  # hosts and addresses; other parties choose them

_Rank = tuple[bool, int]  # whether a request is a repeat, and its order of arrival


@dataclass(slots=True, eq=False)
class _Limit:
    """A number of connections, and a heap of the requests that wait because all of them are in use."""

    most: int
    used: int = 0
    waiting: list[tuple[_Rank, _Request]] = field(default_factory=list)


@dataclass(slots=True, eq=False)
class _Host:
    """A host with open or waiting requests."""

    usual: _Limit
    to_silent: _Limit
    addresses: int = 0
    responses: int = 0


@dataclass(slots=True, eq=False)
class _Queue:
    """An address with open or waiting requests."""

    place: HostPort
    host: _Host
    limit: _Limit
    requests: dict[_Request, None] = field(default_factory=dict)
    parties: Counter[bytes] = field(default_factory=Counter)
    responses: int = 0


@dataclass(slots=True, eq=False)
class _Request:
    queue: _Queue
    rank: _Rank
    granted: asyncio.Future[None]
    waits_for: _Limit | None = None  # its entries in the heaps of other limits are out of date
    holds: Sequence[_Limit] = ()
    timer: asyncio.TimerHandle | None = None


class ConnectionLimit:
    """Grants connections in order of arrival, except that new requests go before retries.

    A request needs room under several limits, and takes all of them at once. So a request that waits for its address
    takes no connection from requests to other addresses, and a popular address does not fall behind while many others
    wait. Nested semaphores would not guarantee this.

    Args:
        in_all: Maximum number of connections, without the spare ones and those to ``apart``.
        to_one: Maximum number of connections to one host and port.
        apart: Addresses for which only ``to_one`` holds, such as the learner's. Requests to them never wait for others.
        spare: Number of further connections for servers that do not answer. Without any, no request becomes overdue.
    """

    def __init__(self, *, in_all: int, to_one: int, apart: frozenset[HostPort] = frozenset(), spare: int = 0) -> None:
        self._to_one = to_one
        self._apart = apart
        self._spare = spare
        self._to_a_host = max(in_all // 2, 1)

        self._total = _Limit(in_all + spare)
        self._usual = _Limit(in_all)
        self._to_silent = _Limit(max(spare // 4, 1))  # the rest is for requests that become overdue

        self._queues: dict[HostPort, _Queue] = {}
        self._hosts: dict[str, _Host] = {}
        self._silent: dict[HostPort | str, None] = {}  # addresses and hosts; the oldest first
        self._arrivals = itertools.count()

    @asynccontextmanager
    async def taken(self, place: HostPort, *, parties: bytes = b"") -> AsyncIterator[None]:
        """Waits until a connection to ``place`` is allowed, and counts it as open inside the block.

        The block counts as answered if it ends normally, or with an error that is no ``OSError``, such as a refusal.
        ``parties`` names sender and recipient. A request counts as a repeat if an earlier one of the same parties is
        still waiting or open.
        """
        queue = self._queues.get(place) or self._new_queue(place)
        rank = bool(parties and queue.parties[parties]), next(self._arrivals)
        request = _Request(queue, rank, asyncio.get_running_loop().create_future())
        queue.requests[request] = None
        queue.parties[parties] += 1
        self._admit(request)
        try:
            await request.granted
            yield
        except OSError:
            raise
        except Exception:
            self._note_response(queue)
            raise
        else:
            self._note_response(queue)
        finally:
            self._end_request(request, parties)

    def _new_queue(self, place: HostPort) -> _Queue:
        name = place[0]
        if name not in self._hosts:
            usual = _TO_A_SILENT_HOST if name in self._silent else self._to_a_host
            self._hosts[name] = _Host(_Limit(usual), _Limit(max(self._to_silent.most // 4, 1)))
        self._hosts[name].addresses += 1
        self._queues[place] = _Queue(place, self._hosts[name], _Limit(self._to_one))
        return self._queues[place]

    def _limits(self, queue: _Queue) -> Sequence[_Limit]:
        """Returns the limits that hold for the next request to an address, the narrowest first."""
        if queue.place in self._apart:
            return (queue.limit,)
        if not self._spare:
            return queue.limit, self._total
        if queue.place in self._silent:
            return queue.limit, queue.host.to_silent, self._to_silent, self._total
        return queue.limit, queue.host.usual, self._usual, self._total

    def _admit(self, request: _Request) -> None:
        """Grants the connection, or lets the request wait for the first limit that has no room."""
        queue = request.queue
        limits = self._limits(queue)
        for limit in limits:
            if limit.used >= limit.most:
                request.waits_for = limit
                heapq.heappush(limit.waiting, (request.rank, request))
                return
        for limit in limits:
            limit.used += 1
        request.waits_for = None
        request.holds = limits
        if self._usual in limits:
            responses = queue.responses, queue.host.responses
            request.timer = asyncio.get_running_loop().call_later(
                OVERDUE_SECONDS, self._move_to_spare, request, *responses
            )
        if not request.granted.done():  # it can be cancelled already
            request.granted.set_result(None)

    def _release(self, limits: Sequence[_Limit]) -> None:
        for limit in limits:
            limit.used -= 1
        self._admit_waiting(limits)

    def _admit_waiting(self, limits: Sequence[_Limit]) -> None:
        while with_room := [limit for limit in limits if limit.waiting and limit.used < limit.most]:
            limit = min(with_room, key=lambda limit: limit.waiting[0][0])
            _, request = heapq.heappop(limit.waiting)
            if request.waits_for is limit:
                self._admit(request)

    def _move_to_spare(self, request: _Request, address_responses: int, host_responses: int) -> None:
        """Moves a request to a spare connection. The numbers are the responses that had arrived when it left."""
        queue = request.queue
        host = queue.host
        if queue.responses == address_responses:
            self._silent[queue.place] = None
        if host.responses == host_responses:
            self._silent[queue.place[0]] = None
            host.usual.most = _TO_A_SILENT_HOST
        while len(self._silent) > _KEPT_SILENT:
            del self._silent[next(iter(self._silent))]
        request.holds = queue.limit, self._total
        self._release((host.usual, self._usual))

    def _note_response(self, queue: _Queue) -> None:
        host = queue.host
        queue.responses += 1
        host.responses += 1
        self._silent.pop(queue.place[0], None)
        host.usual.most = self._to_a_host
        self._admit_waiting((host.usual,))
        if queue.place in self._silent:
            del self._silent[queue.place]
            for request in queue.requests:
                if request.waits_for in (host.to_silent, self._to_silent):
                    self._admit(request)

    def _end_request(self, request: _Request, parties: bytes) -> None:
        queue = request.queue
        request.waits_for = None
        if request.timer is not None:
            request.timer.cancel()
        del queue.requests[request]
        queue.parties[parties] -= 1
        if not queue.parties[parties]:
            del queue.parties[parties]
        if not queue.requests:
            del self._queues[queue.place]
            queue.host.addresses -= 1
            if not queue.host.addresses:
                del self._hosts[queue.place[0]]
        self._release(request.holds)
