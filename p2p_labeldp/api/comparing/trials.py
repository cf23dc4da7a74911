"""Runs every mechanism on the same trials. Each trial has its own held-out rows and random choices."""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Callable, Sequence
from functools import partial
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.api.comparing import flip_likelihood, methods
from p2p_labeldp.api.comparing.confidence_interval import interval
from p2p_labeldp.api.comparing.difference import PairedDifference, paired
from p2p_labeldp.api.comparing.row import Compared, Comparison
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.datasets.split import Split, constant_accuracy, require_held_out
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import PreparedRun, config_checks, run_round, training
from p2p_labeldp.learning import convergence, erm
from p2p_labeldp.learning.dp_sgd import DPSGD
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms import kinds, no_privacy, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.randomness import Stream
from p2p_labeldp.reports import explanations
from p2p_labeldp.results import central_mechanisms, risk_figures, round_guarantees
from p2p_labeldp.results.result import ClusterResult, NoisyReports

TRIALS = 10
MOST_TRIALS = 1000
_TRAINER = 1
"""Index of DP-SGD's generator in the curator's random stream, so that it shares no values with other mechanisms."""


class _Score(NamedTuple):
    """Result of one mechanism in one trial, with the guarantee of the worst cluster. The default is no privacy."""

    accuracy: float
    auc: float | None
    epsilon: float = math.inf
    delta: float = 0.0
    local_epsilon: float = math.inf
    method: str | None = None
    converged: bool = True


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
    """Results of one trial: for each mechanism's key a score, or the reason why it could not run.

    ``alternatives`` has a mechanism's scores with the further methods of ``_other_methods``. ``strong_flipping`` has
    those of randomized response with each fit of ``flip_likelihood``.
    """

    scores: dict[str, _Score]
    alternatives: dict[str, list[_Score]]
    strong_flipping: list[_Score]
    refusals: dict[str, str]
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
    done: list[_Trial] = []
    for trial in tasks.results(partial(_trial, data, own), range(trials), dask=dask, ordered=True):
        done.append(trial)
        on_trial(len(done))
    delta = methods.central_delta(max(finished.scores[kinds.RESAMPLING].delta for finished in done), trial.trained_on)
    train = partial(_score_dp_sgd, data, methods.trainer(epsilon=epsilon, delta=delta), delta)
    for number, score in enumerate(tasks.results(train, range(trials), dask=dask, ordered=True)):
        done[number].scores[methods.DP_SGD.key] = score
    refusals = {key: reason for finished in done for key, reason in finished.refusals.items()}
    sizes = [size for finished in done for size in finished.sizes]
    rows = sorted([*own, *kinds.table().values(), methods.DP_SGD, methods.MAJORITY], key=lambda kind: kind.order)
    return Comparison(
        rows=tuple(_row(kind, done) for kind in rows if kind.key not in refusals),
        left_out=tuple(f"{kind.name}: {refusals[kind.key]}" for kind in rows if kind.key in refusals),
        epsilon=epsilon,
        trained_on=trial.trained_on,
        held_out=trial.held_out,
        classes=trial.classes,
        cluster_sizes=(min(sizes), max(sizes)),
        trials=trials,
        seed=seed,
        model=config.learner.model,
        against_flipping=_against_flipping(done),
    )


def check(config: Config, *, seed: int | None, trials: int) -> float:
    """Checks the settings and returns the target epsilon. Reads no data."""
    if not 2 <= check_count(trials, "trials") <= MOST_TRIALS:
        raise ConfigurationError(f"{trials} given; it must be from 2 to {MOST_TRIALS}", field="trials")
    if seed is not None:
        randomness.check_seed(seed)
        randomness.check_seed(seed + trials - 1)
    unused_keys.refuse(config, Use("compare"))
    assert config.mechanism.target_epsilon is not None  # a flip probability has been refused
    return config.mechanism.target_epsilon


def _trial(data: _Data, own: Sequence[Kind], number: int) -> _Trial:
    """Runs one trial of all mechanisms except DP-SGD, whose delta depends on the clusters of all trials."""
    trial = experiment.prepare(data.config, engine="population", **data.of_trial(number))
    require_held_out(split := trial.split, by="a comparison")
    classes = len(split.label_space)
    sizes = trial.sizes.tolist()
    result = run_round.play(trial, run_round.NoProgress())
    guarantees = round_guarantees.of_clusters(result.rosters, trial.config, classes)
    scores = {
        kinds.RESAMPLING: _score(trial, partial(training.fit, trial, result.noisy), guarantees),
        no_privacy.KIND.key: _score(trial, partial(training.non_private_model, trial)),
        methods.MAJORITY.key: _Score(constant_accuracy(split.test_labels), 0.5 if _has_auc(split) else None),
    }
    refusals = {}
    alternatives: dict[str, list[_Score]] = {}
    strong_flipping = []
    remaining_kinds = [kind for kind in (*own, *kinds.table().values()) if kind.key not in scores]
    for kind in remaining_kinds:
        try:
            mechanism = central_mechanisms.created(kind, trial.config.mechanism, num_classes=classes, peers=sum(sizes))
            released = dataclasses.replace(trial, kind=kind, mechanism=mechanism)
            config_checks.check_method(trial.config, classes, mechanism)
            with convergence.watched() as in_round:  # masked feature sums fit a model there
                noisy = run_round.play(released, run_round.NoProgress()).noisy
        except ConfigurationError as exc:
            # Not every mechanism can give risks, and feature sums have limits that the other mechanisms lack.
            if kind.create is not None and exc.field != "learner.method":
                raise
            refusals[kind.key] = str(exc)
            continue
        guarantees = central_mechanisms.guarantees(kind, mechanism, sizes)[0]
        score = _score(trial, partial(training.fit, released, noisy), guarantees)
        scores[kind.key] = score._replace(converged=score.converged and in_round.converged)
        alternatives[kind.key] = []
        for method in _other_methods(trial, kind):
            score = _score(trial, partial(training.fit, training.with_method(released, method), noisy), guarantees)
            alternatives[kind.key].append(score._replace(converged=score.converged and in_round.converged))
        if kind.key == uniform_rr.KIND.key:
            strong_flipping = _score_strong_flipping(released, noisy)
    trained_on = len(split.train_labels)
    held_out = len(split.test_labels)
    return _Trial(
        scores, alternatives, strong_flipping, refusals, sizes, trained_on, held_out, split.label_space.classes
    )


def _other_methods(trial: PreparedRun, kind: Kind) -> list[LearnerMethod]:
    """Returns the methods that a mechanism gets besides its default, where only resampling has ``risk`` by default."""
    is_default = trial.config.learner.method is None
    if not (is_default and len(trial.split.label_space) > 2 and training.has_risks(trial)):
        return []
    return ["means", "risk"] if kind.key == uniform_rr.KIND.key else ["means"]


def _score_strong_flipping(flipping: PreparedRun, noisy: NoisyReports) -> list[_Score]:
    """Scores the fits of ``flip_likelihood``; none if the user has asked for another model or a simpler method."""
    learner = flipping.config.learner
    if learner.model != erm.CORRECTED or learner.method not in (None, "risk"):
        return []
    assert isinstance(flipping.mechanism, uniform_rr.UniformRR)
    split = flipping.split
    fits = flip_likelihood.probabilities(noisy.features, noisy.labels, flipping.mechanism, split.test_features)
    return [_score_outputs(probabilities, split) for probabilities in fits]


def _score_dp_sgd(data: _Data, trainer: DPSGD, delta: float, number: int) -> _Score:
    """Runs one trial of DP-SGD. The data are read again, because those of all trials may not fit into memory."""
    options = data.of_trial(number)
    split = experiment.split_of(data.config, **options)
    logits = methods.logits(trainer, split, _trainer_rng(options["seed"]))
    return _score_outputs(logits, split)._replace(epsilon=methods.trainers_epsilon(trainer, delta), delta=delta)


def _score_outputs(outputs: Floats, split: Split) -> _Score:
    """Scores the logits or probabilities of the held-out rows, shape (m, K)."""
    accuracy = float(np.mean(outputs.argmax(axis=1) == split.test_labels))
    auc = risk_figures.auc(outputs[:, 1] - outputs[:, 0], split.test_labels == 1) if _has_auc(split) else None
    return _Score(accuracy, auc)


def _has_auc(split: Split) -> bool:
    return len(split.label_space) == 2 and bool(np.ptp(split.test_labels))


def _score(prepared: PreparedRun, fit: Callable[[], Any], guarantees: Sequence[ClusterResult] = ()) -> _Score:
    with convergence.watched() as fits:
        model = fit()
    if model is None:
        raise ConfigurationError(
            f"{prepared.config.policy.minimum_size} given; in one trial, no cluster has so many members; choose a "
            "smaller minimum",
            field="policy.minimum_size",
        )
    split = prepared.split
    auc = None
    if _has_auc(split):
        auc = risk_figures.auc(training.scores(model, split.test_features), split.test_labels == 1)
    accuracy = training.held_out_accuracy(prepared, model)
    return _Score(accuracy, auc, method=training.identify_method(model), converged=fits.converged, **_worst(guarantees))


def _worst(guarantees: Sequence[ClusterResult | _Score]) -> dict[str, Any]:
    """Returns the largest ``epsilon``, ``delta`` and ``local_epsilon``; nothing if there are no guarantees."""
    names = ("epsilon", "delta", "local_epsilon") if guarantees else ()
    return {name: max(getattr(guarantee, name) for guarantee in guarantees) for name in names}


def _trainer_rng(seed: int | None) -> np.random.Generator:
    if seed is None:
        return np.random.default_rng(randomness.curator(None).getrandbits(256))
    rng: np.random.Generator = randomness.numpy_generator(seed, Stream.CURATOR, _TRAINER)
    return rng


def _best_scores(kind: Kind, trials: Sequence[_Trial]) -> list[_Score]:
    """Returns a mechanism's scores with the method that was most accurate over all trials.

    The cluster means help a mechanism with much noise, and harm one with little. Choosing on the held-out rows favours
    the other mechanisms slightly, so resampling never beats randomized response only because it was trained better.
    """
    usual = [trial.scores[kind.key] for trial in trials]
    by_method = zip(*(trial.alternatives.get(kind.key, []) for trial in trials), strict=True)
    return max([usual, *map(list, by_method)], key=lambda scores: fmean(score.accuracy for score in scores))


def _against_flipping(trials: Sequence[_Trial]) -> PairedDifference:
    """Pairs the scores of resampling with those of the best fit of randomized response."""
    resampling = [trial.scores[kinds.RESAMPLING] for trial in trials]
    metric = "auc" if any(score.auc is not None for score in resampling) else "accuracy"
    in_row = _values(_best_scores(uniform_rr.KIND, trials), metric)
    strong = [_values(scores, metric) for scores in zip(*(trial.strong_flipping for trial in trials), strict=True)]
    flipped = max([in_row, *strong], key=fmean)
    note = ""
    if not strong:
        note = "Flipping alone may do better with the default model and method."
    elif flipped is not in_row:
        note = f"For this, flipping alone got a stronger fit than in the table, and reached {fmean(flipped):.3f}."
    resampled = _values(resampling, metric)
    first = trials[0]
    return paired(resampled, flipped, metric=metric, held_out=first.held_out, trained_on=first.trained_on, note=note)


def _values(scores: Sequence[_Score], metric: str) -> list[float]:
    """Returns the metric of the trials that have it. Whether a trial has an AUC depends only on its held-out rows."""
    return [value for score in scores if (value := getattr(score, metric)) is not None]


def _row(kind: Kind, trials: Sequence[_Trial]) -> Compared:
    scores = _best_scores(kind, trials)
    accuracies = tuple(score.accuracy for score in scores)
    aucs = _values(scores, "auc")
    low, high = interval(accuracies, held_out=trials[0].held_out, trained_on=trials[0].trained_on)
    worst = _worst(scores)
    if kind.claim and math.isfinite(worst["local_epsilon"]):  # it claims to need no curator
        kind = dataclasses.replace(kind, trusted="nobody", against="everybody")
    text = explanations.guarantee(worst["epsilon"], worst["delta"], against=kind.against, neighbours=kind.neighbours)
    return Compared(
        key=kind.key,
        name=kind.name,
        accuracy=fmean(accuracies),
        auc=fmean(aucs) if aucs else None,
        low=low,
        high=high,
        accuracies=accuracies,
        neighbours=kind.neighbours,
        against=kind.against,
        trusted=kind.trusted,
        releases=kind.releases,
        guarantee=f"{kind.claim}: {text}" if kind.claim else text,
        method=scores[0].method,
        converged=all(score.converged for score in scores),
        deployable=kind.by_peers,
        **worst,
    )
