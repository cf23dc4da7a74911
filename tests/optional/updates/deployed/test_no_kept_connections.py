"""Deployed peers of private updates keep no connection through which the learner could time their computations."""

import asyncio

import pytest
from support.network.certificates import CLIENT, HOST, SERVER

from p2p_labeldp.network import peers
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import HttpClient


class IdlePeer(PollingPeer):
    def machine(self, manifest):
        raise AssertionError("it is stopped before it has a manifest")


@pytest.mark.parametrize(("is_local_run", "kept"), [(False, set()), (True, {(HOST, 1)})])
async def test_only_the_peers_of_a_local_run_keep_connections_to_their_learner(monkeypatch, is_local_run, kept):
    clients = []

    def create_client(limits, **options):
        clients.append(options)
        return HttpClient(limits, **options)

    async def run_nobody(_process, _parties):
        await asyncio.sleep(0)
        return []

    monkeypatch.setattr(peers, "HttpClient", create_client)
    monkeypatch.setattr(peers, "_run_all", run_nobody)
    learner = Address(SERVER.peer_id, HOST, 1)
    parties = [IdlePeer(name=name, keys=CLIENT, learner=learner, is_local=is_local_run) for name in range(2)]
    await peers.run_peers(parties, lambda _event: None)
    assert [options["keep_alive"] for options in clients] == [kept]
