"""Decides which of a process' requests may open a connection next.

A process with a hundred peers has hundreds of requests at once, but opens only a few dozen connections. A healthy
server frees a connection within milliseconds, while a dead or frozen one keeps it until the request times out. So in a
single queue, requests to a dead host soon hold every connection, even if they are a small fraction of all requests.
This is head-of-line blocking. A limit for each address does not prevent this, because every peer on that host has a
port of its own.

A process therefore has spare connections for servers that do not answer:

- A request that has no response after ``OVERDUE_SECONDS`` is *overdue*. It stays open, since the server may only be
  slow, but it now counts as a spare connection, and the next request takes its place.
- If nothing else was answered there meanwhile, its address is marked as unresponsive (*silent*) until the next
  response. Requests to a silent address use only spare connections, so retrying them delays nobody else.
- A host becomes silent in the same way. Its other ports are then tried two at a time, on spare connections. They are
  not given up, because they can belong to other processes. Any other host can have half of the usual connections, so
  that one host that has just died does not stop the others even for a second.
- A request that has to wait for a silent address or host is deferred (*set aside*). Its sender is told, and can go on
  with others.

If most responses are slow, the servers are overloaded and not dead, and spare connections would only add to their load.
So requests then become overdue later, and there are fewer usual connections (``congestion``).

Only senders, addresses and times decide the order. This module never sees the content of a request. But an address can
be a secret too: against a curious learner, a peer calls only the member that it has selected. What a limit has learnt
from such a *private* request, such as a base time or a silent host, would make the pace of later requests depend on the
selection. So private requests have a limit of their own, which is discarded when none of them is left.
"""

import asyncio
import heapq
import itertools
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from p2p_labeldp.runtime.sockets.http.congestion import CongestionWindow

HostPort = tuple[str, int]

OVERDUE_SECONDS = 1.0
_OVERDUE_FACTOR = 4.0  # multiple of the time of a typical response, if that is longer
_MAX_PER_SILENT_HOST = 2  # requests that are not overdue yet
_MAX_REMEMBERED_SILENT = 1 << 16  # hosts and addresses; other parties choose them

_Rank = tuple[bool, int]  # whether a request lets new ones go first, and its order of arrival


@dataclass(slots=True, eq=False)
class _Limit:
    """A number of connections, and a heap of the requests that wait because all of them are in use."""

    capacity: int
    used: int = 0
    waiting: list[tuple[_Rank, _QueuedRequest]] = field(default_factory=list)


@dataclass(slots=True, eq=False)
class _Host:
    """A host with open or waiting requests."""

    usual: _Limit
    to_silent: _Limit
    addresses: int = 0
    responses: int = 0


@dataclass(slots=True, eq=False)
class _AddressQueue:
    """An address with open or waiting requests."""

    place: HostPort
    host: _Host
    limit: _Limit
    requests: dict[_QueuedRequest, None] = field(default_factory=dict)
    parties: Counter[bytes] = field(default_factory=Counter)
    early_retries: dict[bytes, list[_QueuedRequest]] = field(default_factory=dict)  # by their parties
    responses: int = 0


@dataclass(slots=True, eq=False)
class _QueuedRequest:
    queue: _AddressQueue
    rank: _Rank
    news: asyncio.Future[None] | None = None  # done when a waiting request is granted or set aside
    is_set_aside: bool = False
    granted_at: float = 0.0
    waits_for: _Limit | None = None  # its entries in the heaps of other limits are out of date
    holds: Sequence[_Limit] = ()
    timer: asyncio.TimerHandle | None = None

    def wake(self) -> None:
        if self.news is not None and not self.news.done():  # it can be cancelled already
            self.news.set_result(None)

    def rank_by_arrival(self) -> None:
        _, arrival = self.rank
        self.rank = False, arrival
        if self.waits_for is not None:
            heapq.heappush(self.waits_for.waiting, (self.rank, self))

    def set_aside(self) -> None:
        if self.waits_for is not None and not self.is_set_aside:
            self.is_set_aside = True
            self.wake()

    async def wait_for_grant(self, on_set_aside: Callable[[], None] | None) -> None:
        while self.waits_for is not None:
            if self.is_set_aside and on_set_aside is not None:
                on_set_aside()
                on_set_aside = None
            self.news = asyncio.get_running_loop().create_future()
            await self.news


class ConnectionLimit:
    """Grants connections in order of arrival, except that new requests go before early retries.

    A retry is *early* while the attempt before it can still be answered. When that attempt ends, the retry gets its
    place in the order of arrival. Otherwise it would starve, because a busy process always has new requests.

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
        self._max_usual = in_all
        self._max_per_address = to_one
        self._apart = set(apart)
        self._spare = spare

        self._window = CongestionWindow(in_all)
        self._total = _Limit(in_all + spare)
        self._usual = _Limit(in_all)
        self._to_silent = _Limit(max(spare // 4, 1))  # the rest is for requests that become overdue

        self._queues: dict[HostPort, _AddressQueue] = {}
        self._hosts: dict[str, _Host] = {}
        self._silent: dict[HostPort | str, None] = {}  # addresses and hosts; the oldest first
        self._senders: Counter[bytes] = Counter()  # their open and waiting requests
        self._arrivals = itertools.count()
        self._private: ConnectionLimit | None = None

    def keep_apart(self, places: Iterable[HostPort]) -> None:
        """Adds addresses to ``apart``."""
        self._apart.update(places)

    def for_private_request(self) -> ConnectionLimit:
        """Returns the limit for a request whose address is secret. Call its ``taken`` at once."""
        if not self._spare:  # such a limit learns nothing
            return self
        if self._private is None or not self._private._queues:
            self._private = ConnectionLimit(
                in_all=self._max_usual, to_one=self._max_per_address, apart=frozenset(self._apart), spare=self._spare
            )
        return self._private

    @property
    def queue_quota(self) -> int:
        """Number of requests that each sender should have waiting, so that a connection that gets free finds one."""
        return max(self._window.connections // max(len(self._senders), 1), 1)

    @asynccontextmanager
    async def taken(
        self,
        place: HostPort,
        *,
        parties: bytes = b"",
        sender: bytes = b"",
        on_set_aside: Callable[[], None] | None = None,
    ) -> AsyncIterator[None]:
        """Waits until a connection to ``place`` is allowed, and counts it as open inside the block.

        The block counts as answered if it ends normally, or with an error that is not an ``OSError``, such as a
        refusal. ``parties`` names sender and recipient. A request counts as an early retry if another one of the same
        parties is still waiting or open. ``sender`` counts for ``queue_quota``.
        """
        queue = self._queues.get(place) or self._new_queue(place)
        is_early_retry = bool(parties and queue.parties[parties])
        request = _QueuedRequest(queue, rank=(is_early_retry, next(self._arrivals)))
        if is_early_retry:
            queue.early_retries.setdefault(parties, []).append(request)
        queue.requests[request] = None
        queue.parties[parties] += 1
        self._senders[sender] += 1
        self._admit(request)
        try:
            await request.wait_for_grant(on_set_aside)
            yield
        except OSError:
            raise
        except Exception:
            self._note_response(request)
            raise
        else:
            self._note_response(request)
        finally:
            self._end_request(request, parties, sender)

    @property
    def _max_per_host(self) -> int:
        return max(self._window.connections // 2, 1)

    def _new_queue(self, place: HostPort) -> _AddressQueue:
        name = place[0]
        if name not in self._hosts:
            usual = _MAX_PER_SILENT_HOST if name in self._silent else self._max_per_host
            self._hosts[name] = _Host(_Limit(usual), _Limit(max(self._to_silent.capacity // 4, 1)))
        self._hosts[name].addresses += 1
        self._queues[place] = _AddressQueue(place, self._hosts[name], _Limit(self._max_per_address))
        return self._queues[place]

    def _limits(self, queue: _AddressQueue) -> Sequence[_Limit]:
        """Returns the limits that hold for the next request to an address, the narrowest first."""
        if queue.place in self._apart:
            return (queue.limit,)
        if not self._spare:
            return queue.limit, self._total
        if queue.place in self._silent:
            return queue.limit, queue.host.to_silent, self._to_silent, self._total
        if queue.place[0] in self._silent:  # congestion can leave so few usual connections that it would take them all
            return queue.limit, queue.host.usual, self._total
        return queue.limit, queue.host.usual, self._usual, self._total

    def _admit(self, request: _QueuedRequest) -> None:
        """Grants the connection, or lets the request wait for the first limit that has no room."""
        queue = request.queue
        limits = self._limits(queue)
        for limit in limits:
            if limit.used >= limit.capacity:
                request.waits_for = limit
                heapq.heappush(limit.waiting, (request.rank, request))
                if self._is_silent(queue.place):
                    request.set_aside()
                return
        for limit in limits:
            limit.used += 1
        request.waits_for = None
        request.holds = limits
        loop = asyncio.get_running_loop()
        request.granted_at = loop.time()
        if queue.host.usual in limits:
            responses = queue.responses, queue.host.responses
            overdue_after = max(OVERDUE_SECONDS, _OVERDUE_FACTOR * self._window.typical_seconds)
            request.timer = loop.call_later(overdue_after, self._move_to_spare, request, *responses)
        request.wake()

    def _is_silent(self, place: HostPort) -> bool:
        return place not in self._apart and (place in self._silent or place[0] in self._silent)

    def _release(self, limits: Sequence[_Limit]) -> None:
        for limit in limits:
            limit.used -= 1
        self._admit_waiting(limits)

    def _admit_waiting(self, limits: Sequence[_Limit]) -> None:
        while with_room := [limit for limit in limits if limit.waiting and limit.used < limit.capacity]:
            limit = min(with_room, key=lambda limit: limit.waiting[0][0])
            _, request = heapq.heappop(limit.waiting)
            if request.waits_for is limit:
                self._admit(request)

    def _move_to_spare(self, request: _QueuedRequest, address_responses: int, host_responses: int) -> None:
        """Moves a request to a spare connection. The numbers are the responses that had arrived when it left."""
        queue = request.queue
        host = queue.host
        if queue.responses == address_responses:
            self._silent[queue.place] = None
            for waiting in queue.requests:
                waiting.set_aside()
        if host.responses == host_responses and queue.place[0] not in self._silent:
            self._silent[queue.place[0]] = None
            host.usual.capacity = _MAX_PER_SILENT_HOST
            for _, waiting in host.usual.waiting:
                waiting.set_aside()
        while len(self._silent) > _MAX_REMEMBERED_SILENT:
            del self._silent[next(iter(self._silent))]
        usual_limits = [limit for limit in (host.usual, self._usual) if limit in request.holds]
        request.holds = queue.limit, self._total
        self._release(usual_limits)

    def _note_response(self, answered: _QueuedRequest) -> None:
        queue = answered.queue
        host = queue.host
        if self._spare and queue.place not in self._apart:
            self._window.note_response(queue.place[0], asyncio.get_running_loop().time() - answered.granted_at)
            self._usual.capacity = self._window.connections
        queue.responses += 1
        host.responses += 1
        self._silent.pop(queue.place[0], None)
        host.usual.capacity = self._max_per_host
        self._admit_waiting((host.usual, self._usual))
        if queue.place in self._silent:
            del self._silent[queue.place]
            for request in queue.requests:
                if request.waits_for in (host.to_silent, self._to_silent):
                    self._admit(request)

    def _end_request(self, request: _QueuedRequest, parties: bytes, sender: bytes) -> None:
        queue = request.queue
        request.waits_for = None
        if request.timer is not None:
            request.timer.cancel()
        self._senders[sender] -= 1
        if not self._senders[sender]:
            del self._senders[sender]
        del queue.requests[request]
        queue.parties[parties] -= 1
        if not queue.parties[parties]:
            del queue.parties[parties]
        for retry in queue.early_retries.pop(parties, ()):
            retry.rank_by_arrival()
        if not queue.requests:
            del self._queues[queue.place]
            queue.host.addresses -= 1
            if not queue.host.addresses:
                del self._hosts[queue.place[0]]
        self._release(request.holds)
