"""What good public features give on MNIST and Fashion-MNIST: resampling against two baselines, on the same features.

Claim: at epsilon 0.1 and as a mean of 3 seeds, resampling has an accuracy of at least 0.94 on MNIST and 0.80 on
Fashion-MNIST. The exit status is 1 if it fails.

    p2p-labeldp data fetch mnist fashion-mnist
    python benchmarks/image_features.py [NAME ...] [--epsilons 0.1 1] [--seeds 3] [--data-dir DIR] [--out FILE]

The data are MNIST (Y. LeCun et al., 1998) and Fashion-MNIST (H. Xiao et al., arXiv 1708.07747), with their published
split. Each of the 60,000 training images is a peer, and the 10,000 test images score the model.

The features are histograms of gradient directions, and use no label. Take the gradient g at each pixel. For twelve
directions u that are 30 degrees apart, compute max(0, g.u - |g| cos 30), which is positive only if g is within 30
degrees of u. Sum it with Gaussian weights around each point of a 6 x 6 grid, so that a small shift of a stroke changes
little. Take square roots, scale each row to length 1, and keep the 50 principal directions of the training rows.

The methods:

- Resampling has 100 clusters, the method ``plain``, and the flips of a real round, which guard against a malicious
  learner and tolerate the loss of a quarter of each cluster. Its delta is 1/s^2 in a cluster of s members. It has one
  setting for both data sets. The clustering standardises the features, as by default: on 10,000 training rows that were
  held out, this was better for Fashion-MNIST by 0.012, and worse for MNIST by 0.005.
- DP-SGD is that of `p2p-labeldp compare`, with delta = 1/n for n rows. Its trainer sees all labels.
- Randomized response has the likelihood of `p2p-labeldp compare`, which knows the flip probability.
- The model without privacy is the logistic regression of resampling, trained on the true labels.

Each trial of a baseline counts with its best setting on the test rows, which favours the baselines: the learning rate
for DP-SGD, and the penalty for randomized response.
"""

import argparse
import csv
import sys
import warnings
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import numpy as np

from p2p_labeldp import config, experiment
from p2p_labeldp.comparing.computing import flip_likelihood, methods
from p2p_labeldp.data import datasets
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.errors import ConfigurationError, PrivacyWarning
from p2p_labeldp.experiment import PreparedRun, run_round, training
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

TARGETS = {"mnist": 0.94, "fashion-mnist": 0.80}
TARGET_EPSILON = 0.1

SIDE = 28
DIRECTIONS = 12
GRID = np.linspace(3.5, 23.5, 6)  # in pixels, along each axis
GRID_DEVIATION = 2.0
COMPONENTS = 50
BLOCK_IMAGES = 500  # so many are processed at a time, to save memory

CLUSTERS = 100
LEARNING_RATES = (1.0, 4.0, 16.0)


class Row(NamedTuple):
    """The test accuracy of one trial."""

    data: str
    method: str
    epsilon: float
    seed: int
    accuracy: float


def direction_histograms(pixels: Floats) -> Floats:
    """Returns a row of length 1 for each flattened image: how strong each direction is near each point of the grid."""
    images = pixels.reshape(-1, SIDE, SIDE).astype(np.float32)
    down, right = np.gradient(images, axis=(1, 2))
    step = 2 * np.pi / DIRECTIONS
    threshold = np.hypot(down, right) * np.float32(np.cos(step))
    offsets = np.arange(SIDE) - GRID[:, None]
    weights = np.exp(-0.5 * (offsets / GRID_DEVIATION) ** 2).astype(np.float32)

    sums = []
    for angle in (step * np.arange(DIRECTIONS)).astype(np.float32):
        strength = np.maximum(0, right * np.cos(angle) + down * np.sin(angle) - threshold)
        sums.append(weights @ strength @ weights.T)
    rows = np.sqrt(np.stack(sums, axis=1).reshape(len(images), -1), dtype=np.float64)
    lengths = np.linalg.norm(rows, axis=1, keepdims=True)
    return rows / np.maximum(lengths, 1e-12)  # a blank image has no gradient


def histograms_in_blocks(pixels: Floats) -> Floats:
    starts = range(0, len(pixels), BLOCK_IMAGES)
    return np.concatenate([direction_histograms(pixels[start : start + BLOCK_IMAGES]) for start in starts])


def with_features(images: Split) -> Split:
    """Replaces the pixels by their features."""
    train = histograms_in_blocks(images.train_features)
    test = histograms_in_blocks(images.test_features)
    mean = train.mean(axis=0)
    _, directions = np.linalg.eigh(np.cov(train, rowvar=False))  # in ascending order of their variance
    principal = directions[:, -COMPONENTS:]
    return replace(images, train_features=(train - mean) @ principal, test_features=(test - mean) @ principal)


def prepare_resampling(split: Split, epsilon: float, seed: int) -> PreparedRun:
    settings = {
        "data": {"name": split.name},
        "clusters": {"count": CLUSTERS},
        "mechanism": {"target_epsilon": epsilon},
        "exchange": {"adversary": "malicious"},
        "learner": {"method": "plain"},
    }
    return experiment.prepare(config.from_mapping(settings, deployed=True), engine="population", seed=seed, split=split)


def accuracy_of(scores: Floats, split: Split) -> float:
    """Returns the accuracy of the class with the highest score in each test row."""
    return float(np.mean(scores.argmax(axis=1) == split.test_labels))


def resampling(split: Split, epsilon: float, seed: int) -> float:
    prepared = prepare_resampling(split, epsilon, seed)
    reports = run_round.play(prepared, run_round.NoProgress()).noisy
    return training.held_out_accuracy(prepared, training.fit(prepared, reports))


def dp_sgd(split: Split, epsilon: float, seed: int) -> float:
    usual = methods.trainer(epsilon=epsilon, delta=1 / len(split.train_labels))
    trainers = [replace(usual, learning_rate=rate) for rate in LEARNING_RATES]
    return max(accuracy_of(methods.logits(one, split, np.random.default_rng(seed)), split) for one in trainers)


def randomized_response(split: Split, epsilon: float, seed: int) -> float:
    settings = {"data": {"name": split.name}, "mechanism": {"kind": "uniform_rr", "target_epsilon": epsilon}}
    prepared = experiment.prepare(config.from_mapping(settings), engine="population", seed=seed, split=split)
    assert isinstance(prepared.mechanism, UniformRR)
    reports = run_round.play(prepared, run_round.NoProgress()).noisy
    by_penalty = flip_likelihood.probabilities(
        reports.features, reports.labels, prepared.mechanism, split.test_features
    )
    return max(accuracy_of(probabilities, split) for probabilities in by_penalty)


def without_privacy(split: Split) -> float:
    prepared = prepare_resampling(split, epsilon=1.0, seed=0)  # only its model and its true labels are used
    return training.held_out_accuracy(prepared, training.non_private_model(prepared))


METHODS = {"resampling": resampling, "DP-SGD": dp_sgd, "randomized response": randomized_response}


def trials(split: Split, epsilons: Sequence[float], seeds: int) -> Iterator[Row]:
    yield Row(split.name, "no privacy", np.inf, 0, without_privacy(split))
    for method, measure in METHODS.items():
        for epsilon in epsilons:
            for seed in range(seeds):
                yield Row(split.name, method, epsilon, seed, measure(split, epsilon, seed))


def print_means(rows: Sequence[Row]) -> None:
    accuracies = defaultdict(list)
    for row in rows:
        accuracies[row.data, row.method, row.epsilon].append(row.accuracy)
    print(f"{'data':14} {'method':20} {'epsilon':>7} {'mean':>7} {'lowest':>7} {'highest':>7}")
    for (data, method, epsilon), found in accuracies.items():
        print(f"{data:14} {method:20} {epsilon:7g} {np.mean(found):7.3f} {min(found):7.3f} {max(found):7.3f}")


def failed_claims(rows: Sequence[Row]) -> Iterator[str]:
    claimed = [row for row in rows if row.method == "resampling" and row.epsilon == TARGET_EPSILON]
    for data, target in TARGETS.items():
        found = [row.accuracy for row in claimed if row.data == data]
        if found and np.mean(found) < target:
            yield f"{data}: resampling has {np.mean(found):.3f} at epsilon {TARGET_EPSILON}, below {target}"


def save(rows: Sequence[Row], path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", encoding="utf-8", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows([Row._fields, *rows])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="*", default=list(TARGETS), metavar="NAME", help="mnist or fashion-mnist")
    parser.add_argument("--epsilons", nargs="+", type=float, default=[TARGET_EPSILON, 1.0])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--data-dir", metavar="DIR", help="as for `p2p-labeldp data`")
    parser.add_argument("--out", type=Path, metavar="FILE", help="a CSV file for the accuracy of each trial")
    given = parser.parse_args()
    if unknown := [name for name in given.data if name not in TARGETS]:
        parser.error(f"NAME: {unknown[0]!r} given; it must be {' or '.join(TARGETS)}")
    if given.seeds < 1:
        parser.error(f"--seeds: {given.seeds} given; at least 1 is needed")
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public

    rows = []
    try:
        for name in given.data:
            split = with_features(datasets.load(name, seed=0, test_share=0, directory=given.data_dir))
            for row in trials(split, given.epsilons, given.seeds):
                print(*row, sep=", ", file=sys.stderr)
                rows.append(row)
    except ConfigurationError as exc:
        parser.exit(2, f"{parser.prog}: {exc}\n")
    print_means(rows)
    if given.out is not None:
        save(rows, given.out)
    failures = list(failed_claims(rows))
    for failure in failures:
        print(failure)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
