"""Calibrates a classifier of which nothing is known, and which may have memorised its noisy labels.

It applies ``calibration`` or ``class_calibration`` to held-out scores: each row is scored by a copy of the classifier
that was trained without it. Two adjustments follow.

First, the reports of a cluster confirm only its mean score, in which the chance variation of single scores cancels out.
That variation is large for a forest, and the slope that suits the means would magnify it. So the slope is multiplied by
the share of the scores' variance that the held-out scores reproduce, which is nearly 1 for a linear model.

Second, the intercepts are moved until the probabilities add up to the estimated number of rows of each class. So the
totals are right even if the curve does not suit the classifier.

This uses only the mechanism's output and public features, so it costs no privacy.
"""

import numpy as np

from p2p_labeldp.learning import convergence
from p2p_labeldp.learning.calibration import Calibration
from p2p_labeldp.learning.class_calibration import ClassCalibration, FlippedReports
from p2p_labeldp.learning.label_sums import Integers, LabelSums
from p2p_labeldp.learning.terms import Floats

FOLDS = 4
_USUAL_SPREAD = 2.0  # largest standard deviation of scores for which `class_calibration` expects a slope of about 1
_MOST_STEPS = 30
_SETTLED = 1e-3  # relative error of the shares at which the steps end


def folds_of(labels: Integers) -> Integers:
    """Returns the fold of each report. Each class is spread over all folds, so that their training sees it."""
    shuffled = np.random.default_rng(0).permutation(len(labels))  # this choice needs no secret
    return shuffled[np.argsort(labels[shuffled], kind="stable")].argsort() % FOLDS


def fit(scores: Floats, held_out: Floats, reports: FlippedReports, counts: Integers | None = None) -> ClassCalibration:
    """Returns the calibration that turns the classifier's scores into probabilities of the true class.

    Args:
        scores: The classifier's scores for its training rows, shape (n, K).
        held_out: The score of each of these rows from the copy that was trained without its fold, shape (n, K).
        reports: The labels on which it was trained.
        counts: Noisy counts of the classes, shape (C, K), if the labels were only drawn from them.
    """
    with convergence.watched():  # an unfinished curve is no reason to warn, because the adjustments start from any
        curve = _curve(held_out, reports)
    shares = _true_shares(curve.probabilities(held_out), reports, counts)
    has_clusters = len(reports.other) < len(reports.labels)
    factor = _reproduced_share(scores, held_out) if has_clusters else 1.0
    slope = factor * curve.slope
    intercepts = curve.intercepts + (curve.slope - slope) * held_out.mean(axis=0)
    for _ in range(_MOST_STEPS):
        expected = ClassCalibration(intercepts=intercepts, slope=slope).probabilities(held_out).mean(axis=0)
        step = np.log(shares / expected)
        intercepts = intercepts + step
        if np.abs(step).max() < _SETTLED:
            break
    return ClassCalibration(intercepts=intercepts, slope=slope)


def _curve(scores: Floats, reports: FlippedReports) -> ClassCalibration:
    """Returns the calibration of the method ``risk``, in one form for any number of classes."""
    if reports.classes == 2:
        sums = LabelSums.of_reports(reports.groups, reports.labels, reports.other[reports.groups])
        odds = Calibration.for_any_size(scores[:, 1] - scores[:, 0], sums)
        return ClassCalibration(intercepts=np.array([0.0, odds.intercept]), slope=odds.slope)
    scale = max(1.0, float(_centred(scores).std()) / _USUAL_SPREAD)
    # The scores are held out already. So they take the place of the features, and every model returns them unchanged.
    curve = ClassCalibration.of(np.asarray, lambda _chosen: np.asarray, scores / scale, reports)
    return ClassCalibration(intercepts=curve.intercepts, slope=curve.slope / scale)


def _true_shares(probabilities: Floats, reports: FlippedReports, counts: Integers | None) -> Floats:
    """Estimates the share of each true class, shape (K,): the mean probability, plus what the reports have beyond it.

    An unbiased estimate would divide each report's surplus by the probability that it was not redrawn. Here it is
    multiplied instead. That is nearly the same for few flips, and does not magnify the noise of many.
    """
    expected = probabilities.mean(axis=0)
    if counts is None:
        other = reports.other[reports.groups]
        kept = 1 - reports.classes * other
        observed = np.bincount(reports.labels, kept, minlength=reports.classes)
        surplus = (observed - kept @ other - kept**2 @ probabilities) / len(kept)
    else:
        surplus = counts.sum(axis=0) / len(probabilities) - expected
    shares = np.maximum(expected + surplus, expected / 5)  # noise can make the estimate of a rare class negative
    return np.asarray(shares / shares.sum())


def _reproduced_share(scores: Floats, held_out: Floats) -> float:
    """Returns the squared correlation of both. It stays above 0, so that the rows keep their ranks."""
    one, other = _centred(scores), _centred(held_out)
    correlation = float(np.vdot(one, other)) / max(float(np.linalg.norm(one) * np.linalg.norm(other)), 1e-12)
    return max(correlation, 0.1) ** 2


def _centred(scores: Floats) -> Floats:
    """Subtracts what the intercepts replace, and what is common to all classes of a row."""
    by_class = scores - scores.mean(axis=0)
    return np.asarray(by_class - by_class.mean(axis=1, keepdims=True))
