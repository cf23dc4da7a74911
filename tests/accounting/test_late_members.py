"""A roster's delta covers members that answer requests, but are not ready in time."""

import math
from dataclasses import replace
from fractions import Fraction
from itertools import product

import numpy as np
import pytest
from scipy.stats import binom
from support import depth
from support.exact import brute_force
from support.exact.exact_reports import deltas_by_reports, late_delta
from support.inputs.stored_plans import stored_plan

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.two_class_rosters import TwoClassRoster
from p2p_labeldp.migrations import cut_off as probes


@pytest.mark.medium
@pytest.mark.parametrize(("size", "epsilon"), [(40, 0.5), (35, 1.0), (20, 2.0)])
def test_a_plan_covers_late_members_and_that_of_the_earlier_formula_does_not(size, epsilon):
    plan, earlier = (stored_plan(size, epsilon, 0.05, rule=rule) for rule in (Rule.VERSION_0_2, Rule.VERSION_0_1))
    holding = plan.holding_minimum
    added = probes.cut_off_delta(size, holding, plan.flip_probability, epsilon, case=Case.LATE)
    worst = max(late_delta(size, ready, size, plan.flip_probability, epsilon) for ready in range(holding, size + 1))
    assert 0.998 * plan.delta < worst + added <= plan.delta
    added = probes.cut_off_delta(size, holding, earlier.flip_probability, epsilon, case=Case.EARLIER)
    assert late_delta(size, holding, holding, earlier.flip_probability, epsilon) + added > 1.01 * plan.delta


@pytest.mark.slow
@pytest.mark.parametrize(("num_classes", "colluders"), [(2, 0), (2, 1), (3, 0)])
def test_every_flip_and_selection_with_a_late_member_stays_within_the_late_case(num_classes, colluders):
    size = 4
    ready = 3
    flip = Fraction(1, 8)
    ratio = Fraction(3, 2)
    exact = 0
    for others in product(range(num_classes), repeat=ready - 1):
        first, second = (
            brute_force.roster_view((victim, *others), flip, num_classes, size=size, holding=0, colluders=colluders)
            for victim in (0, 1)
        )
        exact = max(exact, brute_force.divergence(first, second, ratio), brute_force.divergence(second, first, ratio))
    epsilon = math.log(ratio)
    late = planning._make_calculators(size, ready, colluders, num_classes, Rule.VERSION_0_2)[-1]
    assert late.case is Case.LATE
    of_the_roster = planning.roster_profile(
        size, ready, float(flip), epsilon, colluders, num_classes=num_classes, rule=Rule.VERSION_0_2
    )
    assert exact <= late.deltas(float(flip), [epsilon])[0] <= of_the_roster
    if (num_classes, colluders) == (2, 0):
        assert late.worst_open_pool(float(flip), epsilon) == pytest.approx(float(exact), rel=1e-9)


@pytest.mark.slow
@pytest.mark.parametrize("colluders", [0, 1, 3])
@pytest.mark.parametrize(("size", "holding", "flip", "epsilon"), [(40, 38, 0.13, 0.5), (150, 120, 0.01, 2.0)])
def test_the_fast_check_and_the_bound_of_large_rosters_agree_with_the_exact_sum(
    size, holding, flip, epsilon, colluders
):
    late = TwoClassRoster(size, holding, colluders, Case.LATE, Rule.VERSION_0_2)
    exact = late.deltas(flip, [epsilon])[0]
    assert late.fits(flip, epsilon, 1.002 * exact)
    assert not late.fits(flip, epsilon, 0.9999 * exact)
    assert exact <= late.bound(flip, epsilon, 1e-3 * exact)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "epsilon", "num_classes", "flip"),
    [(25, 1.0, 2, 0.051912), (20, 2.5, 2, 0.0057837), (100, 1.0, 3, 0.17085)],
)
def test_the_earlier_formula_gives_the_plans_of_the_earlier_release(size, epsilon, num_classes, flip):
    plan = stored_plan(size, epsilon, 0.05, num_classes=num_classes, rule=Rule.VERSION_0_1)
    roster = (size, plan.holding_minimum)
    assert plan.flip_probability == flip
    with_late_members = replace(plan, rule=Rule.VERSION_0_2)
    assert planning.rosters_fit([plan, with_late_members], epsilon, [plan.delta] * 2) == [True, False]
    real_epsilon = planning.roster_epsilon(*roster, flip, plan.delta, num_classes=num_classes, rule=Rule.VERSION_0_2)
    assert epsilon < real_epsilon < 1.05 * epsilon


@pytest.mark.slow
@pytest.mark.parametrize(("size", "loss"), [(20, 0.05), (39, 0.1), (24, 0.25), (30, 0.5)])
@pytest.mark.parametrize("epsilon", depth.cases([0.5, 1.0, 4.0], usual=[1.0]))
def test_late_and_missing_members_together_stay_within_delta(size, loss, epsilon):
    """Of the ready members, ``silent`` answer no request. A peer that probes one of them does not report.

    At worst the round goes on exactly when there are the most reports, and the late members report too.
    """
    plan = stored_plan(size, epsilon, loss)
    holding = plan.holding_minimum
    probe_count = min(probes.number_of_probes(size, plan.holding_minimum), size - 2)
    for pool in range(1, holding):
        deltas = deltas_by_reports(pool, size, plan.flip_probability, epsilon)
        for late in range(1, size - holding + 1):
            silent = size - pool - late
            passes = math.comb(size - 2 - min(silent, size - 2), probe_count) / math.comb(size - 2, probe_count)
            goes_on = binom.sf(holding - 1, size - late, (pool + late) / size)
            at_least = binom.sf(np.arange(-1, size + 1), size, passes * pool / size)
            law_of_reports = -np.diff(np.minimum(at_least, goes_on))
            assert (law_of_reports @ deltas).max() <= plan.delta / 2
