"""Engine that computes all rounds with NumPy arrays, without messages.

The random numbers that decide which peers take part are drawn together, and the updates of these peers are computed
together. Each of them then privatises its update with the same random numbers as on the other engines. So a seed gives
exactly the same model on all engines, and the cost of a round grows with the number of selected peers.

Without a seed, all random numbers come from streams that are keyed by one secret of the operating system, which is
never stored. A seed drawn at random would not do: it has 64 bits, and NumPy's generators can be reconstructed from
their output.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from itertools import chain

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Averaged, Event
from p2p_labeldp.optional.updates.accounting.epsilon import PeerLedger
from p2p_labeldp.optional.updates.engines.interface import (
    PUBLIC_SEED,
    Trained,
    TrainedModel,
    UpdateStudy,
    checked_rows,
    local_update_of,
)
from p2p_labeldp.optional.updates.mechanisms.norms import Vector, batch_size
from p2p_labeldp.optional.updates.protocol.manifest import FederationManifest
from p2p_labeldp.randomness import Replay, keyed_stream

MANY = 2**62


class _Peers:
    """Computes the updates of all peers without their state machines. A subclass makes the random choices."""

    def __init__(self, local: UpdateStudy) -> None:
        self.local = local
        self.model = local.terms.built()
        self.manifest = local.terms.manifest(run_key=bytes(32), opened=0.0, nonce=bytes(16))
        self._mechanism = self.manifest.mechanism
        self._local_update = local_update_of(self.manifest, self.model)

    def updates(self, cohort: Sequence[int], parameters: Vector) -> Iterator[Vector]:
        """Yields the clipped update of each of these peers."""
        return chain.from_iterable(self._batches(cohort, parameters))

    def _batches(self, cohort: Sequence[int], parameters: Vector) -> Iterator[Vector]:
        size = batch_size(len(parameters))
        for start in range(0, len(cohort), size):
            ordinals = np.asarray(cohort[start : start + size])
            rows = checked_rows(np.ascontiguousarray(self.local.features[ordinals]), self.manifest)
            yield self._local_update.compute_many(parameters, rows[:, None], self.local.labels[ordinals, None])


class SeededPeers(_Peers):
    """Computes which peers of a seeded run are sampled, and their updates, without their state machines."""

    def __init__(self, local: UpdateStudy) -> None:
        if local.seed is None:
            raise ConfigurationError("missing; masked updates and the baseline need a seed", field="seed")
        super().__init__(local)
        self.seed = local.seed

    def cohort(self, number: int) -> list[int]:
        """Returns the peers that are sampled in a round."""
        words = randomness.bulk_sampling_words(self.seed, 0, len(self.local), number)
        return list(map(int, np.flatnonzero(sampled(words, self.manifest))))

    def _draw_reports(self, cohort: list[int], parameters: Vector, number: int) -> Iterator[Vector]:
        for ordinal, update in zip(cohort, self.updates(cohort, parameters), strict=True):
            rng = Replay(self.seed, ordinal).update_generator(round_id=b"", number=number)
            yield self._mechanism.privatise(update, rng)

    def _noise_generator(self, number: int) -> np.random.Generator:
        return Replay(self.seed, 0).noise_generator(round_id=b"", number=number, reports=b"")


class _SecretPeers(_Peers):
    """Makes the random choices of all peers and of the learner from one secret, with a stream for each purpose."""

    def __init__(self, local: UpdateStudy) -> None:
        super().__init__(local)
        self._secret = randomness.secure()

    def cohort(self, number: int) -> list[int]:
        rng = self._secret.update_generator(round_id=b"sampling %d" % number, number=number)
        return list(map(int, np.flatnonzero(sampled(keyed_stream.random_words(rng, len(self.local)), self.manifest))))

    def _draw_reports(self, cohort: list[int], parameters: Vector, number: int) -> Iterator[Vector]:
        rng = self._secret.update_generator(round_id=b"reports %d" % number, number=number)
        for updates in self._batches(cohort, parameters):
            yield from self._mechanism.privatise_many(updates, rng)

    def _noise_generator(self, number: int) -> np.random.Generator:
        return self._secret.noise_generator(round_id=b"%d" % number, number=number, reports=b"")


def play(study: UpdateStudy, *, on_event: Callable[[Event], None] = lambda _event: None) -> Trained:
    """Runs all rounds, and tells ``on_event`` of the end of each."""
    began = time.monotonic()
    peers = _SecretPeers(study) if study.seed is None else SeededPeers(study)
    manifest = peers.manifest
    parameters = peers.model.initial(PUBLIC_SEED)
    average = manifest.average
    report_counts = np.zeros(len(study), dtype=np.int64)
    affordable = PeerLedger(epsilon=manifest.mechanism.epsilon, budget=study.budget).affordable
    max_reports = MANY if affordable is None else affordable  # a budget below one report's epsilon allows none

    cohort_sizes = []
    for number in range(manifest.rounds):
        cohort = [ordinal for ordinal in peers.cohort(number) if report_counts[ordinal] < max_reports]
        reports = peers._draw_reports(cohort, parameters, number)
        released = average.release(reports, peers._noise_generator(number))
        parameters = manifest.step(parameters, released)
        report_counts[cohort] += 1
        cohort_sizes.append(len(cohort))
        on_event(Averaged(peer="learner", round=number, answers=len(study)))
    return Trained(
        model=TrainedModel(
            parameters=tuple(parameters.tolist()),
            cohorts=tuple(cohort_sizes),
            participations={str(i): int(count) for i, count in enumerate(report_counts) if count},
            complete=True,
        ),
        seconds=time.monotonic() - began,
    )


def sampled(words: npt.NDArray[np.uint64], manifest: FederationManifest) -> npt.NDArray[np.bool_]:
    """Returns whether each peer takes part, given its random 64-bit word; see ``FederationManifest.takes_part``."""
    threshold = int(manifest.sampling_rate * 2**64)
    return np.ones(len(words), dtype=np.bool_) if threshold == 2**64 else np.asarray(words < np.uint64(threshold))
