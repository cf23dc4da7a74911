"""Printed bounds stay true."""

import math

import pytest

from p2p_labeldp.results.rounding import digits_up, places_up


@pytest.mark.parametrize(("value", "text"), [(0.2, "0.200"), (0.1, "0.100"), (0.2000001, "0.201"), (1e-9, "0.001")])
def test_an_upper_bound_is_rounded_up_from_the_decimal_number_that_it_was_given_as(value, text):
    assert places_up(value) == text


@pytest.mark.parametrize(
    ("value", "text"), [(1.0, "1.000"), (1.0000001, "1.001"), (0.0, "0.000"), (math.inf, "inf"), (709.12345, "709.124")]
)
def test_epsilons_are_rounded_up(value, text):
    assert places_up(value) == text


@pytest.mark.parametrize(
    ("value", "text"), [(1 / 81, "1.24e-2"), (0.0016, "1.60e-3"), (0.25, "2.50e-1"), (1e-12, "1.00e-12")]
)
def test_deltas_are_rounded_up(value, text):
    assert digits_up(value) == text
