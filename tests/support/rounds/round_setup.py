"""What all rounds of this folder begin with: the learner's keys, a clustering, and a signed manifest."""

import random
from collections.abc import Iterable
from typing import Any, NamedTuple

import numpy as np
from msgspec.structs import replace

from p2p_labeldp.crypto.keys import KeyRing, Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.events import Adversary, Event, Outcome, Reason
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.parties import collector_for
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address

CLASSES = ("no", "yes")
LEARNER = Keys(b"l" * 32)
ROUND_KEYS = Keys(b"r" * 32)
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)


class Ending(NamedTuple):
    """How a peer's round has ended."""

    outcome: Outcome
    reason: Reason | None = None


REPORTED = Ending(Outcome.REPORTED)


def clusters_on_a_line(count: int) -> dict[str, object]:
    """Returns the clustering of a manifest in which a peer with the single feature i belongs to cluster i."""
    centres = np.arange(count, dtype=float)[:, None]
    return Clustering(mean=[0.0], scale=[1.0], centroids=centres, cluster_of_centroid=np.arange(count)).to_payload()


class SignedManifest(NamedTuple):
    """The manifest of a round as it is sent and as it is read, with the keys of its learner."""

    envelope: bytes
    opened: manifests.OpenedManifest
    keys: KeyRing = LEARNER
    round_keys: KeyRing = ROUND_KEYS

    def new_learner(
        self, adversary: Adversary | None, log: Iterable[Event] = (), *, seed: int = 0, **options: Any
    ) -> Collector:
        """Returns the learner of this round, restored from ``log``. ``options`` go to its context."""
        context = LearnerRoundContext(
            envelope=self.envelope, opened=self.opened, keys=self.keys, adversary=adversary, **options
        )
        return collector_for(self.opened)(context, round_keys=self.round_keys, rng=random.Random(seed), log=log)


def sign_manifest(
    parameters: RoundParameters, *, keys: KeyRing = LEARNER, round_keys: KeyRing = ROUND_KEYS, nonce: bytes = bytes(16)
) -> SignedManifest:
    """Opens a round at time 0. The nonce is fixed, because the random choices of deployed peers depend on it."""
    manifest = parameters.manifest(round_key=round_keys.sealing_public, opened=0.0)
    manifest = replace(manifest, nonce=manifests.nonce_for(parameters.patience, nonce))
    envelope = manifests.sign(manifest, keys)
    opened = manifests.open_manifest(envelope, keys=keys, learner=keys.peer_id)
    return SignedManifest(envelope, opened, keys, round_keys)
