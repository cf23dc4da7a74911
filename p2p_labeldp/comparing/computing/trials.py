"""Runs every mechanism on the same trials, at one epsilon or at several.

Each trial has its own held-out rows and random choices.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from statistics import fmean
from typing import Any

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.comparing.computing import methods, one_trial, summary
from p2p_labeldp.comparing.computing.one_trial import Trial, TrialData
from p2p_labeldp.comparing.curves_result import CurvePoint, Curves
from p2p_labeldp.comparing.output.printed_tables import name_of
from p2p_labeldp.comparing.output.scores import BEST_FIT, BEST_FLIPPING
from p2p_labeldp.comparing.row import Comparison
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError, check_number, renaming_field
from p2p_labeldp.mechanisms import kinds, masked_counts, no_privacy, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.series.confidence_interval import interval
from p2p_labeldp.series.data_names import data_name

TRIALS = 10
MOST_TRIALS = 1000
_FIELDS = dict.fromkeys((EPSILON.key, "epsilon", "target_epsilon"), "epsilons")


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
    check(config, seed=seed, trials=trials)
    own = [kind] if kind is not None and kind.claim else []
    data = TrialData(seed, table, data_directory)
    (done,) = run_trials(data, [config], own, trials=trials, dask=dask, on_step=on_trial)
    return summary.comparison_of(done, config, own, seed=seed)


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


def run_trials(
    data: TrialData,
    configs: Sequence[Config],
    own: Sequence[Kind],
    *,
    trials: int,
    dask: str | None,
    on_step: Callable[[int], None],
) -> list[Sequence[Trial]]:
    """Returns the trials of each configuration. These differ only in epsilon and in their clusters.

    A step is one trial of one configuration, and ``on_step`` is called with the number of finished steps. The first
    trial tries all configurations, so one that cannot run is refused before most of the work.
    """
    if data.table is None and dask is not None:
        data = data._replace(table=experiment.own_table(configs[0]))  # workers lack its file
    steps = itertools.count(1)

    def count_step() -> None:
        on_step(next(steps))

    work = partial(one_trial.run, data, configs, own, count_step if dask is None else None)
    by_trial = []
    for results in tasks.results(work, range(trials), dask=dask, ordered=True):
        by_trial.append(results)
        if dask is not None:  # a worker cannot call back
            for _ in configs:
                count_step()
    by_config: list[Sequence[Trial]] = list(zip(*by_trial, strict=True))
    _add_dp_sgd(data, configs, by_config, dask)
    return by_config


def _add_dp_sgd(
    data: TrialData, configs: Sequence[Config], by_config: Sequence[Sequence[Trial]], dask: str | None
) -> None:
    """Adds the score of DP-SGD to each trial. Its delta is at most that of resampling."""
    trainers = []
    for config, trials in zip(configs, by_config, strict=True):
        assert config.mechanism.target_epsilon is not None
        roster_delta = max(trial.scores[kinds.RESAMPLING].delta for trial in trials)
        delta = methods.central_delta(roster_delta, trials[-1].trained_on)
        trainers.append((methods.trainer(epsilon=config.mechanism.target_epsilon, delta=delta), delta))
    work = partial(one_trial.run_dp_sgd, data, configs[0], trainers)
    for number, scores in enumerate(tasks.results(work, range(len(by_config[0])), dask=dask, ordered=True)):
        for trials, score in zip(by_config, scores, strict=True):
            trials[number].scores[methods.DP_SGD.key] = score


def check_epsilons(epsilons: Sequence[float]) -> None:
    """Refuses an epsilon that flipping alone cannot have, because every comparison needs that mechanism."""
    for epsilon in epsilons:
        check_number(epsilon, "epsilons", least=uniform_rr.MIN_EPSILON, most=uniform_rr.MAX_EPSILON)


def compare_epsilons(
    configs: Sequence[Config],
    *,
    seed: int | None,
    trials: int = TRIALS,
    data_directory: str | None = None,
    table: UserTable | None = None,
    on_step: Callable[[int], None] = lambda number: None,
    kind: Kind | None = None,
    dask: str | None = None,
) -> Curves:
    """Like ``compare``, for configurations that differ only in their clusters and in epsilon, which must increase.

    ``on_step`` is called with the number of finished steps. A step is one trial at one epsilon.
    """
    check_epsilons([check(config, seed=seed, trials=trials) for config in configs])
    own = [kind] if kind is not None and kind.claim else []
    with renaming_field(_FIELDS):
        data = TrialData(seed, table, data_directory)
        by_epsilon = run_trials(data, configs, own, trials=trials, dask=dask, on_step=on_step)
    comparisons = []
    points: list[CurvePoint] = []
    for config, done in zip(configs, by_epsilon, strict=True):
        comparisons.append(summary.comparison_of(done, config, own, seed=seed))
        points += _points(comparisons[-1], done, own)
    return Curves(
        points=tuple(points),
        comparisons=tuple(comparisons),
        data=data_name(configs[0]),
        adversary=configs[0].exchange.adversary or "curious",
        drawn=_drawn(kind),
        has_strong_fit=bool(by_epsilon[0][0].strong_flipping),
    )


def _drawn(named: Kind | None) -> tuple[str, ...]:
    """Chooses four lines: the two of the verdict, the other one that peers can run, and one with a trusted party.

    A further mechanism that the user has named takes the third place.
    """
    shown_anyway = (kinds.RESAMPLING, uniform_rr.KIND.key, no_privacy.KIND.key)
    third = masked_counts.KIND if named is None or named.key in shown_anyway else named
    return kinds.RESAMPLING, BEST_FLIPPING, third.key, methods.DP_SGD.key


def _points(comparison: Comparison, trials: Sequence[Trial], own: Sequence[Kind]) -> Iterator[CurvePoint]:
    """Yields a point for each row of a comparison, for the best fit of flipping alone, and for each missing row."""
    rows = {row.key: row for row in comparison.rows}
    refusals = {key: reason for trial in trials for key, reason in trial.refusals.items()}
    for kind in summary.compared_kinds(own):
        name = name_of({"key": kind.key, "name": kind.name})
        point = CurvePoint(epsilon=comparison.epsilon, key=kind.key, name=name)
        if kind.key in refusals:
            yield replace(point, left_out=refusals[kind.key])
            continue
        row = rows[kind.key]
        scores = summary.best_scores(kind, trials)
        point = replace(
            point, against=row.against, delta=row.delta, local_epsilon=row.local_epsilon, trusted=row.trusted
        )
        accuracies, aucs = (summary.values_of(scores, metric) for metric in ("accuracy", "auc"))
        yield replace(point, **_means(comparison, accuracies, aucs))
        if kind.key == uniform_rr.KIND.key:
            accuracies = summary.best_flipping(trials, "accuracy")
            aucs = aucs and summary.best_flipping(trials, "auc")
            name += BEST_FIT if trials[0].strong_flipping else ""
            yield replace(point, key=BEST_FLIPPING, name=name, **_means(comparison, accuracies, aucs))


def _means(comparison: Comparison, accuracies: Sequence[float], aucs: Sequence[float]) -> dict[str, Any]:
    """Returns the fields of a point with the means and their intervals. Only trials with both classes have an AUC."""
    fields = {}
    for metric, values in (("accuracy", accuracies), ("auc", aucs)):
        if values:
            fields[metric] = fmean(values)
        if len(values) > 1:
            ends = interval(values, held_out=comparison.held_out, trained_on=comparison.trained_on)
            fields[f"{metric}_low"], fields[f"{metric}_high"] = ends
    return fields
