"""What the smaller clusters against a malicious learner save in calls, and what they cost in accuracy.

    python benchmarks/smaller_clusters.py DATA ... [--epsilons 1 0.5 0.25] [--seeds 8]

Each seed runs two simulated rounds with the flips of a deployment. One has the clusters that are suggested against a
malicious learner, and the other has the larger ones that are suggested against a curious learner. The score is the AUC
for two classes, and otherwise the accuracy. Small tables get the same clusters in both, and so the same score.

DATA is a file NAME.npz with the features ``X`` and the labels ``y``, or a table as FILE or FILE:LABEL, where LABEL is
the column of the labels, by default ``label``. The exit status is 1 if the mean score of all data falls by more than
0.005 at any epsilon.
"""

import argparse
import warnings
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
import numpy as np
import pandas as pd
from many_classes import rows_of
from sklearn.metrics import roc_auc_score

from p2p_labeldp import experiment
from p2p_labeldp.config import Config, from_mapping
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines.phase_lengths import calls_among
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import preparation, run_round, training
from p2p_labeldp.experiment.default_count import with_suggested

LARGEST_LOSS = 0.005


class Figures(NamedTuple):
    """The score of a round's model, and the mean number of calls of a peer."""

    score: float
    calls: float


def read(data: str) -> tuple[Config, UserTable]:
    file, _, label = data.partition(":")
    if label:
        rows = pd.read_csv(file)
        features: Any = rows.drop(columns=label)
        labels = rows[label].astype(str).to_numpy()
    else:
        features, labels = rows_of(file)
    base = from_mapping({"data": {"name": user_tables.NAME}})
    table = user_tables.from_arrays(features, labels, classes=tuple(map(str, np.unique(labels))))
    return base, table


def suggested(base: Config, table: UserTable, epsilon: float, seed: int) -> Config:
    """Returns the configuration that ``simulate`` would choose, with the tolerated loss of a deployment."""
    mechanism = msgspec.structs.replace(base.mechanism, target_epsilon=epsilon, tolerated_loss=0.25)
    return with_suggested(
        msgspec.structs.replace(base, mechanism=mechanism), engine="population", seed=seed, table=table
    )


def play(config: Config, table: UserTable, seed: int) -> Figures:
    prepared = experiment.prepare(config, engine="population", seed=seed, table=table)
    model = training.fit(prepared, run_round.play(prepared, run_round.NoProgress()).noisy)
    split = prepared.split
    if len(split.label_space) == 2:
        score = roc_auc_score(split.test_labels, model.predict_proba(split.test_features)[:, 1])
    else:
        score = np.mean(model.predict(split.test_features) == split.test_labels)
    return Figures(score=score, calls=calls_among(prepared.sizes.tolist()) / len(split.train_labels))


def trial(base: Config, table: UserTable, epsilon: float, seed: int) -> tuple[Figures, Figures] | None:
    """Returns the figures of the larger and of the smaller clusters, or None if both rules give the same number."""
    smaller = suggested(preparation.with_deployed_adversary(base), table, epsilon, seed)
    larger = msgspec.structs.replace(smaller, clusters=suggested(base, table, epsilon, seed).clusters)
    if larger == smaller:
        return None
    return play(larger, table, seed), play(smaller, table, seed)


def compare(name: str, base: Config, table: UserTable, epsilon: float, seeds: int) -> float:
    """Prints the means of all seeds as one line, and returns the change of the score."""
    trials = [trial(base, table, epsilon, seed) for seed in range(seeds)]
    if None in trials:
        print(f"{name:10} {epsilon:7g}  the same clusters", flush=True)
        return 0.0
    larger, smaller = (Figures(*means) for means in np.mean(np.array(trials), axis=0))
    changes = [after.score - before.score for before, after in filter(None, trials)]
    error = np.std(changes, ddof=1) / np.sqrt(seeds)
    calls = f"{larger.calls:4.0f} -> {smaller.calls:3.0f}"
    scores = f"{larger.score:.3f} -> {smaller.score:.3f}"
    print(f"{name:10} {epsilon:7g} {calls}  {scores}  {np.mean(changes):+.3f} +- {error:.3f}", flush=True)
    return float(np.mean(changes))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="+")
    parser.add_argument("--epsilons", nargs="+", type=float, default=[1.0, 0.5, 0.25])
    parser.add_argument("--seeds", type=int, default=8)
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public

    print(f"{'data':10} epsilon  calls       score           change")
    changes: dict[float, list[float]] = {epsilon: [] for epsilon in given.epsilons}
    for data in given.data:
        name = Path(data).name.partition(".")[0]
        base, table = read(data)
        for epsilon in given.epsilons:
            changes[epsilon].append(compare(name, base, table, epsilon, given.seeds))
    for epsilon, of_each in changes.items():
        print(f"mean change at epsilon {epsilon:g}: {np.mean(of_each):+.4f}")
    return int(any(np.mean(of_each) < -LARGEST_LOSS for of_each in changes.values()))


if __name__ == "__main__":
    raise SystemExit(main())
