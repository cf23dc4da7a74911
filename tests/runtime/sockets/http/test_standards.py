"""The server and the client follow HTTP where other programs rely on it: RFC 9110 and RFC 9112."""

import asyncio

import pytest
from support.network.raw_http import (
    ADA,
    answer_of,
    ask,
    client,
    faking,
    listening,
    next_response,
    parsed,
    request,
    send,
    verified,
)

from p2p_labeldp.runtime.sockets.http import ROUTE


async def test_other_methods_get_405_with_the_allowed_method():
    async with listening() as (_, ben):
        for method in ("GET", "PUT", "DELETE", "OPTIONS"):
            answer = parsed(await send(ben, request(ben, line=f"{method} {ROUTE} HTTP/1.1")[0]))
            assert (answer.status, answer.fields["allow"]) == (405, "POST")


async def test_a_response_to_head_has_no_body():
    async with listening() as (_, ben):
        data, _ = request(ben, b"", line=f"HEAD {ROUTE} HTTP/1.1")
        answer = parsed(await send(ben, data))
        assert (answer.status, answer.fields["allow"], answer.body) == (405, "POST", b"")


async def test_other_paths_get_404_with_any_method():
    async with listening() as (_, ben):
        for line in ("GET /", "POST /p2p/v2", "HEAD /favicon.ico"):
            assert parsed(await send(ben, request(ben, line=f"{line} HTTP/1.1")[0])).status == 404


async def test_a_client_that_waits_for_100_continue_gets_it_before_it_sends_the_body():
    async with listening() as (_, ben):
        data, signed = request(ben, extra=["expect: 100-continue"])
        head, body = data[: -len(b"question")], data[-len(b"question") :]
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        writer.write(head)
        assert await reader.readuntil(b"\r\n\r\n") == b"HTTP/1.1 100 Continue\r\n\r\n"
        writer.write(body)
        answer = parsed(await reader.read())
        verified(answer, signed)
        assert answer.body == b"noitseuq"
        writer.close()


@pytest.mark.medium
async def test_a_client_that_waits_for_100_continue_is_refused_before_it_sends_the_body():
    async with listening(max_body_bytes=5) as (_, ben):
        data, _ = request(ben, extra=["expect: 100-continue"])
        assert parsed(await send(ben, data[: -len(b"question")])).status == 413


async def test_a_target_with_a_host_replaces_the_field_host():
    async with listening() as (_, ben):
        line = f"POST http://127.0.0.1:{ben.port}{ROUTE} HTTP/1.1"
        assert await ask(ben, line=line) == (200, b"noitseuq")
        assert await ask(ben, line=line, host="another.example") == (200, b"noitseuq")
        other = line.replace("127.0.0.1", "another.example")
        assert await ask(ben, line=other) == (401, b"authentication_failed")
        assert await ask(ben, line=line.replace(ROUTE, f"{ROUTE}?x=1")) == (404, b"path")


async def test_http_1_1_needs_the_field_host_and_http_1_0_does_not():
    async with listening() as (_, ben):
        assert parsed(await send(ben, request(ben, drop=["host"])[0])).status == 400
        assert parsed(await send(ben, request(ben, line="GET / HTTP/1.0", drop=["host"])[0])).status == 404
        assert await ask(ben, line=f"POST {ROUTE} HTTP/1.0") == (200, b"noitseuq")


async def test_one_connection_can_carry_several_requests():
    async with listening() as (server, ben):
        reader, writer = await asyncio.open_connection(ben.host, ben.port)
        for _ in range(3):
            data, signed = request(ben, drop=["connection"])
            writer.write(data)
            answer = await next_response(reader)
            verified(answer, signed)
            assert answer.body == b"noitseuq"
        both = [request(ben, drop=["connection"]) for _ in range(2)]
        writer.write(b"".join(data for data, _ in both))  # the second before the first is answered
        for _, signed in both:
            verified(await next_response(reader), signed)
        assert len(server._connections) == 1
        writer.close()


async def test_a_response_in_chunks_is_read():
    def chunked(data):
        head, _, _ = answer_of(data, **{"content-length": None, "transfer-encoding": "chunked"}).partition(b"\r\n\r\n")
        return head + b"\r\n\r\n3\r\nans\r\n3;x=y\r\nwer\r\n0\r\n\r\n"

    async with faking(chunked) as fake, client() as c:
        assert await c.post(ADA, fake, b"ab", timeout=60) == b"answer"


async def test_a_response_that_ends_with_its_connection_is_read():
    async with faking(lambda data: answer_of(data, **{"content-length": None})) as fake, client() as c:
        assert await c.post(ADA, fake, b"ab", timeout=60) == b"answer"


async def test_an_interim_response_is_skipped():
    hints = b"HTTP/1.1 103 Early Hints\r\nx: y\r\n\r\n"
    async with faking(lambda data: hints + answer_of(data)) as fake, client() as c:
        assert await c.post(ADA, fake, b"ab", timeout=60) == b"answer"


@pytest.mark.parametrize("name", ["x-forwarded-for", "via", "accept"])
async def test_unused_fields_can_be_repeated(name):
    """Two proxies in a row add such fields."""
    async with listening() as (_, ben):
        assert await ask(ben, extra=[f"{name}: a", f"{name}: b"]) == (200, b"noitseuq")


async def test_other_fields_of_a_response_can_be_repeated():
    """Load balancers set two cookies."""
    cookies = b"\r\nset-cookie: a=b\r\nset-cookie: c=d\r\n\r\n"
    async with faking(lambda data: answer_of(data).replace(b"\r\n\r\n", cookies)) as fake, client() as c:
        assert await c.post(ADA, fake, b"ab", timeout=60) == b"answer"
