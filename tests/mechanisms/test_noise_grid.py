"""Numbers on the grid are never larger than given, and a release is an integer times a public step."""

import math
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.noise_grid import NoiseGrid


def test_every_release_is_a_public_number_times_an_integer():
    grid = NoiseGrid(0.3)
    for total in (np.zeros(1000, dtype=np.int64), np.arange(1000) ** 5):
        steps = grid.release(total, np.random.default_rng(0)) / grid.step - 0.5
        assert np.abs(steps - np.rint(steps)).max() <= 2.0**-52 * np.abs(steps).max()


@pytest.mark.medium
@settings(max_examples=200)
@given(steps=st.floats(-(2.0**61), 2.0**61), standard_deviation=st.floats(1e-30, 1e30))
def test_rounding_to_the_grid_never_makes_a_number_larger(steps, standard_deviation):
    grid = NoiseGrid(standard_deviation)
    value = steps * grid.step
    rounded = int(grid.to_grid(np.array([value]))[0]) * Fraction(grid.step)
    assert abs(rounded) <= abs(Fraction(value))
    assert rounded * Fraction(value) >= 0
    assert abs(Fraction(value) - rounded) <= Fraction(grid.step) + abs(Fraction(value)) / 2**50


@pytest.mark.parametrize("steps", [math.nan, math.inf, -math.inf, 2.0**62 * 1.001, -1e300])
def test_numbers_that_are_no_64_bit_integers_on_the_grid_are_refused(steps):
    grid = NoiseGrid(1.0)
    with pytest.raises(ConfigurationError, match="values: an entry is NaN, infinite or too large"):
        grid.to_grid(np.array([0.0, steps * grid.step]))


@pytest.mark.parametrize("standard_deviation", [0.0, -1.0, math.nan, math.inf])
def test_noise_without_a_positive_finite_standard_deviation_is_refused(standard_deviation):
    with pytest.raises(ConfigurationError, match=r"standard_deviation: .* a finite number above 0"):
        NoiseGrid(standard_deviation)
