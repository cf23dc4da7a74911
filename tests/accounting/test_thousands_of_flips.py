"""A roster with thousands of flips gets an epsilon close to that of a direct sum, and others keep their digits."""

import numpy as np
import pytest
from scipy.stats import binom

from p2p_labeldp import account
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.distributions import block_divergences, roster_blocks
from p2p_labeldp.accounting.rule import Rule

SIZE = 20_000
DELTA = 1 / SIZE**2


def likely(trials, probability):
    """Returns the counts within nine standard deviations of the mean, and their probabilities."""
    mean, deviation = binom.mean(trials, probability), binom.std(trials, probability)
    counts = np.arange(max(0, int(mean - 9 * deviation)), min(trials, int(mean + 9 * deviation)) + 1)
    return counts, binom.pmf(counts, trials, probability)


def summed_deltas(pool, unlike, flip, epsilon, reports):
    """Returns delta in both directions if ``unlike`` of the others have label one, by summing over all outcomes."""
    (gained, of_gained), (kept, of_kept) = likely(pool - 1 - unlike, flip), likely(unlike, 1 - flip)
    others = np.convolve(of_gained, of_kept)
    shares = (gained[0] + kept[0] + np.arange(others.size + 1)) / pool
    middle = round(reports * shares.mean())
    table = binom.pmf(np.arange(middle - 900, middle + 900), reports, shares[:, None])
    zero, one = others @ table[:-1], others @ table[1:]
    left, right = (1 - flip) * zero + flip * one, flip * zero + (1 - flip) * one
    return [np.maximum(a - np.exp(epsilon) * b, 0).sum() for a, b in ((left, right), (right, left))]


def computed_deltas(pool, unlike, flip, epsilon, reports):
    arrays = (np.array([value]) for value in (pool, unlike, flip))
    found = block_divergences.divergences(*arrays, epsilon, np.array([reports]), np.array([1e-4 * DELTA]))
    return np.concatenate(found)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("pool", "unlike", "flip", "epsilon", "reports"),
    [
        (20_000, 9_999, 0.35, 0.013, [20_000]),
        (20_000, 0, 0.45, 0.004, [20_000]),
        (19_000, 9_000, 0.2, 0.028, [17_900, 18_050, 19_000]),
        (15_000, 3_000, 0.49, 0.0008, [11_000, 11_250, 15_000]),
    ],
)
def test_delta_is_that_of_a_direct_sum(pool, unlike, flip, epsilon, reports):
    allowance = roster_blocks.rounding(np.array([SIZE]))[0]
    summed = np.transpose([summed_deltas(pool, unlike, flip, epsilon, count) for count in reports])
    assert summed.min() > allowance
    assert computed_deltas(pool, unlike, flip, epsilon, reports) == pytest.approx(summed, rel=0, abs=allowance / 2)


def test_only_a_noticeable_loss_changes_any_digit(monkeypatch):
    """A peer must accept the rosters of earlier versions, which centred nothing. So no delta may rise."""
    cases = [(pool, pool // 2 - 1, 0.4, 0.012, [pool]) for pool in range(7000, 14_000, 250)]
    centred = np.array([computed_deltas(*case).max() for case in cases])
    monkeypatch.setattr(block_divergences, "_NOTICED", np.inf)
    cut = np.array([computed_deltas(*case).max() for case in cases])
    assert centred[0] == cut[0]
    assert cut[-1] > 10 * centred[-1]
    assert ((centred == cut) | (centred < cut - 1e-12)).all()


@pytest.mark.slow
def test_account_is_close_to_the_direct_sum_after_one_check_of_few_cases(monkeypatch):
    cases = []
    ratios = roster_blocks._delta_ratios

    def count(rosters, blocks, **options):
        cases.append(blocks.shape[1])
        return ratios(rosters, blocks, **options)

    monkeypatch.setattr(roster_blocks, "_delta_ratios", count)
    epsilon = account(cluster_size=SIZE, flip=0.35, adversary="curious").epsilon
    assert sum(cases) < 600
    reports = round(19_000**2 / SIZE)  # the mean in the smallest pool; delta is nearly linear around it
    assert max(summed_deltas(19_000, 0, 0.35, epsilon, reports)) < DELTA
    assert max(summed_deltas(19_000, 0, 0.35, epsilon / 1.02, reports)) > DELTA


@pytest.mark.slow
def test_a_tiny_target_is_planned_with_the_flips_that_it_needs():
    plan = planning.plan_roster(SIZE, 0.0145, 0.05, rule="curious")
    assert plan.flip_probability == pytest.approx(0.35, abs=0.001)
    assert planning.roster_fits(SIZE, 19_000, plan.flip_probability, 0.0145, DELTA, rule=Rule.CURIOUS)
