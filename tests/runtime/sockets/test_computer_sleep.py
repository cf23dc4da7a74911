"""The time of a round goes on while the computer sleeps."""

import asyncio

import pytest
from support.features import needs
from support.network.laptop import Laptop
from support.network.own_clock import on_own_clock, without_waiting
from support.rounds.hand_driven_round import peer

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.protocol.messages import Call, Done, Refusal
from p2p_labeldp.protocol.wire import CODEC
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.sockets import computer_sleep
from p2p_labeldp.runtime.sockets.host import SLEEP_CHECK_SECONDS, Host
from p2p_labeldp.runtime.sockets.http import HttpClient

BOTH_KINDS_OF_LOOP = pytest.mark.parametrize("loop_counts_sleep", [False, True], ids=["usual", "uvloop on macOS"])
CALL = Call(roster=bytes(32), nonce=bytes(16), wanted=bytes(17))
MEMBER = Address(peer_id=bytes(32), host="127.0.0.1", port=1)


@without_waiting
async def test_a_pause_between_the_readings_of_the_two_clocks_is_no_sleep(monkeypatch):
    laptop = Laptop(monkeypatch)
    readings = iter([95.0, 100.0, 100.0001, 97.0, 160.0, 150.0])
    monkeypatch.setattr(computer_sleep, "_read_seconds_asleep", lambda: next(readings))
    stopwatch = computer_sleep.Stopwatch(asyncio.get_running_loop())
    laptop.sleep(100)
    assert [stopwatch.seconds() for _ in range(4)] == [0, 0, 60, 60]


@without_waiting
async def test_the_clocks_of_this_system_can_be_read():
    assert computer_sleep.Stopwatch(asyncio.get_running_loop()).seconds() == 0


@needs("uvloop")
def test_a_callback_that_blocks_uvloop_is_no_sleep(monkeypatch):
    import uvloop

    async def measure():
        stopwatch = computer_sleep.Stopwatch(asyncio.get_running_loop())
        later = computer_sleep._read_clock_with_sleep() + 36_000  # the loop's clock knows nothing of that time yet
        monkeypatch.setattr(computer_sleep, "_read_clock_with_sleep", lambda: later)
        monkeypatch.setattr(computer_sleep, "_read_seconds_asleep", lambda: stopwatch._slept_before)
        return stopwatch.seconds()

    assert uvloop.run(measure()) < 600


@BOTH_KINDS_OF_LOOP
async def test_a_host_counts_a_sleep_once(monkeypatch, loop_counts_sleep):
    laptop = Laptop(monkeypatch, loop_counts_sleep=loop_counts_sleep)
    async with HttpClient() as client:
        host = Host(key=SigningKey(bytes(32)), client=client, sink=lambda _: None, codec=CODEC)
        host.start(peer(), elapsed=0.0)
        before = host.now
        laptop.sleep(36_000)
        after = host.now
        await host.close()
    assert after - before == pytest.approx(36_000, abs=600)


class Sleeper(StateMachine):
    """Sets one alarm, which is a quarter of an hour away."""

    over = False
    woke_at = None

    def start(self, now):
        self.set_alarm("poll", now + 900, lambda now: setattr(self, "woke_at", now))

    def receive(self, message, sender, now):
        self.wake(now)
        return Done()

    def close(self, now):
        self.over = True


@pytest.mark.medium
@on_own_clock
async def test_an_alarm_that_fell_due_during_a_sleep_fires_within_seconds(monkeypatch):
    laptop = Laptop(monkeypatch)
    async with HttpClient() as client:
        host = Host(key=SigningKey(bytes(32)), client=client, sink=lambda _: None, codec=CODEC)
        sleeper = Sleeper()
        host.start(sleeper, elapsed=0.0)
        laptop.sleep(36_000)
        await asyncio.sleep(SLEEP_CHECK_SECONDS + 1)
        await host.close()
    assert 36_000 < sleeper.woke_at < 36_010


class SlowMember:
    """Takes the place of the client, and replies after a second."""

    async def post(self, key, to, body, *, timeout):
        await asyncio.sleep(1)
        return CODEC.encode(Done())


def host_of(sleeper):
    host = Host(key=SigningKey(bytes(32)), client=SlowMember(), sink=lambda _: None, codec=CODEC)
    host.start(sleeper, elapsed=0.0)
    return host


@without_waiting
async def test_a_call_after_a_sleep_does_not_bring_an_alarm_forward(monkeypatch):
    laptop, sleeper = Laptop(monkeypatch), Sleeper()
    host = host_of(sleeper)
    laptop.sleep(36_000)
    first = CODEC.decode(host.handle(MEMBER.peer_id, CODEC.encode(CALL)))
    await asyncio.sleep(SLEEP_CHECK_SECONDS + 1)
    second = CODEC.decode(host.handle(MEMBER.peer_id, CODEC.encode(CALL)))
    await host.close()
    assert sleeper.woke_at == pytest.approx(36_000 + SLEEP_CHECK_SECONDS, abs=0.01)
    assert (first, second) == (Refusal("not_ready", retry=True), Done())


@without_waiting
async def test_the_reply_to_a_call_after_a_sleep_does_not_bring_an_alarm_forward(monkeypatch):
    laptop, sleeper, replies = Laptop(monkeypatch), Sleeper(), []
    host = host_of(sleeper)
    host.act(lambda now: sleeper.send(MEMBER, CALL, lambda reply, *_: replies.append(reply), now, now + 3))
    laptop.sleep(36_000)
    await asyncio.sleep(2 * SLEEP_CHECK_SECONDS)
    await host.close()
    assert sleeper.woke_at == pytest.approx(36_000 + SLEEP_CHECK_SECONDS, abs=0.01)
    assert replies == [Done()]
