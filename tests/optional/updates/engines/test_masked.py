"""Updates under masks: the same model on both engines, enough noise, and no sign of who was sampled."""

import random

import msgspec
import numpy as np
import pytest
from support.commands.printed_output import last_of_each

from p2p_labeldp import config
from p2p_labeldp.accounting.dp_sgd import gaussian
from p2p_labeldp.engines.virtual import VirtualNetwork
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Averaged, Exchanged
from p2p_labeldp.optional.updates import conclusion, experiment, preparation
from p2p_labeldp.optional.updates.engines.masked import MaskedRun
from p2p_labeldp.optional.updates.engines.virtual import LEARNER
from p2p_labeldp.optional.updates.protocol.manifest import RoundOpening
from p2p_labeldp.protocol.messages import Deal, Refusal, RoundReply

pytestmark = pytest.mark.usefixtures("coarse_accountant")


def prepared(*settings, engine="virtual", seed=0):
    """By default every peer is sampled, because the accountant then needs no search."""
    small = ["data.peers=20", "updates.rounds=3", "updates.sampling_rate=1", *settings]
    return preparation.prepare(config.load("masked-updates", last_of_each(small)), engine=engine, seed=seed)


def parties():
    run = prepared()
    return MaskedRun(run.study, run.masked).parties()


@pytest.mark.slow
def test_a_seed_gives_the_same_model_on_both_engines():
    models = [
        experiment.play(prepared("updates.sampling_rate=0.5", engine=e, seed=seed)).model
        for seed in (0, 1)
        for e in ("virtual", "population")
    ]
    assert models[0] == models[1] != models[2] == models[3]


@pytest.mark.medium
def test_the_shares_of_the_honest_summed_peers_alone_give_the_stated_epsilon():
    run = prepared(engine="population")
    done = conclusion.conclude(run, experiment.play(run))
    honest = done.masks.minimum - done.masks.colluders
    mu = 1024 * np.sqrt(3 / (honest * done.masks.share_variance - 4))
    assert 1.99 < gaussian.epsilon(mu, 1e-9) <= done.central.epsilon <= 2 < done.masks.epsilon_with_all
    assert done.local is None


@pytest.mark.slow
def test_messages_do_not_show_who_was_sampled():
    half, everyone = (experiment.play(prepared(f"updates.sampling_rate={rate}")).facts for rate in (0.5, 1))
    assert any(isinstance(event, Exchanged) for event in half)
    assert half == everyone


@pytest.mark.medium
def test_integers_of_an_update_are_never_longer_than_the_noise_allows_for():
    average = prepared().masked
    updates = [*np.random.default_rng(0).normal(size=(100, average.dimension)), 1e300 * np.eye(average.dimension)[0]]
    assert 1020**2 < max(np.square(average.to_integers(update)).sum() for update in updates) <= 1024**2


@pytest.mark.medium
@pytest.mark.parametrize(("missing", "summed"), [(1, [19] * 3), (2, [])])
def test_rounds_go_on_without_as_many_peers_as_are_tolerated(missing, summed):
    (learner, peers), network = parties(), VirtualNetwork(rng=random.Random(0))
    for address, peer in list(peers.items())[missing:]:
        network.begin(peer, address)
    network.begin(learner, LEARNER)
    network.run(until=1000.0)
    assert learner.over
    assert [event.answers for event in network.events if isinstance(event, Averaged)] == summed


def test_a_peer_takes_each_round_once_and_with_a_new_mask_key():
    learner, peers = parties()
    learner.start(0.0)
    learner.wake(0.0)
    request = learner.effects()[0]
    first = msgspec.msgpack.decode(request.message.opening, type=RoundOpening)

    def reply(**changes):
        opening = msgspec.msgpack.encode(msgspec.structs.replace(first, **changes))
        return peers[request.to].receive(RoundReply(opening, answered=False), LEARNER.peer_id, 0.0)

    deal = reply()
    assert isinstance(deal, Deal)
    assert reply() == deal
    assert reply(parameters=b"\1" * len(first.parameters)) == reply(number=3) == Refusal("refused")
    assert reply(number=1).mask_key != deal.mask_key
    assert reply() == Refusal("refused")


@pytest.mark.parametrize(
    ("setting", "engine", "remedy"),
    [("updates.rounds=3", "processes", "--engine population"), ("updates.budget=9", "virtual", "budget=none")],
)
def test_settings_that_conflict_with_masks_are_refused(setting, engine, remedy):
    with pytest.raises(ConfigurationError, match=remedy):
        prepared(setting, engine=engine)
