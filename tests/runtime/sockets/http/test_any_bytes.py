"""Any bytes, cut into any pieces: the server sends signed responses or none, and its handler gets signed requests only.

The connection uses a transport in memory.
"""

import asyncio
import re

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from support.inputs.damaged_bytes import altered, damaged
from support.network.raw_http import ADA, BEN, Place, clock, other_tasks, parsed, request, until

from p2p_labeldp.crypto.http_signatures import VerifiedRequest
from p2p_labeldp.runtime.sockets.http import HttpServer, signing

PLACE = Place(BEN.peer_id, "127.0.0.1", 7400)
ASKED, SIGNED = request(PLACE, nonce=bytes(16))
REFUSALS = {400, 401, 404, 405, 409, 411, 413, 415}


class Line(asyncio.Transport):
    """A transport in memory."""

    def __init__(self):
        super().__init__()
        self.out, self.closed = b"", False

    def write(self, data):
        assert not self.closed
        self.out += bytes(data)

    def close(self):
        self.closed = True

    abort = close

    def is_closing(self):
        return self.closed

    def set_write_buffer_limits(self, high=None, low=None):
        pass

    def get_extra_info(self, name, default=None):
        return default


def pieces(data, cuts):
    ends = sorted({min(cut, len(data)) for cut in cuts} | {len(data)})
    return [data[a:b] for a, b in zip([0, *ends], ends, strict=False) if a < b]  # a transport never delivers empty data


def served(data, cuts=()):
    """Everything that Ben's server sends for these bytes, and what its handler got."""

    async def serve():
        heard = []
        ben = HttpServer(BEN, lambda sender, body: heard.append((sender, body)) or b"ok", wall_clock=clock)
        ben._listener = object()  # as if it listened
        line, one = Line(), ben.connection()
        one.connection_made(line)
        for piece in pieces(data, cuts):
            if not line.closed:
                one.data_received(piece)
            for _ in range(8):  # aiohttp handles a request in tasks
                await asyncio.sleep(0)
        one.connection_lost(None)
        await until(lambda: not other_tasks())
        assert ben._buffered == 0
        assert not ben._connections
        return line.out, heard

    return asyncio.run(serve())


def judged(data, cuts=()):
    """Statuses of the responses, and what the handler got."""
    out, heard = served(data, cuts)
    statuses = []
    for response in re.split(rb"(?=HTTP/1\.[01] \d{3} )", out)[1:]:
        answer = parsed(response)
        assert "signature" in answer.fields
        statuses.append(answer.status)
    assert statuses.count(200) == len(heard)
    assert set(statuses) - {200} <= REFUSALS
    return statuses, heard


LINES = (
    b"content-length: 8\r\n",
    b"Content-Length: 7\r\n",
    b"content-length: 99999999999\r\n",
    b"transfer-encoding: chunked\r\n",
    b"content-encoding: gzip\r\n",
    b"x: " + b"y" * 2000 + b"\r\n",
    b"\r\n",
    b"no field\r\n",
    b" folded\r\n",
)
CUTS = st.lists(st.integers(0, 900), max_size=6)


@pytest.mark.medium
@settings(max_examples=100, deadline=None)
@given(st.binary(max_size=300) | st.builds(damaged, st.just(ASKED), st.randoms(), lines=st.just(LINES)), CUTS)
@example(ASKED, [ASKED.index(b"\r\n\r\n") + 2])
@example(ASKED + b"more", [len(ASKED)])
def test_any_bytes_get_signed_responses_or_none(data, cuts):
    _, heard = judged(data, cuts)
    assert heard in ([], [(ADA.peer_id, b"question")])


def test_the_original_request_is_answered():
    assert judged(ASKED) == ([200], [(ADA.peer_id, b"question")])


def test_without_the_check_of_signatures_the_same_test_fails(monkeypatch):
    def believed(*_, **__):
        return VerifiedRequest(
            public=ADA.public, peer_id=ADA.peer_id, nonce=bytes(16), created=0, expires=0, signature=SIGNED["signature"]
        )

    monkeypatch.setattr(signing, "verify_request", believed)
    test = test_any_bytes_get_signed_responses_or_none.hypothesis.inner_test
    test(ASKED, [])
    with pytest.raises(AssertionError):
        test(altered(ASKED), [])
