"""Resampling with its defaults against well fitted randomized response. Nothing is chosen on the held-out rows.

    python benchmarks/against_flipping.py [DATA ...] [--epsilons 1 ...] [--seeds 10] [--first-seed 0] [--csv FILE]

DATA is demo, a file NAME.csv.gz of risk_models.py, or any data of many_classes.py. The tables of risk_models.py are
scored by the AUC, and all others by the accuracy. Resampling has the flips of a real round, except in the demo.

Randomized response, or flipping alone, gets the derived features, and a likelihood that knows the flip probability. It
keeps a usual penalty unless cross-validation on its own reports clearly prefers another, because that choice is noisy.
The constants of this fit come from trials with seeds from 1000 on, which did not include census, chile and banking. The
column "as in run" has the same reports with the fit of `run --mechanism uniform_rr`. The model without privacy gets
the same fit and the same choice of penalties, on the true labels. With one fixed penalty, it would fall behind
randomized response at a large epsilon.

All models get the same held-out rows for each seed. The lead is the mean of the paired differences between resampling
and randomized response. A standard error covers the split and the noise, but not other people in the table. With
--csv, every mean is saved with its standard error.
"""

import argparse
import csv
import warnings
from collections.abc import Callable, Iterator, Sequence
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
from p2p_labeldp.comparing.computing import flip_likelihood
from p2p_labeldp.data.datasets.split import Split
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import PreparedRun, run_round, training
from p2p_labeldp.learning.label_sums import Integers
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

FOLDS = 3
CLEAR_GAIN = 2.0  # in the log likelihood of all reports
NO_FLIPS = 30.0  # at this epsilon, the likelihood expects that no label is flipped
DECIMALS = 5

Row = dict[str, Any]
"""The means for one data set and one epsilon, as a row of the CSV file."""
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


def chosen_penalty(features: Floats, reports: Integers, mechanism: UniformRR) -> int:
    """Returns an index of ``SCORE_VARIANCES``. It reads only the reports, as a real learner would."""
    usual = flip_likelihood.SCORE_VARIANCES.index(0.3 if mechanism.num_classes == 2 else 3.0)
    log_likelihoods = np.zeros(len(flip_likelihood.SCORE_VARIANCES))
    log_likelihoods[usual] = CLEAR_GAIN
    for train, test in KFold(FOLDS, shuffle=True, random_state=0).split(reports):
        true = flip_likelihood.probabilities(features[train], reports[train], mechanism, features[test])
        reported = np.array(true) @ mechanism.channel
        log_likelihoods += np.log(reported[:, np.arange(len(test)), reports[test]]).sum(axis=1)
    return int(log_likelihoods.argmax())


def strong_fit(features: Floats, reports: Integers, mechanism: UniformRR, new_features: Floats) -> Floats:
    """Returns the probabilities of the classes for new rows, from the fit with the chosen penalty."""
    by_penalty = flip_likelihood.probabilities(features, reports, mechanism, new_features)
    return by_penalty[chosen_penalty(features, reports, mechanism)]


def score(probabilities: Floats, split: Split, metric: str) -> float:
    if metric == "AUC":
        return float(roc_auc_score(split.test_labels, probabilities[:, 1]))
    return float(np.mean(probabilities.argmax(axis=1) == split.test_labels))


def score_without_privacy(split: Split, metric: str) -> float:
    no_flips = UniformRR.calibrated(num_classes=len(split.label_space), epsilon=NO_FLIPS)
    probabilities = strong_fit(split.train_features, split.train_labels, no_flips, split.test_features)
    return score(probabilities, split, metric)


def trial(prepare: Prepare, epsilon: float, seed: int, metric: str, *, no_privacy: float) -> Scores:
    resampling = prepare("resampling", epsilon, seed)
    flipping = prepare("uniform_rr", epsilon, seed)
    split = resampling.split
    assert np.array_equal(split.test_features, flipping.split.test_features)
    assert isinstance(flipping.mechanism, UniformRR)

    resampled = run_round.play(resampling, run_round.NoProgress()).noisy
    flipped = run_round.play(flipping, run_round.NoProgress()).noisy
    predictions = (
        training.fit(resampling, resampled).predict_proba(split.test_features),
        strong_fit(flipped.features, flipped.labels, flipping.mechanism, split.test_features),
        training.fit(flipping, flipped).predict_proba(split.test_features),
    )
    return Scores(*(score(probabilities, split, metric) for probabilities in predictions), no_privacy=no_privacy)


def means_of(trials: Sequence[Scores]) -> Row:
    """Returns the mean of each score and of the lead, each followed by its standard error."""
    columns = dict(zip(Scores._fields, np.transpose(trials), strict=True))
    columns["lead"] = columns["resampling"] - columns["flipping"]
    means = {}
    for name, values in columns.items():
        means[name] = round(float(values.mean()), DECIMALS)
        means[f"{name}_error"] = round(float(sem(values)), DECIMALS)
    return means


def rows_of(data: str, epsilons: Sequence[float], seeds: range) -> Iterator[Row]:
    """Runs all trials on one data set, and yields a row for each epsilon as soon as it is known."""
    name = Path(data).name.partition(".")[0]
    metric = "AUC" if name in risk_models.REAL else "accuracy"
    prepare = preparation_of(data, name)
    no_privacy = {}
    for seed in seeds:
        split = prepare("uniform_rr", epsilons[0], seed).split  # the seed alone chooses the held-out rows
        no_privacy[seed] = score_without_privacy(split, metric)
    about = {"data": name, "peers": len(split.train_labels), "classes": len(split.label_space), "metric": metric}
    for epsilon in epsilons:
        trials = [trial(prepare, epsilon, seed, metric, no_privacy=no_privacy[seed]) for seed in seeds]
        yield about | {"seeds": len(seeds), "epsilon": epsilon} | means_of(trials)


def print_row(row: Row) -> None:
    scores = " ".join(f"{row[name]:10.3f}" for name in Scores._fields)
    print(f"{row['data']:10} {row['epsilon']:7g} {scores} {row['lead']:+7.3f} {row['lead_error']:6.3f}", flush=True)


def save(rows: Sequence[Row], path: Path) -> None:
    with path.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, rows[0], lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="*", default=["demo"])
    parser.add_argument("--epsilons", nargs="+", type=float, default=[1.0])
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--csv", type=Path, metavar="FILE")
    given = parser.parse_args()
    if given.seeds < 2:
        parser.error(f"--seeds: {given.seeds} given; a standard error needs at least 2")
    for data in given.data:
        if "." in data and not Path(data).exists():
            parser.error(f"{data} does not exist; benchmarks/README.md says how to get the data")
    if given.csv and not given.csv.parent.is_dir():
        parser.error(f"--csv: the folder of {given.csv} does not exist; create it first")
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public
    seeds = range(given.first_seed, given.first_seed + given.seeds)
    print(f"{'data':10} epsilon resampling   flipping  as in run no privacy    lead  error")
    rows = []
    for data in given.data:
        for row in rows_of(data, given.epsilons, seeds):
            print_row(row)
            rows.append(row)
    if given.csv:
        save(rows, given.csv)


if __name__ == "__main__":
    main()
