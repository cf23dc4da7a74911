"""A host holds a poll without news if its sender allows that, within limits, and without blocking other requests."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.events import Answered
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Done, GetPool, PoolReply
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.sockets import held_requests
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import HttpClient
from p2p_labeldp.runtime.sockets.http import client as client_module
from p2p_labeldp.runtime.sockets.http.client import MAX_CONNECTIONS_TO_ONE

SERVER = SigningKey(b"S" * 32)
POLL = GetPool(bytes(32), b"\1")
NO_NEWS, NEWS = PoolReply(0.0), PoolReply(0.0, b"\1")
VERY_LONG = 3600


class Learner(StateMachine):
    """Has no news for a poll. Any other message makes it store an event, and notify all pollers."""

    over = False

    def __init__(self):
        super().__init__()
        self.pollers = []
        self.polled = asyncio.Event()

    def start(self, now):
        pass

    def close(self, now):
        self.over = True

    def receive(self, message, sender, now):
        if isinstance(message, GetPool):
            self.pollers.append(sender)
            self.polled.set()
            return NO_NEWS
        self.persist(Answered(peer=0, asker=1))
        for poller in self.pollers:
            self.notify(poller, NEWS)
        return Done()


class Parties:
    def __init__(self, host, client, address):
        self.host, self._client, self._address = host, client, address

    async def ask(self, message, number=0, hold=0):
        key = SigningKey(bytes([number]) * 32)
        body = wire.encode(message)
        return wire.decode(await self._client.post(key, self._address, body, timeout=120.0, hold=hold))

    async def poll(self, number=0, hold=VERY_LONG):
        """Returns the task of a poll, once the learner has seen that."""
        self.host.machine.polled.clear()
        task = asyncio.create_task(self.ask(POLL, number, hold))
        await self.host.machine.polled.wait()
        return task


@asynccontextmanager
async def parties(store=None):
    async with HttpClient() as client:
        host = Host(key=SERVER, client=client, sink=lambda _event: None, store=store, codec=wire.CODEC)
        try:
            port = await host.listen("127.0.0.1", 0)
            host.start(Learner(), elapsed=0.0)
            yield Parties(host, client, Address(SERVER.peer_id, "127.0.0.1", port))
        finally:
            await host.close()


@pytest.fixture(autouse=True)
def no_poll_runs_out_of_time(monkeypatch):
    monkeypatch.setattr(held_requests, "HOLD_SECONDS", VERY_LONG)


async def test_held_polls_get_the_news_and_do_not_block_other_requests():
    async with parties() as both:
        polls = [await both.poll(number) for number in range(2 * MAX_CONNECTIONS_TO_ONE)]
        assert await both.ask(Done()) == Done()
        assert await asyncio.gather(*polls) == [NEWS] * len(polls)


async def test_a_poll_is_held_only_if_its_sender_allows_it():
    async with parties() as both:
        assert await both.ask(POLL) == NO_NEWS


async def test_a_poll_is_not_held_for_longer_than_the_servers_limit(monkeypatch):
    monkeypatch.setattr(held_requests, "HOLD_SECONDS", 0.01)
    async with parties() as both:
        assert await both.ask(POLL, hold=VERY_LONG) == NO_NEWS


@pytest.mark.parametrize("side", [held_requests, client_module], ids=["server", "client"])
async def test_a_poll_above_the_limit_is_answered_at_once(side, monkeypatch):
    monkeypatch.setattr(side, "MAX_HELD_REQUESTS", 2)
    async with parties() as both:
        first, second, third = [await both.poll(number) for number in range(3)]
        assert await third == NO_NEWS
        await both.ask(Done())
        assert [await first, await second] == [NEWS, NEWS]


async def test_one_sender_cannot_occupy_several_places():
    async with parties() as both:
        first, second = await both.poll(), await both.poll()
        assert await first == NO_NEWS
        await both.ask(Done())
        assert await second == NEWS


async def test_the_end_of_the_round_ends_held_polls():
    async with parties() as both:
        poll = await both.poll()
        both.host.stop()
        assert await poll == NO_NEWS


async def test_news_that_could_not_be_stored_reach_no_held_poll():
    def full_disk(_event):
        raise OSError("no space left")

    async with parties(full_disk) as both:
        poll = await both.poll()
        await asyncio.gather(both.ask(Done()), return_exceptions=True)
        assert await poll == NO_NEWS
