"""A search for the flip probability meets a target that needs the largest one, which has more than five digits."""

import pytest

from p2p_labeldp.accounting import planning, pool_search
from p2p_labeldp.accounting.multiclass_rosters import ClassRoster
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule


@pytest.mark.parametrize("classes", [6, 246])
def test_a_local_epsilon_of_zero_needs_uniform_labels(classes):
    assert planning.flip_for_local_epsilon(0.0, classes) == pytest.approx((classes - 1) / classes, abs=1e-12)


def test_a_roster_meets_a_tiny_epsilon():
    roster = ClassRoster(10, 10, 0, 6, Case.POOL, Rule.MALICIOUS)
    assert pool_search.least_flip(roster, 1e-6, 1e-9) == pytest.approx(5 / 6, abs=1e-12)
