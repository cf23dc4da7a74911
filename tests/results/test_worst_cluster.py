"""The epsilon at delta = 1/n is that of the worst cluster, as the accountant finds it for each roster."""

import msgspec
import pytest
from support.results.example_runs import changed, cluster, view

from p2p_labeldp import plan_roster, roster_epsilon
from p2p_labeldp.accounting import shuffle
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.results import worst_cluster

PLANS = [plan_roster(size, target_epsilon=1.0, tolerated_loss=0.25, rule="malicious") for size in (8, 12, 14, 40)]
MINIMA = {number: plan.holding_minimum for number, plan in enumerate(PLANS)}


def result_with(peers, **changes):
    clusters = [
        cluster(
            id=number,
            size=plan.size,
            flip_probability=plan.flip_probability,
            epsilon=1.0,
            delta=plan.delta,
            local_epsilon=local_epsilon(plan.flip_probability, 2),
            adversary="malicious",
        )
        for number, plan in enumerate(PLANS)
    ]
    return changed(**{"peers": peers, "clusters": clusters, "mechanism": "resampling", **changes})


def epsilon_of(plan, delta):
    return roster_epsilon(plan.size, plan.holding_minimum, plan.flip_probability, delta, rule="malicious")


@pytest.mark.medium
@pytest.mark.parametrize("peers", [100, 1000, 10**6])
def test_it_is_the_largest_epsilon_of_all_rosters(peers):
    expected = max(epsilon_of(plan, 1 / peers) for plan in PLANS)
    assert expected > 1
    assert worst_cluster.epsilon_at_one_in_n(result_with(peers), MINIMA) == pytest.approx(expected, rel=1e-5)


def test_the_smallest_roster_is_not_always_the_worst():
    few_flips = plan_roster(12, target_epsilon=2.0, tolerated_loss=0.25, rule="malicious")
    assert worst_cluster.largest_epsilon([PLANS[0], few_flips]) == epsilon_of(few_flips, few_flips.delta)


def test_a_shuffler_has_its_own_formula():
    expected = max(
        shuffle.epsilon(cluster_size=plan.size, flip_probability=plan.flip_probability, delta=1e-4) for plan in PLANS
    )
    assert worst_cluster.epsilon_at_one_in_n(result_with(10**4, mechanism="permute"), {}) == expected


def test_there_is_none_if_delta_is_small_or_the_formula_does_not_cover_the_round():
    old_rule = [msgspec.structs.replace(one, adversary=None) for one in result_with(1000).clusters]
    for result in (
        result_with(60),
        result_with(1000, mechanism="masked_feature_sums"),
        result_with(1000, clusters=old_rule),
        result_with(1000, views=[view("learner", 1.0), view("learner+site", 3.0)]),
    ):
        assert worst_cluster.epsilon_at_one_in_n(result, MINIMA) is None
