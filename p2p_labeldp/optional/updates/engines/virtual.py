"""Engine that runs the state machines of all peers on a simulated network. The same seed gives the same events."""

import hashlib
import random
from collections.abc import Callable
from functools import partial

from p2p_labeldp import randomness
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.engines.virtual import joins_at, transparent_keys
from p2p_labeldp.events import Event
from p2p_labeldp.optional.updates.engines.interface import (
    PUBLIC_SEED,
    ContributorSpec,
    Trained,
    UpdateStudy,
    model_of,
    specs_of,
    trained,
)
from p2p_labeldp.optional.updates.protocol.aggregator import Aggregator
from p2p_labeldp.optional.updates.protocol.manifest import OpenedFederation, open_federation, sign_manifest
from p2p_labeldp.randomness import Replay, Stream
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.virtual.network import DEFAULT_LATENCY, VirtualNetwork

LEARNER = Address(transparent_keys(b"learner").peer_id, "learner", 1)


def cast(study: UpdateStudy) -> tuple[Aggregator, list[tuple[ContributorSpec, KeyRing]]]:
    """Creates the learner and the peers of a run. The result is the same in every process."""
    keys = transparent_keys(b"learner")
    run_keys = transparent_keys(b"run")
    nonce = None if study.seed is None else study.seed.to_bytes(16, "big")  # the same seed must give the same manifest
    manifest = study.terms.manifest(run_key=run_keys.sealing_public, opened=0.0, nonce=nonce)
    envelope = sign_manifest(manifest, keys)
    opened = open_federation(envelope, keys=keys, learner=keys.peer_id)
    aggregator = Aggregator(
        envelope=envelope,
        opened=opened,
        initial=model_of(manifest).initial(PUBLIC_SEED),
        keys=keys,
        run_keys=run_keys,
        randomness=randomness.secure() if study.seed is None else Replay(study.seed, 0),
    )
    specs = specs_of(study, learner=LEARNER)
    return aggregator, [(spec, transparent_keys(spec.coins().identity())) for spec in specs]


def play(
    study: UpdateStudy,
    *,
    latency: tuple[float, float] = DEFAULT_LATENCY,
    on_event: Callable[[Event], None] | None = None,
) -> Trained:
    """Runs all rounds on a network without faults. ``on_event`` gets each event when it happens."""
    local = study
    rng = random.Random(randomness.draw_word(local.seed, Stream.FAULTS, 0))  # noqa: S311  latencies are no secret
    network = VirtualNetwork(rng=rng, latency=latency, on_event=on_event)
    aggregator, peers = cast(local)
    network.begin(aggregator, LEARNER)
    for spec, keys in peers:
        network.at(joins_at(local.seed, spec.ordinal), partial(join, network, aggregator.opened, spec, keys))
    manifest = aggregator.opened.manifest
    network.run(until=(manifest.rounds + 2) * (manifest.round_seconds + manifest.poll_seconds) + 10.0)
    over = max(event.at for event in network.events)  # the network's clock runs on to timers that no longer matter
    return Trained(model=trained(aggregator), facts=network.events, messages=network.messages, seconds=over)


def join(network: VirtualNetwork, opened: OpenedFederation, spec: ContributorSpec, keys: KeyRing) -> None:
    """Adds a peer to the in-memory network and starts it at the current virtual time."""
    name = hashlib.sha256(keys.peer_id).hexdigest()[:8]
    network.begin(spec.contributor(opened, keys=keys), Address(keys.peer_id, f"peer-{name}", 1))
