"""The intervals of several clusters cover the true share. Small rounds are enumerated, and large ones are sampled."""

import itertools
import math

import numpy as np
import pytest
from scipy.stats import binom, nbinom

from p2p_labeldp.results.share_intervals import NoisyCounts, ReportCounts, noise_reach


def round_of(members, reports, flips, classes=2, is_resampled=True):
    counts = np.zeros((len(members), classes), dtype=np.int64)
    counts[:, 0] = reports
    return ReportCounts(counts=counts, members=np.array(members), flips=np.array(flips), is_resampled=is_resampled)


def drawn_round(random, members):
    classes = random.choice([2, 2, 3, 10])
    is_resampled = random.random() < 0.8
    reporting = random.choice([[1, 1], [0.7, 0.8], [0.1, 1]]) if is_resampled else [1]
    reports = np.maximum(random.binomial(members, random.choice(reporting, len(members))), 1)
    flips = random.choice(random.choice([0, 0.002, 0.01, 0.03, 0.06, 0.15, 0.4], random.integers(1, 3)), len(members))
    return round_of(members, reports, flips, classes, is_resampled)


def chances_of_counts(played, cluster):
    """Has a row for each number of holders, and a column for each number of reports with the class."""
    members, flip, reports = played.members[cluster], played.flips[cluster], played.counts[cluster].sum()
    values = np.arange(members + 1)
    kept = binom.pmf(values, values[:, None], 1 - flip)
    gained = binom.pmf(values, members - values[:, None], flip / (played.counts.shape[1] - 1))
    flipped = np.array(list(map(np.convolve, kept, gained, strict=True)))[:, : members + 1]
    if not played.is_resampled:
        return flipped
    return flipped @ binom.pmf(np.arange(reports + 1), reports, values[:, None] / members)


def least_coverage(played):
    """Returns the exact coverage for the worst labels."""
    chances = [chances_of_counts(played, cluster) for cluster in range(len(played.members))]
    shape = [one.shape[1] for one in chances]
    fewest, most = played.bounds(played.estimates(np.indices(shape).reshape(len(shape), -1)))
    totals = np.indices(played.members + 1).sum(axis=0)
    least = 1.0
    for total in range(totals.max() + 1):
        coverage = ((fewest <= total) & (total <= most)).reshape(shape)
        for one in chances:
            coverage = np.tensordot(coverage, one, axes=(0, 1))
        least = min(least, coverage[totals == total].min())
    return least


@pytest.mark.parametrize("flip", [0, 0.01, 0.07, 0.3])
@pytest.mark.parametrize("reports", [(10, 10), (10, 1), (7, 6)])
def test_twenty_people_are_covered_whatever_their_labels(reports, flip):
    assert least_coverage(round_of([10, 10], reports, [flip, flip])) >= 0.95


@pytest.mark.slow
@pytest.mark.parametrize("settings", [150, pytest.param(5000, marks=pytest.mark.full_depth)])
def test_small_rounds_are_covered_whatever_their_labels(settings):
    random = np.random.default_rng(0)
    for _ in range(settings):
        clusters = random.integers(1, 5)
        played = drawn_round(random, random.integers(2, (200, 80, 25, 11)[clusters - 1], clusters))
        assert least_coverage(played) >= 0.95, played


def drawn_holders(random, played):
    """Spreads a share from 0 to 1 evenly, unevenly, or over the clusters that have lost most reports."""
    share = random.choice([0, 0.003, 0.03, random.random(), 0.5, 1])
    lost = played.members / played.counts.sum(axis=1)
    factors = random.choice([np.ones(len(lost)), random.exponential(size=len(lost)), lost >= np.quantile(lost, 0.7)])
    return random.binomial(played.members, np.minimum(share * factors, 1))


def sampled_estimates(random, played, holders, rounds):
    shape = rounds, len(holders)
    counts = random.binomial(holders, 1 - played.flips, shape)
    counts += random.binomial(played.members - holders, played.flips / (played.counts.shape[1] - 1), shape)
    if played.is_resampled:
        counts = random.binomial(played.counts.sum(axis=1), counts / played.members)
    return played.estimates(counts.T)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "rounds"), [(25, 10_000), pytest.param(300, 50_000, marks=pytest.mark.full_depth)]
)
def test_large_rounds_are_covered_and_have_no_bias(settings, rounds):
    """With a coverage of 95 % and no bias, another seed would fail with a probability below 1e-5."""
    random = np.random.default_rng(0)
    for _ in range(settings):
        played = drawn_round(random, random.integers(4, random.choice([12, 60, 400]), random.integers(2, 40)))
        holders = drawn_holders(random, played)
        estimates = sampled_estimates(random, played, holders, rounds)
        fewest, most = played.bounds(estimates)
        total = holders.sum()
        assert np.sum((fewest <= total) & (total <= most)) >= binom.ppf(1e-8, rounds, 0.95), (played, holders)
        assert abs(estimates.mean() - total) <= 7 * estimates.std() / math.sqrt(rounds) + 1e-6


def test_the_variance_is_that_of_the_worst_spread():
    played = round_of([6, 9, 4], [2, 9, 3], [0.2, 0.05, 0.1], classes=3)
    variances = []
    for cluster in range(3):
        chances = chances_of_counts(played, cluster)
        estimates = played.only(np.arange(3) == cluster).estimates(np.arange(chances.shape[1])[None])
        assert chances @ estimates == pytest.approx(np.arange(len(chances)))
        variances.append(chances @ estimates**2 - (chances @ estimates) ** 2)
    largest = np.zeros(20)
    for spread in itertools.product(*map(enumerate, variances)):
        total, variance = map(sum, zip(*spread, strict=True))
        largest[total] = max(largest[total], variance)
    assert played._largest_variances() == pytest.approx(largest)


def test_an_impossible_estimate_keeps_an_interval():
    everybody, nobody = round_of([50, 50], [50, 50], [0.3, 0.3]).shares("ab")
    assert (everybody.share, nobody.share, nobody.interval[0]) == (1, 0, 0)
    assert nobody.interval[1] == pytest.approx(1 - everybody.interval[0])
    assert nobody.interval[1] > 0.3


def test_erased_labels_allow_every_share():
    erased = round_of([9, 9], [9, 9], [2 / 3, 2 / 3], classes=3)
    assert ({one.interval for one in erased.shares("abc")}, erased.margin()) == ({(0, 1)}, 0.5)


@pytest.mark.parametrize(("shape", "scale"), [(1, 1), (1.1, 0.05), (1.1, 30), (9.5, 2), (700, 1)])
def test_the_reach_of_masked_counts_is_the_quantile_of_their_noise(shape, scale):
    polya = nbinom.pmf(np.arange(2000), shape, 1 - math.exp(-1 / scale))
    chances = np.convolve(polya, polya[::-1])
    sizes = abs(np.arange(-1999, 2000))
    reach = noise_reach(shape, scale, 10**6)
    assert chances[sizes < reach].sum() < 0.95 <= chances[sizes <= reach].sum()


@pytest.mark.parametrize(("scale", "upper"), [(1, 0.15), (10_000, 1)])
def test_a_negative_masked_count_keeps_an_interval(scale, upper):
    counts = NoisyCounts(counts=np.array([[29, -9]]), members=np.array([20]), shapes=np.ones(1), scale=scale)
    assert counts.shares("ab")[1].interval == (0, upper)
