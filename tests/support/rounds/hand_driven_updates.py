"""A small run of private updates, with four peers, real keys and a model of three parameters.

To test one party, create it with ``new_aggregator`` or ``new_contributor``, and hand it the messages of the other side,
which ``signed_opening`` and ``sealed_contribution`` build. ``run_all_rounds`` runs all parties on the virtual network,
where a ``Disk`` can crash one of them.
"""

import random
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple, NoReturn

import msgspec
import numpy as np

from p2p_labeldp import randomness
from p2p_labeldp.engines.virtual import Killed, VirtualNetwork
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Event
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.protocol import manifest as federation
from p2p_labeldp.optional.updates.protocol.aggregator import Aggregator
from p2p_labeldp.optional.updates.protocol.contributor import Compute, Contributor, ContributorSettings, PeerRandomness
from p2p_labeldp.optional.updates.protocol.manifest import FederationManifest, OpenedFederation
from p2p_labeldp.protocol import stored_events
from p2p_labeldp.protocol.messages import Contribute
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Observed, Persist
from support.rounds.hand_driven_round import LEARNER, keys
from support.rounds.hand_driven_round import ROUND as RUN_KEYS

SEED = 11
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)
TARGET_MODEL = np.array([1.0, 2.0, 2.0]) / 3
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
    run_key=RUN_KEYS.sealing_public,
    study=True,
    opened=0.0,
    nonce=bytes(16),
)


def manifest_with(**changes: Any) -> FederationManifest:
    return msgspec.structs.replace(MANIFEST, **changes)


def signed_manifest(manifest: FederationManifest = MANIFEST) -> bytes:
    return federation.sign_manifest(manifest, LEARNER)


def verified_manifest(manifest: FederationManifest = MANIFEST) -> OpenedFederation:
    """Returns a manifest as a peer has it after checking the learner's signature."""
    return federation.open_federation(signed_manifest(manifest), keys=LEARNER, learner=LEARNER.peer_id)


# The parties


def gradient(parameters: Vector) -> Vector:
    """Returns the update of every peer, which moves the model towards ``TARGET_MODEL``."""
    return np.asarray(parameters) - TARGET_MODEL


def raise_not_finite(_parameters: Vector) -> NoReturn:
    """Replaces ``gradient`` for a peer whose row makes its update overflow."""
    raise ConfigurationError("an entry is NaN or infinite; all entries must be finite", field="update")


def new_aggregator(
    manifest: FederationManifest = MANIFEST, *, choices: randomness.RoundRandomness | None = None, **options: Any
) -> Aggregator:
    """Returns a learner that has not started. Its noise comes from ``choices``, by default from ``SEED``."""
    return Aggregator(
        envelope=signed_manifest(manifest),
        opened=verified_manifest(manifest),
        initial=np.zeros(manifest.dimension),
        keys=LEARNER,
        run_keys=RUN_KEYS,
        randomness=choices or randomness.replay(SEED, 0),
        **options,
    )


def new_contributor(
    ordinal: int = 0,
    manifest: FederationManifest = MANIFEST,
    *,
    compute: Compute = gradient,
    dummy: Compute = np.zeros_like,
    ledger: UpdateLedger | None = None,
    choices: PeerRandomness | None = None,
    budget: float | None = None,
    **options: Any,
) -> Contributor:
    """Returns a peer that has not started. Without a ``ledger``, it gets an empty one with this ``budget``."""
    settings = ContributorSettings(
        keys=keys(ordinal),
        randomness=choices or randomness.replay(SEED, ordinal),
        learner=LEARNER_ADDRESS,
        name=ordinal,
        ordinal=ordinal,
        is_local=manifest.study,
        **options,
    )
    return Contributor(
        settings,
        verified_manifest(manifest),
        compute=compute,
        dummy=dummy,
        ledger=UpdateLedger(budget=budget) if ledger is None else ledger,
    )


def events_in[E: Event](effects: Iterable[object], kind: type[E]) -> list[E]:
    """Returns the stored and the observed events of one kind among a party's effects."""
    events = [effect.event for effect in effects if isinstance(effect, Observed | Persist)]
    return [event for event in events if isinstance(event, kind)]


# Their messages


def signed_opening(
    number: int = 0, parameters: Sequence[float] = (0.0, 0.0, 0.0), manifest: FederationManifest = MANIFEST
) -> bytes:
    """Returns the learner's message that opens a round with this model."""
    run_id = verified_manifest(manifest).run_id
    return federation.sign_round(number, np.array(parameters), run_id=run_id, keys=LEARNER)


def sealed_contribution(
    update: Vector | None, ordinal: int, round_id: bytes, manifest: FederationManifest = MANIFEST
) -> Contribute:
    """Returns a peer's answer to a round. The ``update`` None is that of a peer that was not sampled."""
    sealed = federation.seal_contribution(
        update,
        ordinal=ordinal,
        dimension=manifest.dimension,
        run_key=manifest.run_key,
        round_id=round_id,
        keys=keys(ordinal),
    )
    return Contribute(round_id, sealed)


class Plaintext(NamedTuple):
    """What the learner reads in a contribution."""

    ordinal: int
    update: Vector | None


def decrypt(contribution: Contribute, ordinal: int = 0, manifest: FederationManifest = MANIFEST) -> Plaintext:
    """Opens the contribution of the peer ``ordinal`` with the learner's key."""
    stated_ordinal, update = federation.open_contribution(
        contribution.sealed,
        peer_id=keys(ordinal).peer_id,
        dimension=manifest.dimension,
        round_id=contribution.round_id,
        keys=RUN_KEYS,
    )
    return Plaintext(stated_ordinal, update)


# Whole runs


class Disk:
    """Stores a party's events, and can crash that party once.

    Args:
        crash_at: Number of the event, from 0, at which the party crashes. It becomes None after the crash.
        written: Whether that event still reaches the disk.
    """

    def __init__(self, crash_at: int | None = None, *, written: bool = True) -> None:
        self.events: list[Event] = []
        self.crash_at = crash_at
        self._written = written

    def __call__(self, event: Event) -> None:
        if not isinstance(event, stored_events.KINDS):
            return
        crashes = len(self.events) == self.crash_at
        if self._written or not crashes:
            encoded = stored_events.encode(event)
            self.events.append(stored_events.decode(encoded))
        if crashes:
            self.crash_at = None
            raise Killed


class FinishedRun(NamedTuple):
    """The learner after its last start, how often it was restarted, and the public events of all parties."""

    learner: Aggregator
    learner_restarts: int
    events: list[Event]


def run_all_rounds(
    manifest: FederationManifest = MANIFEST,
    *,
    peers: Sequence[Contributor] | None = None,
    until: float = 200.0,
    disk: Disk | None = None,
    peer_disks: Mapping[int, Disk] | None = None,
) -> FinishedRun:
    """Runs all rounds. A party that its disk crashes restarts within a second, with its stored events.

    Args:
        peers: The peers; by default the whole population.
        until: Virtual seconds after which the run is stopped.
        disk: Disk of the learner.
        peer_disks: Disks of some peers, by ordinal.
    """
    if peers is None:
        peers = [new_contributor(ordinal, manifest) for ordinal in range(manifest.population)]
    disk = disk or Disk()
    peer_disks = peer_disks or {}
    network = VirtualNetwork(rng=random.Random(0))
    learners = []

    def start_learner() -> None:
        learner = new_aggregator(manifest, log=disk.events)
        learners.append(learner)
        network.begin(learner, LEARNER_ADDRESS, store=disk)

    def start_peer(peer: Contributor) -> None:
        address = Address(keys(peer.name).peer_id, f"peer-{peer.name}", 1)
        network.begin(peer, address, store=peer_disks.get(peer.name))

    def restart_crashed_parties() -> None:
        if not network.alive(LEARNER.peer_id):
            start_learner()
        for ordinal, peer_disk in peer_disks.items():
            if not network.alive(keys(ordinal).peer_id):
                start_peer(new_contributor(ordinal, manifest, ledger=UpdateLedger(peer_disk.events)))
        if network.now < until:
            network.at(network.now + 1.0, restart_crashed_parties)

    start_learner()
    for position, peer in enumerate(peers):
        network.at(0.01 * position, partial(start_peer, peer))
    network.at(1.0, restart_crashed_parties)
    network.run(until=until)
    return FinishedRun(learner=learners[-1], learner_restarts=len(learners) - 1, events=network.events)
