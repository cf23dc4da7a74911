"""A fault in an address, or on the way to it, is named in words."""

import asyncio
import contextlib
import os
import socket
import warnings

import pytest
from support.network import own_clock
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, open_round, take_part
from p2p_labeldp.network.options import parse_learner_address
from p2p_labeldp.runtime.address import parse_place
from p2p_labeldp.runtime.sockets.http.proxy import proxy_for

ID = "ab" * 32
NAME = "seminar-laptop"


@pytest.fixture(autouse=True)
def _surroundings(tmp_path, monkeypatch):
    """No proxy is set, and ``NAME`` stands for a loopback address."""
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    look_up = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _host, *more, **named: look_up("127.0.0.1", *more, **named))


def learner(**place):
    settings = {"clusters.minimum_size": 3, "exchange.mail": 120}
    return open_round([[0], [1], [2]], classes=[0, 1], epsilon=1.0, peers=3, clusters=1, settings=settings, **place)


def peer(address, **more):
    return take_part([0], 0, classes=[0, 1], learner=address, key="my.key", **more)


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        (f"{ID}@http://host:7800", "leave out http://"),
        (f"http://{ID}@host:7800", "leave out http://"),
        (f"https://{ID}@host", "the id comes first"),
        (f"{ID}@https://host:8443/round", "no path, so leave out '/round'"),
        (f"{ID}@https://host?from=mail", "no path"),
        (f"{ID}@[::1]:7800/", "no path"),
        (f"{ID[1:]}@https://host", "64 hex digits"),
        ("https://host", "64 hex digits"),
    ],
)
def test_the_error_quotes_what_was_typed_and_says_what_to_change(typed, advice):
    with pytest.raises(ConfigurationError, match=advice) as refusal:
        parse_learner_address(typed, "--learner")
    assert repr(typed) in str(refusal.value)
    assert "IPv6" not in str(refusal.value)


@pytest.mark.parametrize(("typed", "advice"), [("http://host:7800", "leave out http://"), ("host:7800/a", "no path")])
def test_an_address_to_listen_on_is_no_url(typed, advice):
    with pytest.raises(ConfigurationError, match=advice):
        parse_place(typed)


@pytest.mark.parametrize(("host", "is_direct"), [("10.1.2.3", True), ("fd00::7", True), ("11.0.0.1", False)])
def test_no_proxy_can_name_a_range(host, is_direct, monkeypatch):
    monkeypatch.setenv("http_proxy", "http://proxy.example:3128")
    monkeypatch.setenv("no_proxy", "localhost, 10.0.0.0/8,fd00::/8")
    assert (proxy_for(host, secure=False) is None) == is_direct


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scheme", "response", "words"),
    [
        ("", None, "the proxy does not answer"),
        ("", "", "did not answer"),
        ("", "503", "503"),
        ("https://", "407", "407"),
    ],
    ids=["down", "silent", "refuses", "refuses a tunnel"],
)
@own_clock.on_own_clock
async def test_a_failed_visit_names_the_proxy_and_its_variables_but_no_password(scheme, response, words, monkeypatch):
    async def respond(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            await reader.readuntil(b"\r\n\r\n")
            if response:
                writer.write(f"HTTP/1.1 {response} No\r\nContent-Length: 0\r\n\r\n".encode())
            await reader.read()

    async with await asyncio.start_server(respond, "127.0.0.1", 0) as proxy:
        port = free_ports(1)[0] if response is None else proxy.sockets[0].getsockname()[1]
        variable = "HTTPS_PROXY" if scheme else "HTTP_PROXY"
        monkeypatch.setenv(variable, f"http://ada:sesame@127.0.0.1:{port}")
        cause = (await peer(f"{ID}@{scheme}{NAME}:{port}", once=True)).cause
    assert f"the proxy 127.0.0.1:{port}, so check {variable}, or add {NAME} to NO_PROXY" in cause
    assert words in cause
    assert "sesame" not in cause


@pytest.mark.slow
@own_clock.on_own_clock
async def test_a_peer_says_that_its_learner_has_no_tls():
    async with learner(listen="127.0.0.1:0") as opened:
        outcome = await peer(opened.address.replace("@", "@https://"), once=True)
    assert "no TLS" in outcome.cause


@pytest.mark.slow
@pytest.mark.parametrize(("host", "bind", "count"), [(NAME, None, 2), (NAME, "127.0.0.1", 0), ("localhost", None, 0)])
@own_clock.on_own_clock
async def test_learner_and_peer_warn_if_their_name_gives_only_a_loopback_address(host, bind, count, recwarn):
    warnings.simplefilter("always")
    async with learner(listen=f"{host}:0", bind=bind) as opened:
        await peer(opened.address, listen=f"{host}:0", bind=bind, minimum_size=50)  # it refuses the round at once
    said = [str(one.message) for one in recwarn if "loopback address 127.0.0.1" in str(one.message)]
    assert len(said) == count
    assert all(text.endswith("give bind='0.0.0.0'") for text in said)
