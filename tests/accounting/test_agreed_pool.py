"""The delta of an agreed pool equals exact values, and covers a learner that chooses the pool with its colluders."""

import json
import math
from dataclasses import replace
from itertools import combinations, product
from pathlib import Path

import numpy as np
import pytest
from scipy import stats

from p2p_labeldp.accounting import planning, targets, views
from p2p_labeldp.accounting.distributions import roster_blocks
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.two_class_rosters import TwoClassRoster

VECTORS = json.loads(Path(__file__).with_name("agreed_pool.json").read_text())
MALICIOUS = {"pool": True, "calls_all": True}


def name(vector):
    return f"{vector['pool_minimum']} of {vector['size']} at {vector['epsilon']}"


def summed(size, pool, flip, epsilon, known=0):
    """Returns the delta of one pool by the sum in the proof, for the worst labels of its unknown members."""
    unknown, deltas = max(1, pool - known), []
    keep, lose = 1 - flip - math.exp(epsilon) * flip, math.exp(epsilon) * (1 - flip) - flip
    counts = np.arange(pool + 1)
    ones = stats.binom.pmf(counts, counts[:, None], (np.arange(unknown + 1) / unknown)[:, None, None])
    for true in range(unknown):
        flipped = np.convolve(
            stats.binom.pmf(np.arange(true + 1), true, 1 - flip),
            stats.binom.pmf(np.arange(unknown - true), unknown - 1 - true, flip),
        )
        excess = np.tensordot(flipped, keep * ones[:-1] - lose * ones[1:], axes=1)  # by reports and reported ones
        deltas.append(stats.binom.pmf(counts, pool, unknown / size) @ np.maximum(excess, 0).sum(axis=1))
    return max(deltas)


def enumerated(size, minimum, flip, epsilon, colluders, classes, marked=0.0):
    """Returns the delta of the best learner, from all labels, flips, selections and pools. Member 0 is the victim.

    The last ``colluders`` members tell the learner their flipped label, their selection, its flipped label, and who
    selected them. The learner chooses the pool after it has seen all that. A member that selects itself calls a
    colluder as a stand-in with probability ``marked``, and the learner is told that too.
    """
    labels = np.array(list(product(range(classes), repeat=size)))
    flips = np.where(labels[:, None] == labels, 1 - flip, flip / (classes - 1)).prod(axis=2)  # [true, flipped]
    honest, base, own = size - colluders, max(size + 1, classes) + 1, np.arange(size)
    choices = np.array(list(product(*(range(size + (marked > 0 and i < honest)) for i in own))))  # ``size``: exposed
    chances = np.where(choices == size, marked, np.where((choices == own) & (own < honest), 1 - marked, 1)).prod(axis=1)
    selections = np.where(choices == size, own, choices)
    selected = labels[:, selections]  # [flipped labels, selections, member]
    told = [selected[:, :, honest:], labels[:, None, honest:], selections[:, honest:]]
    told.append(np.where(choices < honest, size + 1, choices)[:, :honest])
    digits = np.concatenate([np.broadcast_to(part, (*selected.shape[:2], part.shape[-1])) for part in told], axis=2)
    _, before = np.unique(digits @ base ** np.arange(digits.shape[2]), return_inverse=True)
    before = before.reshape(selected.shape[:2])
    same_others = classes ** (size - 1)  # rows of ``labels`` with the same label of the victim
    best = np.zeros((same_others, before.max() + 1))
    for members in (chosen for m in range(minimum, size + 1) for chosen in combinations(range(size), m)):
        inside = np.isin(np.arange(size), members)
        reports = np.where(inside & inside[selections], selected, classes) @ base ** np.arange(size)
        seen, view = np.unique(before * base**size + reports, return_inverse=True)
        laws = flips @ [np.bincount(row, chances, len(seen)) for row in view.reshape(before.shape)] / size**size
        excess = np.maximum(laws[:same_others] - math.exp(epsilon) * laws[same_others : 2 * same_others], 0)
        best = np.maximum(best, [np.bincount(seen // base**size, weights=row) for row in excess])
    return best.sum(axis=1).max()


@pytest.mark.slow
@pytest.mark.parametrize("vector", VECTORS["deltas"], ids=name)
def test_delta_equals_the_exact_values(vector):
    roster = vector["size"], vector["pool_minimum"], vector["flip_probability"], vector["epsilon"]
    exact = vector["delta"]
    assert exact <= planning.roster_profile(*roster, pool=True) <= exact * (1 + 1e-8)
    assert planning.roster_fits(*roster, exact * 1.01, pool=True)
    assert exact == 0 or not planning.roster_fits(*roster, exact * (1 - 1e-6), pool=True)


@pytest.mark.slow
@pytest.mark.parametrize("vector", VECTORS["least_flips"], ids=name)
def test_planned_flips_are_never_below_the_exact_ones_and_at_most_a_thousandth_above(vector):
    size, minimum, epsilon = vector["size"], vector["pool_minimum"], vector["epsilon"]
    flips = [planning.least_roster_flip(size, minimum, epsilon, vector["target_delta"], pool=True)]
    if vector["target_delta"] == 1 / size**2:
        plan = planning.plan_roster(size, epsilon, (size - minimum + 0.5) / size, pool=True)
        assert (plan.holding_minimum, plan.pool) == (minimum, True)
        flips.append(plan.flip_probability)
    assert vector["flip_probability"] <= min(flips) <= max(flips) <= 1.001 * vector["flip_probability"]


def test_the_smallest_pool_is_not_always_the_worst():
    smallest, worst = (summed(40, pool, 0.1976, 0.5) for pool in (24, 36))
    assert 10 < worst / smallest < 12
    assert planning.roster_profile(40, 24, 0.1976, 0.5, pool=True) == pytest.approx(worst, rel=1e-8)
    assert not planning.roster_fits(40, 24, 0.1976, 0.5, 0.999 * worst, pool=True)


@pytest.mark.slow
@pytest.mark.parametrize(("flip", "epsilon"), [(0.2, 0.5), (0.02, 2.0), (0.3, 0.0)])
@pytest.mark.parametrize(("size", "minimum"), [(2, 1), (4, 1), (4, 3), (5, 3)])
def test_delta_against_the_learner_alone_equals_enumeration(size, minimum, flip, epsilon):
    exact = enumerated(size, minimum, flip, epsilon, 0, 2)
    assert planning.roster_profile(size, minimum, flip, epsilon, pool=True) == pytest.approx(exact, rel=1e-9)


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
    exact = enumerated(size, minimum, flip, epsilon, colluders, classes)
    roster, rule = (size, minimum, flip, epsilon), {"num_classes": classes, **MALICIOUS}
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
    exact = enumerated(size, minimum, 0.02, 2.0, colluders, classes, marked)
    bound = planning.roster_profile(size, minimum, 0.02, 2.0, colluders, num_classes=classes, pool=True)
    assert exact * (1 - 1e-12) <= bound < 2 * exact


def test_a_colluder_that_is_called_as_a_stand_in_exposes_the_victim():
    """These two ways to learn the victim's flipped label alone exceed the delta against a malicious learner."""
    plan = planning.plan_roster(50, 2.0, 0.05, pool=True)
    exposed, flip = 1 / 50 + 49 / 50 * 1 / 50 * 6 / 49, plan.flip_probability
    for calls_all in (False, True):
        stated = views.roster_views(plan=replace(plan, calls_all=calls_all))[1]
        assert (exposed * (1 - flip - math.exp(stated.epsilon) * flip) > stated.delta) == calls_all


@pytest.mark.slow
def test_rosters_with_different_numbers_of_known_members_are_checked_together():
    plans = planning.plan_rosters([20, 50, 200], 1.0, 0.25, pool=True)
    plans += [replace(plan, calls_all=True) for plan in plans]
    deltas = [
        planning.roster_profile(p.size, p.holding_minimum, p.flip_probability, 1, 1, pool=True, calls_all=p.calls_all)
        for p in plans
    ]
    for factor in (0.9999, 1.001):
        assert planning.rosters_fit(plans, 1.0, [factor * delta for delta in deltas], 1) == [factor > 1] * 6


@pytest.mark.slow
@pytest.mark.parametrize(("size", "minimum", "colluders"), [(30, 23, 1), (30, 18, 4), (12, 3, 5)])
@pytest.mark.parametrize(("flip", "epsilon"), [(0.2, 0.5), (0.05, 1.0)])
def test_colluders_are_taken_out_of_the_roster(size, minimum, colluders, flip, epsilon):
    rest = size - colluders
    pools = range(max(1, minimum - colluders), rest + 1)
    unseen = max(summed(rest, pool, flip, epsilon, colluders) for pool in pools)
    hit = 1 - (1 - 1 / size) ** colluders
    expected = hit * (1 - flip - math.exp(epsilon) * flip) + (1 - hit) * unseen
    roster = size, minimum, flip, epsilon
    assert planning.roster_profile(*roster, colluders, **MALICIOUS) == pytest.approx(expected, rel=1e-8)
    assert planning.roster_fits(*roster, expected * (1 + 1e-4), colluders, **MALICIOUS)
    assert not planning.roster_fits(*roster, expected * (1 - 1e-6), colluders, **MALICIOUS)


@pytest.mark.slow
def test_the_fast_check_agrees_with_the_exact_sum_in_drawn_rosters():
    rng = np.random.default_rng(0)
    for _ in range(40):
        size = int(rng.integers(6, 90))
        minimum, colluders = int(rng.integers(1, size + 1)), int(rng.integers(3))
        roster = size, minimum, rng.uniform(0.01, 0.2), rng.choice([0.2, 0.5, 0.8, 1.0, 1.3])
        exact = planning.roster_profile(*roster, colluders, **MALICIOUS)
        assert exact < 1e-10 or not planning.roster_fits(*roster, exact * 0.999, colluders, **MALICIOUS), roster
        assert planning.roster_fits(*roster, exact * 1.01 + 1e-11, colluders, **MALICIOUS), roster


@pytest.mark.parametrize("colluders", [0, 2])
def test_the_bound_for_huge_rosters_covers_the_exact_sum(colluders):
    roster = TwoClassRoster(120, 90, colluders, Case.POOL)
    assert roster.delta(0.1, 0.5) <= roster.bound(0.1, 0.5, 1e-9)


@pytest.mark.slow
@pytest.mark.parametrize("classes", [2, 3])
@pytest.mark.parametrize("epsilon", [0.5, 2.0])
def test_a_peer_accepts_the_plans_of_many_sizes_but_no_smaller_flip(epsilon, classes):
    sizes = range(2, 160, 11 if classes == 2 else 50)
    planning._plans.clear()
    plans = planning.plan_rosters(sizes, epsilon, 0.25, num_classes=classes, pool=True)
    planning._plans.clear()  # otherwise the plans are not checked again
    deltas = [plan.delta for plan in plans]
    assert all(planning.rosters_fit(plans, epsilon, deltas))
    smaller = [replace(plan, flip_probability=plan.flip_probability * 0.999) for plan in plans]
    assert not any(planning.rosters_fit(smaller, epsilon, deltas))
    assert plans == [planning.plan_roster(size, epsilon, 0.25, num_classes=classes, pool=True) for size in sizes]


@pytest.mark.parametrize("classes", [2, 3])
def test_each_plan_is_checked_and_remembered_under_its_own_rule(classes):
    agreed = planning.plan_roster(50, 1.0, 0.25, num_classes=classes, pool=True)
    planning._plans.clear()
    planning.remember(agreed, 1.0)
    assert planning.rosters_fit([agreed, replace(agreed, pool=False)], 1.0, [agreed.delta] * 2) == [True, False]
    assert (
        planning.plan_roster(50, 1.0, 0.25, num_classes=classes, rule="0.2.0").flip_probability
        > agreed.flip_probability
    )


def test_a_roster_that_clearly_fails_is_refused_without_halving_all_blocks(monkeypatch):
    evaluated, ratios = [], roster_blocks._delta_ratios

    def counted(rosters, blocks, **options):
        evaluated.append(blocks.shape[1])
        return ratios(rosters, blocks, **options)

    monkeypatch.setattr(roster_blocks, "_delta_ratios", counted)
    assert not planning.roster_fits(1000, 750, 0.2, 0.07, 1e-6, pool=True)
    assert sum(evaluated) < 100


@pytest.mark.slow
def test_targets_and_views_use_the_rule_that_they_are_asked_for():
    cluster = {"cluster_size": 50, "tolerated_loss": 0.25}
    assert targets.plan(**cluster, target_epsilon=1.0, rule="0.2.0").flip_probability == 0.070621
    assert targets.plan(**cluster, target_epsilon=1.0, adversary="curious").flip_probability == 0.040867
    plan = targets.plan(**cluster, target_epsilon=1.0, delta=0.02, colluders=1, adversary="malicious")
    learner, coalition, *_ = views.views(
        **cluster, flip_probability=plan.flip_probability, delta=0.02, adversary="malicious"
    )
    assert learner.method == "exact: resampling, agreed pool of 38 or more of 50"
    assert learner.epsilon < coalition.epsilon == plan.epsilon == pytest.approx(1.0, abs=1e-3)
