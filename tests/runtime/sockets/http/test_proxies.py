"""Signed messages pass through nginx and HAProxy, as a peer behind a reverse proxy gets them."""

import asyncio
import contextlib
import os
import shutil
import subprocess

import pytest
from support.network.free_ports import free_ports
from support.network.raw_http import ADA, client, listening

from p2p_labeldp.errors import MalformedMessage, PeerUnreachable
from p2p_labeldp.runtime.sockets import http
from p2p_labeldp.runtime.sockets.http import Refused

pytestmark = [pytest.mark.processes, pytest.mark.slow]

# $http_host is the field that the client sent. nginx would replace it by the address of the peer, and the signature
# would not verify.
NGINX = """
daemon off; master_process off; pid nginx.pid; error_log stderr crit;
events {{ worker_connections 64; }}
http {{
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
  server {{
    listen 127.0.0.1:{port};
    location / {{ proxy_pass http://127.0.0.1:{peer}; {host} }}
  }}
}}
"""
HOST = "proxy_set_header Host $http_host;"
HAPROXY = """
defaults
  mode http
  timeout connect 10s
  timeout client 10s
  timeout server 10s
frontend public
  bind 127.0.0.1:{port}
  option forwardfor
  default_backend peer
backend peer
  http-reuse always
  server peer 127.0.0.1:{peer}
"""
PROGRAMS = {"nginx": (NGINX, "-p . -e stderr -c"), "haproxy": (HAPROXY, "-db -q -f")}


@contextlib.asynccontextmanager
async def behind(name, directory, *, host=HOST, **options):
    """Ben's server behind a proxy: the server, and the address of the proxy."""
    program = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if program is None:
        pytest.skip(f"{name} is not installed")
    text, flags = PROGRAMS[name]
    (port,) = free_ports(1)
    async with listening(**options) as (server, ben):
        (directory / "conf").write_text(text.format(port=port, peer=ben.port, host=host))
        # The event loop does not start the proxy, because uvloop would fork this process, which can have threads.
        proxy = await asyncio.to_thread(subprocess.Popen, [program, *flags.split(), "conf"], cwd=directory)
        try:
            while not await listens(port):
                assert proxy.poll() is None
            yield server, ben._replace(port=port)
        finally:
            proxy.terminate()
            await asyncio.to_thread(proxy.wait)


async def listens(port):
    try:
        _, writer = await asyncio.open_connection("127.0.0.1", port)
    except OSError:
        await asyncio.sleep(0.02)
        return False
    writer.close()
    return True


@pytest.mark.parametrize("name", PROGRAMS)
async def test_messages_pass_through_a_proxy(name, tmp_path):
    async with behind(name, tmp_path) as (_, there), client() as c:
        for body in (b"ab", b"", os.urandom(http.MAX_BODY_BYTES)):
            assert await c.post(ADA, there, body, timeout=60) == body[::-1]
        bodies = [b"%d" % i for i in range(30)]
        answers = await asyncio.gather(*(c.post(ADA, there, body, timeout=60) for body in bodies))
        assert answers == [body[::-1] for body in bodies]


@pytest.mark.parametrize("name", PROGRAMS)
async def test_signed_refusals_pass_through_a_proxy(name, tmp_path):
    def refuse(sender, body):
        raise MalformedMessage("x")

    async with behind(name, tmp_path, handler=refuse) as (_, there), client() as c:
        with pytest.raises(Refused, match="malformed"):
            await c.post(ADA, there, b"ab", timeout=60)


@pytest.mark.parametrize("name", PROGRAMS)
async def test_a_proxy_without_its_peer_counts_as_unreachable(name, tmp_path):
    async with behind(name, tmp_path) as (server, there), client() as c:
        await server.close()
        with pytest.raises(PeerUnreachable):
            await c.post(ADA, there, b"ab", timeout=60)


async def test_nginx_has_to_keep_the_field_host(tmp_path):
    async with behind("nginx", tmp_path, host="") as (_, there), client() as c:
        with pytest.raises(Refused, match="authentication_failed"):
            await c.post(ADA, there, b"ab", timeout=60)
