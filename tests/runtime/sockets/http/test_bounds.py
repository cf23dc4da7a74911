"""Limits of a server on time, memory and connections. Most tests have a control with the limit switched off."""

import asyncio
import contextlib
import gc
import logging
import socket

import pytest
from support.network.raw_http import ADA, EVE, ask, client, listening, next_response, parsed, request, send, until

from p2p_labeldp.runtime.sockets import http
from p2p_labeldp.runtime.sockets.http import HttpServer
from p2p_labeldp.runtime.sockets.http.connection import Connection
from p2p_labeldp.runtime.sockets.http.conventions import MAX_FIELD_BYTES, MAX_FIELDS

SHORT, LONG = 0.05, 3600  # seconds: a time limit that passes at once, and one that no test reaches
FIELDS_OF_A_REQUEST = 8

# -- the header --------------------------------------------------------------------------------------------------------


def long_field(excess):
    return [f"x: {'a' * (MAX_FIELD_BYTES + excess)}"]


def many_fields(excess):
    return [f"x{i}: a" for i in range(MAX_FIELDS - FIELDS_OF_A_REQUEST + excess)]


@pytest.mark.parametrize(("fields", "limit"), [(long_field, "MAX_FIELD_BYTES"), (many_fields, "MAX_FIELDS")])
async def test_size_and_number_of_fields_are_limited(fields, limit, monkeypatch):
    async with listening() as (_, ben):
        assert (await ask(ben, extra=fields(0)))[0] == 200
        assert parsed(await send(ben, request(ben, extra=fields(1))[0]))[::2] == (400, b"malformed")
        monkeypatch.setattr(http.connection, limit, 1 << 20)
        assert (await ask(ben, extra=fields(1)))[0] == 200


# -- time --------------------------------------------------------------------------------------------------------------


@pytest.mark.medium
@pytest.mark.parametrize("start", [b"", b"POST /p2p"])
async def test_a_connection_without_a_whole_header_is_closed_after_its_time(start):
    async with listening(read_timeout_seconds=SHORT) as (_, ben):
        with contextlib.suppress(ConnectionError):
            assert await send(ben, start) == b""
    async with listening(read_timeout_seconds=LONG) as (server, ben):
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        writer.write(start)
        await until(lambda: server._connections)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(reader.read(), 4 * SHORT)
        writer.close()


@pytest.mark.medium
async def test_a_body_has_a_timeout():
    async with listening(read_timeout_seconds=LONG) as (server, ben):
        data, _ = request(ben)
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        await until(lambda: server._connections)
        server.read_timeout = SHORT
        writer.write(data[:-1])
        assert parsed(await reader.read())[::2] == (408, b"slow")
        writer.close()
        assert server._buffered == 0


@pytest.mark.slow
async def test_an_idle_connection_is_closed_after_its_time():
    async with listening(read_timeout_seconds=3.0) as (server, ben):
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        writer.write(request(ben, drop=["connection"])[0])
        assert (await next_response(reader)).status == 200
        assert server._connections
        assert await reader.read() == b""
        writer.close()


def long_for_ada(sender, body):
    return bytes(http.MAX_BODY_BYTES) if sender == ADA.peer_id else body


async def sends_and_does_not_read(server, ben, **options):
    """Ada's connection. Her response fits in no buffer."""
    server._listener.sockets[0].setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)  # connections inherit it
    quiet = socket.socket()
    quiet.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    quiet.connect((ben.host, ben.port))
    quiet.sendall(request(ben, **options)[0])
    return quiet


@pytest.mark.medium
@pytest.mark.parametrize("limited", [True, False])
async def test_a_client_has_to_read_a_long_response_in_time(limited, monkeypatch):
    if not limited:
        monkeypatch.setattr(Connection, "pause_writing", http.connection.web.RequestHandler.pause_writing)
    async with listening(long_for_ada) as (_, ben), client() as c:
        assert await c.post(ADA, ben, b"", timeout=60) == bytes(http.MAX_BODY_BYTES)
    async with listening(long_for_ada, read_timeout_seconds=SHORT) as (server, ben):
        quiet = await sends_and_does_not_read(server, ben)
        await until(lambda: server.traffic.messages_sent == 1)
        if limited:
            await until(lambda: not server._connections)
        else:
            await asyncio.sleep(4 * SHORT)
            assert server._connections
        quiet.close()


async def test_a_client_that_keeps_sending_and_never_reads_is_disconnected():
    """The responses are short, but there are many."""
    async with listening(lambda _, body: bytes(10_000), read_timeout_seconds=SHORT) as (server, ben):
        quiet = await sends_and_does_not_read(server, ben, drop=["connection"])
        with contextlib.suppress(ConnectionError, BlockingIOError):
            quiet.setblocking(False)
            for _ in range(50):
                quiet.sendall(request(ben, drop=["connection"])[0])
                await asyncio.sleep(0)
        await until(lambda: not server._connections)
        quiet.close()


# -- connections -------------------------------------------------------------------------------------------------------


async def slow_ones(server, ben, count):
    """Opens connections that stop in the header, or one byte before the end of the body."""
    held = [await asyncio.open_connection(ben.host, ben.port) for _ in range(count)]
    for i, (_, writer) in enumerate(held):
        writer.write(request(ben)[0][: 40 if i % 2 else -1])
    await until(lambda: len(server._connections) == count and server._buffered == 8 * ((count + 1) // 2))
    return held


async def test_a_full_server_closes_the_slowest_connection_for_a_new_one(caplog):
    async with listening(max_connections=4, read_timeout_seconds=LONG) as (server, ben):
        held = await slow_ones(server, ben, 4)
        for closed in held[:2]:
            assert await ask(ben) == (200, b"noitseuq")
            assert await closed[0].read() == b""
            held.append(await asyncio.open_connection(ben.host, ben.port))  # sends nothing
            await until(lambda: len(server._connections) == 4)
        held[2][1].write(request(ben)[0][-1:])  # a slow request is answered when it is whole
        assert (await held[2][0].readline()).startswith(b"HTTP/1.1 ")
        for _, writer in held:
            writer.close()
    assert not [record for record in caplog.records if record.levelno > logging.INFO]


async def test_without_room_for_new_connections_slow_ones_keep_all_others_out(monkeypatch):
    monkeypatch.setattr(HttpServer, "_make_room", lambda _: False)
    async with listening(max_connections=4, read_timeout_seconds=LONG) as (server, ben):
        held = await slow_ones(server, ben, 4)
        reply = b""
        with contextlib.suppress(ConnectionError):
            reply = await send(ben, request(ben)[0])
        assert reply == b""
        for _, writer in held:
            writer.close()
        await until(lambda: not server._connections)
        assert await ask(ben) == (200, b"noitseuq")


@pytest.mark.parametrize("room", [True, False])
async def test_clients_that_do_not_read_cannot_keep_others_out(room, monkeypatch):
    if not room:
        monkeypatch.setattr(HttpServer, "_make_room", lambda _: False)
    async with listening(long_for_ada, max_connections=2, read_timeout_seconds=LONG) as (server, ben):
        held = [await sends_and_does_not_read(server, ben) for _ in range(2)]
        await until(lambda: server.traffic.messages_sent == 2)
        assert (len(server._connections), len(server._arriving)) == (2, 0)
        answer = b""
        with contextlib.suppress(ConnectionError):
            answer = await send(ben, request(ben, key=EVE)[0])
        assert answer.startswith(b"HTTP/1.1 200 ") is room
        for quiet in held:
            quiet.close()


@pytest.mark.parametrize("told_apart", [True, False])
async def test_a_connection_without_a_request_is_closed_before_one_that_gets_its_response(told_apart, monkeypatch):
    async with listening(long_for_ada, max_connections=2, read_timeout_seconds=LONG) as (server, ben):
        quiet = await sends_and_does_not_read(server, ben)
        await until(lambda: server.traffic.messages_sent == 1)
        if not told_apart:
            server._arriving = {b"": server._connections}
        _, silent = await asyncio.open_connection(ben.host, ben.port)
        await until(lambda: len(server._connections) == 2)
        assert (await send(ben, request(ben, key=EVE)[0])).startswith(b"HTTP/1.1 200 ")
        taken = 0
        with contextlib.suppress(ConnectionError):
            while some := await asyncio.to_thread(quiet.recv, 1 << 16):
                taken += len(some)
        assert (taken > http.MAX_BODY_BYTES) is told_apart
        quiet.close()
        silent.close()


@pytest.mark.parametrize("told_apart", [True, False])
async def test_an_address_with_many_connections_replaces_its_own(told_apart, monkeypatch):
    if not told_apart:
        monkeypatch.setattr(http.connection, "_address_prefix", lambda _: b"")
    async with listening(max_connections=4, read_timeout_seconds=LONG) as (server, ben):
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        head_and_body = request(ben)[0]
        writer.write(head_and_body[:-1])
        await until(lambda: server._buffered)
        many = [await asyncio.open_connection(ben.host, ben.port, local_addr=("127.0.0.2", 0)) for _ in range(20)]
        await until(lambda: sum(other.at_eof() for other, _ in many) >= 16)
        writer.write(head_and_body[-1:])
        answer = b""
        with contextlib.suppress(ConnectionError):
            answer = await reader.readline()
        assert answer.startswith(b"HTTP/1.1 200 ") is told_apart
        for _, other in [(reader, writer), *many]:
            other.close()


async def test_an_idle_connection_makes_room_for_a_new_one():
    async with listening(max_connections=1, read_timeout_seconds=LONG) as (_, ben):
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        writer.write(request(ben, drop=["connection"])[0])
        assert (await next_response(reader)).status == 200
        assert await ask(ben) == (200, b"noitseuq")
        assert await reader.read() == b""
        writer.close()


async def test_closed_connections_are_forgotten():
    async with listening(max_connections=4) as (server, ben):
        for _ in range(30):
            _, writer = await asyncio.open_connection(ben.host, ben.port)
            writer.close()
            await until(lambda: not server._connections)
        assert not server._arriving
        assert await ask(ben) == (200, b"noitseuq")


async def test_closing_the_server_does_not_wait_for_idle_connections(monkeypatch):
    monkeypatch.setattr(http.connection, "SHUTDOWN_SECONDS", LONG)
    async with listening(read_timeout_seconds=LONG) as (server, ben):
        held = [await asyncio.open_connection(ben.host, ben.port) for _ in range(2)]
        held[0][1].write(request(ben)[0][:40])
        held[1][1].write(request(ben, drop=["connection"])[0])
        assert (await next_response(held[1][0])).status == 200
        await until(lambda: len(server._connections) == 2)
        await asyncio.wait_for(server.close(), 60)
    for reader, writer in held:
        with contextlib.suppress(ConnectionError):
            assert await reader.read() == b""
        writer.close()


# -- memory ------------------------------------------------------------------------------------------------------------


@pytest.mark.medium
async def test_memory_for_bodies_that_arrive_is_limited(monkeypatch):
    monkeypatch.setattr(http.server, "MAX_BUFFERED_BYTES", 1000)
    async with listening() as (server, ben):
        data, _ = request(ben, bytes(600))
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        writer.write(data[:-1])
        await until(lambda: server._buffered == 600)
        second, _ = request(ben, bytes(401))
        assert parsed(await send(ben, second[:-1]))[::2] == (503, b"busy")
        assert await ask(ben, body=b"whole at once") == (200, b"ecno ta elohw")
        monkeypatch.setattr(http.server, "MAX_BUFFERED_BYTES", 1001)  # the control
        other, waiting = await asyncio.open_connection(ben.host, ben.port)
        waiting.write(second[:-1])
        await until(lambda: server._buffered == 1001)
        for end in (writer, waiting):
            end.write(data[-1:])
        assert parsed(await reader.read()).status == 200
        assert parsed(await other.read()).status == 200
        writer.close()
        waiting.close()
        assert server._buffered == 0


async def test_a_client_that_disconnects_in_a_request_leaves_nothing_behind(caplog):
    async with listening() as (server, ben):
        data, _ = request(ben)
        await send(ben, data[:-1], finish=True)
        await send(ben, data[:40], finish=True)
        assert await ask(ben) == (200, b"noitseuq")
        assert server._buffered == 0
    assert not [record for record in caplog.records if record.levelno > logging.INFO]


async def test_what_a_disconnected_client_has_sent_is_freed_at_once():
    """Not only when the garbage collector runs: that would be after many more connections."""

    def connections():
        return sum(isinstance(one, Connection) for one in gc.get_objects())

    gc.collect()
    earlier = connections()  # of tests whose failure is still to be reported
    gc.disable()
    try:
        async with listening(read_timeout_seconds=LONG) as (server, ben):
            _, writer = await asyncio.open_connection(ben.host, ben.port)
            writer.write(request(ben, bytes(100_000))[0][:-1])
            await until(lambda: server._buffered)
            writer.close()
            await until(lambda: not server._connections)
            await until(lambda: connections() == earlier)
    finally:
        gc.enable()


async def test_the_kernels_buffer_of_a_connection_is_limited(monkeypatch):
    monkeypatch.setattr(http.connection, "RECEIVE_BUFFER_BYTES", 8192)
    async with listening(read_timeout_seconds=LONG) as (server, ben):
        _, writer = await asyncio.open_connection(ben.host, ben.port)
        await until(lambda: server._connections)
        (connection,) = server._connections
        buffer = connection.transport.get_extra_info("socket").getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
        assert buffer <= 2 * 8192  # Linux doubles the value for its own data
        writer.close()


# -- refusals before the whole request has arrived ---------------------------------------------------------------------


@pytest.mark.parametrize("lingers", [True, False])
async def test_a_client_that_is_refused_early_can_send_on_and_read_the_reason(lingers, monkeypatch):
    """Without this time the connection is reset and the client never reads the refusal."""
    monkeypatch.setattr(http.connection, "LINGER_SECONDS", LONG if lingers else 0.0)
    async with listening() as (server, ben):
        with socket.create_connection((ben.host, ben.port)) as sender:
            sender.sendall(request(ben, **{"content-length": "5000", "content-type": "other"})[0])
            await until(lambda: server.traffic.messages_sent == 1)
            assert await ask(ben) == (200, b"noitseuq")  # if the first connection had to close, it is closed now
            await until(lambda: bool(server._connections) is lingers)
            with contextlib.nullcontext() if lingers else pytest.raises(ConnectionError):
                for _ in range(2):
                    sender.sendall(bytes(1000))
                assert parsed(await asyncio.to_thread(sender.recv, 1 << 16)).status == 415


async def test_a_refused_client_that_stays_connected_is_disconnected(monkeypatch):
    monkeypatch.setattr(http.connection, "LINGER_SECONDS", SHORT)
    async with listening(read_timeout_seconds=LONG) as (server, ben):
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        writer.write(request(ben, **{"content-length": "5000", "content-type": "other"})[0])
        assert (await next_response(reader)).status == 415
        await asyncio.wait_for(until(lambda: not server._connections), 60)
        writer.close()
