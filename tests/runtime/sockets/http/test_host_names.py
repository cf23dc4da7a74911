"""A client looks up each name once, and again only after a failure."""

import asyncio
import socket
import threading

import pytest
from support.network.free_ports import free_ports
from support.network.raw_http import ADA, clock, listening, until

from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.runtime.sockets.http import HttpClient, host_names

WAIT = 120.0


@pytest.fixture
def names(monkeypatch):
    """A name server: returns its table, and the list of names that it was asked for."""
    table, asked = {"ben": "127.0.0.1"}, []

    def addresses(host):
        asked.append(host)
        if isinstance(table.get(host), threading.Event):
            table[host].wait(2 * WAIT)
        if isinstance(table.get(host), OSError):
            raise table[host]
        if not isinstance(table.get(host), str):
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return [(socket.AF_INET, table[host])]

    monkeypatch.setattr(host_names, "_resolve_blocking", addresses)
    monkeypatch.setattr(host_names, "LEAST_SECONDS", 0.0)
    return table, asked


async def test_many_requests_need_one_query(names):
    async with listening() as (_, ben), HttpClient(wall_clock=clock) as client:
        for _ in range(2):
            calls = (client.post(ADA, ben._replace(host="ben"), b"ab", timeout=WAIT) for _ in range(5))
            assert await asyncio.gather(*calls) == [b"ba"] * 5
        await client.post(ADA, ben, b"", timeout=WAIT)
    assert names[1] == ["ben"]


@pytest.mark.parametrize("known", [False, True])
async def test_a_name_is_looked_up_again_if_it_was_unknown_or_nobody_answered_there(names, known):
    table, asked = names
    table["ben"] = "127.0.0.1" if known else None
    async with listening() as (_, ben), HttpClient(wall_clock=clock) as client:
        with pytest.raises(PeerUnreachable):
            await client.post(ADA, ben._replace(host="ben", port=free_ports(1)[0]), b"ab", timeout=WAIT)
        table["ben"] = "127.0.0.1"
        assert await client.post(ADA, ben._replace(host="ben"), b"ab", timeout=WAIT) == b"ba"
        await until(lambda: len(asked) == 2)
    assert asked == ["ben", "ben"]


async def test_names_without_an_answer_delay_no_other(names):
    table, asked = names
    silence, gone = threading.Event(), [f"ada-{i}" for i in range(10)]
    table.update(dict.fromkeys(gone, silence))
    async with listening() as (_, ben), HttpClient(wall_clock=clock) as client:
        client.look_up(["ben", "10.0.0.1", *gone, "::1", "ben"])
        try:
            assert await client.post(ADA, ben._replace(host="ben"), b"ab", timeout=WAIT) == b"ba"
            await until(lambda: len(asked) > len(gone))
        finally:
            silence.set()
    assert sorted(asked) == [*gone, "ben"]


@pytest.mark.parametrize("gives_up", [False, True])
async def test_a_host_is_called_at_its_earlier_address_while_the_name_server_does_not_answer(names, gives_up):
    table, silence, resolver = names[0], threading.Event(), host_names.HostNames()
    before = await resolver.resolve("ben")
    table["ben"] = socket.gaierror(socket.EAI_AGAIN, "Temporary failure") if gives_up else silence
    try:
        for _ in range(3):
            resolver.forget("ben")
            assert await asyncio.wait_for(resolver.resolve("ben"), WAIT) == before
            await until(lambda: not gives_up or resolver._lookups["ben"][1].done())
    finally:
        silence.set()
        await resolver.close()


async def test_a_host_that_has_moved_is_called_at_its_new_address(names):
    table, resolver = names[0], host_names.HostNames()
    await resolver.resolve("ben")
    table["ben"] = "127.0.0.2"
    resolver.forget("ben")
    await resolver._lookup("ben")
    assert [found["host"] for found in await resolver.resolve("ben")] == ["127.0.0.2"]
    await resolver.close()


@pytest.mark.parametrize("selected", ["ada", "ben", "unknown"])
@pytest.mark.parametrize("next_is_private", [False, True])
async def test_the_queries_after_a_failed_private_request_do_not_show_its_host(names, selected, next_is_private):
    table, asked = names
    table["ada"] = "127.0.0.1"
    members = ["ada", "ben", "unknown"]
    async with listening() as (_, ben), HttpClient(wall_clock=clock) as client:
        client.look_up(members)
        await until(lambda: all(lookup.done() for _, lookup in client._names._lookups.values()))
        closed = ben._replace(host=selected, port=free_ports(1)[0])
        with pytest.raises(PeerUnreachable):
            await client.post(ADA, closed, b"", timeout=WAIT, counted=False)
        await until(lambda: all(lookup.done() for _, lookup in client._names._lookups.values()))
        asked.clear()
        await client.post(ADA, ben._replace(host="ben"), b"", timeout=WAIT, counted=not next_is_private)
        await until(lambda: all(lookup.done() for _, lookup in client._names._lookups.values()))
    assert set(asked) - {"unknown"} == ({"ada", "ben"} if next_is_private else {"ben"})
