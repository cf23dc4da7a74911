"""The bound for large clusters is never below the exact account, and not far above it."""

import math

import numpy as np
import pytest
from support import depth

from p2p_labeldp.accounting import cluster, shuffle
from p2p_labeldp.accounting.distributions import exact_loss, fair_bits
from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster
from p2p_labeldp.accounting.views import FullCluster, views
from p2p_labeldp.mechanisms.randomized_response import local_epsilon


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "flip"), depth.cases([(20_000, 0.1), (20_000, 0.3), (100_000, 0.05)], usual=[(20_000, 0.1)])
)
def test_the_bound_is_above_the_exact_epsilon_of_a_shuffle_and_of_a_round(size, flip):
    delta = 1 / size**2
    bound = fair_bits.epsilon(size, flip, delta)
    shuffled = shuffle.epsilon(cluster_size=size, flip_probability=flip, delta=delta)
    one_round = cluster.epsilon(cluster_size=size, flip_probability=flip, delta=delta)
    assert one_round < shuffled < bound < 2.5 * math.sqrt(1 - flip) * one_round


@pytest.mark.medium
def test_deltas_are_above_the_exact_ones_and_vanish_at_the_local_epsilon():
    size = 2000
    flip = 0.1
    epsilons = np.array([0.0, 0.05, 0.1, 0.2, 0.4, local_epsilon(flip)])
    bounds = fair_bits.deltas(size, flip, epsilons)
    exact = [loss.delta for loss in shuffle.profile(cluster_size=size, flip_probability=flip, epsilons=epsilons)]
    assert (bounds >= exact).all()
    assert bounds[-1] < 1e-15


@pytest.mark.parametrize(("flip", "epsilon"), [(0.0, math.inf), (1e-9, local_epsilon(1e-9)), (0.5, 0.0)])
def test_without_fair_bits_the_flip_alone_protects(flip, epsilon):
    assert fair_bits.epsilon(1000, flip, 1e-6) == pytest.approx(epsilon)


def test_the_largest_clusters_get_a_bound_that_says_so():
    learner = views(FullCluster(cluster_size=10**9, flip_probability=0.1), colluders=())[0]
    assert learner.method == "bound: resampling"
    assert 0 < learner.epsilon < 2e-3
    assert cluster.profile(cluster_size=10**9, flip_probability=0.1, epsilons=[learner.epsilon])[0].delta <= 1e-18


@pytest.mark.slow
def test_a_thousand_rounds_of_the_same_flips_cost_as_much_as_a_shuffle():
    thousand = Cluster(pool=1000, reports=10**6, flip_probability=0.1)
    assert not exact_loss.is_exact(thousand)
    epsilon = exact_loss.loss_at_delta(thousand, 1e-6).epsilon
    assert epsilon == shuffle.epsilon(cluster_size=1000, flip_probability=0.1, delta=1e-6)
    hundred = cluster.epsilon(cluster_size=1000, flip_probability=0.1, delta=1e-6, reports=50_000)
    assert hundred < epsilon < 1.02 * hundred


def test_many_rounds_with_rare_flips_get_the_epsilon_of_a_shuffle():
    stated = views(FullCluster(cluster_size=10_000, flip_probability=0.001, rounds=1000), delta=1e-4, colluders=())[0]
    assert stated.method.startswith("bound")
    assert stated.epsilon == shuffle.epsilon(cluster_size=10_000, flip_probability=0.001, delta=1e-4)
