"""Real parties with default settings wait for each other, on real sockets and a clock that moves when all wait."""

import asyncio
import json
import time
from pathlib import Path

import pytest
from support.network import own_clock

from p2p_labeldp import open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.events import Committed, Patient
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Call
from p2p_labeldp.runtime.sockets.http import HttpClient

pytestmark = pytest.mark.slow

ROWS = [[0.0], [1.0], [2.0], [100.0], [101.0], [102.0]]
COMMON = {"classes": [0, 1], "listen": "127.0.0.1:0"}


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def learner(rows=ROWS, **settings):
    settings |= {"clusters.minimum_size": 3}
    return open_round(rows, epsilon=1.0, peers=len(rows), clusters=2, out="result", settings=settings, **COMMON)


def peers(address, numbers, **more):
    return [
        asyncio.create_task(take_part(ROWS[n], n % 2, learner=address, key=f"{n}.key", **COMMON, **more))
        for n in numbers
    ]


def run(test):
    own_clock.run(test, step=0.25, limit=80_000.0)


@pytest.fixture
def blocked(monkeypatch):
    """Blocks the calls in the cluster that calls first, until the set that it returns is cleared."""
    active, cut, post = {True}, set(), HttpClient.post

    async def unless_blocked(client, key, to, body, **options):
        if active and wire.kind_of(body) is Call:
            roster = wire.decode(body).roster
            cut.add(next(iter(cut), roster))
            if roster in cut:
                raise PeerUnreachable("blocked")
        return await post(client, key, to, body, **options)

    monkeypatch.setattr(HttpClient, "post", unless_blocked)
    return active


async def saved_so_far():
    while not Path("result/so-far/result.json").exists():  # noqa: ASYNC110, ASYNC240  the learner says nothing else
        await asyncio.sleep(1)
    return json.loads(Path("result/so-far/result.json").read_text())  # noqa: ASYNC240  a small file


def test_peers_that_start_ten_minutes_apart_form_one_round():
    events = []

    async def play():
        async with learner() as opened:
            first = peers(opened.address, [0, 1, 3], on_event=events.append)
            await asyncio.sleep(600)
            await asyncio.gather(*first, *peers(opened.address, [2, 4, 5]))
            assert (await opened.result()).result.outcomes == {"reported": 6}

    run(play())
    told = next(event for event in events if isinstance(event, Patient | Committed))
    assert isinstance(told, Patient)
    assert told.seconds > 86_400


def test_joining_ends_when_nobody_has_come_for_a_quarter_of_an_hour():
    async def play():
        async with learner() as opened:
            began = time.monotonic()
            await asyncio.gather(*peers(opened.address, [0, 1, 2]))
            assert 900 < time.monotonic() - began < 7200  # the deadline of joining
            assert (await opened.result()).result.outcomes == {"reported": 3}

    run(play())


def test_the_learner_says_for_whom_it_waits_and_saves_the_other_clusters_meanwhile(blocked, caplog):
    async def play():
        async with learner() as opened:
            running = peers(opened.address, range(6))
            so_far = await saved_so_far()
            assert (so_far["outcomes"]["reported"], so_far["complete"]) == (3, False)
            assert main(["verify", "result/so-far"]) == 0
            blocked.clear()
            await asyncio.gather(*running)
            assert (await opened.result()).result.outcomes == {"reported": 6}

    run(play())
    assert "waits for 3 of 3 members: 3 at 127.0.0.1" in caplog.text
    assert "can go on without the missing members" in caplog.text
    assert not Path("result/so-far").exists()


def test_an_operator_ends_the_round_with_what_there_is_and_the_waiting_peers_end_too(blocked):
    async def play():
        async with learner() as opened:
            running = peers(opened.address, range(6))
            await saved_so_far()
        outcomes = await asyncio.wait_for(asyncio.gather(*running), 60)
        assert sorted(one.reason or one.outcome for one in outcomes) == ["no_pool"] * 3 + ["reported"] * 3

    run(play())
    result = json.loads(Path("result/result.json").read_text())
    assert (result["outcomes"]["reported"], result["complete"]) == (3, False)


@pytest.mark.parametrize("setting", [{"exchange.patience": 100}, {"exchange.deadlines.report": 30}])
def test_a_limit_of_the_user_ends_the_round(blocked, setting):
    async def play():
        async with learner(**setting) as opened:
            began = time.monotonic()
            await asyncio.gather(*peers(opened.address, range(6)))
            assert (
                time.monotonic() - began < 20_000
            )  # the clock races while a thread works, but this is less than a day
            assert (await opened.result()).result.outcomes["reported"] == 3

    run(play())
