"""The password of a proxy reaches that proxy, and no message."""

import asyncio
import base64
import ssl
import traceback

import pytest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.sockets.http import posting
from p2p_labeldp.runtime.sockets.http.proxy import proxy_for

PASSWORD = "not-a-real-password"
LOGIN = base64.b64encode(f"ada:{PASSWORD}@".encode())
ANSWERS = {
    "an alert of TLS": bytes.fromhex("15030300020246"),
    "a refusal": b"HTTP/1.1 407 No\r\ncontent-encoding: gzip\r\ncontent-length: 0\r\n\r\n",
    "an echo": b"Proxy-Authorization: Basic " + LOGIN + b"\r\n\r\n",
    "nothing": b"",
}


@pytest.mark.parametrize("secure", [False, True])
@pytest.mark.parametrize("answer", ANSWERS)
def test_no_error_shows_the_login(answer, secure):
    requests = []

    async def proxy(reader, writer):
        requests.append(await reader.readuntil(b"\r\n\r\n"))
        writer.write(ANSWERS[answer])
        writer.close()

    async def call():
        async with await asyncio.start_server(proxy, "127.0.0.1", 0) as server:
            port = server.sockets[0].getsockname()[1]
            tls, url = (
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if secure else None,
                f"ada:{PASSWORD}%40@127.0.0.1:{port}",
            )
            await posting.post("127.0.0.1", port, "/", {"host": "x"}, b"", longest=9, tls=tls, proxy=f"http://{url}")

    with pytest.raises(posting.Unreadable) as raised:
        asyncio.run(call())
    shown = "".join(traceback.format_exception(raised.value))
    assert PASSWORD not in shown
    assert LOGIN.decode() not in shown
    assert b"proxy-authorization: basic " + LOGIN.lower() in requests[0].lower()


@pytest.mark.parametrize("sign", "/?#")
def test_a_password_is_not_taken_for_a_port(monkeypatch, sign):
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("https_proxy", f"http://ada:4711{sign}rest@127.0.0.1:3128")
    with pytest.raises(ConfigurationError, match="%2F") as raised:
        proxy_for("learner.example", secure=True)
    assert "4711" not in str(raised.value)
