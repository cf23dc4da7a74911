"""The settings of TLS that macOS gets. Here truststore checks certificates by the means of this system."""

import asyncio
import sys

import pytest
from support.network.certificates import HOST, loaded

from p2p_labeldp.runtime.sockets import event_loop, tls
from p2p_labeldp.runtime.sockets.http import posting

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="the package never loads truststore on Windows")


@pytest.fixture(autouse=True)
def _with_keychain(monkeypatch):
    monkeypatch.setattr(tls, "_HAS_KEYCHAIN", True)
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)


def test_the_system_decides_unless_the_environment_names_authorities(monkeypatch):
    import truststore

    assert type(tls.create_system_context()) is truststore.SSLContext
    monkeypatch.setenv("SSL_CERT_FILE", "own.pem")
    assert type(tls.create_system_context()) is not truststore.SSLContext


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="other systems demand more of a certificate than this one has")
def test_only_a_trusted_certificate_is_accepted(tmp_path):
    async def answer(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 204 OK\r\n\r\n")
        writer.close()

    async def call():
        context = tls.create_system_context()
        async with await asyncio.start_server(answer, HOST, 0, ssl=loaded(tmp_path).server) as server:
            request = HOST, server.sockets[0].getsockname()[1], "/", {"host": HOST}, b""
            with pytest.raises(OSError, match="certificate"):
                await posting.post(*request, longest=0, tls=context)
            context.load_verify_locations(tmp_path / "host.pem")
            assert (await posting.post(*request, longest=0, tls=context)).status == 204

    event_loop.run(call())
