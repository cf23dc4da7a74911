"""One POST over aiohttp: what is sent, and which responses are accepted. Signatures are checked elsewhere."""

import asyncio
import gc
from contextlib import suppress

import pytest

from p2p_labeldp.runtime.sockets.http import posting
from p2p_labeldp.runtime.sockets.http.conventions import MAX_FIELD_BYTES, MAX_FIELDS
from p2p_labeldp.runtime.sockets.http.posting import Answer, Unreadable, post

GOOD = b"HTTP/1.1 200 OK\r\nContent-Type: a/b\r\nContent-Length: 2\r\n\r\nhi"
LONGEST = 10


async def answered(*pieces, close=True):
    """The result of ``post`` for a response in these pieces, and the request that the server received."""
    got, served = bytearray(), asyncio.Event()

    async def serve(reader, writer):
        got.extend(await reader.readuntil(b"\r\n\r\n"))
        got.extend(await reader.readexactly(4))
        with suppress(ConnectionError):  # the client closes the connection when it has read enough
            for piece in pieces:
                writer.write(piece)
                await writer.drain()
                await asyncio.sleep(0)
            if not close:
                await reader.read()
        writer.close()
        with suppress(ConnectionError):
            await writer.wait_closed()
        served.set()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        port = server.sockets[0].getsockname()[1]
        fields = {"host": f"127.0.0.1:{port}", "x-one": "1", "content-type": "a/b"}
        return await post("127.0.0.1", port, "/there", fields, b"body", longest=LONGEST), bytes(got)
    finally:
        await served.wait()
        server.close()
        await server.wait_closed()


async def test_the_request_has_no_fields_that_nobody_asked_for():
    _, got = await answered(GOOD)
    head, _, body = got.partition(b"\r\n\r\n")
    first, *fields = head.split(b"\r\n")
    assert first == b"POST /there HTTP/1.1"
    names = sorted(field.partition(b":")[0].lower() for field in fields)
    assert names == [b"connection", b"content-length", b"content-type", b"host", b"x-one"]
    assert b"connection: close" in [field.lower() for field in fields]
    assert body == b"body"


@pytest.mark.parametrize("cut", [1, 8, 30, 55, len(GOOD) - 1])
async def test_a_response_can_arrive_in_pieces(cut):
    whole = Answer(200, {"content-type": "a/b", "content-length": "2"}, b"hi")
    assert (await answered(GOOD[:cut], GOOD[cut:]))[0] == whole


async def test_the_client_does_not_wait_for_the_server_to_close():
    answer, _ = await answered(GOOD, close=False)
    assert answer.body == b"hi"


@pytest.mark.parametrize(
    "answer",
    [
        b"",
        GOOD[:-1],
        GOOD[:20],
        GOOD.replace(b"200", b"20"),
        GOOD.replace(b"HTTP/1.1 200 OK", b"OK"),
        GOOD.replace(b"a/b", b"a/b\r\nContent-Type: c/d"),
        GOOD.replace(b"a/b", b"a/b\r\nContent-Encoding: gzip"),
        GOOD.replace(b"Length: 2", b"Length: +2"),
        GOOD.replace(b"Length: 2", b"Length: 2, 2"),
        GOOD.replace(b"Length: 2", b"Length: 11"),
        GOOD.replace(b"Content-Length: 2\r\n", b"") + bytes(LONGEST),
        GOOD.replace(b"a/b", b"a" * MAX_FIELD_BYTES),
        GOOD.replace(b"a/b", b"a\r\n" + b"\r\n".join(b"x%d: 1" % i for i in range(MAX_FIELDS))),
        b"HTTP/1.1 200 " + b"x" * 100_000,
    ],
)
async def test_other_responses_are_not_accepted(answer):
    with pytest.raises(Unreadable):
        await answered(answer)


@pytest.mark.parametrize(
    ("limit", "answer"),
    [
        ("MAX_FIELD_BYTES", GOOD.replace(b"a/b", b"a" * MAX_FIELD_BYTES)),
        ("MAX_FIELDS", GOOD.replace(b"a/b", b"a\r\n" + b"\r\n".join(b"x%d: 1" % i for i in range(MAX_FIELDS)))),
    ],
)
async def test_without_limits_on_fields_long_headers_are_accepted(monkeypatch, limit, answer):
    monkeypatch.setattr(posting, limit, 1 << 20)
    assert (await answered(answer))[0].body == b"hi"


async def test_a_refused_connection_is_an_error_of_the_system():
    with pytest.raises(OSError, match=r"refused|\b111\b|Connect call failed"):
        await post("127.0.0.1", 1, "/", {}, b"", longest=1)


async def test_a_cancelled_request_leaves_no_error_for_the_event_loop():
    heard, over = [], asyncio.Event()
    asyncio.get_running_loop().set_exception_handler(lambda _, context: heard.append(context["message"]))

    async def serve(reader, writer):
        waiting.cancel()
        with suppress(ConnectionError):
            await reader.read()
        writer.close()
        with suppress(ConnectionError):
            await writer.wait_closed()
        over.set()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    waiting = asyncio.create_task(post("127.0.0.1", port, "/", {}, b"", longest=1))
    with pytest.raises(asyncio.CancelledError):
        await waiting
    await over.wait()
    server.close()
    await server.wait_closed()
    gc.collect()
    assert heard == []
