"""The bound for sums of discrete Gaussians, against values computed independently with 45 digits."""

import pytest

from p2p_labeldp.accounting import gaussian_shares


@pytest.mark.parametrize(
    ("squared_norm", "numbers", "variance", "honest", "epsilon", "delta"),
    [
        (2181202, 1010, 1000, 27000, 1.0, 2.524775891046726e-05),
        (2181202, 1010, 1000, 27000, 0.1, 0.07359785807803115),
        (4096, 31, 60, 410, 1.0, 0.001543514026498957),
        (4096, 31, 60, 205, 1.0, 0.01556903638446195),
        (2, 2, 4, 10, 0.5, 0.001835123147743551),
        (100, 7850, 5, 1000, 0.5, 9.249871752047789e-06),
        (100, 10, 1, 1000, 1.0, 1.0),
    ],
)
def test_bound_and_its_inverses(squared_norm, numbers, variance, honest, epsilon, delta):
    terms = {"squared_norm": squared_norm, "honest": honest, "numbers": numbers}
    assert gaussian_shares.delta(epsilon, share_variance=variance, **terms) == pytest.approx(delta, rel=1e-9)
    if delta < 1:
        assert gaussian_shares.epsilon(delta, share_variance=variance, **terms) == pytest.approx(epsilon, rel=1e-8)
        assert gaussian_shares.share_variance(epsilon=epsilon, delta=delta * 1.00001, **terms) == variance
        assert gaussian_shares.share_variance(epsilon=epsilon, delta=delta * 0.99999, **terms) == variance + 1


@pytest.mark.parametrize(
    ("shift", "variance", "honest", "epsilon", "exact"),
    [
        ([1], 9, 1, 0.3, 0.0384724606315),
        ([3], 4, 3, 0.5, 0.186343930428),
        ([1, -1], 4, 2, 0.3, 0.0967699659092),
        ([5], 20, 2, 1.0, 0.0608102060949),
    ],
)
def test_bound_is_not_below_the_enumerated_delta(shift, variance, honest, epsilon, exact):
    terms = {"squared_norm": sum(entry * entry for entry in shift), "honest": honest, "numbers": len(shift)}
    assert exact <= gaussian_shares.delta(epsilon, share_variance=variance, **terms) < 3 * exact
