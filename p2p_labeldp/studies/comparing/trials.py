"""Runs every mechanism on the same trials. Each trial has its own held-out rows and random choices."""

from __future__ import annotations

import dataclasses
import math
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from statistics import fmean

import msgspec
import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.config import Config, Mechanism
from p2p_labeldp.data.datasets.split import require_held_out
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import Prepared, run_round, training
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.randomness import Stream
from p2p_labeldp.reports import explanations
from p2p_labeldp.results import central_mechanisms, round_guarantees
from p2p_labeldp.results.result import ClusterResult, Noisy
from p2p_labeldp.studies.comparing import methods
from p2p_labeldp.studies.comparing.confidence_interval import interval
from p2p_labeldp.studies.comparing.methods import Method
from p2p_labeldp.studies.comparing.row import Compared, Comparison

TRIALS, MOST_TRIALS = 10, 1000
_TRAINER = 1
"""Index of DP-SGD's generator in the curator's random stream, so that it shares no values with other mechanisms."""


@dataclass(slots=True)
class _Tally:
    """Accuracies of one mechanism's trials, and the largest epsilons and delta among them."""

    accuracies: list[float] = field(default_factory=list)
    epsilon: float = 0.0
    delta: float = 0.0
    local_epsilon: float = 0.0

    def add(self, accuracy: float, epsilon: float, delta: float, local_epsilon: float) -> None:
        self.accuracies.append(accuracy)
        self.epsilon = max(self.epsilon, epsilon)
        self.delta = max(self.delta, delta)
        self.local_epsilon = max(self.local_epsilon, local_epsilon)


def compare(
    config: Config,
    *,
    seed: int | None,
    trials: int = TRIALS,
    data_directory: str | None = None,
    table: UserTable | None = None,
    on_trial: Callable[[int], None] = lambda number: None,
) -> Comparison:
    """Runs every mechanism on the configured data at the target epsilon. This reads the true labels.

    Args:
        config: Data, clusters, target epsilon and model.
        seed: Seed of the first trial; each further trial takes the next number. None uses randomness of the operating
            system. The choice of held-out rows is always public.
        trials: Number of trials, 2 to 1000.
        data_directory: Directory with the files of image data sets.
        table: A user's table, in place of the configuration's data.
        on_trial: Called with the number of each trial, from 1, after its data are prepared and checked.

    Raises:
        ConfigurationError: The settings are invalid for one of the mechanisms.
    """
    epsilon = check(config, seed=seed, trials=trials)
    public = experiment.PUBLIC_SEED if seed is None else seed
    tallies: dict[Method, _Tally] = defaultdict(_Tally)
    sizes: set[int] = set()
    seeds = [None if seed is None else seed + number for number in range(trials)]
    for number, own in enumerate(seeds):
        trial = experiment.prepare(
            config,
            engine="population",
            seed=own,
            public_seed=public + number,
            table=table,
            data_directory=data_directory,
        )
        require_held_out(trial.split, by="a comparison")
        on_trial(number + 1)
        sizes.update(trial.sizes.tolist())
        _run_all(trial, epsilon, tallies)
    delta = methods.central_delta(tallies[methods.RESAMPLING].delta, len(trial.split.train_labels))
    trainer = methods.trainer(epsilon=epsilon, delta=delta)
    spent = methods.trainers_epsilon(trainer, delta)
    for number, own in enumerate(seeds):  # read again, since the data of all trials may not fit into memory at once
        split = experiment.split_of(
            config, seed=own, public_seed=public + number, table=table, data_directory=data_directory
        )
        accuracy = methods.measured(trainer, split, _trainer_rng(own))
        tallies[methods.DP_SGD].add(accuracy, spent, delta, math.inf)
    trained_on, held_out = len(trial.split.train_labels), len(trial.split.test_labels)
    return Comparison(
        rows=tuple(_row(method, tallies[method], held_out, trained_on) for method in methods.ORDER),
        epsilon=epsilon,
        trained_on=trained_on,
        held_out=held_out,
        classes=trial.split.label_space.classes,
        cluster_sizes=(min(sizes), max(sizes)),
        trials=trials,
        seed=seed,
        model=config.learner.model,
    )


def check(config: Config, *, seed: int | None, trials: int) -> float:
    """Checks the settings and returns the target epsilon. Reads no data.

    Raises:
        ConfigurationError: A setting does not apply to a comparison, or a number is out of range.
    """
    if not 2 <= check_count(trials, "trials") <= MOST_TRIALS:
        raise ConfigurationError(f"{trials} given; it must be from 2 to {MOST_TRIALS}", field="trials")
    if seed is not None:
        randomness.check_seed(seed)
        randomness.check_seed(seed + trials - 1)
    if config.mechanism.kind != central_mechanisms.RESAMPLING or config.exchange.kind != "resample":
        given = "mechanism.kind" if config.mechanism.kind != central_mechanisms.RESAMPLING else "exchange.kind"
        raise ConfigurationError("given, but a comparison runs all mechanisms; leave it out", field=given)
    if config.mechanism.target_epsilon is None:
        raise ConfigurationError(
            "given, but mechanisms are compared at the same epsilon; set mechanism.target_epsilon instead",
            field="mechanism.flip_probability",
        )
    return config.mechanism.target_epsilon


def _run_all(trial: Prepared, epsilon: float, tallies: Mapping[Method, _Tally]) -> None:
    """Runs one trial of all mechanisms except DP-SGD, whose delta depends on the clusters of all trials."""
    result = run_round.play(trial, run_round.Silence())
    guarantees = round_guarantees.of_clusters(result.rosters, trial.config, len(trial.split.label_space))
    tallies[methods.RESAMPLING].add(_accuracy(trial, result.noisy), *_worst(guarantees))
    for method, mechanism in _central_mechanisms(trial, epsilon):
        released = dataclasses.replace(trial, mechanism=mechanism)
        guarantees = central_mechanisms.of_clusters(mechanism, trial.sizes.tolist())
        result = run_round.play(released, run_round.Silence())
        tallies[method].add(_accuracy(released, result.noisy), *_worst(guarantees))
    for method, accuracy in zip((methods.NONE, methods.MAJORITY), training.yardsticks(trial), strict=True):
        tallies[method].add(accuracy, math.inf, 0.0, math.inf)


def _accuracy(prepared: Prepared, noisy: Noisy) -> float:
    """Returns the accuracy of a model trained on the released labels."""
    model = training.fit(prepared, noisy)
    if model is None:
        raise ConfigurationError(
            f"{prepared.config.policy.minimum_size} given; in one trial, no cluster has so many members; choose a "
            "smaller minimum",
            field="policy.minimum_size",
        )
    return training.measured(prepared, model)


def _worst(guarantees: Sequence[ClusterResult]) -> tuple[float, float, float]:
    return (
        max(cluster.epsilon for cluster in guarantees),
        max(cluster.delta for cluster in guarantees),
        max(cluster.local_epsilon for cluster in guarantees),
    )


def _central_mechanisms(prepared: Prepared, epsilon: float) -> list[tuple[Method, LabelMechanism]]:
    num_classes = len(prepared.split.label_space)
    found = [
        (method, central_mechanisms.mechanism_of(_of_kind(prepared.config, method.key), num_classes))
        for method in (methods.MASKED_COUNTS, methods.UNIFORM_RR, methods.CLUSTER_RR)
    ]
    for method in (methods.TWO_STAGE, methods.ONE_STAGE):
        found.append((method, methods.STAGED[method.key](num_classes, epsilon)))
    return found


def _of_kind(config: Config, kind: str) -> Config:
    chosen: Mechanism = msgspec.structs.replace(config.mechanism, kind=kind)
    return msgspec.structs.replace(config, mechanism=chosen)


def _trainer_rng(seed: int | None) -> np.random.Generator:
    if seed is None:
        return np.random.default_rng(randomness.curator(None).getrandbits(256))
    found: np.random.Generator = randomness.numpy_generator(seed, Stream.CURATOR, _TRAINER)
    return found


def _row(method: Method, tally: _Tally, held_out: int, trained_on: int) -> Compared:
    low, high = interval(tally.accuracies, held_out=held_out, trained_on=trained_on)
    return Compared(
        key=method.key,
        name=method.name,
        accuracy=fmean(tally.accuracies),
        low=low,
        high=high,
        accuracies=tuple(tally.accuracies),
        epsilon=tally.epsilon,
        delta=tally.delta,
        neighbours=method.neighbours,
        against=method.against,
        local_epsilon=tally.local_epsilon,
        trusted=method.trusted,
        releases=method.releases,
        guarantee=explanations.guarantee(
            tally.epsilon, tally.delta, against=method.against, neighbours=method.neighbours
        ),
    )
