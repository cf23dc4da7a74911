"""The connections of a process are shared fairly between addresses, and waiting for one does not use up a timeout."""

import asyncio

import pytest
from support.network.own_clock import on_own_clock
from support.network.raw_http import ADA, client, listening

from p2p_labeldp.errors import DeadlineExceeded
from p2p_labeldp.runtime.sockets.http import ClientLimits
from p2p_labeldp.runtime.sockets.http.connection_limit import ConnectionLimit

HERE, THERE = ("127.0.0.1", 1), ("127.0.0.1", 2)


class Connections:
    """Connections through a limit, which stay open until ``close``."""

    def __init__(self, limit):
        self.limit = limit
        self.opened = []  # their addresses, in order
        self.closing = asyncio.Event()
        self.tasks = []

    async def _open(self, address):
        async with self.limit.taken(address):
            self.opened.append(address)
            await self.closing.wait()

    async def open(self, *addresses):
        """Asks for connections, and returns the addresses of all that are open."""
        self.tasks += [asyncio.create_task(self._open(address)) for address in addresses]
        for _ in range(10):
            await asyncio.sleep(0)
        return sorted(self.opened)

    async def close(self):
        self.closing.set()
        await asyncio.gather(*self.tasks, return_exceptions=True)


@pytest.mark.parametrize(("to_one", "opened"), [(2, [HERE, HERE, THERE]), (9, [HERE, HERE, HERE, HERE])])
async def test_a_popular_address_leaves_connections_for_others(to_one, opened):
    """Without a limit per address it takes them all."""
    connections = Connections(ConnectionLimit(in_all=4, to_one=to_one))
    assert await connections.open(*[HERE] * 8, THERE) == opened
    await connections.close()
    assert len(connections.opened) == 9


@pytest.mark.parametrize(("apart", "opened"), [(frozenset([THERE]), [HERE, HERE, THERE]), (frozenset(), [HERE, HERE])])
async def test_an_address_outside_the_total_does_not_wait_for_others(apart, opened):
    connections = Connections(ConnectionLimit(in_all=2, to_one=2, apart=apart))
    assert await connections.open(HERE, HERE, HERE, THERE) == opened
    await connections.close()


async def test_an_address_outside_the_total_has_the_usual_limit_per_address():
    connections = Connections(ConnectionLimit(in_all=4, to_one=2, apart=frozenset([HERE])))
    assert await connections.open(HERE, HERE, HERE) == [HERE, HERE]
    await connections.close()


async def test_open_connections_do_not_exceed_the_total():
    connections = Connections(ConnectionLimit(in_all=3, to_one=2))
    assert await connections.open(HERE, HERE, THERE, THERE, HERE) == [HERE, HERE, THERE]
    await connections.close()
    assert len(connections.opened) == 5


async def test_addresses_without_requests_are_forgotten_also_after_cancellations():
    limit = ConnectionLimit(in_all=1, to_one=1)
    connections = Connections(limit)
    await connections.open(HERE, HERE, THERE)
    connections.tasks[1].cancel()
    connections.tasks[2].cancel()
    await connections.open()
    assert set(limit._queues) == {HERE}
    await connections.close()
    assert connections.opened == [HERE]
    assert not limit._queues


async def test_requests_that_wait_for_their_address_do_not_block_other_addresses():
    connections = Connections(ConnectionLimit(in_all=4, to_one=2))
    assert await connections.open(*[HERE] * 12) == [HERE, HERE]
    assert await connections.open(THERE, THERE) == [HERE, HERE, THERE, THERE]
    await connections.close()
    assert len(connections.opened) == 14


async def test_connections_are_granted_in_order_of_arrival():
    """So an address with many requests keeps its share while requests to many others wait."""
    connections = Connections(ConnectionLimit(in_all=2, to_one=2))
    others = [("127.0.0.1", port) for port in range(10, 18)]
    assert await connections.open(others[0], others[1]) == others[:2]
    await connections.open(HERE, *others[2:], HERE, HERE)
    await connections.close()
    assert connections.opened == [*others[:2], HERE, *others[2:], HERE, HERE]


@pytest.mark.parametrize("ending", [TimeoutError, ConnectionResetError, asyncio.CancelledError, None])
@pytest.mark.parametrize("limits", [{"in_all": 2, "to_one": 9}, {"in_all": 9, "to_one": 2}], ids=["total", "address"])
@on_own_clock
async def test_a_retry_lets_new_requests_go_first_only_until_its_first_attempt_has_ended(limits, ending):
    limit = ConnectionLimit(**limits)
    sent = []

    async def request(parties, seconds=1.0, error=None):
        async with limit.taken(HERE, parties=parties):
            sent.append(parties)
            await asyncio.sleep(seconds)
            if error is not None:
                raise error

    first_attempt = request(b"A", 2.5, ending)
    later = [request(bytes([letter])) for letter in b"bAcdefg"]
    await asyncio.gather(first_attempt, *later, return_exceptions=True)
    assert b"".join(sent) == b"AbcdAefg"
    assert not limit._queues


async def test_the_timeout_for_a_response_starts_when_the_request_has_a_connection(monkeypatch):
    """Otherwise a busy process would give up requests that it has just sent."""
    moved, begun, waiting, go = [], [], asyncio.Event(), asyncio.Event()
    loop = asyncio.get_running_loop()

    class RecordedTimeout(asyncio.Timeout):
        async def __aenter__(self):
            if begun:
                waiting.set()  # the second request; the first one has its connection
            return await super().__aenter__()

        def reschedule(self, when):
            moved.append(when)
            super().reschedule(when)

    async def exchange(key, to, place, body, *_):
        begun.append(body)
        await go.wait()
        return body

    monkeypatch.setattr(asyncio, "timeout", lambda delay: RecordedTimeout(loop.time() + delay))
    async with listening() as (_, ben), client(ClientLimits(max_connections=1)) as c:
        c._exchange = exchange
        posts = [asyncio.create_task(c.post(ADA, ben, body, timeout=3600)) for body in (b"first", b"second")]
        await waiting.wait()
        released = loop.time()
        go.set()
        assert await asyncio.gather(*posts) == [b"first", b"second"]
    assert len(moved) == 4  # each request sets its timeout twice: when it starts to wait, and when it has a connection
    assert moved[-1] >= released + 3600


async def test_a_request_that_gets_no_connection_in_time_is_given_up():
    begun = asyncio.Event()

    async def exchange(key, to, place, body, *_):
        begun.set()
        await asyncio.Future()

    async with listening() as (_, ben), client(ClientLimits(max_connections=1)) as c:
        c._exchange = exchange
        first = asyncio.create_task(c.post(ADA, ben, b"first", timeout=3600))
        await begun.wait()
        with pytest.raises(DeadlineExceeded):
            await c.post(ADA, ben, b"second", timeout=0.01)
        first.cancel()
