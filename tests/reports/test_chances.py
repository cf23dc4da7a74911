"""The chances that people are told hold for the best observer of a small cluster, whose results are all enumerated."""

import math
from collections import Counter
from itertools import combinations_with_replacement, product
from pathlib import Path

import numpy as np
import pytest
from scipy.stats import multinomial
from support import depth

from p2p_labeldp import plan_roster
from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.reports import chances

GUIDE = Path(__file__).parents[2] / "docs/guide/guarantees.md"


def results(labels, flip, classes=2, *, absent=0):
    """Returns the probability of each count of reported classes. Whoever selects an ``absent`` member reports none."""
    staying = len(labels)
    pools = Counter()
    for flipped in product(range(classes), repeat=staying):
        changes = sum(old != new for old, new in zip(labels, flipped, strict=True))
        counts = (absent, *map(flipped.count, range(classes)))
        pools[counts] += (flip / (classes - 1)) ** changes * (1 - flip) ** (staying - changes)
    outcomes = [counts for counts in product(range(staying + 1), repeat=classes + 1) if sum(counts) == staying]
    return sum(
        weight * multinomial.pmf(outcomes, staying, np.array(pool) / sum(pool)) for pool, weight in pools.items()
    )


def best_guess(with_label, without):
    return np.maximum(with_label, without).sum() / 2


def best_test(with_label, without):
    """The best test says yes for the results with the largest ratios (Neyman and Pearson)."""
    order = np.argsort(np.arctan2(without, with_label))
    return np.interp(0.05, [0, *without[order].cumsum()], [0, *with_label[order].cumsum()])


@pytest.mark.slow
@pytest.mark.parametrize("epsilon", [0.1, 1.0, 2.0])
@pytest.mark.parametrize("loss", [0.0, 0.25])
@pytest.mark.parametrize(
    ("size", "classes"), depth.cases([(3, 2), (5, 2), (8, 2), (9, 2), (12, 2), (4, 3)], usual=[(3, 2), (8, 2), (4, 3)])
)
def test_no_observer_of_a_cluster_does_better_than_stated(size, classes, loss, epsilon):
    flip = plan_roster(size, epsilon, loss, rule="malicious", num_classes=classes).flip_probability
    for staying in range(holding_minimum(size, loss), size + 1):
        for others in combinations_with_replacement(range(classes), staying - 1):
            worlds = [results((label, *others), flip, classes, absent=size - staying) for label in (1, 0)]
            assert 100 * best_guess(*worlds) <= chances.guessed_in_100(epsilon, 1 / size**2)
            assert 100 * best_test(*worlds) <= chances.found_in_100(epsilon, 1 / size**2)


@pytest.mark.parametrize("epsilon", [0.1, 1.0, 2.486, 9.0])
@pytest.mark.parametrize("delta", [0.0, 1 / 64, 1 / 9])
def test_the_weakest_mechanism_with_a_guarantee_reaches_the_figures(epsilon, delta):
    """It reveals the label with probability delta, and otherwise flips it."""
    flip = 1 / (1 + math.exp(epsilon))
    world = np.array([delta, (1 - delta) * (1 - flip), (1 - delta) * flip, 0.0])
    assert chances.guessed_in_100(epsilon, delta) == math.ceil(100 * best_guess(world, world[::-1]))
    assert chances.found_in_100(epsilon, delta) == math.ceil(100 * best_test(world, world[::-1]))


def test_the_guide_has_the_computed_figures():
    guide = " ".join(GUIDE.read_text(encoding="utf-8").split())
    assert " | ".join(str(chances.guessed_in_100(epsilon, 1 / 50**2)) for epsilon in (0.5, 1, 2, 3, 4)) in guide

    flip = plan_roster(8, 1.0, 0.25, rule="malicious").flip_probability
    ill, healthy = (results((label, *[0] * 7), flip) for label in (1, 0))
    assert f"in {100 * ill[ill > math.e * healthy].sum():.1f} % of all rounds" in guide

    flip = plan_roster(50, 1.0, 0.25, rule="malicious").flip_probability
    for factor in (math.e, (1 - flip) / flip):
        assert f"from 10 % to {100 * factor / (factor + 9):.0f} %" in guide
