"""A server cannot see, by the end of a connection, how long its client computes after the response.

The client of these tests blocks its event loop until the server has seen the connection end. So a connection that only
the loop can close stays open, and no test depends on the speed of the computer.
"""

import asyncio
import socket
import threading
from contextlib import suppress

import pytest
from support.network.certificates import HOST, loaded

from p2p_labeldp.runtime.sockets.http.posting import open_session, post

RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"
PATIENCE_SECONDS = 30  # only a test that fails waits so long


class LingeringServer(threading.Thread):
    """Serves one request, and never closes its side of the connection first."""

    def __init__(self, tls, response):
        super().__init__(daemon=True)
        self.tls = tls
        self.response = response
        self.listener = socket.create_server((HOST, 0))
        self.port = self.listener.getsockname()[1]
        self.has_request = threading.Event()
        self.saw_the_end = threading.Event()

    def run(self):
        with self.listener:
            connection = self.listener.accept()[0]
        if self.tls is not None:
            connection = self.tls.server.wrap_socket(connection, server_side=True)
        with connection, suppress(ConnectionError):
            request = b""
            while not request.endswith(b"body"):
                request += connection.recv(4096)
            connection.sendall(self.response)
            self.has_request.set()
            while socket.socket.recv(connection, 4096):  # below TLS, whose farewell does not end the connection
                pass
        self.saw_the_end.set()

    def request(self, session):
        context = None if self.tls is None else self.tls.client
        return post(HOST, self.port, "/", {"host": HOST}, b"body", longest=10, tls=context, session=session)


@pytest.fixture(params=["plain", "tls"])
def tls(request, tmp_path):
    return loaded(tmp_path) if request.param == "tls" else None


async def test_the_connection_has_ended_when_the_caller_gets_the_response(tls):
    server = LingeringServer(tls, RESPONSE)
    server.start()
    async with open_session() as session:
        assert (await server.request(session)).body == b"hi"
        assert server.saw_the_end.wait(PATIENCE_SECONDS)


async def test_a_request_that_was_given_up_leaves_no_connection(tls):
    server = LingeringServer(tls, b"")
    server.start()
    async with open_session() as session:
        request = asyncio.create_task(server.request(session))
        await asyncio.to_thread(server.has_request.wait, PATIENCE_SECONDS)
        request.cancel()
        await asyncio.wait([request])
        assert server.saw_the_end.wait(PATIENCE_SECONDS)
