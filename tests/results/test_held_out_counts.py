"""The noisy counts of held-out labels: what one label can change, and what the figures from them are worth."""

import itertools
import math
import random

import numpy as np
import pytest
from scipy.special import expit
from scipy.stats import binomtest

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.mechanisms import discrete_laplace
from p2p_labeldp.results import held_out_counts
from p2p_labeldp.results.risk_figures import auc, figures_of, share_interval
from p2p_labeldp.results.verdict import Usefulness, verdict_of


def ranked_rows(rng, rows, *, intercept=0.0, slope=2.0, threshold=0.5):
    """Returns predictions, labels and true risks of two classes."""
    risks = expit(intercept + slope * rng.normal(size=rows))
    return 1 * (risks > threshold), 1 * (rng.random(rows) < risks), risks


def rows_of_classes(rng, rows, classes, *, right=0.6):
    """Returns predictions that know the label of a share of the rows and guess the others, the labels, and no risks."""
    labels = rng.integers(classes, size=rows)
    return np.where(rng.random(rows) < right, labels, rng.integers(classes, size=rows)), labels, None


def judged(predicted, labels, risks, *, classes=2, epsilon=1.0, rng):
    counts = held_out_counts.count(predicted, labels, classes=classes, epsilon=epsilon, scores=risks, rng=rng)
    risk = None if risks is None else figures_of(counts, case="1", threshold=0.5, calibrated=True)
    return verdict_of(counts, label_space=LabelSpace(classes=tuple(map(str, range(classes)))), flip=0.0, risk=risk)


@pytest.mark.parametrize("classes", [2, 3, 5])
def test_the_scale_of_the_noise_covers_the_change_of_any_one_label(monkeypatch, classes):
    scales = []
    monkeypatch.setattr(discrete_laplace, "draw", lambda scale, _rng: scales.append(scale) or 0)
    rng = np.random.default_rng(0)
    predicted, labels, risks = ranked_rows(rng, 60) if classes == 2 else rows_of_classes(rng, 60, classes)

    def table(labels):
        return held_out_counts.count(predicted, labels, classes=classes, epsilon=0.5, scores=risks).table

    first = table(labels)
    assert len(scales) == len(first)  # every count gets noise of its own
    changes = [
        np.abs(table(np.where(np.arange(60) == row, label, labels)) - first).sum()
        for row, label in itertools.product(range(60), range(classes))
    ]
    assert {int(max(changes)) / scale for scale in scales} == {0.5}


def test_the_noise_comes_from_the_system(monkeypatch):
    sources = set()
    monkeypatch.setattr(discrete_laplace, "draw", lambda _scale, rng: sources.add(type(rng)) or 0)
    held_out_counts.count(np.array([0, 1]), np.array([0, 1]), classes=2, epsilon=1.0)
    assert sources == {random.SystemRandom}


def test_a_cell_has_one_prediction_and_all_rows_with_its_scores():
    predicted, labels, risks = ranked_rows(np.random.default_rng(0), 2000, intercept=-2.0, threshold=0.3)
    risks = np.where(predicted, np.ceil(risks * 10), np.floor(risks * 10)) / 10
    cells = held_out_counts.count(predicted, labels, classes=2, epsilon=1.0, scores=risks).cells
    assert 4 < len(set(cells)) <= 10
    assert all(len(set(predicted[cells == cell])) == 1 for cell in set(cells))
    assert all(len(set(cells[risks == risk])) == 1 for risk in set(risks))


@pytest.mark.parametrize("classes", [2, 3, 19])
def test_no_noise_gives_an_impossible_figure(classes):
    rng, noise = np.random.default_rng(0), random.Random(0)
    for rows, epsilon, strength in itertools.product((1, 4, 30, 300), (0.01, 0.3, 2.0, 50.0, 1e6), (0.0, 1.0, 30.0)):
        predicted, labels, risks = rows_of_classes(rng, rows, classes, right=strength)
        if classes == 2:
            predicted, labels, risks = ranked_rows(rng, rows, intercept=rng.choice([-5, 0]), slope=strength)
        verdict = judged(predicted, labels, risks, classes=classes, epsilon=epsilon, rng=noise)
        guesses = np.bincount(predicted, minlength=classes)
        assert sum(one.rows for one in verdict.classes) == rows
        assert all(0 <= one.found <= min(one.rows, most) for one, most in zip(verdict.classes, guesses, strict=True))
        assert 0 <= verdict.interval[0] <= verdict.accuracy + 1e-9
        assert verdict.accuracy - 1e-9 <= verdict.interval[1] <= 1
        if (risk := verdict.risk) is not None:
            assert 0 <= risk.auc.low <= risk.auc.value <= risk.auc.high <= 1
            assert all(0 <= group.cases <= group.rows for group in risk.groups)
            assert sum(group.cases for group in risk.groups) == verdict.classes[1].rows


@pytest.mark.parametrize(
    ("rows", "epsilon", "shape"),
    [
        (80, 0.5, {"intercept": -2.6, "slope": 0.7, "threshold": 0.13}),
        (120, 0.3, {}),
        (600, 1.0, {"intercept": -14.0, "slope": 9.0, "threshold": 0.3}),
    ],
    ids=["few cases", "small epsilon", "nearly perfect"],
)
def test_some_ranking_has_both_the_auc_and_the_counts_beside_it(rows, epsilon, shape):
    rng, noise = np.random.default_rng(0), random.Random(0)
    verdicts = [judged(*ranked_rows(rng, rows, **shape), epsilon=epsilon, rng=noise) for _ in range(100)]
    with_auc = [one for one in verdicts if one.risk is not None]
    assert len(with_auc) > 50
    for verdict in with_auc:
        spared, found = (one.found / one.rows for one in verdict.classes)
        lowest, highest = found * spared, 1 - (1 - found) * (1 - spared)
        assert round(lowest, 2) <= verdict.risk.auc.value <= round(highest, 2)


# With a true coverage of 95 %, fewer than 360 of 400 intervals cover with a probability below 2e-5. Intervals that
# ignore the noise cover about 80 % at epsilon 0.3.
DRAWS, FEWEST_COVERING = 400, 360


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "epsilon", "shape"),
    [
        (120, 1.0, {}),
        (120, 0.3, {}),
        (900, 0.5, {"intercept": -3.5, "slope": 1.5, "threshold": 0.15}),
        (2000, 1.0, {"intercept": -5.0, "slope": 2.0, "threshold": 1.0}),
    ],
    ids=["small", "small epsilon", "rare cases", "no row flagged"],
)
def test_the_figures_of_two_classes_are_nearly_unbiased_and_their_intervals_cover(rows, epsilon, shape):
    rng, noise = np.random.default_rng(0), random.Random(0)
    predicted, labels, risks = ranked_rows(rng, 400_000, **shape)
    true_accuracy, true_auc = np.mean(predicted == labels), auc(risks, labels == 1)
    verdicts = [judged(*ranked_rows(rng, rows, **shape), epsilon=epsilon, rng=noise) for _ in range(DRAWS)]
    figures = [one.risk for one in verdicts]

    def covering(estimates, true):
        return sum(one is None or one.low <= true <= one.high for one in estimates)

    assert sum(one.interval[0] <= true_accuracy <= one.interval[1] for one in verdicts) >= FEWEST_COVERING
    assert covering([one.auc for one in figures], round(true_auc, 2)) >= FEWEST_COVERING
    assert covering([one.observed_to_expected for one in figures], 1) >= FEWEST_COVERING
    assert covering([one.slope for one in figures], 1) >= FEWEST_COVERING
    assert np.mean([one.accuracy for one in verdicts]) == pytest.approx(true_accuracy, abs=0.02)  # 5 standard errors
    assert np.mean([one.auc.value for one in figures]) == pytest.approx(true_auc, abs=0.025)


@pytest.mark.parametrize(("classes", "rows", "epsilon"), [(3, 120, 0.5), (19, 140, 1.0)])
def test_the_accuracy_of_more_classes_is_nearly_unbiased_and_its_interval_covers(classes, rows, epsilon):
    rng, noise = np.random.default_rng(0), random.Random(0)
    true = 0.6 + 0.4 / classes
    draws = (rows_of_classes(rng, rows, classes) for _ in range(DRAWS))
    verdicts = [judged(*draw, classes=classes, epsilon=epsilon, rng=noise) for draw in draws]
    assert sum(one.interval[0] <= true <= one.interval[1] for one in verdicts) >= FEWEST_COVERING
    assert np.mean([one.accuracy for one in verdicts]) == pytest.approx(true, abs=0.02)  # 5 standard errors


@pytest.mark.slow
@pytest.mark.parametrize("classes", [2, 4])
def test_noise_does_not_make_a_guesser_useful(classes):
    """A verdict errs in this way with a probability of at most 1 %, so 13 of 400 have one below 3e-4."""
    rng, noise = np.random.default_rng(0), random.Random(0)
    useful = 0
    for _ in range(DRAWS):
        predicted, labels, risks = ranked_rows(rng, 100) if classes == 2 else rows_of_classes(rng, 100, classes)
        verdict = judged(predicted, rng.permutation(labels), risks, classes=classes, epsilon=0.2, rng=noise)
        useful += verdict.usefulness is Usefulness.USEFUL
    assert useful < 13


def test_too_few_rows_for_an_epsilon_cannot_test_a_model():
    assert held_out_counts.can_test(1, classes=5, epsilon=math.inf)
    assert held_out_counts.can_test(120, classes=2, epsilon=0.1)
    assert not held_out_counts.can_test(120, classes=2, epsilon=0.01)
    assert not held_out_counts.can_test(10**6, classes=2, epsilon=0.0)
    assert not held_out_counts.can_test(0, classes=2, epsilon=math.inf)


@pytest.mark.parametrize(("rows", "epsilon", "is_vague"), [(24, 0.2, True), (2000, 1.0, False), (6, math.inf, False)])
def test_a_poor_verdict_says_if_the_noise_could_hide_a_good_model(rows, epsilon, is_vague):
    places = np.arange(rows)
    verdict = judged(places // 2 % 2, places % 2, None, epsilon=epsilon, rng=random.Random(1))
    assert verdict.usefulness is Usefulness.NONE
    assert ("could also hide a good model" in verdict.sentence) == is_vague


@pytest.mark.parametrize("rows", [1, 7, 114, 10_000])
def test_the_interval_of_a_share_without_noise_is_that_of_scipy(rows):
    for hits in {0, 1, rows // 3, rows - 1, rows}:
        expected = binomtest(hits, rows).proportion_ci(method="wilson")
        assert share_interval(hits, rows) == pytest.approx(tuple(expected), rel=1e-12, abs=0)
