"""The delta of an agreed pool equals exact values, and covers a learner that chooses the pool with its colluders."""

import json
import math
from dataclasses import replace
from itertools import combinations, product
from pathlib import Path

import numpy as np
import pytest
from scipy import stats
from support import depth
from support.inputs.stored_plans import stored_plan

import p2p_labeldp
from p2p_labeldp.accounting import one_delta, planning, views
from p2p_labeldp.accounting.distributions import roster_blocks
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.two_class_rosters import TwoClassRoster

VECTORS = json.loads(Path(__file__).with_name("agreed_pool.json").read_text())
MALICIOUS = {"rule": Rule.MALICIOUS}


def vector_id(vector):
    return f"{vector['pool_minimum']} of {vector['size']} at {vector['epsilon']}"


def usual_up_to(size, vectors):
    """Returns the vectors as cases. Those of larger rosters, which take longer, run only at full depth."""
    return depth.cases(vectors, usual=[vector for vector in vectors if vector["size"] <= size])


def formula_delta(size, pool, flip, epsilon, known=0):
    """Returns the delta of one pool by the sum in the proof, for the worst labels of its unknown members."""
    unknown = max(1, pool - known)  # members whose flipped labels the learner does not know, including the victim
    weight_a = 1 - flip - math.exp(epsilon) * flip
    weight_b = math.exp(epsilon) * (1 - flip) - flip
    counts = np.arange(pool + 1)
    law_of_reports = stats.binom.pmf(counts, pool, unknown / size)
    fractions_of_ones = np.arange(unknown + 1) / unknown
    draws = stats.binom.pmf(counts, counts[:, None], fractions_of_ones[:, None, None])  # [j, r, u]
    brackets = weight_a * draws[:-1] - weight_b * draws[1:]
    deltas = []
    for true_ones in range(unknown):
        true_zeros = unknown - 1 - true_ones
        kept_ones = stats.binom.pmf(np.arange(true_ones + 1), true_ones, 1 - flip)
        flipped_zeros = stats.binom.pmf(np.arange(true_zeros + 1), true_zeros, flip)
        law_of_j = np.convolve(kept_ones, flipped_zeros)
        excess = np.tensordot(law_of_j, brackets, axes=1)  # [r, u]
        delta_by_reports = np.maximum(excess, 0).sum(axis=1)
        deltas.append(law_of_reports @ delta_by_reports)
    return max(deltas)


def all_selections(size, honest, marked):
    """Returns whom each member selects and whether it is exposed, in every case, and the probability of each case.

    One of the first ``honest`` members that selects itself is *exposed* with probability ``marked``.
    """
    members = np.arange(size)
    can_be_exposed = (members < honest) & (marked > 0)
    options = [range(size + 1) if can else range(size) for can in can_be_exposed]
    choices = np.array(list(product(*options)))
    is_exposed = choices == size
    weights = np.ones(choices.shape)
    weights[is_exposed] = marked
    weights[(choices == members) & can_be_exposed] = 1 - marked
    selections = np.where(is_exposed, members, choices)
    return selections, is_exposed, weights.prod(axis=1) / size**size


def number_views(*parts):
    """Returns a number from 0 for each outcome. Two outcomes get the same one if they agree in all parts.

    A part holds small natural numbers, and can be broadcast to the axes [flipped labels, selections, item].
    """
    codes = 0
    for part in parts:
        base = int(part.max(initial=0)) + 1
        for item in np.moveaxis(part, -1, 0):
            codes = codes * base + item
    shape = np.broadcast_shapes(*(part.shape[:-1] for part in parts))
    _, numbers = np.unique(np.broadcast_to(codes, shape), return_inverse=True)
    return numbers.reshape(shape)


def enumerated_delta(size, minimum, flip, epsilon, colluders, classes, marked=0.0):
    """Returns the delta of the best learner, from all labels, flips, selections and pools. Member 0 is the victim.

    The last ``colluders`` members tell the learner their flipped label, their selection, its flipped label, and who
    selected them. The learner chooses the pool after it has seen all that. A member that selects itself calls a
    colluder as a stand-in with probability ``marked``, and the learner is told that too.
    """
    honest = size - colluders
    labels = np.array(list(product(range(classes), repeat=size)))  # sorted by the victim's label
    is_kept = labels[:, None] == labels
    law_of_flips = np.where(is_kept, 1 - flip, flip / (classes - 1)).prod(axis=2)  # [true labels, flipped labels]
    selections, is_exposed, law_of_selections = all_selections(size, honest, marked)
    selected_labels = labels[:, selections]  # [flipped labels, selections, member]

    selected_colluder = np.where(selections >= honest, selections, 0)
    early_views = number_views(
        labels[:, None, honest:],
        selections[:, honest:],
        selected_labels[:, :, honest:],
        selected_colluder[:, :honest],
        is_exposed,
    )

    def delta_by_early_view(pool):
        """Returns what each early view adds to delta if the learner then chooses this pool, by the others' labels."""
        is_inside = np.isin(np.arange(size), pool)
        abstention = classes
        entries = np.where(is_inside & is_inside[selections], selected_labels, abstention)
        whole_views = number_views(early_views[:, :, None], entries)
        view_count = whole_views.max() + 1
        by_flipped_labels = [np.bincount(row, law_of_selections, view_count) for row in whole_views]
        by_victims_label = np.split(law_of_flips @ by_flipped_labels, classes)
        excess = np.maximum(by_victims_label[0] - math.exp(epsilon) * by_victims_label[1], 0)
        early_part = np.empty(view_count, dtype=int)
        early_part[whole_views] = early_views
        return [np.bincount(early_part, weights=row) for row in excess]

    pools = [pool for members in range(minimum, size + 1) for pool in combinations(range(size), members)]
    with_best_pools = np.max([delta_by_early_view(pool) for pool in pools], axis=0)
    return with_best_pools.sum(axis=1).max()


def assert_is_the_rosters_delta(delta, *roster, colluders=0):
    """Checks both calculations of the accountant: the delta that it prints, and the faster check of a peer."""
    assert planning.roster_profile(*roster, colluders, **MALICIOUS) == pytest.approx(delta, rel=1e-8)
    assert planning.roster_fits(*roster, delta * (1 + 1e-4), colluders, **MALICIOUS)
    assert not planning.roster_fits(*roster, delta * (1 - 1e-6), colluders, **MALICIOUS)


def test_the_worked_example_of_the_proof_equals_enumeration_and_the_accountant():
    size = 3
    minimum = 2
    roster = (size, minimum, 0.2, math.log(2))
    by_hand = 4 / 9 * 0.10 + 4 / 9 * (0.09 + 0.02)
    assert enumerated_delta(*roster, colluders=0, classes=2) == pytest.approx(by_hand)
    assert_is_the_rosters_delta(by_hand, *roster)


@pytest.mark.parametrize(("flip", "epsilon"), [(0.05, 1.0), (0.2, 0.5), (0.3, 0.1)])
def test_delta_is_the_maximum_of_the_formula_over_all_pools_and_labels(flip, epsilon):
    worst = max(formula_delta(10, pool, flip, epsilon) for pool in range(7, 11))
    assert_is_the_rosters_delta(worst, 10, 7, flip, epsilon)


@pytest.mark.slow
@pytest.mark.parametrize("vector", usual_up_to(100, VECTORS["deltas"]), ids=vector_id)
def test_delta_equals_the_exact_values(vector):
    roster = vector["size"], vector["pool_minimum"], vector["flip_probability"], vector["epsilon"]
    exact = vector["delta"]
    assert exact <= planning.roster_profile(*roster, rule=Rule.CURIOUS) <= exact * (1 + 1e-8)
    assert planning.roster_fits(*roster, exact * 1.01, rule=Rule.CURIOUS)
    assert exact == 0 or not planning.roster_fits(*roster, exact * (1 - 1e-6), rule=Rule.CURIOUS)


@pytest.mark.slow
@pytest.mark.parametrize("vector", usual_up_to(40, VECTORS["least_flips"]), ids=vector_id)
def test_planned_flips_are_never_below_the_exact_ones_and_at_most_a_thousandth_above(vector):
    size = vector["size"]
    minimum = vector["pool_minimum"]
    epsilon = vector["epsilon"]
    flips = [planning.least_roster_flip(size, minimum, epsilon, vector["target_delta"], rule=Rule.CURIOUS)]
    if vector["target_delta"] == 1 / size**2:
        plan = planning.plan_roster(size, epsilon, (size - minimum + 0.5) / size, rule=Rule.CURIOUS)
        assert plan.holding_minimum == minimum
        assert plan.pool is True
        flips.append(plan.flip_probability)
    assert vector["flip_probability"] <= min(flips) <= max(flips) <= 1.001 * vector["flip_probability"]


def test_the_smallest_pool_is_not_always_the_worst():
    smallest = formula_delta(40, 24, 0.1976, 0.5)
    worst = formula_delta(40, 36, 0.1976, 0.5)
    assert 10 < worst / smallest < 12
    assert planning.roster_profile(40, 24, 0.1976, 0.5, rule=Rule.CURIOUS) == pytest.approx(worst, rel=1e-8)
    assert not planning.roster_fits(40, 24, 0.1976, 0.5, 0.999 * worst, rule=Rule.CURIOUS)


@pytest.mark.slow
@pytest.mark.parametrize(("flip", "epsilon"), [(0.2, 0.5), (0.02, 2.0), (0.3, 0.0)])
@pytest.mark.parametrize(("size", "minimum"), [(2, 1), (4, 1), (4, 3), (5, 3)])
def test_delta_against_the_learner_alone_equals_enumeration(size, minimum, flip, epsilon):
    exact = enumerated_delta(size, minimum, flip, epsilon, colluders=0, classes=2)
    assert planning.roster_profile(size, minimum, flip, epsilon, rule=Rule.CURIOUS) == pytest.approx(exact, rel=1e-9)


@pytest.mark.slow
@pytest.mark.parametrize(("flip", "epsilon"), [(0.2, 0.5), (0.02, 2.0)])
@pytest.mark.parametrize(
    ("size", "minimum", "colluders", "classes"),
    [
        *((3, 2, colluders, classes) for colluders in (1, 2) for classes in (2, 3)),
        *((4, minimum, colluders, 2) for minimum in (1, 3, 4) for colluders in (1, 2, 3)),
        *((4, 3, colluders, 3) for colluders in (0, 1)),
        (4, 2, 0, 3),
        (5, 4, 1, 2),
    ],
)
def test_the_bound_covers_enumeration_with_colluders_and_classes(size, minimum, colluders, classes, flip, epsilon):
    exact = enumerated_delta(size, minimum, flip, epsilon, colluders, classes)
    roster = (size, minimum, flip, epsilon)
    rule = {"num_classes": classes, **MALICIOUS}
    bound = planning.roster_profile(*roster, colluders, **rule)
    assert exact * (1 - 1e-12) <= bound < 2 * exact
    assert not planning.roster_fits(*roster, exact * (1 - 1e-6), colluders, **rule)
    assert planning.roster_fits(*roster, bound * 1.001, colluders, **rule)


@pytest.mark.parametrize(
    ("size", "minimum", "colluders", "classes"), [(3, 2, 1, 3), (4, 3, 1, 2), (4, 2, 2, 2), (5, 5, 1, 2)]
)
def test_the_default_bound_covers_enumeration_with_stand_ins(size, minimum, colluders, classes):
    calls = math.ceil(math.log2(size))
    marked = 1 - math.comb(size - 1 - colluders, calls) / math.comb(size - 1, calls)
    exact = enumerated_delta(size, minimum, 0.02, 2.0, colluders, classes, marked)
    bound = planning.roster_profile(size, minimum, 0.02, 2.0, colluders, num_classes=classes, rule=Rule.CURIOUS)
    assert exact * (1 - 1e-12) <= bound < 2 * exact


@pytest.mark.parametrize("rule", ["malicious", "curious"])
@pytest.mark.parametrize(("size", "colluders", "classes"), [(3, 1, 3), (4, 1, 2), (4, 2, 2)])
def test_the_epsilon_against_colluders_at_the_learners_delta_covers_enumeration(size, colluders, classes, rule):
    flip, delta = 0.1, 1 / size**2
    calls = math.ceil(math.log2(size)) if rule == "curious" else 0
    marked = 1 - math.comb(size - 1 - colluders, calls) / math.comb(size - 1, calls)
    cluster = {"cluster_size": size, "flip_probability": flip, "num_classes": classes, "colluders": (colluders,)}
    for asked_delta in (delta, None):  # epsilon is searched, or it follows from that at the larger delta
        stated = p2p_labeldp.account(**cluster, delta=asked_delta, tolerated_loss=0.4, rule=rule).guarantees
        epsilon = one_delta.comparable(stated)[1].epsilon
        assert 0 < enumerated_delta(size, size - 1, flip, epsilon, colluders, classes, marked) <= delta


def test_a_colluder_that_is_called_as_a_stand_in_exposes_the_victim():
    """These two ways to learn the victim's flipped label alone exceed the delta against a malicious learner."""
    plan = planning.plan_roster(50, 2.0, 0.05, rule=Rule.CURIOUS)
    flip = plan.flip_probability
    colluder_selects_victim = 1 / 50
    victim_calls_colluder = 1 / 50 * 6 / 49  # it selects itself, and has 6 stand-ins
    exposed = colluder_selects_victim + (1 - colluder_selects_victim) * victim_calls_colluder
    for rule in (Rule.CURIOUS, Rule.MALICIOUS):
        _learner, with_colluder, *_ = views.roster_views(plan=replace(plan, rule=rule))
        delta_of_exposure = exposed * (1 - flip - math.exp(with_colluder.epsilon) * flip)
        assert (delta_of_exposure > with_colluder.delta) == (rule is Rule.MALICIOUS)


@pytest.mark.slow
def test_rosters_with_different_numbers_of_known_members_are_checked_together():
    plans = planning.plan_rosters([20, 50, 200], 1.0, 0.25, rule=Rule.CURIOUS)
    plans += [replace(plan, rule=Rule.MALICIOUS) for plan in plans]
    deltas = [
        planning.roster_profile(plan.size, plan.holding_minimum, plan.flip_probability, 1, 1, rule=plan.rule)
        for plan in plans
    ]
    for factor in (0.9999, 1.001):
        assert planning.rosters_fit(plans, 1.0, [factor * delta for delta in deltas], 1) == [factor > 1] * 6


@pytest.mark.parametrize(
    ("size", "minimum", "colluders"),
    [
        (10, 8, 2),
        (12, 3, 5),
        pytest.param(30, 23, 1, marks=pytest.mark.slow),
        pytest.param(30, 18, 4, marks=pytest.mark.slow),
    ],
)
@pytest.mark.parametrize(("flip", "epsilon"), [(0.2, 0.5), (0.05, 1.0)])
def test_colluders_are_taken_out_of_the_roster(size, minimum, colluders, flip, epsilon):
    honest = size - colluders
    pools = range(max(1, minimum - colluders), honest + 1)
    delta_if_missed = max(formula_delta(honest, pool, flip, epsilon, known=colluders) for pool in pools)
    delta_if_hit = 1 - flip - math.exp(epsilon) * flip
    hit = 1 - (1 - 1 / size) ** colluders  # probability that a colluder selects the victim
    expected = hit * delta_if_hit + (1 - hit) * delta_if_missed
    assert_is_the_rosters_delta(expected, size, minimum, flip, epsilon, colluders=colluders)


@pytest.mark.slow
def test_the_fast_check_agrees_with_the_exact_sum_in_drawn_rosters():
    rng = np.random.default_rng(0)
    for _ in range(depth.choose(usual=12, full=40)):
        size = int(rng.integers(6, 90))
        minimum = int(rng.integers(1, size + 1))
        colluders = int(rng.integers(3))
        roster = size, minimum, rng.uniform(0.01, 0.2), rng.choice([0.2, 0.5, 0.8, 1.0, 1.3])
        exact = planning.roster_profile(*roster, colluders, **MALICIOUS)
        assert exact < 1e-10 or not planning.roster_fits(*roster, exact * 0.999, colluders, **MALICIOUS), roster
        assert planning.roster_fits(*roster, exact * 1.01 + 1e-11, colluders, **MALICIOUS), roster


@pytest.mark.parametrize("colluders", [0, 2])
def test_the_bound_for_huge_rosters_covers_the_exact_sum(colluders):
    roster = TwoClassRoster(120, 90, colluders, Case.POOL, Rule.CURIOUS)
    assert roster.deltas(0.1, [0.5])[0] <= roster.bound(0.1, 0.5, 1e-9)


@pytest.mark.slow
@pytest.mark.parametrize("classes", [2, 3])
@pytest.mark.parametrize("epsilon", depth.cases([0.5, 2.0], usual=[2.0]))
def test_a_peer_accepts_the_plans_of_many_sizes_but_no_smaller_flip(epsilon, classes):
    sizes = range(2, 160, 11 if classes == 2 else 50)
    planning._plans.clear()
    plans = planning.plan_rosters(sizes, epsilon, 0.25, num_classes=classes, rule=Rule.CURIOUS)
    planning._plans.clear()  # otherwise the plans are not checked again
    deltas = [plan.delta for plan in plans]
    assert all(planning.rosters_fit(plans, epsilon, deltas))
    smaller = [replace(plan, flip_probability=plan.flip_probability * 0.999) for plan in plans]
    assert not any(planning.rosters_fit(smaller, epsilon, deltas))
    assert plans == [
        planning.plan_roster(size, epsilon, 0.25, num_classes=classes, rule=Rule.CURIOUS) for size in sizes
    ]


@pytest.mark.parametrize("classes", [2, 3])
def test_each_plan_is_checked_and_remembered_under_its_own_rule(classes):
    agreed = planning.plan_roster(50, 1.0, 0.25, num_classes=classes, rule=Rule.CURIOUS)
    planning._plans.clear()
    planning.remember(agreed, 1.0)
    assert planning.rosters_fit([agreed, replace(agreed, rule=Rule.VERSION_0_2)], 1.0, [agreed.delta] * 2) == [
        True,
        False,
    ]
    earlier = stored_plan(50, 1.0, 0.25, num_classes=classes)
    assert earlier.flip_probability > agreed.flip_probability


def test_a_roster_that_clearly_fails_is_refused_without_halving_all_blocks(monkeypatch):
    evaluated = []
    ratios = roster_blocks._delta_ratios

    def count_blocks(rosters, blocks, **options):
        evaluated.append(blocks.shape[1])
        return ratios(rosters, blocks, **options)

    monkeypatch.setattr(roster_blocks, "_delta_ratios", count_blocks)
    assert not planning.roster_fits(1000, 750, 0.2, 0.07, 1e-6, rule=Rule.CURIOUS)
    assert sum(evaluated) < 100


@pytest.mark.slow
def test_plan_and_account_use_the_rule_that_they_are_asked_for():
    cluster = {"cluster_size": 50, "tolerated_loss": 0.25}
    assert p2p_labeldp.plan(**cluster, epsilon=1.0, adversary="curious").flip_probability == 0.040867
    plan = p2p_labeldp.plan(**cluster, epsilon=1.0, delta=0.02, colluders=1, adversary="malicious")
    learner, coalition, *_ = p2p_labeldp.account(
        **cluster, flip_probability=plan.flip_probability, delta=0.02, adversary="malicious"
    ).guarantees
    assert learner.method == "exact: resampling, agreed pool of 38 or more of 50"
    assert learner.epsilon < coalition.epsilon == plan.epsilon == pytest.approx(1.0, abs=1e-3)
