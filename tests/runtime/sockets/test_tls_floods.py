"""With TLS, slow connections are limited in number and time too: those without a handshake, and those that are never
closed."""

import asyncio
import contextlib
import socket
import ssl

import pytest
from support.network.certificates import CLIENT, HOST, SERVER, loaded
from support.network.raw_http import until

from p2p_labeldp.errors import TransportError
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.http import CONTENT_TYPE, ROUTE, ClientLimits, HttpClient, HttpServer, ServerLimits

FORGED = f"POST {ROUTE} HTTP/1.1\r\nhost: a\r\ncontent-type: {CONTENT_TYPE}\r\ncontent-length: 0\r\n\r\n".encode()
LOOPS = {"asyncio": None, "uvloop": event_loop.busy}
ROOM = 4


@pytest.fixture(params=LOOPS)
def run(request):
    """Runs a coroutine on the event loop that peers use."""
    with asyncio.Runner(loop_factory=LOOPS[request.param]) as runner:
        yield runner.run


@pytest.fixture
def both(tmp_path):
    return loaded(tmp_path)


@contextlib.asynccontextmanager
async def listening(both, **options):
    """A server and its port."""
    server = HttpServer(SERVER.signing_key, lambda _sender, body: body, ServerLimits(max_connections=ROOM, **options))
    port = await server.start(HOST, 0, tls=both.server)
    try:
        yield server, port
    finally:
        await server.close()


async def serves(both, port, *, times=1, timeout=60.0):
    """Whether honest requests get a response."""
    async with HttpClient(ClientLimits(max_connections=2), tls=both.client) as client:
        asked = [
            client.post(CLIENT.signing_key, Address(SERVER.peer_id, HOST, port), bytes([i]), timeout=timeout)
            for i in range(times)
        ]
        with contextlib.suppress(TransportError):
            return await asyncio.gather(*asked) == [bytes([i]) for i in range(times)]
    return False


async def silent(port, count):
    """Opens connections without a handshake."""
    return [await asyncio.open_connection(HOST, port) for _ in range(count)]


async def ended(reader):
    with contextlib.suppress(ConnectionError):
        assert await reader.read() == b""


def close(held):
    for _, writer in held:
        writer.close()


@pytest.mark.slow
def test_many_requests_are_answered(run, both):
    async def main():
        async with listening(both) as (server, port):
            assert await serves(both, port, times=50)
            await until(lambda: not server._connections)

    run(main())


def test_connections_without_a_handshake_are_closed_for_new_ones(run, both):
    async def main():
        async with listening(both, read_timeout_seconds=3600) as (server, port):
            held = await silent(port, ROOM + 3)
            for reader, _ in held[:3]:
                await ended(reader)
            assert len(server._connections) == ROOM
            assert await serves(both, port)
            close(held)

    run(main())


def test_without_this_connections_without_a_handshake_keep_all_others_out(run, both, monkeypatch):
    monkeypatch.setattr(HttpServer, "_make_room", lambda _: False)

    async def main():
        async with listening(both, read_timeout_seconds=3600) as (server, port):
            held = await silent(port, ROOM)
            await until(lambda: len(server._connections) == ROOM)
            assert not await serves(both, port)
            close(held)

    run(main())


def test_a_handshake_has_a_timeout(run, both):
    async def main():
        async with listening(both, read_timeout_seconds=0.1) as (server, port):
            held = await silent(port, 2)
            held[1][1].write(b"\x16\x03\x01\x02\x00")  # the start of a greeting
            for reader, _ in held:
                await ended(reader)
            assert not server._connections
            close(held)

    run(main())


def test_closing_the_server_does_not_wait_for_handshakes(run, both):
    async def main():
        async with listening(both, read_timeout_seconds=3600) as (server, port):
            held = await silent(port, 2)
            await until(lambda: len(server._connections) == len(held))
        for reader, _ in held:
            await ended(reader)
        close(held)

    run(main())


def never_closing(both, port):
    """A client that sends a whole request with an invalid signature and never closes the connection."""
    plain = socket.create_connection((HOST, port))
    secured = both.client.wrap_socket(plain, server_hostname=HOST)
    secured.sendall(FORGED)
    assert secured.recv(12) == b"HTTP/1.1 401"
    return secured


def test_a_client_that_does_not_close_after_its_response_is_disconnected(run, both):
    async def main():
        async with listening(both, read_timeout_seconds=3600) as (server, port):
            one = await asyncio.to_thread(never_closing, both, port)
            await until(lambda: not server._connections)
            one.close()

    run(main())


def test_garbage_in_place_of_a_handshake_leaves_nothing_behind(run, both, caplog):
    async def main():
        async with listening(both, read_timeout_seconds=3600) as (server, port):
            for garbage in (b"POST / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\x00\x05hello", bytes(1000), b""):
                reader, writer = await asyncio.open_connection(HOST, port)
                writer.write(garbage)
                writer.write_eof()
                with contextlib.suppress(ConnectionError, ssl.SSLError):
                    await reader.read()
                writer.close()
            await until(lambda: not server._connections)
            assert await serves(both, port)

    run(main())
    assert not caplog.records
