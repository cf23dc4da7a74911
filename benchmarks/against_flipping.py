"""Resampling with its defaults against well fitted randomized response. Nothing is chosen on the held-out rows.

    python benchmarks/against_flipping.py [DATA ...] [--epsilons 1 ...] [--seeds 10] [--first-seed 0]

DATA is demo, a file NAME.csv.gz of risk_models.py, or any data of many_classes.py. The tables of risk_models.py are
scored by the AUC, and all others by the accuracy. Resampling has the flips of a real round, except in the demo.

Randomized response, or flipping alone, gets the derived features, and a likelihood that knows the flip probability. It
keeps a usual penalty unless cross-validation on its own reports clearly prefers another, because that choice is noisy.
The constants of this fit come from trials with seeds from 1000 on, which did not include census, chile and banking. The
column "as in run" has the same reports with the fit of `run --mechanism uniform_rr`.

Both mechanisms get the same held-out rows for each seed. The lead is the mean of the paired differences. A table's
standard error covers the split and the noise, but not other people in the table. The standard error of the line "mean"
comes from how the tables differ.
"""

import argparse
import warnings
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import many_classes
import numpy as np
import risk_models
from scipy.stats import sem
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import KFold

from p2p_labeldp import config, experiment
from p2p_labeldp.api.comparing import flip_likelihood
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import PreparedRun, run_round, training
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.results.result import NoisyReports

FOLDS = 3
CLEAR_GAIN = 2.0  # in the log likelihood of all reports

Prepare = Callable[[str, float, int], PreparedRun]
"""Prepares a run from a mechanism, an epsilon and a seed."""


class Scores(NamedTuple):
    """The AUC or accuracy of each model, on the same held-out rows."""

    resampling: float
    flipping: float
    as_in_run: float
    no_privacy: float


def prepare_demo(mechanism: str, epsilon: float, seed: int) -> PreparedRun:
    demo = config.load("breast-cancer", [f"mechanism.kind={mechanism}", f"mechanism.target_epsilon={epsilon}"])
    return experiment.prepare(demo, engine="population", seed=seed)


def preparation_of(data: str, name: str) -> Prepare:
    if data == "demo":
        return prepare_demo
    if name in risk_models.REAL:
        table = risk_models.table_of(name, Path(data).parent)
        return partial(many_classes.prepare, table.features, table.labels)
    return partial(many_classes.prepare, *many_classes.rows_of(data))


def chosen_penalty(noisy: NoisyReports, mechanism: UniformRR) -> int:
    """Returns an index of ``SCORE_VARIANCES``. It reads only the reports, as a real learner would."""
    usual = flip_likelihood.SCORE_VARIANCES.index(0.3 if mechanism.num_classes == 2 else 3.0)
    log_likelihoods = np.zeros(len(flip_likelihood.SCORE_VARIANCES))
    log_likelihoods[usual] = CLEAR_GAIN
    for train, test in KFold(FOLDS, shuffle=True, random_state=0).split(noisy.labels):
        true = flip_likelihood.probabilities(
            noisy.features[train], noisy.labels[train], mechanism, noisy.features[test]
        )
        reported = np.array(true) @ mechanism.channel
        log_likelihoods += np.log(reported[:, np.arange(len(test)), noisy.labels[test]]).sum(axis=1)
    return int(log_likelihoods.argmax())


def trial(prepare: Prepare, epsilon: float, seed: int, *, by_auc: bool) -> Scores:
    resampling = prepare("resampling", epsilon, seed)
    flipping = prepare("uniform_rr", epsilon, seed)
    split = resampling.split
    assert np.array_equal(split.test_features, flipping.split.test_features)
    assert isinstance(flipping.mechanism, UniformRR)

    def score(probabilities: Floats) -> float:
        if by_auc:
            return float(roc_auc_score(split.test_labels, probabilities[:, 1]))
        return float(np.mean(probabilities.argmax(axis=1) == split.test_labels))

    def score_model(model: Any) -> float:
        return score(model.predict_proba(split.test_features))

    resampled = run_round.play(resampling, run_round.NoProgress()).noisy
    flipped = run_round.play(flipping, run_round.NoProgress()).noisy
    by_penalty = flip_likelihood.probabilities(
        flipped.features, flipped.labels, flipping.mechanism, split.test_features
    )
    return Scores(
        resampling=score_model(training.fit(resampling, resampled)),
        flipping=score(by_penalty[chosen_penalty(flipped, flipping.mechanism)]),
        as_in_run=score_model(training.fit(flipping, flipped)),
        no_privacy=score_model(training.non_private_model(resampling)),
    )


def print_mean(name: str, epsilon: float, trials: Sequence[Scores]) -> Scores:
    """Prints the mean scores and the lead of resampling as one line, and returns the means."""
    mean = Scores(*np.mean(trials, axis=0))
    leads = [scores.resampling - scores.flipping for scores in trials]
    columns = " ".join(f"{score:10.3f}" for score in mean)
    print(f"{name:14} {epsilon:7g} {columns} {np.mean(leads):+7.3f} {sem(leads):14.3f}", flush=True)
    return mean


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="*", default=["demo"])
    parser.add_argument("--epsilons", nargs="+", type=float, default=[1.0])
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--first-seed", type=int, default=0)
    given = parser.parse_args()
    if given.seeds < 2:
        parser.error(f"--seeds: {given.seeds} given; a standard error needs at least 2")
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public
    seeds = range(given.first_seed, given.first_seed + given.seeds)
    print(f"{'data':14} epsilon resampling   flipping  as in run no privacy    lead standard error")
    for epsilon in given.epsilons:
        means = []
        for data in given.data:
            name = Path(data).name.partition(".")[0]
            prepare = preparation_of(data, name)
            trials = [trial(prepare, epsilon, seed, by_auc=name in risk_models.REAL) for seed in seeds]
            means.append(print_mean(name, epsilon, trials))
        if len(means) > 1:
            print_mean("mean", epsilon, means)


if __name__ == "__main__":
    main()
