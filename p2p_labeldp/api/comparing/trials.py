"""Runs every mechanism on the same trials. Each trial has its own held-out rows and random choices."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Sequence
from functools import partial

from p2p_labeldp import experiment, randomness
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.api.comparing import methods, one_trial, summary
from p2p_labeldp.api.comparing.one_trial import Trial, TrialData
from p2p_labeldp.api.comparing.row import Comparison
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.kinds import Kind

TRIALS = 10
MOST_TRIALS = 1000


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
