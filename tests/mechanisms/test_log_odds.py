"""Rare events have at least their stated probability, and logarithms do not overflow."""

import math

import numpy as np
import pytest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.log_odds import check_epsilon, draw_rare_events, just_below, log_expm1, log_sigmoid


@pytest.mark.parametrize("log_probability", [-1e-3, -0.5, -1.0, -1.7, -3.0, -6.5])
def test_events_occur_with_their_probability(log_probability):
    n, p = 400_000, math.exp(log_probability)
    ups = int(draw_rare_events(log_probability, n, np.random.default_rng(1)).sum())
    assert abs(ups - n * p) < 4.9 * math.sqrt(n * p * (1 - p))  # fails with probability 1e-6


def test_an_event_of_probability_e_to_minus_100000_is_drawn_quickly():
    counted = _Counting(np.random.PCG64(2))
    assert not draw_rare_events(-1e5, 1000, counted).any()
    assert counted.drawn < 3000  # about 1.6 draws per event


def test_an_event_rarer_than_the_smallest_double_can_occur():
    """A single comparison with e^-800, which is 0.0 as a double, could never succeed."""
    assert draw_rare_events(-800.0, 3, _Always(np.random.PCG64(2), 2.0**-53)).all()
    assert not draw_rare_events(-800.0, 3, _Always(np.random.PCG64(2), 0.4)).any()  # 0.4 > 1/e fails the first stage


def test_a_certain_event_always_occurs():
    assert draw_rare_events(0.0, 1000, np.random.default_rng(3)).all()


def test_no_events_are_drawn_for_a_count_of_zero():
    assert draw_rare_events(-5.0, 0, np.random.default_rng(3)).shape == (0,)


class _Always(np.random.Generator):
    def __init__(self, bits, value):
        super().__init__(bits)
        self.value = value

    def integers(self, low, high, size):
        return np.full(size, int(low + self.value * (high - low)))


class _Counting(np.random.Generator):
    drawn = 0

    def integers(self, low, high, size):
        self.drawn += size
        return super().integers(low, high, size=size)


@pytest.mark.parametrize("x", [-1e5, -800.0, -1.0, 0.0, 1e-9, 1.0, 40.0, 1e5])
def test_log_sigmoid_neither_overflows_nor_rounds_to_certainty(x):
    value = log_sigmoid(x)
    assert math.isfinite(value)
    assert value <= 0.0
    if abs(x) < 30:
        assert value == pytest.approx(-math.log(1.0 + math.exp(-x)), rel=1e-14)
    if x < -30:
        assert value == x


def test_log_expm1_keeps_its_digits_at_both_ends():
    assert log_expm1(1e-6) == pytest.approx(math.log(math.expm1(1e-6)), rel=1e-15)
    assert log_expm1(1e5) == 1e5


@pytest.mark.parametrize("epsilon", [0.0, -1.0, 9e-7, 1.1e5, math.inf, math.nan, True])
def test_epsilons_outside_the_tested_range_are_refused(epsilon):
    assert check_epsilon(1e-6) == 1e-6
    assert check_epsilon(100_000) == 1e5
    with pytest.raises(ConfigurationError, match=r"epsilon: .* given; it must be at least 1e-06 and at most 100000"):
        check_epsilon(epsilon)


@pytest.mark.parametrize("epsilon", [1e-6, 1.0, 1e5])
def test_calibration_aims_below_epsilon(epsilon):
    assert 0 < just_below(epsilon) < epsilon
    assert just_below(epsilon) == pytest.approx(epsilon, rel=1e-7)
