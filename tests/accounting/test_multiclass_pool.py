"""The bound for one pool of more than two classes is never below the exact delta, and close to known values.

``test_agreed_pool.py`` compares whole rosters with an enumeration, in which the learner chooses the pool with its
colluders. ``many_classes.json`` has values of a second program: ``bound`` is the formula of the proof, and ``attack``
is the exact delta of one attack.
"""

import json
import math
import random
from fractions import Fraction
from itertools import combinations_with_replacement, product
from pathlib import Path

import numpy as np
import pytest
from scipy import stats

from p2p_labeldp import Accountant, account, plan
from p2p_labeldp.accounting import multiclass, multiclass_pool, planning, pool_search
from p2p_labeldp.accounting.distributions import bit_draws
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.multiclass_pool import PoolBound
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.legacy import earlier_rosters

VECTORS = json.loads(Path(__file__).with_name("many_classes.json").read_text())


def bound(size, pool, classes, flip, epsilon, *, known=0):
    """Returns the bound for a pool, ``known`` of whose members have flipped labels that the learner knows."""
    unknown = pool - known
    return PoolBound(classes, flip, epsilon, pools=(unknown, unknown), selectable=size).delta(unknown, pool)


def enumerated(size, pool, classes, flip, epsilon, *, known=0):
    """Returns the exact delta for the worst labels of the others, from all flipped labels and counts of reports.

    The learner sees how many reports have each class, and how many are missing or come from a known member.
    """
    unknown = pool - known
    channel = np.where(np.eye(classes), 1 - flip, flip / (classes - 1))
    flipped = np.array(list(product(range(classes), repeat=unknown)))
    held, which = np.unique(np.eye(classes)[flipped].sum(axis=1), axis=0, return_inverse=True)
    seen = np.eye(classes + 1)[list(combinations_with_replacement(range(classes + 1), pool))].sum(axis=1)
    ways = math.factorial(pool) / np.vectorize(math.factorial)(seen.astype(int)).prod(axis=1)
    shares = np.column_stack((held, np.full(len(held), size - unknown))) / size
    views = ways[:, None] * (shares ** seen[:, None]).prod(axis=2)
    deltas = []
    for others in combinations_with_replacement(range(classes), unknown - 1):
        chances = (np.bincount(which.ravel(), channel[(own, *others), flipped].prod(axis=1)) for own in (0, 1))
        first, second = (views @ chance for chance in chances)
        deltas.append(np.maximum(first - math.exp(epsilon) * second, 0).sum())
    return max(deltas)


def summed(size, pool, classes, flip, epsilon, *, selections):
    """Returns the formula of the proof term by term, without cells or tables."""
    q, factor, total = flip / (classes - 1), math.exp(epsilon), 0.0
    for n, weight in enumerate(stats.binom.pmf(np.arange(pool), pool - 1, 2 * q)):
        if weight < 1e-16:
            continue
        j = np.arange(pool - n)
        third = stats.binom.pmf(j, pool - 1 - n, (classes - 2) * q / (1 - 2 * q))
        bits = stats.binom.pmf(np.arange(n + 1), n, 0.5)
        for draws, chance in enumerate(stats.binom.pmf(np.arange(selections + 1), selections, (n + 1) / size)):
            if chance * weight > 1e-18:
                reported = stats.binom.pmf(np.arange(draws + 1), draws, np.arange(n + 2)[:, None] / (n + 1))
                a, b = bits @ reported[1:], bits @ reported[:-1]
                terms = (1 - flip - factor * q) * a - (factor * (1 - flip) - q) * b
                left = np.maximum(terms - (factor - 1) * q * j[:, None] / (n + 1) * (a + b), 0)
                total += weight * chance * third @ left.sum(axis=1)
    return total


SMALL = [
    (pool + missing, pool, classes, flip, epsilon, known)
    for classes, pool in ((3, 2), (3, 6), (4, 4), (6, 3))
    for missing, known, flip, epsilon in product((0, 2), (0, 1), (0.05, 0.45), (0.2, 0.8))
]


def shares_of_the_bound():
    """Returns the exact delta divided by the bound, for each of the ``SMALL`` pools."""
    return [enumerated(*case, known=known) / max(bound(*case, known=known), 1e-300) for *case, known in SMALL]


@pytest.mark.slow
def test_the_bound_covers_enumeration_with_missing_and_known_members_and_can_be_attained():
    shares = shares_of_the_bound()
    assert 0.999 < max(shares) <= 1
    assert np.median(shares) > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(("weight", "factor"), [("_doubt", 1.1), ("_third", 1.1), ("_fair", 1.1), ("_lose", 1.01)])
def test_enumeration_finds_a_planted_error(monkeypatch, weight, factor):
    right = PoolBound.__init__

    def planted(self, *arguments, **keywords):
        right(self, *arguments, **keywords)
        setattr(self, weight, getattr(self, weight) * factor)

    monkeypatch.setattr(PoolBound, "__init__", planted)
    assert max(shares_of_the_bound()) > 1.0001


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: f"{vector['pool']} with {vector['classes']} classes")
def test_the_bound_has_the_values_of_a_second_program(vector):
    found = bound(*(vector[key] for key in ("size", "pool", "classes", "flip", "epsilon")))
    assert vector.get("attack", 0) <= found == pytest.approx(vector["bound"], rel=1e-6)


@pytest.mark.slow
@pytest.mark.parametrize(("classes", "flip", "epsilon"), [(3, 0.4, 0.4), (10, 0.6, 0.7)])
@pytest.mark.parametrize("selections", [8, 36, 120])
def test_cells_and_short_tables_only_raise_the_bound(monkeypatch, classes, flip, epsilon, selections):
    def calculated():
        bit_draws.grid.cache_clear()
        bit_draws.bit_sums.cache_clear()
        return PoolBound(classes, flip, epsilon, pools=(30, 40), selectable=40).delta(36, selections)

    formula = summed(40, 36, classes, flip, epsilon, selections=selections)
    for name, value in (("FINE", 2), ("LARGEST_N", 5), ("BAND", 0.5)):
        with monkeypatch.context() as coarser:
            coarser.setattr(bit_draws, name, value)
            coarse = calculated()
        assert formula * 1.001 < coarse
    assert formula <= calculated() < (1.001 if selections <= 40 else 3) * formula


@pytest.mark.slow
def test_the_tables_are_as_accurate_as_the_allowance_for_rounding_assumes():
    n = max(point for point in bit_draws.grid().tolist() if point <= bit_draws.LARGEST_N)
    tables = bit_draws.bit_sums(n)
    for column in (0, -1):
        draws = int(tables.tops[column])
        for ones in (draws // 2, draws // 2 - 100):
            ways = sum(math.comb(n, m) * m**ones * (n + 1 - m) ** (draws - ones) for m in range(n + 1))
            exact = Fraction(math.comb(draws, ones) * ways, 2**n * (n + 1) ** draws)
            assert tables.reported[0][column, ones] == pytest.approx(float(exact), rel=ROUNDING / 2, abs=0)


@pytest.mark.parametrize(("trials", "share"), [(0, 0.3), (7, 1.0), (9, 0.0), (50, 0.2), (10**7, 0.4), (400, 1 - 1e-9)])
def test_the_windows_of_binomials_are_rounded_up_by_very_little(trials, share):
    [start], [row] = multiclass_pool._binomials(np.array([trials]), np.array([share]))
    exact = stats.binom.pmf(start + np.arange(row.size), trials, share)
    assert exact.sum() == pytest.approx(1, abs=1e-12)
    assert np.all((exact <= row + 1e-300) & (row <= exact * (1 + 1e-8) + 1e-300))


@pytest.mark.slow
def test_a_roster_has_the_delta_of_its_worst_pool():
    by_pool = [bound(40, pool, 3, 0.4, 0.4) for pool in range(16, 41)]
    found = planning.roster_profile(40, 16, 0.4, 0.4, num_classes=3, rule="malicious")
    assert found == pytest.approx(max(by_pool), rel=1e-9)


@pytest.mark.slow
def test_every_roster_that_version_0_5_accepted_is_still_accepted():
    rng = random.Random(75)
    for _ in range(40):
        size, classes = rng.choice([2, 3, 5, 12, 40, 130]), rng.choice([3, 4, 10, 256])
        holding, epsilon = rng.randint(1, size), math.exp(rng.uniform(math.log(0.01), math.log(12)))
        flip = earlier_rosters.planned_flip(size, holding, epsilon, classes)
        assert planning.roster_fits(size, holding, flip, epsilon, size**-2, num_classes=classes, rule="malicious")
        for rule, colluders in product((Rule.MALICIOUS, Rule.CURIOUS), (0, 1)):
            earlier = earlier_rosters.roster(size, holding, classes, rule, colluders).delta(flip, epsilon)
            found = planning.roster_profile(size, holding, flip, epsilon, colluders, num_classes=classes, rule=rule)
            assert found <= earlier * (1 + planning.MARGIN) + 1e-15


@pytest.mark.parametrize(("classes", "earlier", "today"), [(10, 0.5298, 0.3031), (100, 0.97253, 0.64286)])
@pytest.mark.slow
def test_the_flips_for_150_members_fall_and_those_of_version_0_5_stay_known(classes, earlier, today):
    assert earlier_rosters.planned_flip(150, 113, 1.0, classes) == earlier
    assert planning.plan_roster(150, 1.0, 0.25, num_classes=classes, rule="malicious").flip_probability == today


@pytest.mark.slow
@pytest.mark.parametrize("rule", ["malicious", "curious", "all_answer"])
def test_plan_account_and_accountant_agree(rule):
    cluster = {"cluster_size": 30, "num_classes": 10, "rule": rule}
    planned = plan(epsilon=1.0, **cluster)
    accountant = Accountant()
    accountant.labels(flip_probability=planned.flip_probability, **cluster)
    accounted = account(flip_probability=planned.flip_probability, **cluster).guarantees[0].epsilon
    assert 0.999 < planned.epsilon <= 1
    assert accounted == pytest.approx(planned.epsilon, rel=1e-5)
    assert accountant.epsilon(1 / 900) == pytest.approx(planned.epsilon, rel=1e-5)


def test_a_shuffle_reveals_more_than_resampling_and_less_than_the_simpler_bound_says():
    classes = Classes(cluster_size=30, num_classes=10, flip_probability=0.5)
    shuffled = multiclass.shuffled_epsilon(classes, 1e-3)
    assert multiclass.epsilon(classes, 1e-3) < shuffled < 0.7 * multiclass.shuffled(classes).epsilon(1e-3)
    assert 0.999e-3 < multiclass.shuffled_delta(classes, shuffled) <= 1e-3


@pytest.mark.parametrize("classes", [2, 3, 256])
def test_extreme_values_give_a_bound_between_zero_and_the_flip_alone(classes):
    for share, epsilon, (size, pool) in product((0, 1e-300, 1e-9, 1 - 1e-9, 1), (0, 1e-9, 3, 800), ((1, 1), (9, 5))):
        flip = share * (classes - 1) / classes
        local = Classes(cluster_size=size, num_classes=classes, flip_probability=flip).local_delta(epsilon)
        assert 0 <= bound(size, pool, classes, flip, epsilon) <= local


def test_the_search_for_epsilon_returns_its_limit_if_nothing_smaller_holds():
    assert pool_search.invert_profile(lambda _: 1.0, 0.5, most=2.0) == 2.0
    assert pool_search.invert_profile(lambda _: 1.0, 0.5, most=1e-12) == 1e-12
    assert pool_search.invert_profile(lambda _: 0.1, 0.5, most=2.0) == 0.0
