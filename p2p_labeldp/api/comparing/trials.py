"""Runs every mechanism on the same trials. Each trial has its own held-out rows and random choices."""

from __future__ import annotations

import dataclasses
import math
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.api.comparing import methods
from p2p_labeldp.api.comparing.confidence_interval import interval
from p2p_labeldp.api.comparing.row import Compared, Comparison
from p2p_labeldp.config import Config
from p2p_labeldp.data.datasets.split import Split, majority, require_held_out
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import PreparedRun, run_round, training
from p2p_labeldp.learning.dp_sgd import DPSGD
from p2p_labeldp.mechanisms import kinds, no_privacy
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.randomness import Stream
from p2p_labeldp.reports import explanations
from p2p_labeldp.results import central_mechanisms, risk_figures, round_guarantees
from p2p_labeldp.results.result import ClusterResult

TRIALS, MOST_TRIALS = 10, 1000
_TRAINER = 1
"""Index of DP-SGD's generator in the curator's random stream, so that it shares no values with other mechanisms."""


@dataclass(slots=True)
class _Tally:
    """Results of one mechanism's trials, and the largest epsilons and delta among them; or why it could not run."""

    accuracies: list[float] = field(default_factory=list)
    aucs: list[float] = field(default_factory=list)
    epsilon: float = 0.0
    delta: float = 0.0
    local_epsilon: float = 0.0
    refusal: str = ""

    def add(self, accuracy: float, auc: float | None, epsilon: float, delta: float, local_epsilon: float) -> None:
        self.extend(_Tally([accuracy], [] if auc is None else [auc], epsilon, delta, local_epsilon))

    def extend(self, other: _Tally) -> None:
        self.accuracies += other.accuracies
        self.aucs += other.aucs
        self.epsilon = max(self.epsilon, other.epsilon)
        self.delta = max(self.delta, other.delta)
        self.local_epsilon = max(self.local_epsilon, other.local_epsilon)
        self.refusal = other.refusal or self.refusal


class _Data(NamedTuple):
    """The data of a comparison, from which each trial draws its own held-out rows."""

    config: Config
    seed: int | None
    table: UserTable | None
    directory: str | None

    def of_trial(self, number: int) -> dict[str, Any]:
        """Returns the keywords of ``experiment.prepare`` and ``experiment.split_of`` for one trial."""
        seed = None if self.seed is None else self.seed + number
        public_seed = experiment.PUBLIC_SEED + number if seed is None else seed
        return {"seed": seed, "public_seed": public_seed, "table": self.table, "data_directory": self.directory}


class _Trial(NamedTuple):
    tallies: dict[str, _Tally]
    sizes: list[int]
    trained_on: int
    held_out: int
    classes: tuple[str, ...]


def compare(
    config: Config,
    *,
    seed: int | None,
    trials: int = TRIALS,
    data_directory: str | None = None,
    table: UserTable | None = None,
    on_trial: Callable[[int], None] = lambda number: None,
    kind: Kind | None = None,
    dask: str | None = None,
) -> Comparison:
    """Runs every mechanism on the configured data at the target epsilon. This reads the true labels.

    Args:
        config: Data, clusters, target epsilon and model.
        seed: Seed of the first trial; each further trial takes the next number. None uses randomness of the operating
            system. The choice of held-out rows is always public.
        trials: Number of trials, 2 to 1000.
        data_directory: Directory with the files of image data sets.
        table: A user's table, in place of the configuration's data.
        on_trial: Called with the number of each trial, from 1, when it has run.
        kind: A user's mechanism, which gets the row ``own``. Those of the table have their rows anyway.
        dask: Address of a Dask scheduler, whose workers run the trials. They get a user's table, with its labels.

    Raises:
        ConfigurationError: The settings are invalid for one of the mechanisms.
    """
    epsilon = check(config, seed=seed, trials=trials)
    table = experiment.own_table(config) if table is None and dask is not None else table  # workers lack its file
    data = _Data(config, seed, table, data_directory)
    own = [kind] if kind is not None and kind.claim else []
    tallies: dict[str, _Tally] = defaultdict(_Tally)
    sizes: set[int] = set()
    for number, trial in enumerate(tasks.results(partial(_trial, data, own), range(trials), dask=dask, ordered=True)):
        on_trial(number + 1)
        sizes.update(trial.sizes)
        for key, tally in trial.tallies.items():
            tallies[key].extend(tally)
    trained_on, held_out, compared = trial.trained_on, trial.held_out, [*own, *kinds.table().values()]
    delta = methods.central_delta(tallies[kinds.RESAMPLING].delta, trained_on)
    trainer = methods.trainer(epsilon=epsilon, delta=delta)
    spent = methods.trainers_epsilon(trainer, delta)
    for accuracy, auc in tasks.results(partial(_trained, data, trainer), range(trials), dask=dask, ordered=True):
        tallies[methods.DP_SGD.key].add(accuracy, auc, spent, delta, math.inf)
    rows = sorted([*compared, methods.DP_SGD, methods.MAJORITY], key=lambda one: one.order)
    return Comparison(
        rows=tuple(_row(one, tallies[one.key], held_out, trained_on) for one in rows if not tallies[one.key].refusal),
        left_out=tuple(f"{one.name}: {tallies[one.key].refusal}" for one in rows if tallies[one.key].refusal),
        epsilon=epsilon,
        trained_on=trained_on,
        held_out=held_out,
        classes=trial.classes,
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


def _trial(data: _Data, own: Sequence[Kind], number: int) -> _Trial:
    """Runs one trial of all mechanisms except DP-SGD, whose delta depends on the clusters of all trials."""
    trial = experiment.prepare(data.config, engine="population", **data.of_trial(number))
    require_held_out(split := trial.split, by="a comparison")
    compared, classes, sizes = [*own, *kinds.table().values()], len(split.label_space), trial.sizes.tolist()
    tallies: dict[str, _Tally] = defaultdict(_Tally)
    result = run_round.play(trial, run_round.NoProgress())
    guarantees = round_guarantees.of_clusters(result.rosters, trial.config, classes)
    tallies[kinds.RESAMPLING].add(*_measured(trial, training.fit(trial, result.noisy)), *_worst(guarantees))
    for kind in (one for one in compared if one.key not in (kinds.RESAMPLING, no_privacy.KIND.key)):
        try:
            mechanism = central_mechanisms.created(kind, trial.config.mechanism, num_classes=classes, peers=sum(sizes))
            released = dataclasses.replace(trial, kind=kind, mechanism=mechanism)
            noisy = run_round.play(released, run_round.NoProgress()).noisy
        except ConfigurationError as exc:
            if kind.create is not None:
                raise
            tallies[kind.key].refusal = str(exc)  # feature sums have limits that the other mechanisms lack
            continue
        guarantees = central_mechanisms.guarantees(kind, mechanism, sizes)[0]
        tallies[kind.key].add(*_measured(trial, training.fit(released, noisy)), *_worst(guarantees))
    tallies[no_privacy.KIND.key].add(*_measured(trial, training.non_private_model(trial)), math.inf, 0.0, math.inf)
    baseline = majority(split.train_labels, split.test_labels, label_space=split.label_space)
    tallies[methods.MAJORITY.key].add(baseline, 0.5 if _has_auc(split) else None, math.inf, 0.0, math.inf)
    return _Trial(tallies, sizes, len(split.train_labels), len(split.test_labels), split.label_space.classes)


def _trained(data: _Data, trainer: DPSGD, number: int) -> tuple[float, float | None]:
    """Returns accuracy and AUC of DP-SGD. The data are read again, as those of all trials may not fit into memory."""
    options = data.of_trial(number)
    split = experiment.split_of(data.config, **options)
    logits = methods.logits(trainer, split, _trainer_rng(options["seed"]))
    auc = risk_figures.auc(logits[:, 1] - logits[:, 0], split.test_labels == 1) if _has_auc(split) else None
    return float(np.mean(logits.argmax(axis=1) == split.test_labels)), auc


def _has_auc(split: Split) -> bool:
    return len(split.label_space) == 2 and bool(np.ptp(split.test_labels))


def _measured(prepared: PreparedRun, model: Any) -> tuple[float, float | None]:
    """Returns the accuracy and the AUC of a model."""
    if model is None:
        raise ConfigurationError(
            f"{prepared.config.policy.minimum_size} given; in one trial, no cluster has so many members; choose a "
            "smaller minimum",
            field="policy.minimum_size",
        )
    split = prepared.split
    auc = (
        risk_figures.auc(training.scores(model, split.test_features), split.test_labels == 1)
        if _has_auc(split)
        else None
    )
    return training.held_out_accuracy(prepared, model), auc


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
        auc=fmean(tally.aucs) if tally.aucs else None,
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
