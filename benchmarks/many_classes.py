"""Accuracy and probabilities with three or more classes, with the defaults of ``simulate`` and a real round's flips.

Claims, for resampling at epsilon 1 and as means of 3 seeds:

- The accuracy is at least 0.84 on embeddings of CIFAR-10 (0.82 with the method plain), 0.70 on banking (0.68), 0.85 on
  digits, 0.79 on clinc and 0.55 on medical.
- Over the six tables of ``TABLES``, the accuracy is at least 0.665, the balanced accuracy at least 0.56 and the log
  loss at most 0.92. The gap, by which a run's mean top score differs from its accuracy, is at most 0.06.

    python benchmarks/many_classes.py [DATA ...] [--ways KEY[:METHOD] ...] [--epsilons 1 ...] [--seeds 3]

DATA is a file NAME.npz with the features ``X`` and the labels ``y``, a file NAME.csv.gz with the column ``label``, or
one of digits, uneven-digits, iris and wine, which come with scikit-learn. A way is a mechanism, with its default method
or the given one; ``none:risk`` is the default model without privacy. All methods of one mechanism get the same reports.
The exit status is 1 if a claim fails.

The six tables come from R packages, where they are called penguins, Soybean, Vehicle, Chile, hpc_data and diamonds. The
other files have 384 features from a pretrained encoder, facebook/dinov2-small for images and all-MiniLM-L6-v2 for
texts:

- cifar-10: 6,250 images of CIFAR-10 (A. Krizhevsky, 2009).
- banking: Banking77 (I. Casanueva et al., arXiv 2003.04807).
- clinc: the validation and test parts of CLINC150, with the domain as the label (S. Larson et al., EMNLP 2019).
- medical: the test part of the medical abstracts of T. Schopf et al. (doi 10.1145/3582768.3582795).
"""

import argparse
import warnings
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from sklearn import datasets

from p2p_labeldp import experiment
from p2p_labeldp.config import from_mapping
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.datasets.split import Split
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import PreparedRun, preparation, run_round, training
from p2p_labeldp.experiment.default_count import with_suggested
from p2p_labeldp.mechanisms import kinds

TARGETS = {
    "resampling": {"cifar-10": 0.84, "banking": 0.70, "digits": 0.85, "clinc": 0.79, "medical": 0.55},
    "resampling:plain": {"cifar-10": 0.82, "banking": 0.68},
}
TABLES = {"penguins", "soybean", "vehicle", "chile", "hpc", "diamonds"}
RAREST = 0.15  # share of the nines that uneven-digits keeps; it keeps all zeros


class Figures(NamedTuple):
    """How a model does on the held-out rows."""

    accuracy: float
    balanced: float
    log_loss: float
    gap: float

    def meets_claim(self) -> bool:
        return self.accuracy >= 0.665 and self.balanced >= 0.56 and self.log_loss <= 0.92 and self.gap <= 0.06


def rows_of(data: str) -> tuple[Any, Any]:
    """Returns the features and the labels."""
    if data.endswith(".npz"):
        with np.load(data) as saved:
            return saved["X"].astype(np.float64), saved["y"]
    if data.endswith(".csv.gz"):
        table = pd.read_csv(data)
        return table.drop(columns="label"), table["label"].astype(str).to_numpy()
    features, labels = getattr(datasets, f"load_{data.removeprefix('uneven-')}")(return_X_y=True)
    if not data.startswith("uneven-"):
        return features, labels
    kept = np.random.default_rng(0).random(len(labels)) < RAREST ** (labels / labels.max())
    return features[kept], labels[kept]


def prepare(features: Any, labels: Any, mechanism: str, epsilon: float, seed: int) -> PreparedRun:
    """Prepares the run as ``simulate`` does, which does not return its held-out rows."""
    kind = kinds.named(mechanism)
    loss = 0.25 if mechanism == kinds.RESAMPLING else 0.0
    overrides = [f"mechanism.target_epsilon={epsilon}", f"mechanism.tolerated_loss={loss}"]
    base = from_mapping({"data": {"name": user_tables.NAME}}, overrides)
    table = user_tables.from_arrays(features, labels, classes=tuple(map(str, np.unique(labels))))
    config = with_suggested(experiment.with_kind(base, kind), engine="population", seed=seed, table=table)
    config = preparation.with_deployed_adversary(config)  # only now, so that it changes the flips but not the clusters
    return experiment.prepare(config, engine="population", seed=seed, table=table, kind=kind)


def figures_of(model: Any, split: Split) -> Figures:
    true = split.test_labels
    scores = np.zeros((len(true), len(split.label_space)))
    scores[:, model.classes_] = model.predict_proba(split.test_features)
    is_right = scores.argmax(axis=1) == true
    return Figures(
        accuracy=is_right.mean(),
        balanced=np.mean([is_right[true == label].mean() for label in np.unique(true)]),
        log_loss=-np.log(np.maximum(scores[np.arange(len(true)), true], 1e-15)).mean(),
        gap=abs(scores.max(axis=1).mean() - is_right.mean()),
    )


def trial(features: Any, labels: Any, ways: Sequence[str], epsilon: float, seed: int) -> dict[str, Figures]:
    """Returns the figures of each way."""
    rounds = {}
    figures = {}
    for way in ways:
        mechanism, _, method = way.partition(":")
        if mechanism not in rounds:
            prepared = prepare(features, labels, mechanism, epsilon, seed)
            rounds[mechanism] = prepared, run_round.play(prepared, run_round.NoProgress()).noisy
        prepared, noisy = rounds[mechanism]
        if method:
            prepared = training.with_method(prepared, method)  # type: ignore[arg-type]  # checked when it is set
        figures[way] = figures_of(training.fit(prepared, noisy), prepared.split)
    return figures


def print_mean(name: str, way: str, epsilon: float, figures: Sequence[Figures]) -> Figures:
    """Prints the mean of the figures as one line, and returns it."""
    mean = Figures(*np.mean(figures, axis=0))
    print(f"{name:14} {way:20} {epsilon:7g}", *(f"{figure:8.3f}" for figure in mean), flush=True)
    return mean


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="*", default=["digits", "uneven-digits"])
    parser.add_argument("--ways", nargs="+", default=list(TARGETS))
    parser.add_argument("--epsilons", nargs="+", type=float, default=[1.0])
    parser.add_argument("--seeds", type=int, default=3)
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public
    print(f"{'data':14} {'way':20} epsilon accuracy balanced log loss      gap")
    names = [Path(data).name.partition(".")[0] for data in given.data]
    missed = []
    for epsilon in given.epsilons:
        by_way: dict[str, list[Figures]] = {way: [] for way in given.ways}
        for name, data in zip(names, given.data, strict=True):
            features, labels = rows_of(data)
            trials = [trial(features, labels, given.ways, epsilon, seed) for seed in range(given.seeds)]
            for way, means in by_way.items():
                means.append(print_mean(name, way, epsilon, [figures[way] for figures in trials]))
                if epsilon == 1 and means[-1].accuracy < TARGETS.get(way, {}).get(name, 0.0):
                    missed.append(f"{way} on {name}")
        for way, means in by_way.items():
            mean = print_mean("mean", way, epsilon, means)
            is_claimed = epsilon == 1 and way == "resampling" and set(names) == TABLES
            if is_claimed and not mean.meets_claim():
                missed.append("resampling on the six tables")
    for claim in missed:
        print(f"the claim fails for {claim}")
    return int(bool(missed))


if __name__ == "__main__":
    raise SystemExit(main())
