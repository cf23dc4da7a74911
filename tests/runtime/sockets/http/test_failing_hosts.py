"""A process names a host to which all its calls keep failing, unless a call could show a selection.

Hosts, the client and retries are the real ones. Only the wire is replaced, and no test takes real time.
"""

import asyncio
import logging
import math

import pytest
from support.network.own_clock import without_waiting

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import DeadlineExceeded
from p2p_labeldp.events import MAX_ABOUT
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Call, Done
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.retries import Retries, RetryPolicy
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import ClientLimits, HttpClient, Refused, failing_hosts
from p2p_labeldp.runtime.sockets.http.client import SPARE_CONNECTIONS, RateExceeded
from p2p_labeldp.runtime.sockets.http.failing_hosts import FAILING_SECONDS, MIN_FAILURES, FailingHosts

CALL = Call(bytes(32), bytes(16), bytes(17))
MEMBERS = [Address(bytes(32), host, 10000) for host in ("open", "walled")]
REFUSED = ConnectionRefusedError("connection refused")
WARNING = (
    "all calls to the host walled have failed for 30 s; check that its peers are running, and that no firewall blocks "
    "them (port 10000: {})"
)


class Caller(StateMachine):
    """Sends a message to each member until it has a reply."""

    name, over, receive, close = "caller", False, None, None

    def __init__(self, message, hides_calls):
        super().__init__()
        self._message = message
        self._hides_calls = hides_calls

    def hides(self, kind):
        return super().hides(kind) and self._hides_calls

    def start(self, now):
        retries = Retries(self, "calls", RetryPolicy(beat=1.0, max_backoff=4.0))
        for member in MEMBERS:
            retries.add(lambda member=member: (member, self._message, lambda *_: None), now)


@pytest.fixture
def lines(caplog):
    return lambda: [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING]


async def run_shard(monkeypatch, *, error, until, message=CALL, hides_calls=False):
    """Runs three peers. Up to the time ``until``, calls to the host "walled" raise ``error``, or hang if it is None."""
    failures = []

    async def exchange(_client, _key, to, *_):
        if to.host == "walled" and asyncio.get_running_loop().time() < until:
            failures.append(to)
            if error is None:
                await asyncio.Event().wait()
            raise error
        return wire.encode(Done())

    monkeypatch.setattr(HttpClient, "_exchange", exchange)
    client = HttpClient(ClientLimits(spare_connections=SPARE_CONNECTIONS))
    keys = [SigningKey(bytes([number]) * 32) for number in range(3)]
    hosts = [Host(key=key, client=client, sink=lambda _event: None, codec=wire.CODEC) for key in keys]
    for host in hosts:
        host.start(Caller(message, hides_calls), elapsed=0.0)
    await asyncio.sleep(150.0)
    await asyncio.gather(*(host.close() for host in hosts))
    assert len(failures) >= MIN_FAILURES


@pytest.mark.parametrize(("error", "why"), [(None, "timeout"), (REFUSED, "connection refused")])
@without_waiting
async def test_a_shard_says_once_that_a_host_fails_and_once_that_it_is_back(monkeypatch, lines, error, why):
    await run_shard(monkeypatch, error=error, until=100.0)
    assert lines() == [WARNING.format(why), "the host walled answers again"]


@without_waiting
async def test_a_short_outage_is_not_logged(monkeypatch, lines):
    await run_shard(monkeypatch, error=REFUSED, until=FAILING_SECONDS - 5)
    assert lines() == []


@pytest.mark.parametrize("error", [RateExceeded("too many"), Refused("clock_skew", status=401)])
@without_waiting
async def test_a_host_that_refuses_calls_is_reachable(monkeypatch, lines, error):
    await run_shard(monkeypatch, error=error, until=math.inf)
    assert not [line for line in lines() if "the host" in line]


@pytest.mark.parametrize(
    ("message", "hides_calls"),
    [(CALL, True), (Done(), False)],
    ids=["curious learner", "no call"],
)
@without_waiting
async def test_requests_that_do_not_go_to_all_members_are_never_logged(monkeypatch, lines, message, hides_calls):
    await run_shard(monkeypatch, error=REFUSED, until=100.0, message=message, hides_calls=hides_calls)
    assert lines() == []


def fail(log, host, *, times):
    for now in times:
        log.note_failure(Address(bytes(32), host, 10000), DeadlineExceeded(), now)


def test_a_lossy_link_is_not_logged(lines):
    log = FailingHosts()
    for began in range(0, 1000, 100):
        fail(log, "lossy", times=range(began, began + 20 * (MIN_FAILURES - 1), 20))
        log.note_response("lossy")
    assert lines() == []


def test_the_name_of_a_host_stays_harmless_text_and_leaves_room_for_the_remedy(lines):
    log = FailingHosts()
    host = "a\n\x1b[2J%s" + "x" * 1000
    fail(log, host, times=range(40))
    log.note_response(host)
    warning, recovery = lines()
    assert warning.endswith("no firewall blocks them (port 10000: timeout)")
    assert all("a??[2J%sxx" in line and len(line) <= MAX_ABOUT for line in (warning, recovery))


def test_many_failing_hosts_fill_neither_the_memory_nor_the_log(monkeypatch, lines):
    monkeypatch.setattr(failing_hosts, "MAX_HOSTS", 50)
    log = FailingHosts()
    for number in range(1000):
        fail(log, f"host-{number}", times=range(0, 50, 10))
    assert len(log._outages) == 50
    assert 20 <= len(lines()) < 100  # one more line is allowed for every ten seconds that this test takes
