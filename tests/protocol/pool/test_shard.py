"""The agreed pool over sockets, with all members in one process, as in a shard."""

import asyncio
import logging
from collections import Counter

import msgspec
import pytest
from support.network.free_ports import free_ports
from support.network.own_clock import on_own_clock
from support.rounds.one_cluster import IDS, KEYS, NEXT, PARAMETERS, SIZE, FixedChoices
from support.rounds.round_setup import LEARNER

from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Committed, Traffic
from p2p_labeldp.legacy.unused_learner_functions import serve
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Call
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer


async def play(adversary, hear, selections=NEXT):
    """Runs a round that ends early, and returns the places of the members that have reported."""
    port, *ports = free_ports(SIZE + 1)
    listening, stopped = asyncio.get_running_loop().create_future(), asyncio.Event()

    async def terms():
        return msgspec.structs.replace(PARAMETERS, adversary=adversary, quorum=SIZE)

    serving = asyncio.create_task(
        serve(terms, keys=LEARNER, host="127.0.0.1", port=port, announce=listening.set_result, stopped=stopped)
    )
    learner, everyone = await listening, tuple(map(Address, IDS, ["127.0.0.1"] * SIZE, ports))
    parties = [
        PeerSetup(
            keys=KEYS[i],
            coins=FixedChoices(i, selections[i]),
            example=Example(features=(float(i),), label=0),
            label_space=LabelSpace(classes=PARAMETERS.classes),
            host="127.0.0.1",
            port=ports[i],
            learner=learner,
            contacts=everyone,
        )
        for i in range(SIZE)
    ]
    await run_peers(parties, hear)
    stopped.set()
    return {IDS.index(report.reporter) for report in (await serving).reports}


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
@on_own_clock
async def test_a_member_that_accepts_connections_and_never_replies_does_not_cost_the_others(adversary, monkeypatch):
    frozen, answer, send = set(), HttpServer._answer, Host._send_request

    async def never_if_frozen(self, request):
        if self._key.peer_id in frozen:
            await asyncio.sleep(30)
        return await answer(self, request)

    async def nothing_if_frozen(self, machine, request):
        if self._key.peer_id not in frozen:
            await send(self, machine, request)

    def freeze(event):
        if isinstance(event, Committed) and event.peer == IDS[-1].hex():
            frozen.add(IDS[-1])

    monkeypatch.setattr(HttpServer, "_answer", never_if_frozen)
    monkeypatch.setattr(Host, "_send_request", nothing_if_frozen)
    assert await play(adversary, freeze) == set(range(SIZE - 2))


async def counted_calls(monkeypatch):
    """Returns how many calls and replies to them are in the peers' counts of traffic, against a curious learner."""
    others, events, exchange, handle = Counter(), [], HttpClient._exchange, Host.handle

    async def counting_requests(self, key, to, place, body, *more):
        others[key.peer_id != LEARNER.peer_id and not isinstance(wire.decode(body), Call)] += 1
        return await exchange(self, key, to, place, body, *more)

    def counting_replies(self, sender, body):
        others[self._key.peer_id != LEARNER.peer_id and not isinstance(wire.decode(body), Call)] += 1
        return handle(self, sender, body)

    monkeypatch.setattr(HttpClient, "_exchange", counting_requests)
    monkeypatch.setattr(Host, "handle", counting_replies)
    assert len(await play("curious", events.append, [0, *NEXT[1:]])) == SIZE
    return sum(event.messages for event in events if isinstance(event, Traffic)) - others[True]


@on_own_clock
async def test_against_a_curious_learner_no_metric_and_no_log_has_a_call(monkeypatch, caplog):
    with caplog.at_level(logging.DEBUG, logger="p2p_labeldp"):
        assert await counted_calls(monkeypatch) == 0
    assert "Call to" not in caplog.text


@on_own_clock
async def test_otherwise_the_metrics_would_show_who_was_selected(monkeypatch):
    monkeypatch.setattr(Participant, "hides_calls", False)
    assert await counted_calls(monkeypatch) >= 2 * (SIZE - 1 + 3)
