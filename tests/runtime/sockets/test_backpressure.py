"""More load makes processes slower, but they waste no work on requests that wait. No test here takes real time.

Hosts, clients and retries are the real ones. Only the wire is replaced, by one core that all servers share.
"""

import asyncio
import math
from collections import Counter
from functools import partial

import pytest
from support.network.own_clock import without_waiting

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.network import manifest_request
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Done
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.retries import Retries, RetryPolicy
from p2p_labeldp.runtime.sockets import host as hosts
from p2p_labeldp.runtime.sockets.http import ClientLimits, HttpClient, congestion, connection_limit

LONGEST_SECONDS = 400.0


class Caller(StateMachine):
    """Calls all ``members`` as a peer does, and counts its tries."""

    name, over, receive, close = "caller", False, None, None

    def __init__(self, members):
        super().__init__()
        self._members = members
        self.tries = Counter()
        self.answered_at = {}

    def start(self, now):
        retries = Retries(self, "calls", RetryPolicy(beat=1.0, at_once=8, max_backoff=4.0))
        for member in self._members:
            retries.add(partial(self._make_attempt, member), now)

    def _make_attempt(self, member):
        self.tries[member] += 1
        return member, Done(), partial(self._on_reply, member)

    def _on_reply(self, member, reply, _reason, now):
        if reply is not None:
            self.answered_at[member] = now


class Servers:
    """Answers requests one after the other, also those whose sender has given up. The host "dead" never answers."""

    def __init__(self):
        self.work_seconds = 0.2
        self.delay_seconds = 0.0
        self.received = 0
        self._busy_until = 0.0

    async def exchange(self, _key, to, *_):
        if to.host == "dead":
            await asyncio.Event().wait()
        now = asyncio.get_running_loop().time()
        self.received += 1
        self._busy_until = max(self._busy_until, now) + self.work_seconds
        await asyncio.sleep(self._busy_until - now + self.delay_seconds)
        return wire.encode(Done())


@pytest.fixture
def servers(monkeypatch):
    servers = Servers()
    monkeypatch.setattr(HttpClient, "_exchange", servers.exchange)
    return servers


def members_at(*host_names, each):
    return [Address(bytes([port]) * 32, name, port) for port in range(1, each + 1) for name in host_names]


def new_client(connections=4):
    return HttpClient(ClientLimits(max_connections=connections, spare_connections=7 * connections))


def key_of(number):
    return SigningKey(bytes([number]) * 32)


async def run_callers(clients, members, *, seconds=LONGEST_SECONDS):
    """Runs one caller for each entry of ``clients``, and returns the callers."""
    callers = [Caller(members) for _ in clients]
    running = []
    for number, (client, caller) in enumerate(zip(clients, callers, strict=True)):
        host = hosts.Host(key=key_of(number), client=client, sink=lambda _event: None, codec=wire.CODEC)
        host.start(caller, elapsed=0.0)
        running.append(host)
    await asyncio.sleep(seconds)
    await asyncio.gather(*(host.close() for host in running))
    return callers


def count_tries(callers):
    return sum(caller.tries.total() for caller in callers)


def count_answers(callers):
    return sum(len(caller.answered_at) for caller in callers)


def last_answer_at(callers):
    return max(max(caller.answered_at.values()) for caller in callers)


@without_waiting
async def test_a_crowded_process_makes_each_request_once_and_keeps_the_servers_busy(servers):
    callers = await run_callers([new_client()] * 120, members_at("a", "b", each=3))
    assert count_tries(callers) == count_answers(callers) == servers.received == 720
    assert last_answer_at(callers) == pytest.approx(720 * servers.work_seconds)


@without_waiting
@pytest.mark.slow
async def test_without_backpressure_most_requests_never_leave(servers, monkeypatch):
    monkeypatch.setattr(hosts, "reports_transit", lambda _client: False)
    callers = await run_callers([new_client()] * 120, members_at("a", "b", each=3))
    assert count_tries(callers) > 5 * servers.received


@without_waiting
async def test_the_queue_of_a_crowded_process_shrinks_to_one_request_for_each_peer(servers):
    callers = await run_callers([new_client()] * 40, members_at("a", "b", each=20), seconds=60.0)
    assert count_tries(callers) - servers.received == 40


@without_waiting
async def test_peers_that_were_started_one_by_one_share_their_connections(servers):
    clients = [new_client() for _ in range(60)]
    for client in clients:
        client.share_connections()
    callers = await run_callers(clients, members_at("a", "b", each=3))
    assert count_tries(callers) == count_answers(callers) == 360


@without_waiting
async def test_a_lone_peer_on_a_slow_link_keeps_its_whole_window(servers):
    servers.work_seconds = 0.0
    servers.delay_seconds = 0.8
    callers = await run_callers([new_client(64)], members_at("a", "b", each=32))
    assert count_tries(callers) == 64
    assert last_answer_at(callers) == pytest.approx(8 * 0.8)


@without_waiting
async def test_a_dead_host_hardly_delays_the_calls_to_others(servers):
    servers.work_seconds = 0.1
    callers = await run_callers([new_client(8)] * 20, members_at("a", "dead", "b", each=10), seconds=45.0)
    assert count_answers(callers) == servers.received == 400  # 40 s of work


@without_waiting
async def test_a_dead_host_does_not_take_the_few_connections_that_congestion_leaves(servers):
    servers.work_seconds = 0.5
    callers = await run_callers([new_client(16)] * 4, members_at("a", "b", "c", "dead", each=30), seconds=190.0)
    assert count_answers(callers) == 360  # 180 s of work


@pytest.mark.parametrize("is_controlled", [True, False])
@without_waiting
@pytest.mark.slow
async def test_only_congestion_control_keeps_many_processes_from_flooding_one_core(servers, monkeypatch, is_controlled):
    if not is_controlled:
        monkeypatch.setattr(congestion, "QUEUEING_SECONDS", math.inf)
        monkeypatch.setattr(connection_limit, "_OVERDUE_FACTOR", 0.0)
    servers.work_seconds = 0.1
    processes = [new_client(8) for _ in range(5)]
    callers = await run_callers(processes * 10, members_at("a", "b", each=20), seconds=80.0)
    useful_share = count_answers(callers) / servers.received
    assert (useful_share > 0.9) is is_controlled


@without_waiting
async def test_a_request_for_the_manifest_is_not_repeated_while_it_waits(servers):
    servers.work_seconds = 2.0
    (learner,) = members_at("learner", each=1)
    client = HttpClient(ClientLimits(to_one=1))
    silences = []
    ask = partial(manifest_request.retry_until_reply, end=LONGEST_SECONDS, silent=lambda: silences.append("silent"))
    await asyncio.gather(*(ask(client, key_of(number), learner, b"") for number in range(40)))
    assert servers.received == 40
    assert not silences
