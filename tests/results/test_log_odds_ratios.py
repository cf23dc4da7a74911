"""The intervals of the logistic fit to noisy sums, and when it states none. The tests draw their own reports."""

import numpy as np
import pytest
from scipy.optimize import minimize
from scipy.special import expit

from p2p_labeldp.mechanisms.group_totals import GroupTotals
from p2p_labeldp.results import log_odds_ratios
from p2p_labeldp.results.log_odds_ratios import LogOddsRatio, Obstacle


def resampled(rng, labels, size, flips, reporting=1.0):
    """Returns which members of pools of this size report, their sums, and the share of each pool that reports."""
    clusters = np.arange(len(labels)) // size
    flips = np.broadcast_to(flips, clusters[-1] + 1)[clusters]
    flipped = labels ^ (rng.random(len(labels)) < flips)
    reports = flipped[clusters * size + rng.integers(size, size=len(labels))]
    kept = rng.random(len(labels)) < reporting
    rows = np.bincount(clusters[kept])
    return kept, GroupTotals.of_reports(clusters[kept], reports[kept], flips[kept]), rows[rows > 0] / size


def fit(rng, terms, labels, size=1, flips=0.0, reporting=1.0):
    kept, sums, shares = resampled(rng, labels, size, flips, reporting)
    return log_odds_ratios.estimate(sums, terms[kept] - terms[kept].mean(axis=0), shares)


def partly_separated(rng, clusters, size, between):
    """Returns terms of which these shares of the variance lie between the clusters."""
    between = np.array(between)
    means = np.repeat(rng.normal(size=(clusters, len(between))), size, axis=0)
    return (np.sqrt(between) * means + np.sqrt(1 - between) * rng.normal(size=means.shape)) / 2


def drawn(rng, log_odds):
    return rng.random(len(log_odds)) < expit(log_odds)


def ordinary_fit(terms, labels):
    """Returns the coefficients and their standard errors."""
    design = np.column_stack([np.ones(len(terms)), terms])
    best = minimize(lambda b: np.mean(np.logaddexp(0, design @ b) - labels * (design @ b)), design[0], tol=1e-7).x
    risks = expit(design @ best)
    return best[1:], np.sqrt(np.diag(np.linalg.inv(design.T * (risks * (1 - risks)) @ design)))[1:]


def test_without_noise_it_is_the_ordinary_fit():
    rng = np.random.default_rng(0)
    terms = rng.normal(size=(2000, 2)) / 2
    labels = drawn(rng, terms @ [1.0, -2.0] - 1)
    coefficients, errors = ordinary_fit(terms, labels)
    values, margins = np.transpose(fit(rng, terms, labels))
    assert values == pytest.approx(coefficients, abs=1e-3)
    assert margins == pytest.approx(1.96 * errors, rel=0.01)


@pytest.mark.parametrize("reporting", [1.0, 0.6])
def test_the_variance_of_a_total_is_that_of_drawn_reports(reporting):
    """The variance of 40,000 totals has a standard error below 1 %, so this fails by chance less than 1 in 10,000."""
    rng = np.random.default_rng(0)
    risks = np.tile(np.linspace(0.05, 0.8, 30), 40_000)
    kept, sums, shares = resampled(rng, rng.random(len(risks)) < risks, 30, 0.1, reporting)
    squares = (sums.totals - sums.sum_of(risks[kept])) ** 2 / log_odds_ratios._variances(sums, risks[kept], shares)
    assert squares.mean() == pytest.approx(1, abs=0.04)


@pytest.mark.parametrize(("size", "reporting"), [(1, 1.0), (30, 1.0), (30, 0.7)])
def test_intervals_cover_with_each_clusters_own_flips(size, reporting):
    """Of 400 intervals with a coverage of 95 to 97 %, a share outside these limits has a chance below 1 in 200."""
    rng = np.random.default_rng(0)
    terms = partly_separated(rng, 3000 // size, size, [0.9, 0.5])
    flips = rng.uniform(0.01, 0.25, 3000 // size)
    truth = np.array([1.0, -0.7])
    found = np.array([fit(rng, terms, drawn(rng, terms @ truth - 1), size, flips, reporting) for _ in range(200)])
    assert 0.915 < np.mean(np.abs(found[..., 0] - truth) < found[..., 1]) < 0.995


def test_members_without_a_row_do_not_shrink_an_effect():
    """The limit is four standard errors, so this fails by chance less than 1 in 10,000."""
    rng = np.random.default_rng(0)
    terms = partly_separated(rng, 20_000, 20, [0.1])
    kept, sums, shares = resampled(rng, drawn(rng, terms[:, 0]), 20, 0.05, 0.5)
    [aware], [unaware] = (log_odds_ratios.estimate(sums, terms[kept], one) for one in (shares, np.ones(len(shares))))
    assert abs(aware.value - 1) < 2 * aware.margin < 1 - unaware.value


def test_a_misfit_between_clusters_widens_the_interval():
    rng = np.random.default_rng(0)
    terms = partly_separated(rng, 100, 100, [0.8])
    offsets = np.repeat(rng.normal(size=100), 100)
    [plain], [scattered] = (fit(rng, terms, drawn(rng, terms[:, 0] + more), 100) for more in (0, offsets))
    assert scattered.margin > 2 * plain.margin


def test_flipped_labels_that_are_not_logistic_still_cover_the_ordinary_fit(monkeypatch):
    """The weights of the two fits make them differ by several standard errors here, so most plain intervals miss."""
    rng = np.random.default_rng(0)
    terms = rng.normal(size=(40_000, 1)) / 2
    labels = rng.random(40_000) < 0.06 + 0.9 * expit(3 * terms[:, 0] - 2.5)
    [truth], _ = ordinary_fit(terms, labels)

    def covered():
        found = [fit(rng, terms, labels, flips=0.25)[0] for _ in range(10)]
        return sum(abs(one.value - truth) < one.margin for one in found)

    assert covered() >= 9
    monkeypatch.setattr(log_odds_ratios, "_squared_drift", lambda *_: np.zeros(2))
    assert covered() <= 5


def test_each_obstacle_of_the_features_is_named_and_spares_the_others():
    rng = np.random.default_rng(0)
    good, repeated, mixed = partly_separated(rng, 200, 50, [0.9, 0.9, 0.0]).T
    terms = np.column_stack([good, repeated, -repeated, mixed, np.zeros(10_000)])
    first, *others = fit(rng, terms, drawn(rng, good + mixed), 50, 0.05)
    assert isinstance(first, LogOddsRatio)
    assert others == [Obstacle.COLLINEAR, Obstacle.COLLINEAR, Obstacle.MIXED, Obstacle.CONSTANT]


def test_three_clusters_estimate_two_terms_but_not_three():
    rng = np.random.default_rng(0)
    terms = np.repeat([[0.0, 0.0, 0.0], [1.0, 0.0, 1.0], [0.0, 1.0, 1.0]], 1000, axis=0)
    terms[:, 2] += rng.normal(size=3000)
    labels = drawn(rng, terms[:, 0])
    assert all(isinstance(one, LogOddsRatio) for one in fit(rng, terms[:, :2], labels, 1000))
    assert fit(rng, terms, labels, 1000) == [Obstacle.FEW_CLUSTERS] * 3


@pytest.mark.parametrize("ridge", [1 / 10**2, 1 / 20**2, 1 / 200**2])
def test_a_category_without_cases_has_no_number_and_the_ridge_decides_no_other(monkeypatch, ridge):
    def fitted():
        rng = np.random.default_rng(0)
        terms = np.column_stack([rng.normal(size=4000) / 2, np.arange(4000) < 400])
        return fit(rng, terms, drawn(rng, terms[:, 0]) & (terms[:, 1] == 0))

    usual, _ = fitted()
    monkeypatch.setattr(log_odds_ratios, "_RIDGE", ridge)
    number, category = fitted()
    assert category is Obstacle.ONE_CLASS
    assert number == pytest.approx(usual, abs=0.002)


@pytest.mark.parametrize(("share", "flips"), [(0.0, 0.0), (1.0, 0.0), (0.0, 0.2), (0.5, 0.5)])
def test_nothing_is_stated_of_one_class_or_of_pure_noise(share, flips):
    rng = np.random.default_rng(0)
    terms = partly_separated(rng, 50, 30, [0.9, 0.9])
    assert all(isinstance(one, Obstacle) for one in fit(rng, terms, rng.random(1500) < share, 30, flips))
