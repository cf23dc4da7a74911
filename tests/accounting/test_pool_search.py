"""The search that solves for one pool ends where a bisection over all pools ends, and checks all pools only rarely."""

import math
from functools import partial

import numpy as np
import pytest
from support import depth

from p2p_labeldp.accounting import coalition, planning, pool_search, two_class_rosters
from p2p_labeldp.accounting.bisection import smallest
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.accounting.distributions import roster_blocks
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.two_class_rosters import TwoClassRoster
from p2p_labeldp.mechanisms.randomized_response import local_epsilon


def drawn_questions(count):
    """Yields a roster, a flip probability, an epsilon and a delta."""
    rng = np.random.default_rng(0)
    for _ in range(count):
        size = int(rng.integers(3, 70))
        holding = int(rng.integers(size // 2 + 1, size + 1))
        colluders = int(rng.choice([0, 0, 1, 2]))
        rule = [Rule.CURIOUS, Rule.MALICIOUS][rng.integers(2)]
        roster = TwoClassRoster(size, holding, colluders, Case.POOL, rule)
        yield roster, rng.uniform(0.01, 0.3), rng.uniform(0.2, 2), float(rng.choice([1 / size**2, 1e-6, 1e-13]))


@pytest.mark.slow
def test_two_classes_get_the_very_numbers_of_a_bisection():
    for roster, flip, epsilon, delta in drawn_questions(depth.choose(usual=12, full=60)):
        if pool_search.misses(roster, flip, 0.0, delta):
            fits = partial(roster.fits, flip, delta=delta)
            assert pool_search.least_epsilon(roster, flip, delta) == smallest(
                fits, 0.0, local_epsilon(flip), precision=1e-6
            )
        bisected = planning.least_flip(partial(roster.fits, epsilon=epsilon, delta=delta))
        assert pool_search.least_flip(roster, epsilon, delta) == bisected


def test_the_result_holds_for_a_pool_that_is_worse_than_the_first_one_tried():
    roster = TwoClassRoster(40, 24, 0, Case.POOL, Rule.MALICIOUS)
    epsilon = pool_search.least_epsilon(roster, 0.1976, 1 / 1600)
    assert roster.fits(0.1976, epsilon, 1 / 1600)
    assert not roster.fits(0.1976, 0.9999 * epsilon, 1 / 1600)
    assert roster.excess(roster.likely_worst_pool, 0.1976, 0.9999 * epsilon, 1 / 1600) < 0


@pytest.mark.medium
def test_all_pools_of_a_large_roster_are_checked_at_most_twice(monkeypatch):
    checks = []
    first_failures = roster_blocks.first_failures

    def count(batch, around=None):
        if around is None:
            checks.append(batch)
        return first_failures(batch, around)

    monkeypatch.setattr(roster_blocks, "first_failures", count)
    roster = TwoClassRoster(3000, 2250, 0, Case.POOL, Rule.MALICIOUS)
    assert 0 < pool_search.least_epsilon(roster, 0.04, 1 / 3000**2) < 1
    assert 1 <= len(checks) <= 2


@pytest.mark.parametrize("delta", [0.09, 1 / 144])
def test_a_coalition_gets_the_very_number_of_a_bisection(delta):
    group = Coalition(cluster_size=12, colluders=1, flip_probability=0.1)
    bisected = smallest(lambda point: coalition.delta(group, point) <= delta, 0.0, math.log(9), precision=1e-6)
    assert coalition.epsilon(group, delta) == pytest.approx(bisected, rel=1e-14)


def test_a_search_whose_single_pool_is_bounded_too_loosely_asks_all_pools(monkeypatch):
    roster = TwoClassRoster(20, 15, 0, Case.POOL, Rule.MALICIOUS)
    expected = pool_search.least_epsilon(roster, 0.1, 1 / 400)
    ratio_of_pool = roster_blocks.ratio_of_pool
    monkeypatch.setattr(roster_blocks, "ratio_of_pool", lambda *arguments: 2 * ratio_of_pool(*arguments))
    assert pool_search.least_epsilon(roster, 0.1, 1 / 400) > expected
    monkeypatch.setattr(two_class_rosters, "_UNNOTICED", 0.0)
    assert pool_search.least_epsilon(roster, 0.1, 1 / 400) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("size", "holding", "flip"), [(16483, 15659, 0.014), (18894, 17950, 0.024)])
def test_rounding_in_a_very_large_roster_does_not_raise_epsilon(size, holding, flip):
    """In these rosters, the bound of a single pool is above that of a block around it."""
    roster = TwoClassRoster(size, holding, 0, Case.POOL, Rule.MALICIOUS)
    epsilon = pool_search.least_epsilon(roster, flip, 1 / size**2)
    assert roster.fits(flip, epsilon, 1 / size**2)
    assert not roster.fits(flip, epsilon * (1 - 1e-6), 1 / size**2)


@pytest.mark.parametrize("classes", [2, 3])
def test_the_first_guess_suits_the_most_extreme_targets(classes):
    def flip_for(epsilon):
        return planning.least_roster_flip(6, 5, epsilon, 1e-7, num_classes=classes, rule=Rule.MALICIOUS)

    assert flip_for(1e-300) == pytest.approx(1 - 1 / classes)
    assert flip_for(1e200) == 1e-12
