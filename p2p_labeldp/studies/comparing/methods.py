"""The compared mechanisms, each with the party that it trusts and the adversary that it protects against.

All have the same epsilon, but it holds against different adversaries. No setting depends on the user's labels: those of
DP-SGD were chosen on the bundled data sets.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.accounting.dp_sgd import gaussian
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.learning import dp_sgd
from p2p_labeldp.learning.dp_sgd import DPSGD
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.staged_rr import OneStageRR, TwoStageRR

STEPS, CLIP, LEARNING_RATE = 20, 1.0, 1.0
"""Settings of DP-SGD. Each step uses all rows: with a few hundred rows, batches cost more noise than they save."""
ONE_LABEL, ONE_ROW = "differ in one label", "differ in one row, its features included"


@dataclass(frozen=True, slots=True, kw_only=True)
class Method:
    """Name and trust assumptions of one mechanism in a comparison.

    Args:
        key: Machine-readable identifier; the value of ``mechanism.kind`` if it has one.
        name: Name to display.
        trusted: Party that sees the true labels.
        releases: Description of what the mechanism publishes.
        against: Adversary that its epsilon holds against.
        neighbours: How two neighbouring tables differ.
    """

    key: str
    name: str
    trusted: str
    releases: str
    against: str
    neighbours: str = ONE_LABEL


NOISY = "noisy labels"
RESAMPLING = Method(
    key="resampling",
    name="Algorithm 2",
    trusted="nobody",
    releases=NOISY,
    against="the learner alone",
)
MASKED_COUNTS = Method(
    key="masked_counts",
    name="masked counts",
    trusted="nobody",
    releases="noisy label counts of clusters",
    against="the learner with 5 % of the peers",
)
TWO_STAGE = Method(
    key="two_stage_rr",
    name="RRWithPrior, 2 stages",
    trusted="nobody",
    releases="noisy labels, released in two stages",
    against="everybody",
)
UNIFORM_RR = Method(key="uniform_rr", name="UniformRR", trusted="nobody", releases=NOISY, against="everybody")
CLUSTER_RR = Method(
    key="cluster_rr",
    name="ClusterRR",
    trusted="a curator",
    releases="noisy labels, noisy label shares of clusters",
    against="everybody but the curator",
)
ONE_STAGE = Method(
    key="one_stage_rr",
    name="RRWithPrior, 1 stage",
    trusted="a curator",
    releases=NOISY,
    against="everybody but the curator",
)
DP_SGD = Method(
    key="dp_sgd",
    name="DP-SGD",
    trusted="the trainer",
    releases="one model",
    against="everybody but the trainer",
    neighbours=ONE_ROW,
)
NONE = Method(key="none", name="no privacy", trusted="everybody", releases="the labels as they are", against="nobody")
MAJORITY = Method(
    key="majority",
    name="always the commonest",
    trusted="everybody",
    releases="the commonest label, as it is",
    against="nobody",
)

ORDER = (RESAMPLING, MASKED_COUNTS, TWO_STAGE, UNIFORM_RR, CLUSTER_RR, ONE_STAGE, DP_SGD, NONE, MAJORITY)
"""Order in the output. Mechanisms without a trusted party come first."""

STAGED: dict[str, Callable[[int, float], LabelMechanism]] = {
    TWO_STAGE.key: lambda num_classes, epsilon: TwoStageRR(num_classes=num_classes, epsilon=epsilon),
    ONE_STAGE.key: lambda num_classes, epsilon: OneStageRR.calibrated(num_classes=num_classes, epsilon=epsilon),
}
"""Creates the mechanisms that have no ``mechanism.kind``, from the number of classes and epsilon."""


def central_delta(roster_delta: float, trained_on: int) -> float:
    """Returns the delta of DP-SGD: the smaller of 1/``trained_on`` and resampling's delta in the smallest cluster.

    With a delta above 1/``trained_on``, even publishing one random training row would meet the guarantee.
    """
    return min(roster_delta, 1 / trained_on)


def trainer(*, epsilon: float, delta: float) -> DPSGD:
    """Returns the DP-SGD settings that exactly meet (``epsilon``, ``delta``) for tables that differ in one row.

    Replacing a row changes the sum of clipped gradients by at most twice the clipping norm. Every step uses all rows,
    so T steps compose to one Gaussian mechanism with mu = 2 sqrt(T) / noise multiplier.
    """
    noise = 2 * math.sqrt(STEPS) / gaussian.largest_mu(epsilon, delta) * (1 + 1e-12)
    return DPSGD(noise_multiplier=noise, clip=CLIP, sampling_probability=1.0, steps=STEPS, learning_rate=LEARNING_RATE)


def trainers_epsilon(chosen: DPSGD, delta: float) -> float:
    """Returns the epsilon at ``delta`` of full-batch DP-SGD with the settings ``chosen``, if one row is replaced."""
    return gaussian.epsilon(2 * math.sqrt(chosen.steps) / chosen.noise_multiplier, delta)


def measured(chosen: DPSGD, split: Split, rng: np.random.Generator) -> float:
    """Trains with DP-SGD and returns the accuracy on the held-out rows.

    The features are standardised with the mean and standard deviation of the held-out rows. With those of the training
    rows, one row would change all others, and clipping would not bound its effect.
    """
    mean, deviation = split.test_features.mean(axis=0), split.test_features.std(axis=0)
    deviation = np.where(deviation > 0, deviation, 1.0)
    weights = chosen.fit(
        (split.train_features - mean) / deviation, split.train_labels, num_classes=len(split.label_space), rng=rng
    )
    return float(np.mean(dp_sgd.predict(weights, (split.test_features - mean) / deviation) == split.test_labels))
