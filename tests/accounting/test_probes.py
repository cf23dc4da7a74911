"""Number of probes, probability that they pass, and the term of delta that covers every enumerated arrangement."""

import itertools

import numpy as np
import pytest
from scipy.stats import binom

from p2p_labeldp.accounting import planning, probes


@pytest.mark.parametrize(
    ("size", "holding", "sent"),
    [(2, 2, 1), (5, 5, 4), (6, 6, 5), (50, 48, 5), (190, 181, 5), (191, 182, 7), (50, 40, 8)],
)
def test_a_peer_probes_five_members_seven_in_large_clusters_and_all_in_small_ones(size, holding, sent):
    assert probes.number_of_probes(size, holding) == sent


def test_one_probe_may_stay_without_a_reply_and_more_only_at_a_higher_tolerated_loss():
    assert {probes.tolerated_silence(size, planning.holding_minimum(size, 0.05)) for size in range(2, 400)} == {1}
    assert probes.tolerated_silence(50, 40) == 2


@pytest.mark.parametrize(("size", "holding"), [(9, 9), (9, 8), (10, 7)])
def test_the_probability_that_probes_pass_is_that_of_all_equally_likely_draws(size, holding):
    number, silence = probes.number_of_probes(size, holding), probes.tolerated_silence(size, holding)
    for reachable in range(1, size + 1):
        others, passed = range(1, size), 0
        not_ready = set(range(reachable, size)[: size - holding])  # these need not reply, but only few may be silent
        draws = list(itertools.combinations(others, number))
        for draw in draws:
            silent = {member for member in draw if member >= reachable}
            passed += silent <= not_ready and len(silent) <= silence
        assert probes.pass_probability(size, holding, reachable) == pytest.approx(passed / len(draws), abs=1e-12)


def ones(members, flip):
    """Distribution of the ones among the flipped labels of ``members`` members whose label is 0."""
    return binom.pmf(np.arange(members + 1), members, flip)


def delta_of_reports(pool, reachable, flip, epsilon, usual, cut_off):
    """Exact delta of ``usual`` reports from the whole pool and ``cut_off`` reports from ``reachable`` of its members.

    The peer whose label is in question is one of the reachable members; all other labels are 0.
    """
    near, far = ones(reachable - 1, flip), ones(pool - reachable, flip)
    both = []
    for kept in (1 - flip, flip):  # the flipped label is 1 with this probability
        both.append(np.zeros((usual + 1, cut_off + 1)))
        for ones_near, weight in enumerate(np.convolve(near, [1 - kept, kept])):
            shares = (ones_near + np.arange(far.size)) / pool
            of_usual = far @ binom.pmf(np.arange(usual + 1), usual, shares[:, None])
            both[-1] += weight * np.outer(of_usual, binom.pmf(np.arange(cut_off + 1), cut_off, ones_near / reachable))
    label_1, label_0 = both
    ratio = np.exp(epsilon)
    return max(np.maximum(label_1 - ratio * label_0, 0).sum(), np.maximum(label_0 - ratio * label_1, 0).sum())


def arranged_delta(size, holding, flip, epsilon, pool, reachable, cut_off, passes):
    """Delta of a round in which ``cut_off`` peers reach only ``reachable`` members and ``pool`` members answer."""
    total = 0.0
    for reports in range(cut_off + 1):
        weight = binom.pmf(reports, cut_off, passes * reachable / size)
        for usual in range(max(holding - reports, 0), size - cut_off + 1):
            both = weight * binom.pmf(usual, size - cut_off, pool / size)
            if both > 1e-9:
                total += both * delta_of_reports(pool, reachable, flip, epsilon, usual, reports)
    return total


@pytest.mark.parametrize(("epsilon", "flip"), [(1.0, 0.059582), (1.5, 0.023173), (2.5, 0.0057837)])
def test_a_learner_that_cuts_peers_off_stays_within_delta_and_would_not_without_probes(epsilon, flip):
    size, holding, delta = 20, 19, 1 / 400
    assert planning.plan_roster(size, epsilon, 0.05).flip_probability == flip  # the charge is in it
    for cut_off, pool, reachable in itertools.product((1, 3), (20, 19), (8, 13, 18)):
        arrangement = (size, holding, flip, epsilon, pool, reachable, cut_off)
        passes = float(probes.pass_probability(size, holding, reachable))
        assert arranged_delta(*arrangement, passes) <= delta
    assert arranged_delta(size, holding, flip, epsilon, 20, 1, 1, 1.0) > 10 * delta  # no probes, one peer on its own


def test_nothing_is_charged_up_to_epsilon_1_at_the_usual_tolerated_loss():
    for size, flip in [(20, 0.059582), (50, 0.037188), (100, 0.027849), (190, 0.019457), (300, 0.015426)]:
        assert probes.cut_off_delta(size, planning.holding_minimum(size, 0.05), flip, 1.0) == 0
    assert 0.4 < 2500 * probes.cut_off_delta(50, 48, 0.0025637, 2.5) < 10
