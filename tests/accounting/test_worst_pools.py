"""The search over blocks of pools finds the delta of a direct sum over all pools, labels and numbers of reports."""

import numpy as np
import pytest
from scipy import stats
from support import depth

from p2p_labeldp import Accountant
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.distributions import worst_pools
from p2p_labeldp.accounting.distributions.flipped_ones import Pool
from p2p_labeldp.accounting.distributions.reported_ones import deltas_by_count
from p2p_labeldp.accounting.distributions.worst_pools import PoolBlock, PoolProfiles
from p2p_labeldp.accounting.ledger import label_rounds, sum_of_releases
from p2p_labeldp.accounting.ranges import ROUGH
from p2p_labeldp.accounting.roster_colluders import Remainder
from p2p_labeldp.accounting.two_class_rosters import EXACT

EPSILONS = np.array([0.0, 0.1, 0.5, 1.0, 1.4, 2.5])


def direct_deltas(roster, pool, flip, epsilon):
    """Returns the delta of one pool for each number of true ones, with other code and without any truncation."""
    unknown = max(1, pool - roster.known)
    weights = stats.binom.pmf(np.arange(pool + 1), pool, unknown / roster.members)
    labels = Pool(unknown, flip, 0.0)
    return sum(weights[reports] * deltas_by_count(labels, reports, epsilon) for reports in range(1, pool + 1))


def direct_profile(roster, flip):
    pools = range(roster.least, roster.members + 1)
    return np.array([max(direct_deltas(roster, pool, flip, point).max() for pool in pools) for point in EPSILONS])


def found_profile(roster, flip, tolerance):
    return PoolProfiles(roster, flip, EPSILONS, tolerance).worst(np.zeros(EPSILONS.size))[0]


def drawn_rosters(count):
    rng = np.random.default_rng(0)
    for _ in range(count):
        members = int(rng.integers(1, 26))
        roster = Remainder(0.0, members, int(rng.integers(1, members + 1)), int(rng.choice([0, 0, 1, 4])))
        yield roster, float(rng.choice([0.0, 1e-6, 0.01, 0.08, 0.2, 0.35, 0.49]))


@pytest.mark.slow
def test_each_delta_is_at_least_the_direct_sum_and_within_the_tolerance():
    for roster, flip in drawn_rosters(depth.choose(usual=20, full=100)):
        direct = direct_profile(roster, flip)
        for tolerance, allowed in ((EXACT, 1e-8), (ROUGH, 1.001 * ROUGH)):
            found = found_profile(roster, flip, tolerance)
            assert np.all(direct * (1 - 2e-11) <= found), (roster, flip)  # the direct sum is rounded up too
            assert np.all(found <= direct * (1 + allowed) + 2 * tolerance * worst_pools.LEAST_DELTA), (roster, flip)


def test_the_worst_pool_can_be_larger_than_the_smallest_and_have_mixed_labels():
    roster = Remainder(0.0, 40, 24, 0)
    _, pool = PoolProfiles(roster, 0.1976, np.array([0.5]), EXACT).worst(np.zeros(1))
    assert pool.size > 24
    roster = Remainder(0.0, 12, 12, 0)
    by_count = direct_deltas(roster, 12, 0.3, 0.0)
    [delta], pool = PoolProfiles(roster, 0.3, np.array([0.0]), EXACT).worst(np.zeros(1))
    assert delta == pytest.approx(by_count.max(), rel=1e-9)
    assert by_count[pool.unlike] == pytest.approx(delta, rel=1e-9)


@pytest.mark.parametrize("block", [PoolBlock(9, 14, 0, 0), PoolBlock(12, 12, 1, 5), PoolBlock(7, 14, 2, 6)])
def test_a_block_covers_each_of_its_pools_and_both_majorities(block):
    roster = Remainder(0.0, 14, 7, 0)
    [bound] = PoolProfiles(roster, 0.1, np.array([0.4]), EXACT).of(block)
    for pool in range(block.first, block.last + 1):
        by_count = direct_deltas(roster, pool, 0.1, 0.4)
        counts = slice(block.fewest, min(block.most, (pool - 1) // 2) + 1)
        assert max(by_count[counts].max(), by_count[::-1][counts].max()) <= bound


@pytest.mark.slow
def test_a_delta_far_below_the_rounding_of_a_sum_to_one_keeps_its_digits():
    roster = Remainder(0.0, 200, 150, 0)
    direct = direct_deltas(roster, 150, 0.02, 1.55)
    [found] = PoolProfiles(roster, 0.02, np.array([1.55]), EXACT).of(PoolBlock(150, 150, 0, 0))
    assert 1e-16 < found < 1e-12
    assert found == pytest.approx(max(direct[0], direct[-1]), rel=1e-8, abs=0)


def test_no_factor_overflows_if_the_numbers_of_reports_are_far_apart():
    reports = np.array([1, 30, 150, 400])
    flipped = stats.binom.pmf(np.arange(50), 49, 0.5)
    rows = []
    for part, zero, one in worst_pools._reported_ones(50, 0, flipped, reports, tail=0.0):
        ones = np.arange(zero.shape[1])
        draws = stats.binom.pmf(ones, reports[part, None, None], np.arange(51)[:, None] / 50)
        assert zero == pytest.approx(flipped @ draws[:, :-1], rel=1e-10, abs=1e-90)
        assert one == pytest.approx(flipped @ draws[:, 1:], rel=1e-10, abs=1e-90)
        rows += reports[part].tolist()
    assert sorted(rows) == reports.tolist()


def test_what_is_truncated_is_added_to_delta(monkeypatch):
    roster = Remainder(0.0, 25, 20, 0)
    direct = direct_profile(roster, 0.08)
    monkeypatch.setattr(worst_pools, "LEAST_DELTA", 1e7)  # so that each tail is about 1e-4
    assert np.all(direct <= found_profile(roster, 0.08, EXACT))


@pytest.mark.slow
@pytest.mark.parametrize(("size", "classes"), depth.cases([(300, 2), (1000, 2), (60, 4)], usual=[(300, 2), (60, 4)]))
def test_an_accountants_total_is_less_than_half_a_percent_above_that_of_exact_deltas(size, classes, monkeypatch):
    def totals():
        for function in vars(sum_of_releases).values():
            if hasattr(function, "cache_clear"):
                function.cache_clear()
        spent = Accountant()
        for _ in range(30):
            spent.labels(cluster_size=size, epsilon=0.5, num_classes=classes, adversary="malicious")
        return spent.epsilon([1e-3, 1e-6, 1e-10])

    roster_deltas = planning.roster_deltas
    with monkeypatch.context() as exact:
        exact.setattr(
            label_rounds.planning, "roster_deltas", lambda *given, rough, **named: roster_deltas(*given, **named)
        )
        least = totals()
    found = totals()
    assert np.all(least * (1 - 1e-5) <= found)  # the convolution has rounding errors
    assert np.all(found <= 1.005 * least)
