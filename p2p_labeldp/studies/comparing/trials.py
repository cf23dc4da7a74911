"""Runs every mechanism on the same trials. Each trial has its own held-out rows and random choices."""

from __future__ import annotations

import dataclasses
import math
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from statistics import fmean

import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.config import Config
from p2p_labeldp.data.datasets.split import require_held_out
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import Prepared, run_round, training
from p2p_labeldp.mechanisms import kinds, no_privacy
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.randomness import Stream
from p2p_labeldp.reports import explanations
from p2p_labeldp.results import central_mechanisms, round_guarantees
from p2p_labeldp.results.result import ClusterResult, Noisy
from p2p_labeldp.studies.comparing import methods
from p2p_labeldp.studies.comparing.confidence_interval import interval
from p2p_labeldp.studies.comparing.row import Compared, Comparison

TRIALS, MOST_TRIALS = 10, 1000
_TRAINER = 1
"""Index of DP-SGD's generator in the curator's random stream, so that it shares no values with other mechanisms."""


@dataclass(slots=True)
class _Tally:
    """Accuracies of one mechanism's trials, and the largest epsilons and delta among them; or why it could not run."""

    accuracies: list[float] = field(default_factory=list)
    epsilon: float = 0.0
    delta: float = 0.0
    local_epsilon: float = 0.0
    refusal: str = ""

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
    kind: Kind | None = None,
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
        kind: A user's mechanism, which gets the row ``own``. Those of the table have their rows anyway.

    Raises:
        ConfigurationError: The settings are invalid for one of the mechanisms.
    """
    epsilon = check(config, seed=seed, trials=trials)
    public = experiment.PUBLIC_SEED if seed is None else seed
    compared = [*([kind] if kind is not None and kind.claim else []), *kinds.table().values()]
    tallies: dict[str, _Tally] = defaultdict(_Tally)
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
        _run_all(trial, compared, tallies)
    delta = methods.central_delta(tallies[kinds.RESAMPLING].delta, len(trial.split.train_labels))
    trainer = methods.trainer(epsilon=epsilon, delta=delta)
    spent = methods.trainers_epsilon(trainer, delta)
    for number, own in enumerate(seeds):  # read again, since the data of all trials may not fit into memory at once
        split = experiment.split_of(
            config, seed=own, public_seed=public + number, table=table, data_directory=data_directory
        )
        accuracy = methods.measured(trainer, split, _trainer_rng(own))
        tallies[methods.DP_SGD.key].add(accuracy, spent, delta, math.inf)
    trained_on, held_out = len(trial.split.train_labels), len(trial.split.test_labels)
    rows = sorted([*compared, methods.DP_SGD, methods.MAJORITY], key=lambda one: one.order)
    return Comparison(
        rows=tuple(_row(one, tallies[one.key], held_out, trained_on) for one in rows if not tallies[one.key].refusal),
        left_out=tuple(f"{one.name}: {tallies[one.key].refusal}" for one in rows if tallies[one.key].refusal),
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


def _run_all(trial: Prepared, compared: Sequence[Kind], tallies: Mapping[str, _Tally]) -> None:
    """Runs one trial of all mechanisms except DP-SGD, whose delta depends on the clusters of all trials."""
    classes, sizes = len(trial.split.label_space), trial.sizes.tolist()
    result = run_round.play(trial, run_round.Silence())
    guarantees = round_guarantees.of_clusters(result.rosters, trial.config, classes)
    tallies[kinds.RESAMPLING].add(_accuracy(trial, result.noisy), *_worst(guarantees))
    for kind in (one for one in compared if one.key not in (kinds.RESAMPLING, no_privacy.KIND.key)):
        try:
            mechanism = central_mechanisms.created(kind, trial.config.mechanism, num_classes=classes, peers=sum(sizes))
            released = dataclasses.replace(trial, kind=kind, mechanism=mechanism)
            noisy = run_round.play(released, run_round.Silence()).noisy
        except ConfigurationError as exc:
            if kind.create is not None:
                raise
            tallies[kind.key].refusal = str(exc)  # feature sums have limits that the other mechanisms lack
            continue
        guarantees = central_mechanisms.guarantees(kind, mechanism, sizes)[0]
        tallies[kind.key].add(_accuracy(released, noisy), *_worst(guarantees))
    for kind, accuracy in zip((no_privacy.KIND, methods.MAJORITY), training.yardsticks(trial), strict=True):
        tallies[kind.key].add(accuracy, math.inf, 0.0, math.inf)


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


def _trainer_rng(seed: int | None) -> np.random.Generator:
    if seed is None:
        return np.random.default_rng(randomness.curator(None).getrandbits(256))
    found: np.random.Generator = randomness.numpy_generator(seed, Stream.CURATOR, _TRAINER)
    return found


def _row(method: Kind, tally: _Tally, held_out: int, trained_on: int) -> Compared:
    low, high = interval(tally.accuracies, held_out=held_out, trained_on=trained_on)
    claim = f"{method.claim}: " if method.claim else ""
    if claim and math.isfinite(tally.local_epsilon):  # it claims to need no curator
        method = dataclasses.replace(method, trusted="nobody", against="everybody")
    sentence = explanations.guarantee(tally.epsilon, tally.delta, against=method.against, neighbours=method.neighbours)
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
        guarantee=claim + sentence,
    )
