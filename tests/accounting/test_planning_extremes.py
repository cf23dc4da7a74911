"""The planner copes with extreme values and very large rosters under today's rules."""

import math

import pytest
from support import depth

from p2p_labeldp.accounting import planning, targets
from p2p_labeldp.accounting.added_delta import bias_exponent
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.mechanisms.randomized_response import largest_flip, local_epsilon

RULES = pytest.mark.parametrize("rule", [Rule.MALICIOUS, Rule.CURIOUS])
CLASSES = pytest.mark.parametrize("classes", [2, 3])


@pytest.mark.medium
@RULES
@CLASSES
def test_rosters_accept_extreme_values(rule, classes):
    roster = {"rule": rule, "num_classes": classes}
    assert planning.roster_profile(10, 8, largest_flip(classes), 0.0, **roster) < 1e-15
    assert planning.roster_epsilon(10, 8, largest_flip(classes), 0.01, **roster) == 0.0
    assert planning.roster_epsilon(10, 8, 0.0, 0.01, **roster) == math.inf
    assert planning.roster_profile(10, 8, 0.1, local_epsilon(0.1, classes) + 1e-9, **roster) == 0.0
    assert planning.roster_profile(10, 8, 0.0, 800.0, **roster) > 0.5
    assert planning.roster_epsilon(10, 8, 0.1, 0.0, **roster) == pytest.approx(local_epsilon(0.1, classes), rel=1e-5)


@pytest.mark.slow
@CLASSES
@pytest.mark.parametrize(
    ("size", "target", "loss"), [(2, 0.3, 0.0), (20, 0.001, 0.25), (30, 4.0, 0.49), (25, 12.0, 0.0), (10, 800.0, 0.25)]
)
def test_a_plan_for_an_extreme_target_meets_it(classes, size, target, loss):
    roster = {"rule": Rule.MALICIOUS, "num_classes": classes}
    plan = targets.plan(targets.Targets(epsilon=target), cluster_size=size, tolerated_loss=loss, **roster)
    assert planning.roster_fits(size, plan.holding_minimum, plan.flip_probability, target, plan.delta, **roster)


# The usual depth leaves two classes to the next two tests, which plan a larger roster and use the same bound.
@pytest.mark.slow
@pytest.mark.parametrize(
    ("classes", "size"),
    depth.cases([(2, 40_000), (3, 30_000), (10, 50_000), (10, 1_000_000)], usual=[(3, 30_000), (10, 1_000_000)]),
)
def test_a_very_large_roster_has_few_flips_and_the_epsilon_that_it_was_planned_for(classes, size):
    roster = {"rule": Rule.MALICIOUS, "num_classes": classes}
    plan = planning.plan_roster(size, 1.0, 0.25, **roster)
    assert plan.flip_probability < 0.02
    epsilon = planning.roster_epsilon(size, plan.holding_minimum, plan.flip_probability, plan.delta, **roster)
    assert epsilon == pytest.approx(1.0, abs=0.01)


@pytest.mark.slow
def test_millions_of_members_with_two_classes_need_few_flips():
    assert planning.roster_fits(3_000_000, 2_250_000, 1e-4, 1.0, 1 / 3_000_000**2, rule=Rule.MALICIOUS)


@pytest.mark.slow
@pytest.mark.parametrize("classes", [2, 10])
def test_epsilon_grows_slowly_as_delta_becomes_tiny(classes):
    roster = {"rule": Rule.MALICIOUS, "num_classes": classes}
    epsilons = [planning.roster_epsilon(2000, 1500, 0.1, delta, **roster) for delta in (1e-11, 1e-12)]
    assert epsilons[0] < epsilons[1] < 1.1 * epsilons[0]


def test_the_bias_exponent_covers_the_least_and_the_most_likely_selection():
    size = 3_000_000
    words, remainder = divmod(2**64, size)
    shortfall = remainder / 2**64  # of a member that gets only ``words`` of the random numbers
    excess = ((words + 1) * size - 2**64) / 2**64
    assert bias_exponent(size, 0.1, 3) >= size * max(-math.log1p(-shortfall), math.log1p(excess))
    assert bias_exponent(size, 0.0, 3) == math.inf


def test_the_search_for_a_flip_stays_short_if_its_first_result_is_far_too_small(monkeypatch):
    tried = []

    def epsilon(_planner, _colluders, flip):
        tried.append(flip)
        assert len(tried) < 100
        return 0.9 if flip >= 0.3 else 5.0

    monkeypatch.setattr(targets._Planner, "epsilon", epsilon)
    plan = targets.plan(
        targets.Targets(epsilon=1.0, delta=1e-3), cluster_size=50, rule=Rule.MALICIOUS, tolerated_loss=0.25
    )
    assert plan.flip_probability == 0.3
