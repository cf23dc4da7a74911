"""The smallest flip probability for a target, and the smallest cluster for a flip probability."""

import math
from unittest.mock import Mock

import pytest
from support import depth

from p2p_labeldp import plan
from p2p_labeldp.accounting import cluster, coalition, planning
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.accounting.targets import least_size
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError
from p2p_labeldp.mechanisms.randomized_response import local_epsilon


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "flip"),
    depth.cases(
        [(50, 0.0357), (100, 0.0235), (200, 0.0147), (500, 0.0075), (1000, 0.0044), (2000, 0.0025)],
        usual=[(50, 0.0357), (200, 0.0147), (1000, 0.0044)],
    ),
)
def test_the_smallest_flip_for_epsilon_one_is_the_tabulated_one_before_rounding_up(size, flip):
    planned = plan(cluster_size=size, epsilon=1.0, rule="all_answer")
    assert flip - 1e-4 < planned.flip_probability <= flip
    assert planned.epsilon <= 1.0
    assert planned.epsilon == cluster.epsilon(
        cluster_size=size, flip_probability=planned.flip_probability, delta=1 / size**2
    )
    assert planned.binding == "learner"
    assert planned.holding_minimum is None
    assert planned.delta == 1 / size**2


@pytest.mark.parametrize(
    ("size", "target", "delta"), [(2, 0.5, None), (10, 0.05, 1e-6), (40, 3.0, None), (30, 1.0, 0.2)]
)
def test_a_slightly_smaller_flip_misses_the_target(size, target, delta):
    planned = plan(cluster_size=size, epsilon=target, delta=delta, rule="all_answer")
    assert planned.epsilon <= target
    less = planned.flip_probability * (1 - 2e-4)
    assert cluster.epsilon(cluster_size=size, flip_probability=less, delta=planned.delta) > target


@pytest.mark.slow
def test_the_plateau_at_one_is_crossed():
    """f for eps 0.9 is four times that for 1 at s = 1000."""
    below = plan(cluster_size=1000, epsilon=0.9, rule="all_answer").flip_probability
    above = plan(cluster_size=1000, epsilon=1.0, rule="all_answer").flip_probability
    assert 3.5 < below / above < 4.5


def test_a_local_target_can_bind():
    planned = plan(cluster_size=100, epsilon=1.0, local_epsilon=2.0, rule="all_answer")
    assert planned.binding == "local"
    assert planned.local_epsilon <= 2.0
    assert planned.flip_probability == pytest.approx(1 / (1 + math.e**2), rel=2e-4)
    loose = plan(cluster_size=100, epsilon=1.0, local_epsilon=5.0, rule="all_answer")
    assert loose.binding == "learner"


@pytest.mark.slow
def test_a_coalition_can_bind():
    planned = plan(cluster_size=40, epsilon=1.0, colluders=1, rule="all_answer")
    assert planned.binding == "coalition"
    group = Coalition(cluster_size=40, colluders=1, flip_probability=planned.flip_probability)
    assert coalition.epsilon(group, 1 / 1600) == planned.epsilon <= 1.0
    apart = plan(cluster_size=40, epsilon=0.5, colluders=1, colluder_epsilon=3.0, rule="all_answer")
    assert apart.binding == "learner" or apart.epsilon <= 3.0


@pytest.mark.slow
def test_a_tolerated_loss_asks_for_more_flips():
    exact = plan(cluster_size=20, epsilon=1.0, rule="all_answer")
    lossy = plan(cluster_size=20, epsilon=1.0, tolerated_loss=0.05, rule="curious")
    both = plan(cluster_size=20, epsilon=1.0, tolerated_loss=0.05, colluders=1, delta=0.1, rule="curious")
    assert lossy.holding_minimum == 19
    assert exact.flip_probability < lossy.flip_probability == pytest.approx(0.0578, abs=1e-4)
    assert both.binding == "coalition"
    assert max(exact.epsilon, lossy.epsilon, both.epsilon) <= 1.0


def test_one_member_is_refused_unless_a_delta_is_given():
    with pytest.raises(ClusterTooSmall):
        plan(cluster_size=1, epsilon=1.0, rule="all_answer")
    planned = plan(cluster_size=1, epsilon=1.0, delta=0.1, rule="all_answer")
    assert planned.epsilon <= 1.0 < local_epsilon(planned.flip_probability)


@pytest.mark.medium
def test_the_smallest_size_meets_the_target_and_one_member_fewer_does_not():
    size = least_size(flip_probability=0.1, target_epsilon=0.5, most=5000)

    def at(size):
        return cluster.epsilon(cluster_size=size, flip_probability=0.1, delta=1 / size**2)

    assert at(size) <= 0.5 < at(size - 1)
    assert least_size(flip_probability=0.5, target_epsilon=0.1, most=100) == 2  # 1/s^2 is 1 for one member


def test_the_search_for_a_size_evaluates_no_large_cluster_that_a_bound_decides(monkeypatch):
    exact_epsilon = Mock(wraps=cluster.epsilon)
    monkeypatch.setattr(cluster, "epsilon", exact_epsilon)
    size = least_size(flip_probability=0.1, target_epsilon=0.5)
    evaluated_sizes = [call.kwargs["cluster_size"] for call in exact_epsilon.call_args_list]
    assert size < max(evaluated_sizes) < 5000


@pytest.mark.medium
def test_one_member_is_enough_where_its_own_flip_holds_the_target():
    assert least_size(flip_probability=0.4, target_epsilon=0.5, delta=1e-6, most=100) == 1  # local: 0.405
    assert least_size(flip_probability=0.1, target_epsilon=0.5, delta=1e-6, most=1000) > 1


def test_a_target_that_no_size_meets_is_refused():
    with pytest.raises(ConfigurationError, match=r"^flip_probability: .*200"):
        least_size(flip_probability=0.001, target_epsilon=0.1, most=200)


@pytest.mark.parametrize(("field", "arguments"), [
    ("epsilon", {"epsilon": 0.0}),
    ("epsilon", {"epsilon": math.inf}),
    ("local_epsilon", {"local_epsilon": math.nan}),
    ("delta", {"delta": 1.0}),
    ("colluders", {"colluders": -1}),
    ("colluders", {"colluders": 10}),
    ("tolerated_loss", {"tolerated_loss": 1.0}),
])  # fmt: skip
def test_impossible_targets_are_refused_by_name(field, arguments):
    with pytest.raises(ConfigurationError, match=field):
        plan(**{"cluster_size": 10, "epsilon": 1.0, **arguments})


@pytest.mark.medium
def test_more_classes_are_planned_by_the_bound_of_a_roster_without_losses():
    planned = plan(cluster_size=30, epsilon=1.0, num_classes=3, local_epsilon=4.0, rule="all_answer")
    assert planned.holding_minimum is None
    assert planned.binding == "learner"
    assert planned.local_epsilon == local_epsilon(planned.flip_probability, 3)
    assert 0.99 < planned.epsilon <= 1
    assert (
        planned.flip_probability == planning.plan_roster(30, 1.0, 0.0, num_classes=3, rule="malicious").flip_probability
    )
    local = plan(cluster_size=30, epsilon=1.0, num_classes=3, local_epsilon=0.1, rule="all_answer")
    assert local.binding == "local"
    assert local.local_epsilon <= 0.1
