"""The test of the reports' order finds members that select differently, and its p-value is valid."""

import numpy as np
import pytest
from support.bugs import leaky_variants as variants
from support.bugs import planted_faults

from p2p_labeldp.auditing.report_order import p_value


@pytest.mark.parametrize("size", [6, 64])
@pytest.mark.parametrize("mechanism", [variants.Halves, variants.GraphNeighbours, planted_faults.SelectsItself])
def test_members_that_do_not_select_alike_are_found(mechanism, size):
    assert p_value(mechanism(), cluster_size=size, rng=np.random.default_rng(0)) < 1e-12


@pytest.mark.medium
@pytest.mark.parametrize("mechanism", [variants.Resampling, variants.Shuffled])
def test_reports_in_a_random_order_seldom_have_a_small_p_value(mechanism):
    """A valid p-value fails this with probability below 10^-3 for each mechanism."""
    found = [p_value(mechanism(), cluster_size=1 + seed % 20, rng=np.random.default_rng(seed)) for seed in range(100)]
    assert sum(p < 0.05 for p in found) <= 13
