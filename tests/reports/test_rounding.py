"""Printed bounds stay true."""

import pytest

from p2p_labeldp.reports.rounding import places_up


@pytest.mark.parametrize(("value", "text"), [(0.2, "0.200"), (0.1, "0.100"), (0.2000001, "0.201"), (1e-9, "0.001")])
def test_an_upper_bound_is_rounded_up_from_the_decimal_number_that_it_was_given_as(value, text):
    assert places_up(value) == text
