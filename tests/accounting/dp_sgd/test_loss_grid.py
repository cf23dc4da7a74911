"""A coarser grid keeps totals small in memory, at least as large as the exact ones, and within 0.5 % of them."""

import math

import numpy as np
import pytest

from p2p_labeldp import Accountant
from p2p_labeldp.accounting.dp_sgd import gaussian, loss_grid
from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import SubsampledGaussian
from p2p_labeldp.accounting.ledger import sum_of_releases
from p2p_labeldp.accounting.ledger.releases import LEARNER, NoisySteps, PureRelease

pytestmark = pytest.mark.slow


def steps_of(noise, sampling, steps):
    return NoisySteps(noise_multiplier=noise, sampling_probability=sampling, steps=steps)


@pytest.mark.parametrize(("noise", "steps"), [(0.001, 3), (0.0594, 1), (0.3, 2500), (2.0, 10**9 + 7)])
def test_steps_without_sampling_are_just_above_the_exact_epsilon(noise, steps):
    exact = gaussian.epsilon(2 * math.sqrt(steps) / noise, 1e-5)  # 709.5 for one step, where e^epsilon nearly overflows
    losses = SubsampledGaussian(noise_multiplier=noise, sampling_probability=1.0, steps=steps).losses()
    assert exact <= loss_grid.epsilon(losses, 1e-5) <= 1.005 * exact
    assert losses._pmf_remove.size < 4 * loss_grid.POINTS


def test_a_sampled_step_with_little_noise_has_the_delta_of_its_formula():
    from dp_accounting.pld.privacy_loss_mechanism import AdjacencyType, GaussianPrivacyLoss

    exact = GaussianPrivacyLoss(0.05, sampling_prob=0.01, adjacency_type=AdjacencyType.REPLACE).get_delta_for_epsilon
    epsilon = steps_of(0.05, 0.01, 1).epsilon(LEARNER, 1e-5)
    assert exact(epsilon) <= 1e-5 < exact(epsilon / 1.005)


def test_trainings_on_different_grids_add_up_to_just_above_the_exact_epsilon():
    releases = {steps_of(0.1, 1.0, 1): 40, steps_of(5.0, 1.0, 100): 1}
    exact = gaussian.epsilon(2 * math.sqrt(40 / 0.1**2 + 100 / 5.0**2), 1e-5)
    assert exact <= sum_of_releases.epsilon(releases, LEARNER, 1e-5) <= 1.005 * exact
    assert sum_of_releases.losses(releases, LEARNER)._pmf_remove.size < 4 * loss_grid.POINTS


def test_a_coarser_grid_has_the_same_delta_at_its_points_and_a_larger_one_between_them():
    fine = SubsampledGaussian(noise_multiplier=0.5, sampling_probability=0.1, steps=1).losses(0.01)._pmf_remove
    coarse = loss_grid._coarsened(fine, 0.32)
    points = 0.32 * np.arange(-5, 20)
    assert coarse.get_delta_for_epsilon(points) == pytest.approx(fine.get_delta_for_epsilon(points), rel=1e-9)
    assert (coarse.get_delta_for_epsilon(points + 0.1) > fine.get_delta_for_epsilon(points + 0.1)).all()


def test_sampled_steps_are_close_to_those_on_one_fine_grid():
    training = SubsampledGaussian(noise_multiplier=0.4, sampling_probability=0.02, steps=3500)
    assert loss_grid.epsilon(training.losses(), 1e-5) == pytest.approx(training.pld_epsilon(1e-5), rel=1e-3)


def test_a_sum_allows_for_the_rounding_errors_of_all_its_steps():
    """A million convolutions leave errors of either sign that are larger than this delta."""
    releases = {steps_of(3000.0, 0.999, 10**6): 2}
    assert sum_of_releases.epsilon(releases, LEARNER, 1e-11) == math.inf
    assert sum_of_releases.delta(releases, LEARNER, 30.0) > 1e-10


def test_an_account_on_a_coarser_grid_is_exported_on_the_usual_one():
    from dp_accounting.pld.privacy_loss_distribution import identity

    spent = Accountant()
    spent.dp_sgd(noise_multiplier=0.3, sampling_probability=0.01, steps=10)
    spent.record(PureRelease(mechanism="laplace", level=1.0))
    assert spent.to_pld().compose(identity()).get_epsilon_for_delta(1e-5) == pytest.approx(spent.epsilon(1e-5))
