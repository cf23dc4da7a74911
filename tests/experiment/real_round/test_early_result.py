"""A real learner saves its result while it lingers for peers whose receipt was lost."""

import asyncio
from collections import Counter
from dataclasses import replace

import pytest
from support.network.free_ports import free_ports
from support.network.own_clock import on_own_clock
from support.rounds.socket_round import LEARNER, parties

from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.events import Ended, Exchanged, Outcome
from p2p_labeldp.experiment.real_round import deployed_learner, public_round
from p2p_labeldp.experiment.real_round.learner_status import OperatorMessages
from p2p_labeldp.network.collector_host import LearnerSetup
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Receipt
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import HttpClient

pytestmark = pytest.mark.slow
RESAMPLING = ["exchange.quorum=3", "network.gossip_period=0.2"]
MASKED_SUM = [*RESAMPLING, "mechanism.kind=masked_counts"]


async def play(out, monkeypatch, settings, *, printing_fails=False, **learner_options):
    """Loses every receipt until the result is saved. Returns the run, and how many peers have got their receipt."""
    usual_post = HttpClient.post
    saved = []
    events = []

    def lose_if_receipt(body):
        if isinstance(wire.decode(body), Receipt) and not saved:
            raise PeerUnreachable("lost")
        return body

    async def post(client, key, to, body, **options):
        return lose_if_receipt(await usual_post(client, key, to, lose_if_receipt(body), **options))

    def on_result(done):
        saved.append(done)
        if printing_fails:
            raise BrokenPipeError

    monkeypatch.setattr(HttpClient, "post", post)
    prepared = public_round.prepare_deployed(config.load("by-hand", settings))
    port, *peer_ports = free_ports(4)
    setup = LearnerSetup(keys=LEARNER, host="127.0.0.1", port=port, **learner_options)
    peers = parties(out, peer_ports, Address(LEARNER.peer_id, setup.host, port), keep=None)
    example = Example(features=(1.0,) * 30, label=1)
    peers = [replace(peer, example=example, label_space=prepared.split.label_space) for peer in peers]
    running = asyncio.create_task(run_peers(peers, events.append))
    lead = deployed_learner.lead(
        prepared, setup, asyncio.Event(), OperatorMessages(say=print), out=RunDirectory(out), on_result=on_result
    )
    (ending,) = await asyncio.gather(lead, return_exceptions=printing_fails)
    assert isinstance(ending, BrokenPipeError) == printing_fails
    running.cancel()
    await asyncio.wait([running])
    return saved[0], sum(isinstance(event, Ended) and event.outcome is Outcome.REPORTED for event in events)


@pytest.mark.parametrize("settings", [RESAMPLING, MASKED_SUM], ids=["resampling", "masked sum"])
@on_own_clock
async def test_lost_receipts_arrive_after_the_result_and_that_lacks_no_event(tmp_path, monkeypatch, settings):
    until_exit = []
    done, receipts = await play(tmp_path, monkeypatch, settings, sink=until_exit.append)
    assert receipts == 3
    assert done.result.complete
    unsaved = Counter(map(type, set(until_exit))) - Counter(map(type, done.facts))
    assert unsaved == ({Exchanged: 3} if settings is MASKED_SUM else {})  # in a sum, a receipt is a request
    assert main(["verify", str(tmp_path)]) == 0


@on_own_clock
async def test_a_learner_that_cannot_print_its_result_still_lingers(tmp_path, monkeypatch):
    _, receipts = await play(tmp_path, monkeypatch, RESAMPLING, printing_fails=True)
    assert receipts == 3


@on_own_clock
async def test_without_lingering_those_receipts_stay_lost(tmp_path, monkeypatch):
    done, receipts = await play(tmp_path, monkeypatch, RESAMPLING, linger=0.0)
    assert (done.result.outcomes, receipts) == ({"reported": 3}, 0)
