"""A strong baseline for randomized response, so that resampling does not win only because it is fitted better.

This is logistic regression on the derived features of the method ``risk``, with a likelihood that knows the noise. If a
label is redrawn uniformly from K classes with probability r, a class of probability p is reported with probability
(1 - r) p + r / K. A report that contradicts a confident model is then explained as a flip, and hardly moves the fit.

Only comparisons use this fit. The learner of a round keeps the ordinary loss.
"""

import numpy as np
from scipy.special import softmax

from p2p_labeldp.learning.label_sums import Integers
from p2p_labeldp.learning.terms import Floats, Terms
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

SCORE_VARIANCES = (0.3, 1.0, 3.0, 10.0, 30.0)
"""The penalties that are tried, the strongest first. Each is given as the prior variance of a class's score."""
_INTERCEPT_PRECISION = 30.0  # with a weaker prior, a small table favours the class that was redrawn most often
_TOLERANCE = 1e-7  # relative improvement of the loss below which a fit stops


def probabilities(features: Floats, reports: Integers, mechanism: UniformRR, new_features: Floats) -> list[Floats]:
    """Fits one model for each of ``SCORE_VARIANCES``, and applies it to new rows.

    Args:
        features: The row of each report, shape (n, d).
        reports: The flipped labels, shape (n,).
        mechanism: The mechanism that has flipped them.
        new_features: The rows to predict, shape (m, d).

    Returns:
        For each model, the probabilities of the true classes, shape (m, K).
    """
    terms = Terms.of(features)
    rows = np.column_stack([terms(features), np.ones(len(features))])
    new_rows = np.column_stack([terms(new_features), np.ones(len(new_features))])
    term_variance = max(float(rows.var(axis=0).sum()), 1.0)
    weights = np.zeros((mechanism.num_classes, rows.shape[1]))
    predicted = []
    for score_variance in SCORE_VARIANCES:
        precisions = np.full(rows.shape[1], term_variance / score_variance)
        precisions[-1] = _INTERCEPT_PRECISION
        # The loss is not convex, so each fit starts from the one with the next stronger penalty.
        weights = _fit(rows, reports, mechanism.redraw_probability, precisions, start=weights)
        predicted.append(softmax(new_rows @ weights.T, axis=1))
    return predicted


def _fit(rows: Floats, reports: Integers, redraw: float, precisions: Floats, *, start: Floats) -> Floats:
    """Returns the most probable weights, shape (K, t), under a normal prior with one precision for each column."""
    from scipy.optimize import minimize

    classes = len(start)
    reported = (reports, np.arange(len(reports)))
    # In these units, the loss has a similar curvature for all weights, which saves iterations.
    units = 1 / np.sqrt(precisions + np.square(rows).sum(axis=0) * (1 - redraw) ** 2 / (2 * classes))

    def loss_and_gradient(scaled: Floats) -> tuple[float, Floats]:
        weights = scaled.reshape(start.shape) * units
        residuals = softmax(weights @ rows.T, axis=0)
        kept = (1 - redraw) * residuals[reported]
        likelihoods = kept + redraw / classes
        loss = np.sum(precisions * weights**2) / 2 - np.log(likelihoods).sum()
        # This is the ordinary gradient, with each report weighted by the probability that it was not redrawn.
        residuals[reported] -= 1
        gradient = (residuals * (kept / likelihoods)) @ rows + precisions * weights
        return loss, (gradient * units).ravel()

    found = minimize(loss_and_gradient, (start / units).ravel(), jac=True, method="L-BFGS-B", tol=_TOLERANCE)
    return np.asarray(found.x.reshape(start.shape) * units)
