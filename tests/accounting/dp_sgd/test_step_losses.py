"""One step of DP-SGD has the privacy loss distribution that dp-accounting computes point by point."""

import pytest

from p2p_labeldp.accounting.dp_sgd import step_losses
from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import CONVOLUTION_ERROR, SubsampledGaussian

pytestmark = pytest.mark.medium


@pytest.mark.parametrize("change", ["ADD", "REMOVE", "REPLACE"])
@pytest.mark.parametrize(("noise", "sampling"), [(0.2, 0.01), (0.7312, 0.035), (1.37, 0.9), (3.0, 1.0)])
def test_the_masses_are_those_of_the_library(noise, sampling, change):
    from dp_accounting import NeighboringRelation
    from dp_accounting.pld.privacy_loss_distribution import from_gaussian_mechanism

    relation = NeighboringRelation.REPLACE_ONE if change == "REPLACE" else NeighboringRelation.ADD_OR_REMOVE_ONE
    both = from_gaussian_mechanism(
        noise, sampling_prob=sampling, value_discretization_interval=0.01, neighboring_relation=relation
    )
    theirs = (both._pmf_add if change == "ADD" else both._pmf_remove).to_dense_pmf()
    ours = step_losses.on_grid(noise, sampling, change, 0.01)
    assert ours._lower_loss == theirs._lower_loss
    assert ours._probs == pytest.approx(theirs._probs, rel=1e-9, abs=1e-13)
    assert ours._infinity_mass == pytest.approx(theirs._infinity_mass, rel=1e-6, abs=0)


@pytest.mark.parametrize(("noise", "steps"), [(30.0, 1), (5.0, 40)])
def test_a_signed_epsilon_is_that_of_the_library(noise, steps):
    from dp_accounting.pld.privacy_loss_distribution import from_gaussian_mechanism

    training = SubsampledGaussian(noise_multiplier=noise, sampling_probability=0.01, steps=steps)
    step = from_gaussian_mechanism(noise, sampling_prob=0.01, value_discretization_interval=training._interval)
    theirs = step.self_compose(steps).get_epsilon_for_delta(1e-11 - CONVOLUTION_ERROR * steps)
    assert training.pld_epsilon(1e-11, relation="add_or_remove") == pytest.approx(theirs, rel=1e-7)


@pytest.mark.parametrize("sampling", [0.01, 0.999])
def test_the_larger_loss_counts_whether_the_example_is_added_or_removed(sampling, monkeypatch):
    training = SubsampledGaussian(noise_multiplier=8.0, sampling_probability=sampling, steps=3)
    usual = training.pld_epsilon(1e-5, relation="add_or_remove")
    on_grid, opposite = step_losses.on_grid, {"ADD": "REMOVE", "REMOVE": "ADD"}
    monkeypatch.setattr(step_losses, "on_grid", lambda z, q, change, spacing: on_grid(z, q, opposite[change], spacing))
    assert training.pld_epsilon(1e-5, relation="add_or_remove") == usual
