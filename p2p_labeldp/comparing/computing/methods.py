"""The rows of a comparison, and DP-SGD, which only a comparison runs.

All have the same epsilon, but it holds against different adversaries. The settings of DP-SGD do not depend on the
user's labels: they were chosen on the bundled data sets.
"""

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.dp_sgd import gaussian
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.learning import dp_sgd
from p2p_labeldp.learning.dp_sgd import DPSGD
from p2p_labeldp.mechanisms.kinds import Kind

# Settings of DP-SGD. Each step uses all rows: with a few hundred rows, batches cost more noise than they save.
STEPS = 20
CLIP = 1.0
LEARNING_RATE = 1.0
ONE_ROW = "differ in one row, its features included"

DP_SGD = Kind(
    key="dp_sgd",
    name="DP-SGD",
    trusted="the trainer",
    releases="one model",
    against="everybody but the trainer",
    neighbours=ONE_ROW,
    order=70,
)
MAJORITY = Kind(
    key="majority",
    name="always the commonest",
    trusted="everybody",
    releases="the commonest label of the held-out rows, as it is",
    against="nobody",
    order=100,
)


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


def logits(chosen: DPSGD, split: Split, rng: np.random.Generator) -> npt.NDArray[np.float64]:
    """Trains with DP-SGD and returns the logit of each class for the held-out rows, shape (m, K).

    The features are standardised with the mean and standard deviation of the held-out rows. With those of the training
    rows, one row would change all others, and clipping would not bound its effect.
    """
    mean = split.test_features.mean(axis=0)
    deviation = split.test_features.std(axis=0)
    deviation = np.where(deviation > 0, deviation, 1.0)
    weights = chosen.fit(
        (split.train_features - mean) / deviation, split.train_labels, num_classes=len(split.label_space), rng=rng
    )
    return np.asarray(dp_sgd.with_ones((split.test_features - mean) / deviation) @ weights.T)
