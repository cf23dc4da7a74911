"""Limits how many connections a process opens at once, in total and per address."""

import asyncio
import heapq
import itertools
from collections import OrderedDict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

HostPort = tuple[str, int]


@dataclass(slots=True)
class _Queue:
    """Open connections to one address, and the requests that wait for another one."""

    open: int = 0
    waiting: OrderedDict[asyncio.Future[None], int] = field(default_factory=OrderedDict)  # with their order of arrival
    is_candidate: bool = False  # its first request waits only for the limit in total


class ConnectionLimit:
    """Grants connections in order of arrival, subject to a total limit and a limit per address.

    The limit per address keeps a slow or popular address from taking all connections. Both limits are checked together:
    a request that waits for its address takes no connection from requests to other addresses, and a popular address
    does not fall behind while many others wait. Two nested semaphores would not guarantee this.

    Args:
        in_all: Maximum number of connections, without those to ``apart``.
        to_one: Maximum number of connections to one host and port.
        apart: Addresses for which only ``to_one`` holds, such as the learner's. Requests to them never wait for others.
    """

    def __init__(self, *, in_all: int, to_one: int, apart: frozenset[HostPort] = frozenset()) -> None:
        self._free = in_all
        self._to_one = to_one
        self._apart = apart
        self._queues: dict[HostPort, _Queue] = {}  # only addresses with an open or waiting connection
        self._candidates: list[tuple[int, HostPort]] = []  # heap of addresses, by the arrival of their first request
        self._arrivals = itertools.count()

    @asynccontextmanager
    async def taken(self, place: HostPort) -> AsyncIterator[None]:
        """Waits until a connection to ``place`` is allowed, and counts it as open inside the block."""
        queue = self._queues.setdefault(place, _Queue())
        granted = asyncio.get_running_loop().create_future()
        queue.waiting[granted] = next(self._arrivals)
        self._grant(place, queue)
        try:
            await granted
            yield
        finally:
            if queue.waiting.pop(granted, None) is None:  # it was granted, possibly just before it was cancelled
                queue.open -= 1
                self._free += place not in self._apart
            self._grant(place, queue)
            if not (queue.open or queue.waiting):
                del self._queues[place]

    def _grant(self, place: HostPort, queue: _Queue) -> None:
        """Grants all connections that are possible after a change in the queue of ``place``."""
        if place in self._apart:
            while queue.waiting and queue.open < self._to_one:
                self._open_next(queue)
            return
        self._add_candidate(place, queue)
        while self._free and self._candidates:
            _, place = heapq.heappop(self._candidates)
            candidate = self._queues.get(place)
            if candidate is None:
                continue  # all its requests were cancelled
            candidate.is_candidate = False
            if candidate.waiting and candidate.open < self._to_one:
                self._free -= 1
                self._open_next(candidate)
            self._add_candidate(place, candidate)

    def _add_candidate(self, place: HostPort, queue: _Queue) -> None:
        if queue.waiting and not queue.is_candidate and queue.open < self._to_one:
            queue.is_candidate = True
            heapq.heappush(self._candidates, (next(iter(queue.waiting.values())), place))

    def _open_next(self, queue: _Queue) -> None:
        granted, _ = queue.waiting.popitem(last=False)
        queue.open += 1
        if not granted.done():
            granted.set_result(None)
