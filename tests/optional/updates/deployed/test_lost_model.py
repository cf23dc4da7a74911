"""No peer acknowledges the trained model, so the learner stays for a peer that has not received it."""

import asyncio

import pytest
from support.network import own_clock

from p2p_labeldp import open_round, take_part
from p2p_labeldp.events import Averaged
from p2p_labeldp.optional.updates.protocol.aggregator import MAX_AWAITED_RETRIES
from p2p_labeldp.runtime.sockets.http import HttpClient


@pytest.mark.slow
@pytest.mark.usefixtures("coarse_accountant")
@pytest.mark.parametrize(("round_seconds", "losses"), [(300, 1), (8, MAX_AWAITED_RETRIES), (8, 1000)])
def test_the_learner_stays_for_a_few_retries_of_its_last_reply(round_seconds, losses, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    exchange = HttpClient._exchange
    events, lost = [], []

    async def lose_the_model(client, key, *request):
        is_trained = any(isinstance(event, Averaged) for event in events)
        reply = await exchange(client, key, *request)
        if is_trained and lost.count(key.peer_id) < losses:
            lost.append(key.peer_id)
            await asyncio.Future()  # until its timeout
        return reply

    async def play():
        settings = {"updates.rounds": 1, "updates.sampling_rate": 1, "updates.round_seconds": round_seconds}
        given = {"listen": "127.0.0.1:0", "settings": settings, "on_event": events.append}
        async with open_round([[0.0], [1.0]], classes=[0, 1], epsilon=2.0, peers=2, **given) as run:
            common = {"classes": [0, 1], "learner": run.address, "updates": True, "max_local_epsilon": 6}
            peers = [asyncio.create_task(take_part([0.5], own, key=f"{own}.key", **common)) for own in (0, 1)]
            await run.result()
        ended, _ = await asyncio.wait(peers, timeout=1)
        assert lost
        assert [peer.result().outcome for peer in ended] == (["reported"] * 2 if losses <= MAX_AWAITED_RETRIES else [])

    monkeypatch.setattr(HttpClient, "_exchange", lose_the_model)
    own_clock.run(play(), step=0.25, limit=300.0)
