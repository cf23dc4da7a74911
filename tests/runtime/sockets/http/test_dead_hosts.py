"""Requests to living servers do not wait behind those to dead or frozen ones."""

import asyncio
import contextlib
import socket
from collections import Counter

import pytest
from support.network.own_clock import on_own_clock
from support.network.raw_http import ADA, BEN, EVE, Place, client, listening

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.sockets.http import ClientLimits, Refused, connection_limit
from p2p_labeldp.runtime.sockets.http.client import MAX_CLIENT_CONNECTIONS, MAX_CONNECTIONS_TO_ONE, SPARE_CONNECTIONS
from p2p_labeldp.runtime.sockets.http.connection_limit import OVERDUE_SECONDS, ConnectionLimit

LIVING = ("living", 1)


class Process:
    """Requests through the limits of a process of peers. Only those to ``living`` are answered."""

    def __init__(self):
        self.limit = ConnectionLimit(
            in_all=MAX_CLIENT_CONNECTIONS, to_one=MAX_CONNECTIONS_TO_ONE, spare=SPARE_CONNECTIONS
        )
        self.living, self.open, self.tasks = {LIVING}, Counter(), []

    async def request(self, place, answered=None):
        """Returns the seconds for which the request waited for its connection."""
        began = asyncio.get_running_loop().time()
        async with self.limit.taken(place):
            waited = asyncio.get_running_loop().time() - began
            self.open[place] += 1
            if place not in self.living:
                await (answered or asyncio.Event()).wait()
            self.open[place] -= 1
        return waited

    async def send(self, places, *, then=0.0):
        self.tasks += [asyncio.create_task(self.request(place)) for place in places]
        await asyncio.sleep(then)


def ports(*hosts, count=92):
    return [(host, port) for port in range(100, 100 + count) for host in hosts]


@on_own_clock
async def test_one_dead_host_delays_no_request_to_another():
    process = Process()
    await process.send(ports("dead") * 6)
    for _ in range(8):
        assert await process.request(LIVING) == 0
        await process.send(ports("dead"), then=0.7)


@pytest.mark.medium
@on_own_clock
async def test_several_dead_hosts_with_many_ports_delay_others_only_until_the_first_requests_are_overdue():
    process = Process()
    await process.send(ports(*"abcd", count=800))
    assert await process.request(LIVING) < 1.5 * OVERDUE_SECONDS
    for _ in range(8):
        await asyncio.sleep(0.7)
        assert await process.request(LIVING) == 0


@pytest.mark.medium
@pytest.mark.parametrize("dead", [ports("living"), ports(*map(str, range(100)), count=1)], ids=["ports", "hosts"])
@on_own_clock
async def test_repeats_to_silent_addresses_delay_nobody_also_on_their_own_host(dead):
    process = Process()
    await process.send(dead)
    while len(+process.open) < len(dead):
        await asyncio.sleep(0.25)
        await process.request(LIVING)
    await asyncio.sleep(1.5 * OVERDUE_SECONDS)
    await process.request(LIVING)
    await process.send(dead * 20)
    assert await process.request(LIVING) == 0


@on_own_clock
async def test_the_repeat_of_a_lost_request_does_not_wait_behind_those_to_a_dead_host():
    process, dead, unlucky = Process(), ports("dead", count=30), ("unlucky", 1)
    await process.send([*dead, unlucky], then=1.5 * OVERDUE_SECONDS)
    await process.send(dead * 20)
    process.living.add(unlucky)
    assert await process.request(unlucky) == 0


@on_own_clock
async def test_an_address_that_answers_late_no_longer_waits_with_the_silent_ones():
    process, dead, slow, answered = Process(), ports("shared", count=30), ("shared", 1), asyncio.Event()
    late = asyncio.create_task(process.request(slow, answered))
    await process.send(dead, then=1.5 * OVERDUE_SECONDS)
    await process.send(dead * 20)
    process.living.add(slow)
    waiting = [asyncio.create_task(process.request(slow)) for _ in range(5)]
    await asyncio.sleep(0)
    answered.set()
    assert await asyncio.gather(late, *waiting) == [0] * 6


@pytest.mark.parametrize(("error", "opened"), [(Refused("busy", status=409), 10), (ConnectionResetError(), 2)])
@on_own_clock
async def test_a_late_refusal_shows_that_a_host_is_alive(error, opened):
    process = Process()
    with contextlib.suppress(type(error)):
        async with process.limit.taken(("slow", 1)):
            await asyncio.sleep(1.5 * OVERDUE_SECONDS)
            raise error
    await process.send(ports("slow", count=10))
    assert process.open.total() == opened


@pytest.mark.medium
@on_own_clock
async def test_spare_connections_are_limited_and_all_are_returned(monkeypatch):
    monkeypatch.setattr(connection_limit, "_MAX_REMEMBERED_SILENT", 100)
    process = Process()
    await process.send(ports(*map(str, range(400)), count=2), then=20 * OVERDUE_SECONDS)
    assert process.open.total() == MAX_CLIENT_CONNECTIONS + SPARE_CONNECTIONS
    for task in process.tasks:
        task.cancel()
    await asyncio.gather(*process.tasks, return_exceptions=True)
    limit = process.limit
    assert (limit._queues, limit._hosts, len(limit._silent)) == ({}, {}, 100)
    assert [(one.used, one.waiting) for one in (limit._total, limit._usual, limit._to_silent)] == [(0, [])] * 3


@pytest.mark.parametrize("host", ["127.0.0.1", "127.0.0.2"])
@on_own_clock
async def test_a_frozen_process_whose_kernel_accepts_connections_does_not_stall_a_client(host):
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server((host, 0))) for _ in range(4)]
        frozen = [Place(EVE.peer_id, *listener.getsockname()) for listener in listeners]
        async with listening() as (_, ben), client(ClientLimits(max_connections=4, spare_connections=28)) as c:
            calls = [asyncio.create_task(c.post(ADA, place, b"", timeout=200)) for place in frozen * 10]
            await asyncio.sleep(0)
            assert await c.post(BEN, ben, b"ab", timeout=100) == b"ba"
            for call in calls:
                call.cancel()
            await asyncio.gather(*calls, return_exceptions=True)


async def test_a_repeat_has_its_place_of_arrival_once_the_first_try_is_answered():
    seen = []
    async with (
        listening(lambda _, body: seen.append(body) or b"") as (_, ben),
        client(ClientLimits(max_connections=1)) as c,
    ):
        requests = (ADA, b"Ada"), (ADA, b"Ada again"), (EVE, b"Eve"), (EVE, b"Eve again"), (BEN, b"Ben")
        await asyncio.gather(*(c.post(key, ben, body, timeout=3600) for key, body in requests))
    assert seen == [b"Ada", b"Ada again", b"Eve", b"Eve again", b"Ben"]


def test_a_negative_number_of_spare_connections_is_refused():
    with pytest.raises(ConfigurationError, match="spare_connections: -1 given"):
        client(ClientLimits(spare_connections=-1))
