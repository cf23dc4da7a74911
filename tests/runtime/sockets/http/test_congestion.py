"""Overload closes the congestion window and distance does not. Private requests change the pace of no later request.

Clients and their limits are the real ones. Only the wire is replaced, and no test takes real time.
"""

import asyncio
import itertools
import math
from contextlib import suppress

import pytest
from support.network.own_clock import without_waiting

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import DeadlineExceeded
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Call, Done
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import MAX_SECONDS_A_SEND, StateMachine
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import ClientLimits, HttpClient, congestion
from p2p_labeldp.runtime.sockets.http.congestion import CongestionWindow
from p2p_labeldp.runtime.sockets.http.connection_limit import ConnectionLimit

KEY = SigningKey(bytes(32))
WINDOW = 16
TIMEOUT = 300.0  # so that every request to a living host is answered
NEAR, FAR = 0.002, 1.2
LEARNER = Address(bytes(32), "far-0", 7800)


class Wire:
    """Delays each request by the seconds of its host, and by the work of one core that all servers share."""

    def __init__(self):
        self.seconds = {"near": NEAR, "far": FAR, "dead": 1e6}  # by the part of a host's name before any hyphen
        self.work_seconds = 0.0
        self.response_seconds = []
        self._busy_until = 0.0

    async def exchange(self, _key, to, *_):
        now = asyncio.get_running_loop().time()
        self._busy_until = max(self._busy_until, now) + self.work_seconds
        distance = NEAR if to == LEARNER else self.seconds[to.host.partition("-")[0]]
        seconds = self._busy_until - now + distance
        await asyncio.sleep(seconds)
        self.response_seconds.append(seconds)
        return wire.encode(Done())


@pytest.fixture
def network(monkeypatch):
    network = Wire()
    monkeypatch.setattr(HttpClient, "_exchange", network.exchange)
    return network


def new_client(spare=7 * WINDOW):
    learners = frozenset({(LEARNER.host, LEARNER.port)})
    return HttpClient(
        ClientLimits(max_connections=WINDOW, spare_connections=spare, apart=learners), keep_alive=learners
    )


def window_of(client):
    return client._connections._window.connections


def in_turn(*hosts, count):
    return list(itertools.islice(itertools.cycle(hosts), count))


def distinct(kind, *, count, each=1):
    return [f"{kind}-{number // each}" for number in range(count)]


async def post_all(client, hosts, **options):
    """Sends one request to a new port of each host, and returns the seconds after which each one has ended."""
    loop = asyncio.get_running_loop()
    began = loop.time()

    async def post(port, host):
        with suppress(DeadlineExceeded):
            await client.post(
                KEY, Address(bytes(32), host, port), b"", timeout=TIMEOUT, on_move=lambda _: None, **options
            )
        return loop.time() - began

    return await asyncio.gather(*itertools.starmap(post, enumerate(hosts, 1)))


async def slowest_under_overload(network, hosts, **options):
    """Lets four processes share one core, and returns the longest time in the last third of their responses."""
    network.work_seconds = 0.25  # with open windows, a response would take 16 s
    clients = [new_client(spare=2) for _ in range(4)]  # few, so that the window alone decides
    await asyncio.gather(*(post_all(client, hosts, **options) for client in clients))
    assert len(network.response_seconds) == 4 * len(hosts)
    return max(network.response_seconds[-4 * len(hosts) // 3 :])


@pytest.mark.medium
@pytest.mark.parametrize("far_seconds", [1.2, 2.5, 4.5])
@pytest.mark.parametrize(
    "hosts",
    [
        in_turn("near", "far-0", "far-1", count=120),
        ["near"] * 20 + in_turn("far-0", "far-1", count=100),
        ["near"] * 20 + distinct("far", count=100),
        ["near"] * 20 + distinct("far", count=100, each=2),
    ],
    ids=["mixed", "near first", "each host once", "each host twice"],
)
@without_waiting
async def test_far_hosts_beside_a_near_one_leave_the_window_open(network, hosts, far_seconds):
    network.seconds["far"] = far_seconds
    client = new_client()
    await post_all(client, hosts)
    assert window_of(client) == WINDOW


@without_waiting
async def test_a_reused_connection_is_no_measure_for_new_ones_to_the_same_host(network):
    client = new_client()
    await client.post(KEY, LEARNER, b"", timeout=1.0)
    await post_all(client, [LEARNER.host] * 60)
    assert window_of(client) == WINDOW


@without_waiting
async def test_a_dead_host_beside_near_and_far_ones_leaves_the_window_open(network):
    client = new_client()
    await post_all(client, in_turn("near", "far-0", "dead", "far-1", count=120))
    assert len(network.response_seconds) == 90
    assert window_of(client) == WINDOW


@pytest.mark.parametrize("hosts", [["far-0"], ["far-0", "far-1", "near"]], ids=["the only host", "most hosts"])
@without_waiting
async def test_the_window_opens_again_after_hosts_have_become_slower_for_good(network, hosts):
    client = new_client()
    await post_all(client, in_turn(*hosts, count=20))
    network.seconds["far"] = 3.0
    await post_all(client, in_turn(*hosts, count=80))
    assert window_of(client) < WINDOW / 2
    await post_all(client, in_turn(*hosts, count=120))
    assert window_of(client) == WINDOW


@pytest.mark.medium
@pytest.mark.parametrize(
    "hosts",
    [
        in_turn("near-0", "near-1", count=150),
        in_turn("near", "far-0", "far-1", count=150),
        distinct("far", count=150),
        distinct("far", count=150, each=2),
    ],
    ids=["near", "mixed", "each host once", "each host twice"],
)
@without_waiting
async def test_under_overload_responses_come_before_a_retry_is_due(network, hosts):
    assert await slowest_under_overload(network, hosts) < MAX_SECONDS_A_SEND


def test_base_times_that_are_measured_again_do_not_follow_a_growing_queue():
    window = CongestionWindow(WINDOW)
    for number in range(3000):
        window.note_response("busy", seconds=number / 300)
    assert window.connections == 2


def test_the_table_of_base_times_is_bounded_and_keeps_the_hosts_in_use(monkeypatch):
    monkeypatch.setattr(congestion, "MAX_HOSTS", 100)
    window = CongestionWindow(WINDOW)
    window.note_response("busy", NEAR)
    for host in distinct("far", count=3000):
        window.note_response(host, FAR)
        window.note_response("busy", FAR)
    assert len(window._base_seconds) == 100
    assert window._base_seconds["busy"] == NEAR


class Selector(StateMachine):
    """Sends one message to its selected member, as a peer does against a curious learner."""

    name, over, receive, close = "selector", False, None, None

    def __init__(self, message, selected):
        super().__init__()
        self._message = message
        self._selected = Address(bytes(32), selected, 1)

    def start(self, now):
        self.send(self._selected, self._message, lambda *_: None, now, math.inf)


CALL = Call(bytes(32), bytes(16), bytes(17))
SELECTIONS = ["near-0", "near-1", "far-0", "dead"]


async def pace_after(selected, message, network, **options):
    """Returns the times of requests that a process makes after a private one, when its hosts have become busy."""
    network.seconds["near"] = NEAR
    client = new_client()
    host = Host(key=KEY, client=client, sink=lambda _event: None, codec=wire.CODEC)
    host.start(Selector(message, selected), elapsed=0.0)
    await asyncio.sleep(2 * MAX_SECONDS_A_SEND)
    await host.close()
    network.seconds["near"] = 1.5
    seconds = await post_all(client, in_turn("near-0", "near-0", "near-0", "dead", count=60), **options)
    return tuple(round(one, 6) for one in seconds)


@pytest.mark.parametrize("later_are_private", [False, True])
@without_waiting
async def test_the_pace_of_later_requests_does_not_depend_on_a_selection(network, later_are_private):
    paces = {await pace_after(selected, CALL, network, counted=not later_are_private) for selected in SELECTIONS}
    assert len(paces) == 1


@pytest.mark.parametrize("selected", ["near-0", "dead"], ids=["base time", "silent host"])
@without_waiting
async def test_the_same_comparison_finds_a_limit_that_learns_from_private_requests(network, monkeypatch, selected):
    monkeypatch.setattr(ConnectionLimit, "for_private_request", lambda limit: limit)
    assert await pace_after(selected, CALL, network) != await pace_after("near-1", CALL, network)


@without_waiting
async def test_open_private_requests_delay_no_other_request(network):
    paces = set()
    for selected in SELECTIONS:
        client = new_client()
        calls = post_all(client, [selected] * 40, counted=False)
        _, seconds = await asyncio.gather(calls, post_all(client, in_turn("near-0", "far-0", count=40)))
        paces.add(tuple(round(one, 6) for one in seconds))
    assert len(paces) == 1


@without_waiting
async def test_private_requests_have_congestion_control_too(network):
    hosts = in_turn("near-0", "near-1", count=150)
    assert await slowest_under_overload(network, hosts, counted=False) < MAX_SECONDS_A_SEND
