"""Planned rosters keep their guarantee, whichever members fail to answer."""

import dataclasses
import math
import random

import pytest
from support import depth
from support.exact.exact_reports import late_delta
from support.inputs.stored_plans import stored_plan

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.cluster import profile
from p2p_labeldp.accounting.distributions.binomial import pmf
from p2p_labeldp.accounting.distributions.exact_loss import local_delta
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.two_class_rosters import TwoClassRoster
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError
from p2p_labeldp.migrations.cut_off import cut_off_delta


def naive_roster_delta(size, holding, flip_probability, point):
    """The definition, term by term."""
    worst = 0.0
    for pool in range(1, size + 1):
        weights = pmf(size, pool / size, 0, size)
        total = 0.0
        for reports in range(holding, size + 1):
            (loss,) = profile(cluster_size=pool, flip_probability=flip_probability, epsilons=[point], reports=reports)
            total += weights[reports] * loss.delta
        worst = max(worst, total)
    return worst


@pytest.mark.medium
@pytest.mark.parametrize(("size", "holding", "flip_probability", "point"), [
    (3, 3, 0.109, 1.0), (10, 10, 0.073, 1.0), (20, 19, 0.06, 1.0),
    (12, 6, 0.2, 0.5), (15, 1, 0.3, 0.2), (8, 8, 0.001, 3.0)
])  # fmt: skip
def test_the_profile_of_a_stored_roster_equals_its_defining_sum(size, holding, flip_probability, point):
    missing = naive_roster_delta(size, holding, flip_probability, point)
    missing += cut_off_delta(size, holding, flip_probability, point, case=Case.MISSING)
    late = max(late_delta(size, ready, size, flip_probability, point) for ready in range(holding, size + 1))
    late += cut_off_delta(size, holding, flip_probability, point, case=Case.LATE)
    exact = min(max(missing, late), local_delta(flip_probability, point))
    delta = planning.roster_profile(size, holding, flip_probability, point, rule=Rule.VERSION_0_2)
    assert exact * (1 - 1e-12) <= delta <= exact * (1 + 1e-9) + 1e-15


@pytest.mark.slow
@pytest.mark.parametrize(("size", "holding", "flip_probability"), [
    (3, 3, 0.109), (10, 10, 0.073), (20, 19, 0.058), (50, 48, 0.0362), (75, 72, 0.0287), (190, 181, 0.0156)
])  # fmt: skip
def test_usual_rosters_are_planned_with_no_more_flips_than_recorded(size, holding, flip_probability):
    plan = planning.plan_roster(size, 1.0, 0.05, rule=Rule.CURIOUS)
    assert plan.holding_minimum == holding
    assert plan.delta == 1 / size**2
    assert 0.99 * flip_probability < plan.flip_probability <= flip_probability
    assert planning.roster_profile(size, holding, plan.flip_probability, 1.0, rule=Rule.CURIOUS) <= 1 / size**2


@pytest.mark.medium
@pytest.mark.parametrize(("size", "target", "loss"), [(2, 0.3, 0.0), (20, 0.5, 0.1), (30, 4.0, 0.05), (25, 12.0, 0.0)])
def test_a_plan_fits_and_the_next_smaller_flip_does_not(size, target, loss):
    plan = planning.plan_roster(size, target, loss, rule=Rule.CURIOUS)
    holding = plan.holding_minimum
    assert planning.roster_fits(size, holding, plan.flip_probability, target, plan.delta, rule=Rule.CURIOUS)
    smaller = plan.flip_probability * (1 - 2e-4)
    assert not planning.roster_fits(size, holding, smaller, target, plan.delta, rule=Rule.CURIOUS)
    assert planning.roster_epsilon(size, holding, plan.flip_probability, plan.delta, rule=Rule.CURIOUS) <= target * (
        1 + 1e-6
    )


@pytest.mark.medium
def test_planning_sizes_together_gives_the_same_plans_as_alone():
    sizes = [40, 3, 12, 2, 25, 12, 61]
    together = planning.plan_rosters(sizes, 1.0, 0.05, rule=Rule.CURIOUS)
    assert [plan.size for plan in together] == sizes
    for plan in together:
        planning._plans.clear()
        assert planning.plan_roster(plan.size, 1.0, 0.05, rule=Rule.CURIOUS) == plan


@pytest.mark.slow
@pytest.mark.parametrize("rule", [Rule.CURIOUS, Rule.MALICIOUS])
@pytest.mark.parametrize(("num_classes", "epsilon"), depth.cases([(3, 0.3), (10, 1.0), (40, 4.0)], usual=[(10, 1.0)]))
def test_a_plan_for_many_classes_does_not_depend_on_the_guess_from_smaller_sizes(rule, num_classes, epsilon):
    planning._plans.clear()
    sizes = [18, 19, 20, 21, 27, 58, 59, 60, 85]  # at 20 and 60, one more member may leave
    for plan in planning.plan_rosters(sizes, epsilon, 0.05, num_classes=num_classes, rule=rule):
        planning._plans.clear()
        assert planning.plan_roster(plan.size, epsilon, 0.05, num_classes=num_classes, rule=rule) == plan


@pytest.mark.slow
def test_plans_of_random_rosters_hold_by_the_exact_accountant_and_are_nearly_the_smallest():
    """Sizes, losses and epsilons from a fixed seed; ``roster_profile`` shares no bound with the planner."""
    rng = random.Random(19)
    for _ in range(12):
        size = rng.randint(2, 45)
        loss = rng.choice([0.0, 0.05, rng.uniform(0, 0.4)])
        epsilon = math.exp(rng.uniform(math.log(0.2), math.log(6)))
        plan = planning.plan_roster(size, epsilon, loss, rule=Rule.CURIOUS)
        roster = (size, plan.holding_minimum)
        assert planning.roster_profile(*roster, plan.flip_probability, epsilon, rule=Rule.CURIOUS) <= plan.delta
        assert planning.roster_profile(*roster, 0.99 * plan.flip_probability, epsilon, rule=Rule.CURIOUS) > plan.delta
        assert planning.roster_fits(*roster, plan.flip_probability, epsilon, plan.delta, rule=Rule.CURIOUS)


def test_large_rosters_are_planned():
    flips = [plan.flip_probability for plan in planning.plan_rosters([190, 300], 1.0, 0.05, rule=Rule.CURIOUS)]
    assert flips == pytest.approx([0.015587, 0.011254], rel=1e-4)


@pytest.mark.medium
@pytest.mark.parametrize(("size", "flip"), [(190, 0.019457), (300, 0.015426)])
def test_large_stored_rosters_need_the_flips_that_were_signed(size, flip):
    """Flips found by bisection with the exact accountant, which takes some ten seconds for each."""
    assert stored_plan(size, 1.0, 0.05).flip_probability == pytest.approx(flip, rel=1e-4)


def test_planned_flips_have_five_digits():
    flip_probability = planning.plan_roster(20, 1.0, 0.05, rule=Rule.CURIOUS).flip_probability
    assert float(f"{flip_probability:.4e}") == flip_probability


def test_the_roster_epsilon_is_one_that_was_evaluated_to_fit():
    epsilon = planning.roster_epsilon(20, 19, 0.1, 1 / 400, rule=Rule.CURIOUS)
    assert planning.roster_profile(20, 19, 0.1, epsilon, rule=Rule.CURIOUS) <= 1 / 400
    assert planning.roster_profile(20, 19, 0.1, epsilon * (1 - 1e-5), rule=Rule.CURIOUS) > 1 / 400


def test_rosters_accept_extreme_values():
    assert planning.roster_profile(10, 9, 0.5, 0.0, rule=Rule.CURIOUS) == 0.0
    assert planning.roster_epsilon(10, 9, 0.5, 0.01, rule=Rule.CURIOUS) == 0.0
    assert planning.roster_epsilon(10, 9, 0.0, 0.01, rule=Rule.CURIOUS) == math.inf
    assert planning.roster_profile(10, 9, 0.1, math.log(9) + 1e-9, rule=Rule.CURIOUS) == 0.0  # local
    assert planning.roster_profile(10, 9, 0.0, 800.0, rule=Rule.CURIOUS) > 0.65
    assert planning.roster_profile(1, 1, 0.1, 1.0, rule=Rule.CURIOUS) == pytest.approx(0.9 - math.e / 10)


def test_delta_includes_the_bias_of_64_bit_random_words():
    """At f = 0.2 and eps just below the local one the exact delta vanishes and the charge remains."""
    assert 0 < planning.roster_profile(30, 30, 0.4, 0.4, rule=Rule.CURIOUS) < 1e-15
    assert not planning.roster_fits(30, 30, 0.4, 0.4, 0.0, rule=Rule.CURIOUS)


@pytest.mark.parametrize(
    ("size", "loss", "holding"),
    [(20, 0.05, 19), (3, 0.05, 3), (100, 0.05, 95), (100, 0.29, 71), (1000, 0.001, 999), (10, 0.7, 3),
     (5, 0.99, 1), (7, 0.0, 7)],
)  # fmt: skip
def test_the_holding_minimum_takes_the_loss_as_it_is_written(size, loss, holding):
    assert planning.holding_minimum(size, loss) == holding


def test_a_cluster_of_one_is_refused():
    with pytest.raises(ClusterTooSmall):
        planning.plan_roster(1, 1.0, 0.05, rule=Rule.CURIOUS)
    assert planning.roster_delta(2) == 0.25


@pytest.mark.parametrize("target", [0.0, -1.0, math.nan, math.inf, True])
def test_impossible_targets_are_refused(target):
    with pytest.raises(ConfigurationError, match="target_epsilon"):
        planning.plan_roster(10, target, 0.05, rule=Rule.CURIOUS)


@pytest.mark.parametrize("loss", [-0.01, 1.0, math.nan, True])
def test_impossible_losses_are_refused(loss):
    with pytest.raises(ConfigurationError, match="tolerated_loss"):
        planning.plan_roster(10, 1.0, loss, rule=Rule.CURIOUS)


@pytest.mark.parametrize("holding", [0, 11])
def test_impossible_holding_minima_are_refused(holding):
    with pytest.raises(ConfigurationError, match="holding_minimum"):
        planning.roster_profile(10, holding, 0.1, 1.0, rule=Rule.CURIOUS)


@pytest.mark.parametrize(("size", "loss", "flip"), [(4, 0.75, 0.25214), (10, 0.95, 0.26626)])
def test_a_stored_roster_fits_if_the_local_delta_alone_is_small_enough(size, loss, flip):
    assert stored_plan(size, 1.0, loss).flip_probability == flip


@pytest.mark.parametrize(("size", "loss", "flip"), [(4, 0.75, 0.20171), (10, 0.95, 0.24205)])
def test_planning_ends_if_a_pool_can_have_one_member(size, loss, flip):
    assert planning.plan_roster(size, 1.0, loss, rule=Rule.CURIOUS).flip_probability == flip


@pytest.mark.medium
@pytest.mark.parametrize(("case", "rule"), [(Case.POOL, Rule.CURIOUS), (Case.MISSING, Rule.VERSION_0_2)])
def test_the_bound_of_large_rosters_is_above_the_exact_delta(case, rule):
    for size, loss, colluders in ((60, 0.05, 0), (90, 0.1, 1), (120, 0.0, 0)):
        plan = planning.plan_roster(size, 1.0, loss, rule=Rule.CURIOUS)
        roster = TwoClassRoster(size, plan.holding_minimum, colluders, case, rule)
        exact = roster.deltas(plan.flip_probability, [1.0])[0]
        assert exact <= roster.bound(plan.flip_probability, 1.0, 1e-3 * exact)


@pytest.mark.slow
def test_rosters_above_20000_members_are_planned_with_few_flips():
    large = planning.plan_roster(40_000, 1.0, 0.05, rule=Rule.CURIOUS)
    assert 2e-4 < large.flip_probability < 9.5e-4  # at 20,000 members: 9.487e-4
    assert planning.roster_fits(40_000, 38_000, large.flip_probability, 1.0, large.delta, rule=Rule.CURIOUS)
    assert planning.roster_profile(40_000, 38_000, large.flip_probability, 1.0, rule=Rule.CURIOUS) <= large.delta


@pytest.mark.slow
def test_the_profile_of_a_roster_above_1000_members_agrees_with_its_plan():
    plan = planning.plan_roster(1500, 1.0, 0.05, rule=Rule.CURIOUS)
    delta = planning.roster_profile(1500, plan.holding_minimum, plan.flip_probability, 1.0, rule=Rule.CURIOUS)
    assert 0.9 * plan.delta < delta <= plan.delta


def test_a_cached_plan_is_returned_by_the_call_that_overflows_the_cache(monkeypatch):
    monkeypatch.setattr(planning, "KEPT_PLANS", 1)
    (first,) = planning.plan_rosters([10], 1.0625, 0.05, rule=Rule.CURIOUS)
    assert planning.plan_rosters([10, 11], 1.0625, 0.05, rule=Rule.CURIOUS)[0] == first


def test_a_plan_is_checked_again_unless_it_was_found_for_the_same_question(monkeypatch):
    plan = planning.plan_roster(30, 1.0, 0.05, rule=Rule.CURIOUS)
    fewer_flips = dataclasses.replace(plan, flip_probability=0.9 * plan.flip_probability)
    assert planning.rosters_fit([plan, fewer_flips], 1.0, [plan.delta] * 2) == [True, False]
    assert planning.rosters_fit([plan], 1.0, [plan.delta / 2]) == [False]
    assert planning.rosters_fit([plan], 0.9, [plan.delta]) == [False]
    assert planning.rosters_fit([plan], 1.0, [plan.delta], colluders=1) == [False]
    monkeypatch.setattr(planning, "TwoClassRoster", None)  # checking anything would fail
    assert planning.rosters_fit([plan], 1.0, [plan.delta]) == [True]
