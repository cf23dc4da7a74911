"""Accuracy of models that are trained on masked counts or masked feature sums, and on nothing else.

    python simulations/masked_counts.py --data-dir DIR [--quick]

DIR has the files of MNIST and Fashion-MNIST. Their rows are those of ``figure1.py``: 30,000 peers. Breast cancer and
digits come with the package. Each peer has one label. Its cluster's noisy distribution of labels is the target that the
model is trained on, by logistic regression with one penalty for all tables and epsilons. The noise is planned for the
minimum number of honest members in a sum, but all members add a share.

Rows with 0 clusters are those of masked feature sums, at delta = 1/n. Their penalty is chosen from the sums.

Claims:

1. At epsilon 0.5 the accuracy on MNIST is at least 0.89, where *resampling* has 0.85 (``results/figure1.csv``).
2. On both image sets the accuracy is above that of resampling at every epsilon.
"""

import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import fmean, stdev

import numpy as np
import numpy.typing as npt

from lib import figure1_data as images
from lib.frame import RESULTS, Simulation, exit_status_of, read_table
from p2p_labeldp.data import datasets, kmeans_clusters
from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS
from p2p_labeldp.experiment import central_release
from p2p_labeldp.learning.corrected_loss import SoftLoss, minimise
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts
from p2p_labeldp.mechanisms.masked_feature_sums import to_integers
from p2p_labeldp.results import feature_sums

EPSILONS = (0.1, 0.2, 0.5, 1.0, 2.0)
CLUSTERS = {"mnist": (0, 100, 300), "fashion-mnist": (0, 100, 300), "breast-cancer": (0, 15), "digits-10": (0, 30)}
TRIALS = {"mnist": 3, "fashion-mnist": 3, "breast-cancer": 20, "digits-10": 10}
CONSTANT = 0.2
"""Value of the constant feature for the intercept. It is appended to rows of norm 1."""
PENALTY = 1e-4
BASELINE = RESULTS / "figure1.csv"
"""Table with the accuracy of resampling on the same rows, in 100 clusters."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """Accuracy at one epsilon, over the trials."""

    data: str
    clusters: int
    epsilon: float
    accuracy: float
    standard_error: float
    without_privacy: float


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Table:
    """Rows of one trial, and the public cluster of each training row."""

    features: npt.NDArray[np.float32]
    labels: npt.NDArray[np.int64]
    test_features: npt.NDArray[np.float32]
    test_labels: npt.NDArray[np.int64]
    num_classes: int
    clusters: npt.NDArray[np.int64]

    def accuracy(self, targets: npt.NDArray[np.float64]) -> float:
        """Returns the accuracy on the test rows of a model that is trained on ``targets``, shape (n, K)."""
        loss = SoftLoss(features=self.features, targets=targets, l2=PENALTY, intercept=False)
        weights = minimise(loss, tolerance=1e-4).weights.astype(np.float32)
        return float(((self.test_features @ weights.T).argmax(axis=1) == self.test_labels).mean())


def table_of(name: str, clusters: int, trial: int, work: Path) -> Table:
    """Returns the rows of a trial. Image sets have the same rows in all trials, but other clusters."""
    if name in IMAGE_SETS:
        rows = images.rows(name, images.CURVES, work)
        train, test, labels, truth, num_classes = (
            rows.features, rows.test_features, rows.labels, rows.test_labels, rows.num_classes,
        )  # fmt: skip
        cluster = images.clusters(name, images.CURVES, clusters, trial, work)
    else:
        split = datasets.load(name, seed=100 + trial, test_share=0.2)
        fitted = kmeans_clusters.fit(split.train_features, count=clusters, minimum_size=20, seed=trial)
        mean, scale = split.train_features.mean(axis=0), np.maximum(split.train_features.std(axis=0), 1e-9)
        train, test = (split.train_features - mean) / scale, (split.test_features - mean) / scale
        labels, truth, num_classes = split.train_labels, split.test_labels, len(split.label_space)
        cluster = fitted.assign(split.train_features)
    return Table(
        features=normalised(train),
        labels=labels,
        test_features=normalised(test),
        test_labels=truth,
        num_classes=num_classes,
        clusters=cluster,
    )


def normalised(rows: npt.NDArray[np.floating]) -> npt.NDArray[np.float32]:
    """Scales rows to norm 1 and appends the constant feature."""
    norms = np.maximum(np.linalg.norm(rows, axis=1, keepdims=True), 1e-12)
    return np.c_[rows / norms, np.full(len(rows), CONSTANT)].astype(np.float32)


def results(names: Sequence[str], *, trials: int | None, work: Path) -> Iterator[Row]:
    """Yields a row for each data set, number of clusters and epsilon."""
    for name in names:
        for count in CLUSTERS[name]:
            tables = [
                table_of(name, count or CLUSTERS[name][1], trial, work) for trial in range(trials or TRIALS[name])
            ]
            plain = fmean(table.accuracy(np.eye(table.num_classes)[table.labels]) for table in tables)
            for epsilon in EPSILONS:
                measure = private_accuracy if count else accuracy_from_features
                found = [measure(table, epsilon, seed) for seed, table in enumerate(tables)]
                yield Row(
                    data=name,
                    clusters=count,
                    epsilon=epsilon,
                    accuracy=round(fmean(found), 4),
                    standard_error=round(stdev(found) / len(found) ** 0.5, 4),
                    without_privacy=round(plain, 4),
                )
            print(f"{name}, {count} clusters: done", file=sys.stderr)


def private_accuracy(table: Table, epsilon: float, seed: int) -> float:
    """Returns the accuracy of a model that is trained on noisy counts."""
    mechanism = MaskedCounts.calibrated(num_classes=table.num_classes, epsilon=epsilon, one_group=False)
    targets = central_release.play(mechanism, table.labels, table.clusters, seed=seed).targets
    assert targets is not None
    return table.accuracy(targets)


def accuracy_from_features(table: Table, epsilon: float, seed: int) -> float:
    """Returns the accuracy of a model that is trained on noisy sums of features."""
    peers = len(table.labels)
    mechanism = feature_sums.calibrated(Group(peers), num_classes=table.num_classes, epsilon=epsilon, delta=1 / peers)
    weights = central_release.weights(mechanism, to_integers(table.features[:, :-1]), table.labels, seed=seed)
    return float(((table.test_features @ weights.T).argmax(axis=1) == table.test_labels).mean())


def with_resampling() -> dict[tuple[str, float], float]:
    """Returns the accuracy of resampling by data set and epsilon."""
    found = defaultdict(list)
    for row in read_table(BASELINE)[1]:
        if row["curve"] == "resampling" and row["clusters"] == "100" and float(row["epsilon"]) in EPSILONS:
            found[row["dataset"], float(row["epsilon"])].append(float(row["accuracy"]))
    return {key: fmean(accuracies) for key, accuracies in found.items()}


def failures(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a line for each claim that the rows contradict."""
    for (name, epsilon), other in with_resampling().items():
        found = max((row.accuracy for row in rows if (row.data, row.epsilon) == (name, epsilon)), default=None)
        if found is not None and found <= other:
            yield f"{name} at epsilon {epsilon:g}: {found:.3f}, and {other:.3f} with resampling"
        if found is not None and (name, epsilon) == ("mnist", 0.5) and found < 0.89:
            yield f"mnist at epsilon 0.5: {found:.3f}, below 0.89"


def main() -> int:
    """Writes masked_counts.csv and checks the claims."""
    simulation = Simulation.from_command_line(
        __file__,
        __doc__,
        quick="only the data sets that come with the package, with three trials",
        folders={"data-dir": "files of the image sets", "work": "prepared rows and clusters of image sets"},
    )
    work = simulation.folders["work"] or Path(tempfile.gettempdir()) / "masked-counts"
    names = [name for name in CLUSTERS if not simulation.quick or name not in IMAGE_SETS]
    for name in names:
        if name in IMAGE_SETS:
            images.prepare(name, work, simulation.folders["data-dir"])
    rows = list(results(names, trials=3 if simulation.quick else None, work=work))
    simulation.write_table(asdict(row) for row in rows)
    return simulation.verdict(failures(rows), held="all claims hold")


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
