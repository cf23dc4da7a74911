"""The settings in ``configs/deploy``, with the real nginx and HAProxy."""

import asyncio
import shutil
import socket
import subprocess
import time
import urllib.request
from functools import partial
from pathlib import Path

import pytest
from support.network.free_ports import free_ports
from support.network.reverse_proxy import nginx_command

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.reports.dashboard import Dashboard, RoundSecrecy, serving
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer
from p2p_labeldp.runtime.sockets.http.conventions import MAX_HELD_REQUESTS
from p2p_labeldp.runtime.sockets.http.server import Reply

SETTINGS = Path(__file__).parents[2] / "configs/deploy"
HOST = "127.0.0.1"


@pytest.fixture(params=["nginx.conf", "haproxy.cfg"])
def ports(request, tmp_path):
    """Runs the proxy. Returns its port, and those of the party and the dashboard behind it."""
    program = request.param.partition(".")[0]
    if shutil.which(program) is None:
        pytest.skip(f"needs {program}")
    text, ports, file = (SETTINGS / request.param).read_text(), free_ports(3), tmp_path / "settings"
    for address, port in zip(("192.0.2.7:7800", "127.0.0.1:7800", "127.0.0.1:7880"), ports, strict=True):
        text = text.replace(address, f"{HOST}:{port}")
    file.write_text(text)
    with subprocess.Popen(
        nginx_command(text, tmp_path) if program == "nginx" else [program, "-db", "-f", file]
    ) as proxy:
        while proxy.poll() is None:
            with socket.socket() as probe:
                if probe.connect_ex((HOST, ports[0])) == 0:
                    break
            time.sleep(0.05)
        yield ports
        proxy.kill()


@pytest.mark.medium
async def test_the_longest_signed_message_and_its_reply_pass(ports):
    keys, body = Keys(bytes(32)), bytes(1 << 20)
    server = HttpServer(keys.signing_key, lambda _sender, body: asyncio.sleep(0, body))
    await server.start(HOST, ports[1])
    async with HttpClient() as client:
        assert await client.post(keys.signing_key, Address(keys.peer_id, HOST, ports[0]), body, timeout=60) == body
    await server.close()


@pytest.mark.medium
async def test_a_request_passes_while_the_learner_holds_as_many_as_it_may(ports):
    keys = Keys(bytes(32))
    all_are_held, has_passed = asyncio.Barrier(MAX_HELD_REQUESTS + 1), asyncio.Event()

    async def hold(_seconds):
        await all_are_held.wait()
        await has_passed.wait()
        return b"news"

    def handle(_sender, _body):
        reply = Reply(b"no news")
        reply.hold = hold
        return reply

    server = HttpServer(keys.signing_key, handle)
    await server.start(HOST, ports[1])
    async with HttpClient() as client:
        post = partial(client.post, to=Address(keys.peer_id, HOST, ports[0]), body=b"", timeout=120)
        senders = [Keys(bytes([number]) * 32).signing_key for number in range(MAX_HELD_REQUESTS)]
        held = asyncio.gather(*(post(sender, hold=10) for sender in senders))
        await asyncio.wait_for(all_are_held.wait(), 120)
        assert await post(keys.signing_key) == b"no news"
        has_passed.set()
        assert set(await held) == {b"news"}
    await server.close()


def test_events_of_the_dashboard_arrive_while_the_round_runs(ports, monkeypatch):
    monkeypatch.setattr(Dashboard, "_event", lambda _, seen: (1, b"" if seen else b"event: state\n"))  # fills no buffer
    request = urllib.request.Request(f"http://{HOST}:{ports[0]}/dashboard/events", headers={"Host": "study.example"})
    with (
        serving((HOST, ports[2]), title="round", kind=RoundSecrecy("learner"), say=print),
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as events,
    ):
        assert b"event: state\n" in events
