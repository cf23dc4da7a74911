"""Rosters of K classes keep their guarantee, whichever members fail to answer."""

import math
import random
from fractions import Fraction
from itertools import product

import pytest
from support import depth
from support.exact import brute_force
from support.formulas import bounds
from support.inputs.stored_plans import stored_plan

from p2p_labeldp.accounting import looser_class_bound, multiclass, planning
from p2p_labeldp.accounting.distributions import bit_draws
from p2p_labeldp.accounting.distributions.binomial import pmf
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.multiclass_rosters import ClassRoster
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.migrations.cut_off import cut_off_delta

POINTS = (Fraction(1), Fraction(3, 2), Fraction(3))


def worst_enumerated(num_classes, flip, *, size, pool, holding, colluders=0):
    """Returns the largest delta at each of ``POINTS``, over the other members' labels and both directions."""
    worst = [Fraction(0)] * len(POINTS)
    for others in product(range(num_classes), repeat=pool - 1):
        first, second = (
            brute_force.roster_view(
                (victim, *others), flip, num_classes, size=size, holding=holding, colluders=colluders
            )
            for victim in (0, 1)
        )
        for i, point in enumerate(POINTS):
            delta = max(brute_force.divergence(first, second, point), brute_force.divergence(second, first, point))
            worst[i] = max(worst[i], delta)
    return worst


@pytest.mark.medium
@pytest.mark.parametrize(
    ("num_classes", "size", "pool", "holding"),
    [(3, 3, 3, 3), (3, 3, 3, 1), (3, 3, 2, 2), (3, 3, 2, 1), (3, 3, 1, 1), (4, 3, 2, 2), (4, 2, 2, 2), (4, 2, 1, 1)],
)
def test_enumerated_labels_and_pools_stay_within_the_bound(num_classes, size, pool, holding):
    flip = Fraction(1, 4)
    worst = worst_enumerated(num_classes, flip, size=size, pool=pool, holding=holding)
    for point, exact_delta in zip(POINTS, worst, strict=True):
        promised = planning.roster_profile(
            size, holding, 0.25, math.log(point), num_classes=num_classes, rule=Rule.VERSION_0_2
        )
        assert float(exact_delta) <= promised * (1 + 1e-12)


@pytest.mark.parametrize(("pool", "holding"), [(3, 3), (2, 1)])
def test_enumerated_coalitions_stay_within_the_bound(pool, holding):
    worst = worst_enumerated(3, Fraction(1, 4), size=3, pool=pool, holding=holding, colluders=1)
    for point, exact_delta in zip(POINTS, worst, strict=True):
        promised = planning.roster_profile(3, holding, 0.25, math.log(point), 1, num_classes=3, rule=Rule.VERSION_0_2)
        assert float(exact_delta) <= promised * (1 + 1e-12)
        if pool == 3 and point == 1:  # the enumeration shows that the guarantee against the learner alone is stronger
            assert float(exact_delta) > planning.roster_profile(
                3, holding, 0.25, 0.0, num_classes=3, rule=Rule.VERSION_0_2
            )


def term_by_term_delta(size, holding, flip, point, num_classes, pools=None):
    """Computes the sum in the tested module's docstring term by term, from the bound of ``multiclass``."""
    worst = 0.0
    for pool in pools or range(1, size + 1):
        weights = pmf(size, pool / size, 0, size)
        total = 0.0
        for reports in range(holding, size + 1):
            classes = Classes(cluster_size=pool, num_classes=num_classes, flip_probability=flip, reports=reports)
            total += weights[reports] * min(
                multiclass.resampled_bound(classes).delta(point), classes.local_delta(point)
            )
        worst = max(worst, total)
    return worst


def defining_delta(size, holding, flip, point, num_classes):
    """Returns the larger delta of missing and of late members, each with its added delta."""
    roster = (size, holding, flip, point, num_classes)
    missing = term_by_term_delta(*roster) + cut_off_delta(*roster, case=Case.MISSING)
    late = term_by_term_delta(size, 1, flip, point, num_classes, [holding]) + cut_off_delta(*roster, case=Case.LATE)
    local = Classes(cluster_size=size, num_classes=num_classes, flip_probability=flip).local_delta(point)
    return min(local, max(missing, late))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "holding", "flip", "point", "num_classes"),
    [
        (10, 9, 0.25, 0.8, 3),
        pytest.param(20, 19, 0.28, 1.0, 3, marks=pytest.mark.full_depth),
        (12, 6, 0.6, 0.5, 10),
        (16, 1, 0.3, 0.4, 4),
        (3, 3, 0.6, 1.0, 10),
    ],
)
def test_the_profile_equals_its_defining_sum(size, holding, flip, point, num_classes):
    exact = defining_delta(size, holding, flip, point, num_classes)
    bound = planning.roster_profile(size, holding, flip, point, num_classes=num_classes, rule=Rule.VERSION_0_2)
    # For late members, the rarest numbers of reports are rounded up.
    assert exact * (1 - 1e-9) - 1e-13 <= bound <= exact * (1 + 1e-3)
    assert planning.roster_fits(
        size, holding, flip, point, bound * (1 + 1e-9), num_classes=num_classes, rule=Rule.VERSION_0_2
    )
    assert not planning.roster_fits(
        size, holding, flip, point, bound * 0.99, num_classes=num_classes, rule=Rule.VERSION_0_2
    )


@pytest.mark.slow
def test_plans_of_random_rosters_hold_by_the_sum_over_all_pools_and_are_nearly_the_smallest():
    """A fixed seed gives sizes, losses and epsilons. The defining sum does not use the planner's cells or blocks."""
    rng = random.Random(22)
    for num_classes in depth.choose(usual=(3, 10, 100), full=(3, 3, 4, 10, 10, 100)):
        size = rng.randint(2, 14)
        loss = rng.choice([0.0, 0.05, 0.3])
        epsilon = math.exp(rng.uniform(math.log(0.3), math.log(6)))
        plan = stored_plan(size, epsilon, loss, num_classes=num_classes)
        planned, fewer = (
            defining_delta(size, plan.holding_minimum, share * plan.flip_probability, epsilon, num_classes)
            for share in (1, 0.99)
        )
        assert planned <= plan.delta < fewer


@pytest.mark.slow
def test_a_plan_for_three_classes_holds_by_the_exact_distribution_of_the_reports():
    plan = stored_plan(60, 1.0, 0.0, num_classes=3)
    classes = Classes(cluster_size=60, num_classes=3, flip_probability=plan.flip_probability)
    assert 0.7 < bounds.three_categories(classes).epsilon(plan.delta) <= 1.0


@pytest.mark.medium
@pytest.mark.parametrize(("size", "num_classes", "flip"), [(100, 3, 0.17438), (300, 10, 0.3909), (1000, 3, 0.042891)])
def test_plans_of_larger_rosters_are_those_that_bisection_found(size, num_classes, flip):
    plan = stored_plan(size, 1.0, 0.05, num_classes=num_classes)
    assert plan.flip_probability == pytest.approx(flip, rel=1e-4)


def test_the_guarantee_for_two_classes_does_not_hold_for_three():
    flip = planning.plan_roster(3, 1.0, 0.0, rule=Rule.CURIOUS).flip_probability
    exact_delta = worst_enumerated(3, Fraction(flip), size=3, pool=3, holding=3)[0]
    assert float(exact_delta) > planning.roster_profile(3, 3, flip, 0.0, rule=Rule.CURIOUS) * 1.01


@pytest.mark.slow
@pytest.mark.parametrize(("num_classes", "size", "target"), [(3, 2, 1.0), (3, 40, 0.5), (10, 30, 1.0), (4, 25, 6.0)])
def test_a_plan_fits_and_a_smaller_flip_does_not(num_classes, size, target):
    plan = planning.plan_roster(size, target, 0.05, num_classes=num_classes, rule=Rule.CURIOUS)
    holding = plan.holding_minimum
    flip = plan.flip_probability
    assert plan.num_classes == num_classes
    assert float(f"{flip:.4e}") == flip
    assert planning.roster_fits(size, holding, flip, target, plan.delta, num_classes=num_classes, rule=Rule.CURIOUS)
    assert not planning.roster_fits(
        size, holding, flip * (1 - 1e-3), target, plan.delta, num_classes=num_classes, rule=Rule.CURIOUS
    )
    epsilon = planning.roster_epsilon(size, holding, flip, plan.delta, num_classes=num_classes, rule=Rule.CURIOUS)
    assert epsilon <= target * (1 + 1e-6)


@pytest.mark.medium
def test_cells_and_the_divergence_of_a_shuffle_only_raise_the_bound(monkeypatch):
    fine = ClassRoster(150, 143, 0, 3, Case.MISSING, Rule.VERSION_0_2).deltas(0.3, [0.3])[0]
    coarser_settings = [
        (bit_draws, "FINE", 8),
        (looser_class_bound, "LARGEST_N", 5),
        (looser_class_bound, "REPORT_CELLS", 2),
    ]
    for module, name, value in coarser_settings:
        with monkeypatch.context() as coarser:
            coarser.setattr(module, name, value)
            bit_draws.grid.cache_clear()
            looser_class_bound._bit_sums.cache_clear()
            coarse = ClassRoster(150, 143, 0, 3, Case.MISSING, Rule.VERSION_0_2).deltas(0.3, [0.3])[0]
        bit_draws.grid.cache_clear()
        looser_class_bound._bit_sums.cache_clear()
        assert fine * (1 - 1e-9) <= coarse < 20 * fine
        assert coarse != fine


@pytest.mark.medium
def test_more_loss_more_colluders_and_fewer_flips_cost_more():
    least = planning.roster_epsilon(30, 30, 0.3, 1 / 900, num_classes=3, rule=Rule.CURIOUS)
    assert least < planning.roster_epsilon(30, 15, 0.3, 1 / 900, num_classes=3, rule=Rule.CURIOUS)
    assert least < planning.roster_epsilon(30, 30, 0.3, 1 / 900, 1, num_classes=3, rule=Rule.CURIOUS)
    assert least < planning.roster_epsilon(30, 30, 0.2, 1 / 900, num_classes=3, rule=Rule.CURIOUS)
    assert least < planning.roster_epsilon(30, 30, 0.3, 1 / 900, num_classes=10, rule=Rule.CURIOUS)


@pytest.mark.slow
def test_a_large_cluster_is_within_two_percent_of_the_bound_without_loss():
    plan = stored_plan(1000, 1.0, 0.0, num_classes=3)
    classes = Classes(cluster_size=1000, num_classes=3, flip_probability=plan.flip_probability)
    assert 0.98 < multiclass.resampled_bound(classes).epsilon(1e-6) <= 1.0


@pytest.mark.parametrize("rule", [Rule.CURIOUS, Rule.VERSION_0_2])
def test_rosters_accept_extreme_values(rule):
    assert planning.roster_profile(10, 9, 2 / 3, 0.0, num_classes=3, rule=rule) < 1e-16  # rounding of 2/3
    assert planning.roster_epsilon(10, 9, 0.9, 0.01, num_classes=10, rule=rule) == 0.0
    assert planning.roster_epsilon(10, 9, 0.0, 0.01, num_classes=3, rule=rule) == math.inf
    assert planning.roster_profile(10, 9, 0.3, local_epsilon(0.3, 3) + 1e-9, num_classes=3, rule=rule) == 0.0
    assert planning.roster_profile(10, 9, 0.0, 800.0, num_classes=3, rule=rule) > 0.65
    assert planning.least_roster_flip(5, 5, 1e-9, 0.04, num_classes=3, rule=rule) <= 2 / 3
    assert planning.roster_profile(1, 1, 0.25, 1.0, num_classes=4, rule=rule) == pytest.approx(0.75 - math.e / 12)


def test_impossible_rosters_are_refused():
    with pytest.raises(ConfigurationError, match=r"0 to 0\.666667 with 3 classes"):
        planning.roster_profile(10, 9, 0.7, 1.0, num_classes=3, rule=Rule.CURIOUS)
    with pytest.raises(ConfigurationError, match="num_classes"):
        planning.plan_roster(10, 1.0, 0.05, num_classes=1, rule=Rule.CURIOUS)
    with pytest.raises(ConfigurationError, match="holding_minimum"):
        planning.roster_profile(10, 11, 0.1, 1.0, num_classes=3, rule=Rule.CURIOUS)
    with pytest.raises(ConfigurationError, match="colluders"):
        planning.roster_profile(10, 9, 0.1, 1.0, 10, num_classes=3, rule=Rule.CURIOUS)


@pytest.mark.medium
@pytest.mark.parametrize("num_classes", [2, 3, 256])
@pytest.mark.parametrize("flip", [5e-324, 1e-310])
@pytest.mark.parametrize("rule", [Rule.CURIOUS, Rule.VERSION_0_2])
def test_a_flip_probability_too_small_for_accounting_counts_as_zero(num_classes, flip, rule):
    classes = {"num_classes": num_classes, "rule": rule}
    for point in (0.0, 3.0, 800.0):
        promised = planning.roster_profile(5, 4, flip, point, **classes)
        assert promised == planning.roster_profile(5, 4, 0.0, point, **classes) > 0.6
        assert not planning.roster_fits(5, 4, flip, point, 0.04, **classes)
    assert planning.roster_epsilon(5, 4, flip, 0.04, **classes) == math.inf
    assert planning.roster_epsilon(5, 4, 1e-300, 0.04, **classes) <= local_epsilon(1e-300, num_classes) < math.inf
