"""The weights of a sum of features spend their norm where it tells most about the labels."""

import numpy as np
import pytest

from p2p_labeldp.learning.label_sums import directions

SCALES = np.array([3.0, 1.0, 0.3, 0.0])


def shares(rows, variance):
    """Returns the share of the squared norm that each of four independent terms gets."""
    weights = directions(np.random.default_rng(0).choice([-1.0, 1.0], size=(rows, 4)) * SCALES, variance)
    assert np.linalg.norm(weights, axis=1) == pytest.approx(1)
    squares = (weights[:, 1:] ** 2).mean(axis=0)
    return squares / squares.sum()


@pytest.mark.medium
def test_many_rows_whiten_the_terms_that_vary():
    assert shares(200_000, 15.0) == pytest.approx([1 / 3, 1 / 3, 1 / 3, 0], abs=0.01)


def test_few_rows_spend_nothing_on_a_weak_term():
    strong, middle, weak, _ = shares(300, 15.0)
    assert strong > middle > 0.1
    assert weak < 0.001


def test_constant_terms_leave_only_the_intercept():
    assert directions(np.zeros((10, 3)), 15.0).tolist() == [[1.0, 0.0, 0.0, 0.0]] * 10
