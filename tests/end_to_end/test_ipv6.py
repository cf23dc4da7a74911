"""Everything that takes an address works on the loopback address of IPv6."""

import asyncio
import http.client
import socket
from pathlib import Path

import pytest
from support.network import own_clock
from support.network.certificates import certified
from support.network.free_ports import free_ports
from support.rounds import five_sites

from p2p_labeldp import ConfigurationError, Message, Node, open_round, serve_node, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.cli.options.dashboard import dashboard_at
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.monitoring import Operator
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.roll_call import Direct, Reach
from p2p_labeldp.runtime.sockets import tls

HOST = "::1"


def has_ipv6():
    try:
        socket.create_server((HOST, 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


pytestmark = [
    pytest.mark.skipif(not has_ipv6(), reason="this computer has no IPv6 loopback address"),
    pytest.mark.usefixtures("site_surroundings"),
]


def status_of(port, path):
    connection = http.client.HTTPConnection(HOST, port)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    finally:
        connection.close()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("places", "secure"),
    [(["[::1]:0"] * 4, False), (["[::1]:0"] * 4, True), (["[0:0:0:0:0:0:0:1]:0", "127.0.0.1:0"] * 2, False)],
    ids=["plain", "TLS", "together with IPv4"],
)
def test_a_round_of_labels(places, secure, tmp_path):
    rows, common, ended = [[1.0], [2.0], [4.0]], {"classes": [0, 1]}, []
    if secure:
        certificate, key = certified(tmp_path, host=HOST)
        common |= {"tls_certificate": certificate, "tls_key": key, "tls_authority": certificate, "bind": "[::1]"}

    async def play():
        small = {"epsilon": 1.0, "peers": 3, "settings": {"clusters.minimum_size": 3}}
        async with open_round(rows, listen=places[0], **small, **common) as learner:
            own = [{"key": f"{i}.key", "listen": places[i + 1], "learner": learner.address} for i in range(3)]
            ended.extend(await asyncio.gather(*(take_part(rows[i], 1, **own[i], **common) for i in range(3))))

    own_clock.run(play(), step=0.5, limit=10**5)
    assert [one.outcome for one in ended] == ["reported"] * 3


@pytest.mark.slow
@five_sites.on_own_clock
async def test_a_study_among_sites_with_tls_and_a_relay(monkeypatch, tmp_path):
    certificate, key = certified(tmp_path, host=HOST)
    monkeypatch.setenv("SSL_CERT_FILE", certificate)
    monkeypatch.setattr(five_sites, "HOST", HOST)
    study = five_sites.LocalStudy(scheme="https")
    study.tls = tls.load(certificate=certificate, key=key, authority=certificate).server
    await study.run_to(0)
    routes = {route for one in study.learner.lobby.reaches.values() for route in messages.verify(one, Reach)[1].results}
    assert await study.statuses() == [Exit.REPORTED] * 5
    assert {(True, Direct.ANSWERED), (True, Direct.NO_PORT)} <= routes
    await study.crash("relay")


async def test_the_listener_for_operators():
    operator = Operator()
    port = await operator.start(HOST, 0)
    try:
        assert await asyncio.to_thread(status_of, port, "/healthz") == 200
        with pytest.raises(ConfigurationError, match=rf"cannot listen on \[::1\]:{port}: "):
            await Operator().start(HOST, port)
    finally:
        await operator.close()


def test_the_dashboard():
    [port] = free_ports(1, HOST)
    with dashboard_at(f"[::1]:{port}", title="round", kind="study", say=lambda _line: None) as page:
        assert (page.url, status_of(port, "/")) == (f"http://[::1]:{port}/", 200)


class Greeting(Message, tag=True):
    pass


class Greeter(Node):
    """Greets the other node until both have been greeted."""

    messages = Greeting

    def on_start(self, now):
        self.greet(now)

    def greet(self, now):
        if len(list(Path().glob("*.greeted"))) == 2:
            self.close(now)
        else:
            self.request(1 - self.index, Greeting(), now)
            self.set_alarm("greet", now + 0.1, self.greet)

    def on_message(self, message, sender, now):
        self.result = sender
        Path(f"{self.index}.greeted").touch()


@pytest.mark.slow
async def test_nodes():
    nodes = []
    for i, port in enumerate(free_ports(2, HOST)):
        main(["keygen", f"{i}.key"])
        nodes.append(f"{keys_of(f'{i}.key')[1]}@[::1]:{port}")
    served = (asyncio.to_thread(serve_node, Greeter, 0, key=f"{i}.key", nodes=nodes, seconds=600) for i in range(2))
    assert await asyncio.gather(*served) == [1, 0]
