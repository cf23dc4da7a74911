"""Requests and responses as bytes, Ben's server, and a fake server that responds as a test wishes."""

import asyncio
import contextlib
import itertools
import re
import time
from typing import NamedTuple

from p2p_labeldp.crypto.http_signatures import sign_request, sign_response, verify_response
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.runtime.sockets.http import CONTENT_TYPE, ROUTE, HttpClient, HttpServer, Rate, ServerLimits

ADA, BEN, EVE = (SigningKey(bytes([i]) * 32) for i in (1, 2, 3))
NOW = 1_700_000_000
NONCES = itertools.count()


class Place(NamedTuple):
    peer_id: bytes
    host: str
    port: int


class Answer(NamedTuple):
    status: int
    fields: dict
    body: bytes


def clock():
    return NOW


@contextlib.asynccontextmanager
async def listening(
    handler=lambda sender, body: body[::-1], *, port=0, tls=None, wall_clock=clock, monotonic=None, **limits
):
    """Ben's server and its address. ``limits`` are those of ``ServerLimits``."""
    server = HttpServer(
        BEN, handler, ServerLimits(**limits), wall_clock=wall_clock, monotonic=monotonic or time.monotonic
    )
    port = await server.start("127.0.0.1", port, tls=tls)
    try:
        yield server, Place(BEN.peer_id, "127.0.0.1", port)
    finally:
        await server.close()


@contextlib.asynccontextmanager
async def faking(respond):
    """A fake server: ``respond`` gets the bytes of a request and returns those of the response."""

    async def serve(reader, writer):
        with contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
            head = await reader.readuntil(b"\r\n\r\n")
            length = int(re.search(rb"content-length: (\d+)", head, re.IGNORECASE)[1])
            answer = respond(head + await reader.readexactly(length))
            writer.write(await answer if asyncio.iscoroutine(answer) else answer)
            await writer.drain()
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        yield Place(BEN.peer_id, "127.0.0.1", server.sockets[0].getsockname()[1])
    finally:
        server.close()
        await server.wait_closed()


def other_tasks():
    """Returns the tasks besides the caller's, without those in which the loop of Windows waits for connections."""
    return {task for task in asyncio.all_tasks() if "accept" not in task.get_coro().__qualname__} - {
        asyncio.current_task()
    }


async def until(condition):
    while not condition():  # noqa: ASYNC110  # the condition has no event
        await asyncio.sleep(0)


def client(*limits, **options):
    return HttpClient(*limits, wall_clock=clock, **options)


def request(place, body=b"question", *, key=ADA, to=BEN, now=NOW, nonce=None, line=None, drop=(), extra=(), **changes):
    """Bytes of a request, and its signed fields.

    ``changes`` replace fields after signing, ``drop`` removes fields, and ``extra`` adds lines.
    """
    signed = sign_request(
        key,
        method="POST",
        authority=f"127.0.0.1:{place.port}",
        path=ROUTE,
        content_type=CONTENT_TYPE,
        body=body,
        recipient=to.peer_id,
        now=now,
        nonce=next(NONCES).to_bytes(16, "big") if nonce is None else nonce,
    )
    fields = {"host": f"127.0.0.1:{place.port}", "connection": "close", "content-length": str(len(body))}
    fields |= signed | changes
    lines = [line or f"POST {ROUTE} HTTP/1.1"]
    lines += [f"{name}: {value}" for name, value in fields.items() if name not in drop] + list(extra)
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + body, signed


async def send(place, data, *, finish=False):
    """Everything that the server sends until it closes the connection."""
    reader, writer = await asyncio.open_connection(place.host, place.port)
    try:
        writer.write(data)
        if finish:
            writer.write_eof()
        return await reader.read()
    finally:
        writer.close()
        with contextlib.suppress(ConnectionError):
            await writer.wait_closed()


async def next_response(reader):
    """The next response of a connection that stays open."""
    head = await reader.readuntil(b"\r\n\r\n")
    length = int(re.search(rb"content-length: (\d+)", head, re.IGNORECASE)[1])
    return parsed(head + await reader.readexactly(length))


def parsed(data):
    head, _, body = data.partition(b"\r\n\r\n")
    status, *lines = head.decode().split("\r\n")
    return Answer(int(status.split()[1]), {k.lower(): v for k, v in (line.split(": ", 1) for line in lines)}, body)


def written(status, fields, body=b""):
    lines = [f"HTTP/1.1 {status} X"] + [f"{name}: {value}" for name, value in fields.items()]
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + body


def verified(answer, signed, *, key=ADA):
    """Checks that Ben signed this response to the request with the fields ``signed``."""
    return verify_response(
        answer.fields,
        status=answer.status,
        body=answer.body,
        sender=BEN.peer_id,
        recipient=key.peer_id,
        request_signature=signed["signature"],
    )


async def ask(place, **options):
    """Sends a raw request. Returns status and body of the response if Ben signed it for this request."""
    data, signed = request(place, **options)
    answer = parsed(await send(place, data))
    verified(answer, signed, key=options.get("key", ADA))
    return answer.status, answer.body


def answer_of(head_and_body, *, key=BEN, status=200, body=b"answer", content_type=CONTENT_TYPE, **changes):
    """Bytes of a signed response to the request in these bytes. ``None`` in ``changes`` removes a field."""
    signature = re.search(rb"\r\nsignature: ([^\r]+)", head_and_body, re.IGNORECASE)[1].decode()
    signed = sign_response(
        key,
        status=status,
        content_type=content_type,
        body=body,
        recipient=ADA.peer_id,
        request_signature=signature,
        now=NOW,
    )
    fields = signed | {"content-length": str(len(body))} | changes
    return written(status, {name: value for name, value in fields.items() if value is not None}, body)


def usual(rate=1.0, burst=3.0):
    return Rate(per_second=rate, burst=burst)
