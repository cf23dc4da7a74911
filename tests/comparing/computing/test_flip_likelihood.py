"""The strong fit for flipping alone estimates the probabilities of the true classes."""

import random

import numpy as np
import pytest

from p2p_labeldp.comparing.computing import flip_likelihood
from p2p_labeldp.mechanisms.uniform_rr import UniformRR


@pytest.mark.medium
def test_the_fit_undoes_the_flips():
    """The tolerance is 7 standard errors, so chance fails below 1e-6. Ignoring the flips would give 0.50 for 0.8."""
    shares = np.array([[0.8, 0.1, 0.1], [0.1, 0.3, 0.6]])
    labels = np.concatenate([np.repeat([0, 1, 2], counts) for counts in np.rint(40_000 * shares).astype(int)])
    groups = np.array([[0.0], [1.0]])
    mechanism = UniformRR.calibrated(num_classes=3, epsilon=1.0)
    reports = mechanism.release(labels, np.zeros_like(labels), count=1, rng=random.Random(0)).labels
    fits = flip_likelihood.probabilities(np.repeat(groups, 40_000, axis=0), reports, mechanism, groups)
    assert fits[-1] == pytest.approx(shares, abs=0.05)


@pytest.mark.parametrize("epsilon", [1e-6, 700])
def test_constant_features_and_unreported_classes_still_give_probabilities(epsilon):
    mechanism = UniformRR.calibrated(num_classes=3, epsilon=epsilon)
    for fit in flip_likelihood.probabilities(np.ones((5, 2)), np.zeros(5, int), mechanism, np.ones((1, 2))):
        assert fit.shape == (1, 3)
        assert fit.sum() == pytest.approx(1)
