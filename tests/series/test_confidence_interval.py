"""The interval of a mean over trials that share rows."""

import math
from statistics import fmean, stdev

import numpy as np
import pytest
from scipy.stats import t

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.series.confidence_interval import interval


def test_the_interval_is_that_of_nadeau_and_bengio():
    shares = [0.8, 0.85, 0.9, 0.75]
    low, high = interval(shares, held_out=20, trained_on=80)
    half = t.ppf(0.975, 3) * stdev(shares) * math.sqrt(1 / 4 + 20 / 80)
    assert (low, high) == pytest.approx((fmean(shares) - half, fmean(shares) + half))


def test_the_interval_is_within_zero_and_one_and_needs_two_trials():
    assert interval([0.0, 1.0], held_out=50, trained_on=50) == (0.0, 1.0)
    assert interval([0.7, 0.7], held_out=50, trained_on=50) == pytest.approx((0.7, 0.7))
    with pytest.raises(ConfigurationError, match="at least 2"):
        interval([0.7], held_out=50, trained_on=50)


@pytest.mark.medium
def test_trials_that_share_rows_need_the_wider_interval():
    """Each trial uses half of a table of 60 bits, which are 1 with probability 0.7.

    In 4,000 tables, the wider interval contained 0.7 in 93.9 %, and the interval for independent trials in 48.9 %. In
    400 tables, a share is more than 5 standard deviations from these with probability below 1e-6.
    """
    rng = np.random.default_rng(0)
    held = usual = 0
    for _ in range(400):
        correct = rng.random(60) < 0.7
        shares = [float(correct[rng.permutation(60)[:30]].mean()) for _ in range(10)]
        low, high = interval(shares, held_out=30, trained_on=30)
        held += low <= 0.7 <= high
        half = t.ppf(0.975, 9) * stdev(shares) / math.sqrt(10)
        usual += abs(fmean(shares) - 0.7) <= half
    assert held >= 0.87 * 400
    assert usual < 0.62 * 400
