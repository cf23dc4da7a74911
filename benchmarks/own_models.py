"""A user's own model, trained on the reports or on the classes that the default model predicts for the same rows.

    python benchmarks/own_models.py [DATA ...] [--seeds 3]

DATA is as in many_classes.py. Resampling has epsilon 1 and the flips of a real round. Each figure is the held-out
accuracy minus that of the default model from the same reports. Its standard error is over the seeds, and in the lines
"mean" over the tables. No model is tuned.
"""

import argparse
import warnings
from pathlib import Path
from typing import Any

import many_classes
import numpy as np
from scipy.stats import sem
from sklearn.base import clone
from sklearn.ensemble import HistGradientBoostingClassifier, RandomForestClassifier
from sklearn.exceptions import ConvergenceWarning
from sklearn.neural_network import MLPClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import run_round, training
from p2p_labeldp.learning.terms import Floats

MODELS = {
    "forest": RandomForestClassifier(min_samples_leaf=5, random_state=0),
    "boosted trees": HistGradientBoostingClassifier(max_depth=3, max_iter=50, random_state=0),
    "network": make_pipeline(StandardScaler(), MLPClassifier(hidden_layer_sizes=(32,), random_state=0)),
}
TARGETS = ("reports", "predictions")


def trial(features: Any, labels: Any, seed: int) -> Floats:
    """Returns the differences from the default model, with a row for each target and a column for each model."""
    prepared = many_classes.prepare(features, labels, "resampling", 1.0, seed)
    noisy = run_round.play(prepared, run_round.NoProgress()).noisy
    default = training.fit(prepared, noisy)
    accuracies = []
    for target in (noisy.labels, default.predict(noisy.features)):
        fitted = [clone(model).fit(noisy.features, target) for model in MODELS.values()]
        accuracies.append([training.held_out_accuracy(prepared, model) for model in fitted])
    return np.array(accuracies) - training.held_out_accuracy(prepared, default)


def print_mean(name: str, trials: list[Floats]) -> Floats:
    """Prints the mean differences with their standard errors, and returns the means."""
    means: Floats = np.mean(trials, axis=0)
    for target, row, errors in zip(TARGETS, means, sem(trials, axis=0), strict=True):
        cells = [f"{mean:+8.3f} ({error:.3f})" for mean, error in zip(row, errors, strict=True)]
        print(f"{name:14} {target:11}", *cells, flush=True)
    return means


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="*", default=["digits"])
    parser.add_argument("--seeds", type=int, default=3)
    given = parser.parse_args()
    if given.seeds < 2:
        parser.error(f"--seeds: {given.seeds} given; a standard error needs at least 2")
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public
    warnings.simplefilter("ignore", ConvergenceWarning)  # the network stops after scikit-learn's usual 200 epochs
    print(f"{'data':14} {'trained on':11}", *(f"{name:>16}" for name in MODELS))
    means = []
    for data in given.data:
        features, labels = many_classes.rows_of(data)
        trials = [trial(features, labels, seed) for seed in range(given.seeds)]
        means.append(print_mean(Path(data).name.partition(".")[0], trials))
    if len(means) > 1:
        print_mean("mean", means)


if __name__ == "__main__":
    main()
