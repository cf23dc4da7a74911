"""The time of a round goes on while the computer sleeps."""

import pytest
from support.rounds.hand_driven_round import peer

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.runtime.sockets import computer_sleep
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import HttpClient


def test_a_pause_between_the_readings_of_the_two_clocks_is_no_sleep(monkeypatch):
    readings = iter([95.0, 100.0, 100.0001, 97.0, 160.0, 150.0])
    monkeypatch.setattr(computer_sleep, "_read_seconds_asleep", lambda: next(readings))
    counter = computer_sleep.SleepCounter()
    assert [counter.seconds() for _ in range(4)] == [0, 0, 60, 60]


def test_the_clocks_of_this_system_can_be_read():
    assert computer_sleep.SleepCounter().seconds() == 0


async def test_a_host_counts_the_sleep(monkeypatch):
    monkeypatch.setattr(computer_sleep, "_read_seconds_asleep", lambda: 5.0)
    async with HttpClient() as client:
        host = Host(key=SigningKey(bytes(32)), client=client, sink=lambda _: None)
        host.start(peer(), elapsed=0.0)
        before = host.now
        monkeypatch.setattr(computer_sleep, "_read_seconds_asleep", lambda: 36_005.0)
        after = host.now
        await host.close()
    assert after - before == pytest.approx(36_000, abs=600)
