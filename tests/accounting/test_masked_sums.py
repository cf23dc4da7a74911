"""Epsilon of masked sums with any number of honest members."""

import itertools
from fractions import Fraction

import numpy as np
import pytest
from scipy import stats

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.errors import ConfigurationError

EXACT = [  # classes, noise scale, shares, honest members, epsilon: computed independently with 45 digits
    (2, "1", 19, 19, 1.0),
    (2, "1", 19, 18, 1.050519113015746),
    (2, "1", 19, 1, 3.940890870911911),
    (2, "10", 50, 50, 0.1),
    (2, "10", 50, 25, 0.6059746104038628),
    (2, "5/2", 7, 9, 0.4),
    (3, "2", 19, 19, 1.0),
    (3, "2", 19, 15, 1.400066504499731),
    (10, "2", 43, 43, 1.0),
    (10, "2", 43, 1, 8.512733853710529),
    (10, "20", 190, 180, 0.1297196795757703),
    (10, "4", 40, 41, 0.5),
]


@pytest.mark.parametrize(("classes", "scale", "shares", "honest", "epsilon"), EXACT)
def test_epsilon_is_exact_and_never_rounded_down(classes, scale, shares, honest, epsilon):
    computed_epsilon = masked_sums.epsilon(
        honest=honest, shares=shares, noise_scale=Fraction(scale), num_classes=classes
    )
    assert epsilon * (1 - 1e-15) <= computed_epsilon <= epsilon + 3e-9


@pytest.mark.parametrize(("scale", "shares", "honest"), [*itertools.product((1, 3), (2, 5, 40), (1, 2, 4, 7))])
def test_no_outcome_exceeds_epsilon(scale, shares, honest):
    shape = honest / shares
    stop = -np.expm1(-1 / scale)
    polya_law = stats.nbinom.pmf(np.arange(60 * scale + 80), shape, stop)
    noise = np.array([(polya_law[k:] * polya_law[: len(polya_law) - k]).sum() for k in range(25)])
    losses = np.abs(np.diff(np.log(noise)))
    epsilon = masked_sums.epsilon(honest=honest, shares=shares, noise_scale=Fraction(scale), num_classes=2)
    assert losses.max() <= epsilon + 1e-9
    assert honest >= shares or losses[0] == pytest.approx(epsilon, abs=1e-8)


def test_fewer_honest_members_protect_less():
    epsilons = [
        masked_sums.epsilon(honest=honest, shares=45, noise_scale=Fraction(1), num_classes=2) for honest in range(1, 47)
    ]
    assert epsilons == sorted(epsilons, reverse=True)
    assert epsilons[44] == epsilons[45] == 1.0


def test_zero_honest_members_are_refused():
    with pytest.raises(ConfigurationError, match="honest: 0 given"):
        masked_sums.epsilon(honest=0, shares=3, noise_scale=Fraction(1), num_classes=2)
