"""The penalty grows with the features and the noise of many classes, and stays as it is for everything else."""

import math

import numpy as np
import pytest

from p2p_labeldp.learning import penalty
from p2p_labeldp.learning.corrected_loss import soft_targets
from p2p_labeldp.mechanisms.uniform_rr import UniformRR


@pytest.mark.parametrize(
    ("classes", "features", "noise", "c"),
    [(10, 384, 1, 0.5 / 384), (3, 50, 0.5, 0.02), (3, 4, 1, 0.1), (2, 384, 1, 0.1), (10, 384, 0, 0.1)],
)
def test_only_noisy_labels_of_many_classes_get_a_stronger_penalty(classes, features, noise, c):
    assert penalty.inverse_strength(classes=classes, features=features, noise=noise) == pytest.approx(c)


@pytest.mark.parametrize("epsilon", [0.1, 1.0, 8.0])
def test_the_noise_at_an_epsilon_is_the_share_that_randomized_response_redraws(epsilon):
    redrawn = UniformRR.calibrated(num_classes=10, epsilon=epsilon).redraw_probability
    assert penalty.noise_at(epsilon, 10) == pytest.approx(redrawn)


def test_true_labels_have_no_noise():
    assert penalty.noise_at(math.inf, 10) == penalty.noise_of_targets(np.eye(10)) == 0


def test_the_shares_of_masked_counts_have_little_noise():
    assert penalty.noise_of_targets(np.array([[0.8, 0.2, 0], [0, 0, 1]])) == penalty.SUMMED


def test_a_stronger_correction_makes_targets_noisier():
    targets = [
        soft_targets(np.arange(4), num_classes=4, distributions=np.full(4, 0.25), correction=c) for c in (0.5, 0.9)
    ]
    assert [penalty.noise_of_targets(one) for one in targets] == pytest.approx([0.75 * 3 / 4, 0.75 * 99 / 4])
