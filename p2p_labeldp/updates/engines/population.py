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
from p2p_labeldp.updates.engines.interface import PUBLIC_SEED, Trained, TrainedModel, UpdateStudy, compute_of, model_of
from p2p_labeldp.updates.protocol.manifest import FederationManifest, Vector

MANY = 2**62


def play(study: UpdateStudy) -> Trained:
    """Runs all rounds.

    Raises:
        ConfigurationError: The run has no seed, which this engine needs because it has no peers that hold secrets.
    """
    seed = study.seed
    if seed is None:
        raise ConfigurationError("missing; set a seed for the population engine, or use another engine", field="seed")
    began = time.monotonic()
    manifest = study.terms.manifest(run_key=bytes(32), opened=0.0, nonce=bytes(16))
    model, mechanism, average = model_of(manifest), manifest.mechanism, manifest.average
    parameters = model.initial(PUBLIC_SEED)
    counts = np.zeros(len(study), dtype=np.int64)
    affordable = PeerLedger(epsilon=mechanism.epsilon, budget=study.budget).affordable
    most = MANY if affordable is None else affordable  # a budget below the epsilon of one report allows none
    cohorts = []

    def report(ordinal: int, number: int) -> Vector:
        choices = Replay(seed, ordinal)
        compute = compute_of(manifest, model, *study.rows_of(ordinal))
        try:
            update = compute(parameters)
        except ConfigurationError:  # the update is not finite; a peer then privatises zeros
            update = 0.0 * parameters
        return mechanism.privatise(update, choices.update_generator(round_id=b"", number=number))

    for number in range(manifest.rounds):
        words = randomness.bulk_sampling_words(seed, 0, len(study), number)
        cohort = np.flatnonzero(sampled(words, manifest) & (counts < most)).tolist()
        noise = Replay(seed, 0).noise_generator(round_id=b"", number=number, reports=b"")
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
