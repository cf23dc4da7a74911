"""Runs every mechanism on the same trials, at one epsilon or at several.

Each trial has its own held-out rows and random choices.
"""

import itertools
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from statistics import fmean

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.comparing.computing import methods, one_trial, summary
from p2p_labeldp.comparing.computing.one_trial import Trial, TrialData
from p2p_labeldp.comparing.record import ComparisonRecord, CurvesRecord
from p2p_labeldp.comparing.row import BEST_FIT, BEST_FLIPPING, CurvePoint, name_of
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms import kinds, masked_counts, no_privacy, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.series.confidence_interval import interval
from p2p_labeldp.series.data_names import data_name

TRIALS = 10
MOST_TRIALS = 1000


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


def own_kinds(kind: Kind | None) -> list[Kind]:
    """Returns a named mechanism if it is the user's own. Those of the package have their rows anyway."""
    return [kind] if kind is not None and kind.claim else []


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


def curves_of(
    by_epsilon: Sequence[Sequence[Trial]], configs: Sequence[Config], kind: Kind | None, *, seed: int | None
) -> CurvesRecord:
    """Sums up the trials of each configuration. ``kind`` is a mechanism that the user has named."""
    own = own_kinds(kind)
    comparisons = []
    points: list[CurvePoint] = []
    for config, done in zip(configs, by_epsilon, strict=True):
        comparisons.append(summary.comparison_of(done, config, own, seed=seed))
        points += _points(comparisons[-1], done, own)
    return CurvesRecord(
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


def _points(comparison: ComparisonRecord, trials: Sequence[Trial], own: Sequence[Kind]) -> Iterator[CurvePoint]:
    """Yields a point for each row of a comparison, for the best fit of flipping alone, and for each missing row."""
    rows = {row.key: row for row in comparison.rows}
    refusals = {key: reason for trial in trials for key, reason in trial.refusals.items()}
    for kind in summary.compared_kinds(own):
        name = name_of(kind)
        point = CurvePoint(epsilon=comparison.epsilon, key=kind.key, name=name)
        if kind.key in refusals:
            yield replace(point, left_out=refusals[kind.key])
            continue
        row = rows[kind.key]
        scores = summary.best_scores(kind, trials)
        point = replace(
            point, against=row.against, delta=row.delta, local_epsilon=row.local_epsilon, trusted=row.trusted
        )
        point = replace(point, method=row.method)
        accuracies, aucs = (summary.values_of(scores, metric) for metric in ("accuracy", "auc"))
        yield _with_means(point, comparison, accuracies, aucs)
        if kind.key == uniform_rr.KIND.key:
            accuracies = summary.best_flipping(trials, "accuracy")
            aucs = aucs and summary.best_flipping(trials, "auc")
            if trials[0].strong_flipping:
                point = replace(point, name=name + BEST_FIT, method=None)
            yield _with_means(replace(point, key=BEST_FLIPPING), comparison, accuracies, aucs)


def _with_means(
    point: CurvePoint, comparison: ComparisonRecord, accuracies: Sequence[float], aucs: Sequence[float]
) -> CurvePoint:
    """Returns the point with the means and their intervals. Only trials with both classes have an AUC."""
    low, mean, high = _estimate(accuracies, comparison)
    point = replace(point, accuracy=mean, accuracy_low=low, accuracy_high=high)
    low, mean, high = _estimate(aucs, comparison)
    return replace(point, auc=mean, auc_low=low, auc_high=high)


def _estimate(scores: Sequence[float], comparison: ComparisonRecord) -> tuple[float | None, float | None, float | None]:
    """Returns the lower end of the interval, the mean, and the upper end. A single score gives no interval."""
    if len(scores) < 2:
        return None, fmean(scores) if scores else None, None
    low, high = interval(scores, held_out=comparison.held_out, trained_on=comparison.trained_on)
    return low, fmean(scores), high
