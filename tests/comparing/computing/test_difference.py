"""The paired difference between resampling and flipping alone claims no more than the trials show."""

import math
from statistics import stdev

import pytest
from scipy.stats import t

from p2p_labeldp.comparing.computing.difference import paired
from p2p_labeldp.series.confidence_interval import interval

SIZES = {"held_out": 30, "trained_on": 120}
BETTER, WORSE = [0.65, 0.76, 0.84, 0.95], [0.6, 0.7, 0.8, 0.9]


def test_pairs_show_a_difference_that_overlapping_intervals_hide():
    assert interval(BETTER, **SIZES)[0] < interval(WORSE, **SIZES)[1]
    found = paired(BETTER, WORSE, metric="auc", **SIZES)
    half = t.ppf(0.975, 3) * stdev([0.05, 0.06, 0.04, 0.05]) * math.sqrt(1 / 4 + 30 / 120)
    assert (found.low, found.mean, found.high) == pytest.approx((0.05 - half, 0.05, 0.05 + half))
    assert not found.within_noise
    assert "resampling is better" in found.summary


def test_the_interval_is_negative_if_flipping_wins():
    found = paired(WORSE, BETTER, metric="auc", **SIZES)
    assert found.low < found.high < 0
    assert not found.within_noise
    assert "flipping alone is better" in found.summary
    assert "in any survey tool" in found.summary


def test_many_trials_on_the_same_rows_do_not_make_a_small_difference_certain():
    found = paired([0.86, 0.76] * 500, [0.8] * 1000, metric="auc", **SIZES)
    assert found.within_noise
    assert "within the noise" in found.summary


@pytest.mark.parametrize(("resampled", "flipped"), [([29 / 30, 8 / 30], [28 / 30, 7 / 30]), ([0.9], [0.5])])
def test_trials_without_a_spread_name_no_winner(resampled, flipped):
    found = paired(resampled, flipped, metric="accuracy", **SIZES)
    assert (found.low, found.high, found.within_noise) == (-1, 1, True)
    assert "noise is unknown" in found.summary
