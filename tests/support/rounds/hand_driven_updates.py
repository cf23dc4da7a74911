"""A small run of private updates: a few peers, real keys, three parameters, virtual time."""

import random

import msgspec
import numpy as np

from p2p_labeldp import randomness
from p2p_labeldp.engines.virtual import Killed, VirtualNetwork
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol import stored_events
from p2p_labeldp.protocol.messages import Contribute
from p2p_labeldp.protocol.peer.update_ledger import UpdateLedger
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Observed, Persist
from p2p_labeldp.updates.protocol import manifest as federation
from p2p_labeldp.updates.protocol.aggregator import Aggregator
from p2p_labeldp.updates.protocol.contributor import Contributor
from p2p_labeldp.updates.protocol.manifest import FederationManifest
from support.rounds.hand_driven_round import LEARNER, keys
from support.rounds.hand_driven_round import ROUND as RUN

SEED = 11
MANIFEST = FederationManifest(
    model="logistic_regression",
    classes=("a", "b"),
    shift=(0.0, 0.0),
    scale=(1.0, 1.0),
    dimension=3,
    population=4,
    sampling_rate=0.5,
    rounds=6,
    max_radius=1.0,
    epsilon_direction=4.0,
    epsilon_magnitude=2.0,
    magnitude="absolute",
    projection=50.0,
    sigma=0.25,
    learning_rate=1.0,
    local_steps=1,
    local_rate=0.1,
    round_seconds=10.0,
    poll_seconds=0.5,
    run_key=RUN.sealing_public,
    study=True,
    opened=0.0,
    nonce=bytes(16),
)


def manifest(**changes):
    return msgspec.structs.replace(MANIFEST, **changes)


def opened(of=MANIFEST):
    envelope = federation.sign_manifest(of, LEARNER)
    return envelope, federation.open_federation(envelope, keys=LEARNER, learner=LEARNER.peer_id)


def aggregator(of=MANIFEST, *, log=(), seed=SEED, **terms):
    envelope, run = opened(of)
    return Aggregator(
        envelope=envelope,
        opened=run,
        initial=np.zeros(of.dimension),
        keys=LEARNER,
        run_keys=RUN,
        randomness=randomness.replay(seed, 0),
        log=log,
        **terms,
    )


def pull(parameters):
    """An update that pulls the model to (1, 2, 2)/3."""
    return np.asarray(parameters) - np.array([1.0, 2.0, 2.0]) / 3


def contributor(ordinal=0, of=MANIFEST, *, compute=pull, ledger=None, choices=None, budget=None, **terms):
    return Contributor(
        opened=opened(of)[1],
        compute=compute,
        keys=keys(ordinal),
        randomness=choices or randomness.replay(SEED, ordinal),
        learner=Address(LEARNER.peer_id, "learner", 1),
        name=ordinal,
        ordinal=ordinal,
        study=of.study,
        ledger=UpdateLedger(budget=budget) if ledger is None else ledger,
        **terms,
    )


def opening_of(number=0, parameters=(0.0, 0.0, 0.0), of=MANIFEST):
    run = opened(of)[1]
    return federation.sign_round(number, np.array(parameters), run_id=run.run_id, keys=LEARNER)


def content_of(contribution, ordinal=0, of=MANIFEST):
    """Returns (ordinal, update or None) of a peer's contribution."""
    return federation.open_contribution(
        contribution.sealed,
        peer_id=keys(ordinal).peer_id,
        dimension=of.dimension,
        round_id=contribution.round_id,
        keys=RUN,
    )


def contribution(update, ordinal, round_id, of=MANIFEST):
    """Returns a valid sealed contribution."""
    sealed_update = federation.seal_contribution(
        update, ordinal=ordinal, dimension=of.dimension, run_key=of.run_key, round_id=round_id, keys=keys(ordinal)
    )
    return Contribute(round_id, sealed_update)


def facts_of(effects, kind):
    return [e.fact for e in effects if isinstance(e, Observed | Persist) and isinstance(e.fact, kind)]


class Disk:
    """Stores events, and crashes its party just before or after event number ``dies_at`` is stored."""

    def __init__(self, dies_at=None, *, written=True):
        self.facts, self.dies_at, self.written = [], dies_at, written

    def __call__(self, event):
        if not isinstance(event, stored_events.KINDS):
            return
        dies = self.dies_at is not None and len(self.facts) == self.dies_at
        if not dies or self.written:
            self.facts.append(stored_events.decode(stored_events.encode(event)))
        if dies:
            self.dies_at = None
            raise Killed


def network():
    return VirtualNetwork(rng=random.Random(0))


def play(of=MANIFEST, *, peers=None, until=200.0, disk=None, averaging=aggregator, hurt=None):
    """Runs all rounds. A party that its disk crashes restarts within a second, with its stored events.

    Args:
        of: The manifest.
        peers: The peers; by default the whole population.
        until: Virtual seconds.
        disk: Disk of the learner.
        averaging: Makes the learner.
        hurt: A peer's ordinal and its disk.

    Returns:
        The learner's state machine of each start, and the network.
    """
    net, where = network(), Address(LEARNER.peer_id, "learner", 1)
    disk = disk or Disk()
    lives = []

    def live():
        lives.append(averaging(of, log=disk.facts))
        net.add(lives[-1], where, store=disk)

    def join(peer):
        store = hurt[1] if hurt is not None and hurt[0] == peer.name else None
        net.add(peer, Address(keys(peer.name).peer_id, f"peer-{peer.name}", 1), store=store)

    live()
    for i, peer in enumerate([contributor(i, of) for i in range(of.population)] if peers is None else peers):
        net.at(0.01 * i, lambda peer=peer: join(peer))

    def look():
        if not net.alive(LEARNER.peer_id):
            live()
        if hurt is not None and not net.alive(keys(hurt[0]).peer_id):
            join(contributor(hurt[0], of, ledger=UpdateLedger(hurt[1].facts)))
        if net.now < until:
            net.at(net.now + 1.0, look)

    net.at(1.0, look)
    net.run(until=until)
    return lives, net


def nothing_finite(_parameters):
    raise ConfigurationError("an entry is NaN or infinite; all entries must be finite", field="update")
