"""Engine that computes all rounds with NumPy arrays, without messages.

The random numbers that decide which peers take part are drawn together. Each selected peer then computes and privatises
its update with the same random numbers as on the other engines. So a seed gives exactly the same model on all engines,
and the cost of a round grows with the number of selected peers.
"""

from __future__ import annotations

import time

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.randomness import Replay
from p2p_labeldp.updates.accounting.epsilon import PeerLedger
from p2p_labeldp.updates.engines.interface import PUBLIC_SEED, Trained, TrainedModel, UpdateStudy, compute_of
from p2p_labeldp.updates.mechanisms.norms import Vector
from p2p_labeldp.updates.protocol.manifest import FederationManifest

MANY = 2**62


class SeededPeers:
    """Computes which peers of a seeded run are sampled, and their updates, without their state machines."""

    def __init__(self, local: UpdateStudy) -> None:
        if local.seed is None:
            raise ConfigurationError(
                "missing; set a seed for the population engine, or use another engine", field="seed"
            )
        self.local, self.seed, self.model = local, local.seed, local.terms.built()
        self.manifest = local.terms.manifest(run_key=bytes(32), opened=0.0, nonce=bytes(16))

    def cohort(self, number: int) -> list[int]:
        """Returns the peers that are sampled in a round."""
        words = randomness.bulk_sampling_words(self.seed, 0, len(self.local), number)
        return list(map(int, np.flatnonzero(sampled(words, self.manifest))))

    def update(self, ordinal: int, parameters: Vector) -> Vector:
        """Returns a peer's clipped update. If it is not finite, the peer uses zeros: staying away would reveal that."""
        compute = compute_of(self.manifest, self.model, *self.local.rows_of(ordinal))
        try:
            return compute(parameters)
        except ConfigurationError:
            return 0.0 * parameters


def play(study: UpdateStudy) -> Trained:
    """Runs all rounds. The run needs a seed, because this engine has no peers that hold secrets."""
    began, peers = time.monotonic(), SeededPeers(study)
    manifest, parameters = peers.manifest, peers.model.initial(PUBLIC_SEED)
    mechanism, average = manifest.mechanism, manifest.average
    counts = np.zeros(len(study), dtype=np.int64)
    affordable = PeerLedger(epsilon=mechanism.epsilon, budget=study.budget).affordable
    most = MANY if affordable is None else affordable  # a budget below the epsilon of one report allows none
    cohorts = []

    def report(ordinal: int, number: int) -> Vector:
        rng = Replay(peers.seed, ordinal).update_generator(round_id=b"", number=number)
        return mechanism.privatise(peers.update(ordinal, parameters), rng)

    for number in range(manifest.rounds):
        cohort = [ordinal for ordinal in peers.cohort(number) if counts[ordinal] < most]
        noise = Replay(peers.seed, 0).noise_generator(round_id=b"", number=number, reports=b"")
        released = average.release((report(i, number) for i in cohort), noise)
        parameters = manifest.step(parameters, released)
        counts[cohort] += 1
        cohorts.append(len(cohort))
    return Trained(
        model=TrainedModel(
            parameters=tuple(parameters.tolist()),
            cohorts=tuple(cohorts),
            participations={str(i): int(count) for i, count in enumerate(counts) if count},
            complete=True,
        ),
        seconds=time.monotonic() - began,
    )


def sampled(words: npt.NDArray[np.uint64], manifest: FederationManifest) -> npt.NDArray[np.bool_]:
    """Returns whether each peer takes part, given its random 64-bit word; see ``FederationManifest.takes_part``."""
    threshold = int(manifest.sampling_rate * 2**64)
    return np.ones(len(words), dtype=np.bool_) if threshold == 2**64 else np.asarray(words < np.uint64(threshold))
