"""A real round publishes figures about its held-out labels once, however often it is concluded."""

import asyncio
from contextlib import closing
from dataclasses import replace

from support.network.free_ports import free_ports
from support.network.own_clock import on_own_clock
from support.rounds.socket_round import LEARNER, parties

from p2p_labeldp import config
from p2p_labeldp.data.labels import Example
from p2p_labeldp.experiment import training
from p2p_labeldp.experiment.real_round import deployed_learner, first_figures, public_round
from p2p_labeldp.experiment.real_round.learner_status import OperatorMessages
from p2p_labeldp.experiment.real_round.result_so_far import ResultSoFar
from p2p_labeldp.network.collector_host import LearnerSetup
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.network.store import Store
from p2p_labeldp.results import held_out_counts
from p2p_labeldp.runtime.address import Address

SETTINGS = ["exchange.quorum=3", "network.gossip_period=0.2", "learner.method=risk"]


async def conclude(folder, *, with_peers):
    """Leads the round of the state file in ``folder``, and leaves it there, as a crash after the result does."""
    prepared = public_round.prepare_deployed(config.load("by-hand", SETTINGS))
    port, *peer_ports = free_ports(4)
    peers = parties(folder, peer_ports, Address(LEARNER.peer_id, "127.0.0.1", port), keep=None) if with_peers else []
    example = Example(features=(1.0,) * 30, label=1)
    peers = [replace(peer, example=example, label_space=prepared.split.label_space) for peer in peers]
    running = [asyncio.create_task(run_peers(peers, lambda _event: None))] if with_peers else []
    with closing(Store(folder / "learner.state", peer_id=LEARNER.peer_id)) as store:
        setup = LearnerSetup(keys=LEARNER, host="127.0.0.1", port=port, store=store, linger=0.0)
        done = await deployed_learner.lead(prepared, setup, asyncio.Event(), OperatorMessages(say=print))
    await asyncio.gather(*running)
    return done.result


@on_own_clock
async def test_a_second_conclusion_repeats_the_figures_although_it_draws_other_noise(tmp_path, monkeypatch):
    first = await conclude(tmp_path, with_peers=True)
    assert first.accuracy.epsilon == first.views[0].epsilon_at_learner_delta
    count = held_out_counts.count

    def with_other_noise(*arguments, **keywords):
        counts = count(*arguments, **keywords)
        return replace(counts, table=counts.table + 30)

    monkeypatch.setattr(held_out_counts, "count", with_other_noise)
    again = await conclude(tmp_path, with_peers=False)
    assert (again.accuracy, again.verdict) == (first.accuracy, first.verdict)


@on_own_clock
async def test_a_second_conclusion_with_another_model_has_no_figures(tmp_path, monkeypatch):
    await conclude(tmp_path, with_peers=True)
    fit = training.fit
    monkeypatch.setattr(training, "fit", lambda prepared, noisy: fit(prepared, replace(noisy, labels=1 - noisy.labels)))
    again = await conclude(tmp_path, with_peers=False)
    assert (again.accuracy.private, again.verdict, again.accuracy.untested) == (None, None, first_figures.USED_ALREADY)


@on_own_clock
async def test_a_result_so_far_has_no_figures(tmp_path, monkeypatch):
    trainers, conclusions = [], []
    trained = deployed_learner.deployed_result.trained

    def so_far(out, events, train, say):
        trainers.append(train)
        return ResultSoFar(out, events, train, say)

    def recording(prepared, collected, events, *others, **named):
        conclusions.append((collected, events))
        return trained(prepared, collected, events, *others, **named)

    monkeypatch.setattr(deployed_learner, "ResultSoFar", so_far)
    monkeypatch.setattr(deployed_learner.deployed_result, "trained", recording)
    assert (await conclude(tmp_path, with_peers=True)).accuracy.private is not None
    early = trainers[0](*conclusions[0])
    assert early.model is not None
    assert (early.result.accuracy.private, early.result.verdict) == (None, None)
