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
from support import depth

from p2p_labeldp import Accountant, account, plan
from p2p_labeldp.accounting import looser_rosters, multiclass, multiclass_pool, planning, pool_search
from p2p_labeldp.accounting.distributions import bit_draws
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.multiclass_pool import PoolBound
from p2p_labeldp.accounting.rule import Rule

VECTORS = json.loads(Path(__file__).with_name("many_classes.json").read_text())


def pool_bound(size, pool, classes, flip, epsilon, *, known=0):
    """Returns the bound for a pool, ``known`` of whose members have flipped labels that the learner knows."""
    unknown = pool - known
    return PoolBound(classes, flip, epsilon, pools=(unknown, unknown), selectable=size).delta(unknown, pool)


def enumerated_delta(size, pool, classes, flip, epsilon, *, known=0):
    """Returns the exact delta for the worst labels of the others, from all flipped labels and counts of reports.

    The learner sees how many reports have each class, and how many are missing or come from a known member.
    """
    unknown = pool - known
    flip_matrix = np.where(np.eye(classes), 1 - flip, flip / (classes - 1))  # [true label, flipped label]
    flipped_labels = np.array(list(product(range(classes), repeat=unknown)))
    class_counts = np.eye(classes)[flipped_labels].sum(axis=1)
    histograms, histogram_index = np.unique(class_counts, axis=0, return_inverse=True)

    # Given the histogram of the flipped labels, the view is multinomial. Its last category is "missing or known".
    sorted_entries = list(combinations_with_replacement(range(classes + 1), pool))
    views = np.eye(classes + 1)[sorted_entries].sum(axis=1)
    orderings = math.factorial(pool) / np.vectorize(math.factorial)(views.astype(int)).prod(axis=1)
    other_members = np.full(len(histograms), size - unknown)
    law_of_an_entry = np.column_stack((histograms, other_members)) / size
    views_by_histogram = orderings[:, None] * (law_of_an_entry ** views[:, None]).prod(axis=2)

    def law_of_views(true_labels):
        law_of_flips = flip_matrix[true_labels, flipped_labels].prod(axis=1)
        law_of_histograms = np.bincount(histogram_index.ravel(), law_of_flips)
        return views_by_histogram @ law_of_histograms

    deltas = []
    for others in combinations_with_replacement(range(classes), unknown - 1):
        excess = law_of_views((0, *others)) - math.exp(epsilon) * law_of_views((1, *others))
        deltas.append(np.maximum(excess, 0).sum())
    return max(deltas)


def binomial_law(trials, probability):
    return stats.binom.pmf(np.arange(trials + 1), trials, probability)


def formula_delta(size, pool, classes, flip, epsilon, *, selections):
    """Returns the formula of the proof term by term and with its letters, without cells or tables."""
    q = flip / (classes - 1)
    factor = math.exp(epsilon)
    total = 0.0
    for n, probability_of_n in enumerate(binomial_law(pool - 1, 2 * q)):
        if probability_of_n < 1e-16:
            continue
        j = np.arange(pool - n)[:, None]
        law_of_j = binomial_law(pool - 1 - n, (classes - 2) * q / (1 - 2 * q))
        law_of_coins = binomial_law(n, 0.5)
        fractions_of_a = np.arange(n + 2)[:, None] / (n + 1)
        for draws, probability_of_draws in enumerate(binomial_law(selections, (n + 1) / size)):
            weight = probability_of_n * probability_of_draws
            if weight <= 1e-18:
                continue
            drawn_a = binomial_law(draws, fractions_of_a)
            law_u = law_of_coins @ drawn_a[1:]
            law_v = law_of_coins @ drawn_a[:-1]
            excess = (1 - flip - factor * q) * law_u - (factor * (1 - flip) - q) * law_v
            gain_of_third_classes = (factor - 1) * q * j / (n + 1) * (law_u + law_v)
            delta_by_j = np.maximum(excess - gain_of_third_classes, 0).sum(axis=1)
            total += weight * law_of_j @ delta_by_j
    return total


SMALL = [
    {"size": pool + missing, "pool": pool, "classes": classes, "flip": flip, "epsilon": epsilon, "known": known}
    for classes, pool in ((3, 2), (3, 6), (4, 4), (6, 3))
    for missing, known, flip, epsilon in product((0, 2), (0, 1), (0.05, 0.45), (0.2, 0.8))
]


def tightness_ratios():
    """Returns the exact delta divided by the bound, for each of the ``SMALL`` pools."""
    return [enumerated_delta(**case) / max(pool_bound(**case), 1e-300) for case in SMALL]


@pytest.mark.parametrize("known", [0, 1])
def test_the_bound_is_the_formula_of_the_proof_and_covers_enumeration(known):
    setting = {"size": 6, "classes": 4, "flip": 0.45, "epsilon": 0.2}
    bound = pool_bound(pool=4, known=known, **setting)
    assert bound == pytest.approx(formula_delta(pool=4 - known, selections=4, **setting), rel=1e-8)
    assert enumerated_delta(pool=4, known=known, **setting) <= bound


@pytest.mark.parametrize("colluders", [0, 2])
@pytest.mark.parametrize("minimum", [3, 8])
def test_a_roster_has_the_bound_of_its_worst_pool_without_the_colluders(minimum, colluders):
    size = 10
    flip = 0.4
    epsilon = 0.4
    honest = size - colluders
    pools = range(minimum - colluders, honest + 1)
    delta_if_missed = max(pool_bound(honest, pool, 3, flip, epsilon, known=min(colluders, pool - 1)) for pool in pools)
    delta_if_hit = 1 - flip - math.exp(epsilon) * flip / 2
    hit = 1 - (1 - 1 / size) ** colluders  # probability that a colluder selects the victim
    expected = hit * delta_if_hit + (1 - hit) * delta_if_missed
    roster = (size, minimum, flip, epsilon)
    rule = {"num_classes": 3, "rule": Rule.MALICIOUS}
    assert planning.roster_profile(*roster, colluders, **rule) == pytest.approx(expected, rel=1e-8)
    assert planning.roster_fits(*roster, 1.001 * expected, colluders, **rule)
    assert not planning.roster_fits(*roster, 0.999 * expected, colluders, **rule)


def test_a_range_of_n_rounds_each_quantity_in_the_direction_that_raises_delta(monkeypatch):
    """The range 0..3 takes U and V from n = 0, where any draw shows the victim's flipped label, and w and N from 3."""
    monkeypatch.setattr(multiclass_pool, "_group_into_cells", lambda *_: multiclass_pool._FairBitCells((0,), 3))
    flip = 0.4
    q = flip / 2
    factor = math.exp(0.4)
    others = 5
    n = 3
    probability_of_range = stats.binom.cdf(n, others, 2 * q)
    probability_of_a_draw = 1 - (1 - (n + 1) / 8) ** 6
    mean_j = (others - n) * q / (1 - 2 * q)
    mean_term = 1 - flip - factor * q - (factor - 1) * q * mean_j / (n + 1)  # positive for every j
    bound = pool_bound(size=8, pool=6, classes=3, flip=flip, epsilon=0.4)
    assert bound == pytest.approx(probability_of_range * probability_of_a_draw * mean_term, rel=1e-8)


@pytest.fixture
def forget_tables():
    """Returns a function that empties the caches, for a test that changes the tables. It also runs after the test."""
    grid = bit_draws.grid

    def forget():
        for function in (grid, *vars(multiclass_pool).values()):
            if hasattr(function, "cache_clear"):
                function.cache_clear()

    yield forget
    forget()


def test_a_number_of_draws_without_a_table_is_rounded_up(monkeypatch, forget_tables):
    setting = {"size": 6, "pool": 4, "classes": 3, "flip": 0.4, "epsilon": 0.4}
    with_all_tables = pool_bound(**setting)
    even_numbers = np.arange(0, 200, 2)
    monkeypatch.setattr(bit_draws, "grid", lambda: even_numbers)  # only for N; the ranges of n keep their grid
    forget_tables()
    assert pool_bound(**setting) > 1.001 * with_all_tables


@pytest.mark.slow
def test_the_bound_covers_enumeration_with_missing_and_known_members_and_can_be_attained():
    ratios = tightness_ratios()
    assert 0.999 < max(ratios) <= 1
    assert np.median(ratios) > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(("weight", "factor"), [("_doubt", 1.1), ("_third", 1.1), ("_fair", 1.1), ("_lose", 1.01)])
def test_enumeration_finds_a_planted_error(monkeypatch, weight, factor):
    correct_init = PoolBound.__init__

    def init_with_error(self, *arguments, **keywords):
        correct_init(self, *arguments, **keywords)
        setattr(self, weight, getattr(self, weight) * factor)

    monkeypatch.setattr(PoolBound, "__init__", init_with_error)
    assert max(tightness_ratios()) > 1.0001


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: f"{vector['pool']} with {vector['classes']} classes")
def test_the_bound_has_the_values_of_a_second_program(vector):
    delta = pool_bound(*(vector[key] for key in ("size", "pool", "classes", "flip", "epsilon")))
    assert vector.get("attack", 0) <= delta
    assert delta == pytest.approx(vector["bound"], rel=1e-6)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("classes", "flip", "epsilon"), depth.cases([(3, 0.4, 0.4), (10, 0.6, 0.7)], usual=[(10, 0.6, 0.7)])
)
@pytest.mark.parametrize("selections", [8, 36, 120])
def test_cells_and_short_tables_only_raise_the_bound(monkeypatch, forget_tables, classes, flip, epsilon, selections):
    def bound_from_new_tables():
        forget_tables()
        return PoolBound(classes, flip, epsilon, pools=(30, 40), selectable=40).delta(36, selections)

    formula = formula_delta(40, 36, classes, flip, epsilon, selections=selections)
    for name, value in (("FINE", 2), ("LARGEST_N", 5), ("BAND", 0.5)):
        with monkeypatch.context() as coarser:
            coarser.setattr(bit_draws, name, value)
            coarse = bound_from_new_tables()
        assert formula * 1.001 < coarse
    assert formula <= bound_from_new_tables() < (1.001 if selections <= 40 else 3) * formula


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
    assert np.all(exact <= row + 1e-300)
    assert np.all(row <= exact * (1 + 1e-8) + 1e-300)


@pytest.mark.slow
def test_a_roster_has_the_delta_of_its_worst_pool():
    by_pool = [pool_bound(40, pool, 3, 0.4, 0.4) for pool in range(16, 41)]
    delta = planning.roster_profile(40, 16, 0.4, 0.4, num_classes=3, rule=Rule.MALICIOUS)
    assert delta == pytest.approx(max(by_pool), rel=1e-9)


@pytest.mark.slow
def test_every_roster_that_version_0_5_accepted_is_still_accepted():
    rng = random.Random(75)
    for _ in range(depth.choose(usual=12, full=40)):
        size = rng.choice([2, 3, 5, 12, 40, 130])
        classes = rng.choice([3, 4, 10, 256])
        holding = rng.randint(1, size)
        epsilon = math.exp(rng.uniform(math.log(0.01), math.log(12)))
        flip = looser_rosters.planned_flip(size, holding, epsilon, classes)
        assert planning.roster_fits(size, holding, flip, epsilon, size**-2, num_classes=classes, rule=Rule.MALICIOUS)
        for rule, colluders in product((Rule.MALICIOUS, Rule.CURIOUS), (0, 1)):
            earlier = looser_rosters.roster(size, holding, classes, rule, colluders).deltas(flip, [epsilon])[0]
            delta = planning.roster_profile(size, holding, flip, epsilon, colluders, num_classes=classes, rule=rule)
            assert delta <= earlier * (1 + planning.MARGIN) + 1e-15


@pytest.mark.parametrize(("classes", "earlier", "today"), [(10, 0.5298, 0.3031), (100, 0.97253, 0.64286)])
@pytest.mark.slow
def test_the_flips_for_150_members_fall_and_those_of_version_0_5_stay_known(classes, earlier, today):
    assert looser_rosters.planned_flip(150, 113, 1.0, classes) == earlier
    assert planning.plan_roster(150, 1.0, 0.25, num_classes=classes, rule=Rule.MALICIOUS).flip_probability == today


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
        assert 0 <= pool_bound(size, pool, classes, flip, epsilon) <= local


def test_the_search_for_epsilon_returns_its_limit_if_nothing_smaller_holds():
    assert pool_search.invert_profile(lambda _: 1.0, 0.5, most=2.0, num_classes=3) == 2.0
    assert pool_search.invert_profile(lambda _: 1.0, 0.5, most=1e-12, num_classes=3) == 1e-12
    assert pool_search.invert_profile(lambda _: 0.1, 0.5, most=2.0, num_classes=3) == 0.0
