"""A model for two classes whose scores are risks. Importing this module imports scikit-learn.

There are two separate steps. The first finds a score. For reports, it is plain ERM with the ordinary loss. Masked sums
have no labels to train on, so logistic regression is fitted to the sums themselves. The second step recalibrates the
score for the known noise, and changes no rank. For a large table, both steps can be repeated with stronger priors;
``LabelSums.prior_weight`` explains when and why.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import Pipeline, make_pipeline
from sklearn.preprocessing import FunctionTransformer

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.learning import erm
from p2p_labeldp.learning.calibration import Calibration, score_of_shares
from p2p_labeldp.learning.label_sums import Integers, LabelSums
from p2p_labeldp.learning.terms import Floats, Terms

_C = 0.03  # inverse strength of the L2 penalty; it can be strong, because recalibration restores the scale


class RiskModel(Pipeline):  # type: ignore[misc]  # scikit-learn has no types
    """A scikit-learn pipeline for the classes 0 and 1, followed by its ``calibration_``."""

    calibration_ = Calibration()

    def fit(self, X: Any, y: Any = None, **params: Any) -> RiskModel:
        """Trains the steps again, and drops the calibration of the earlier fit."""
        self.calibration_ = Calibration()
        super().fit(X, y, **params)
        return self

    def raw_scores(self, X: Any) -> Floats:
        """Returns the score of each row before calibration."""
        if hasattr(self[-1], "coef_"):
            return np.asarray(super().decision_function(X))
        return score_of_shares(super().predict_proba(X) @ self.classes_)

    def decision_function(self, X: Any) -> Floats:
        """Returns the log odds of class 1."""
        return self.calibration_.intercept + self.calibration_.slope * self.raw_scores(X)

    def predict_proba(self, X: Any) -> Floats:
        """Returns the probability of each true class, shape (n, 2)."""
        return self.calibration_.probabilities(self.raw_scores(X))

    def predict_log_proba(self, X: Any) -> Floats:
        """Returns the logarithm of ``predict_proba``."""
        return np.log(self.predict_proba(X))

    def predict(self, X: Any) -> Integers:
        """Returns the class of each row, by the threshold of the calibration."""
        return self.calibration_.predicted(self.predict_proba(X))

    def score(self, X: Any, y: Any = None, sample_weight: Any = None) -> float:
        """Returns the accuracy of ``predict``."""
        return float(np.average(self.predict(X) == np.asarray(y), weights=sample_weight))


def fit(
    model_name: str, features: Floats, labels: Integers, sums: LabelSums, *, label_space: LabelSpace, seed: int
) -> RiskModel:
    """Trains a model on a mechanism's output, and recalibrates it. The other arguments are those of ``erm.fit``.

    Args:
        labels: Reported labels, or labels that were drawn from masked sums, shape (n,).
        sums: What the mechanism released about these rows.
    """
    if model_name == erm.CORRECTED:
        model = _linear(features, labels, sums)
    else:
        model = RiskModel(erm.fit(model_name, features, labels, label_space=label_space, seed=seed).steps)
    with erm.allowing_constant_features():
        scores = model.raw_scores(features)
    model.calibration_ = Calibration.of(scores, sums)
    if (weight := sums.prior_weight(model.calibration_.slope * scores)) > 1:
        if model_name == erm.CORRECTED:
            model = _linear(features, labels, sums, weight)
            scores = model.raw_scores(features)
        model.calibration_ = Calibration.of(scores, sums, prior_weight=weight)
    return model


def _linear(features: Floats, labels: Integers, sums: LabelSums, prior_weight: float = 1.0) -> RiskModel:
    terms = FunctionTransformer(Terms.of(features), validate=True).fit(features)
    return RiskModel(make_pipeline(terms, _logistic(terms.transform(features), labels, sums, prior_weight)).steps)


def _logistic(terms: Floats, labels: Integers, sums: LabelSums, prior_weight: float) -> Any:
    model = LogisticRegression(**erm.l2_penalty(_C / prior_weight), max_iter=1000)
    if sums.groups is not None and labels.min() < labels.max():
        # A report is the label of a random member, so it is paired with the mean row of its cluster. Equal pairs are
        # given once, with their number as the weight.
        means = sums.weights @ terms / np.bincount(sums.groups)[:, None]
        pairs, counts = np.unique(2 * sums.groups + labels, return_counts=True)
        with erm.reporting_limit(model):
            return model.fit(means[pairs // 2], pairs % 2, sample_weight=counts)
    prior = _C / prior_weight if prior_weight > 1 else None  # C is the variance of a normal prior
    fitted = sums.fit(terms, prior) if sums.coefficients is None else sums.coefficients
    model.classes_, model.n_features_in_ = np.arange(2), terms.shape[1]
    model.intercept_, model.coef_ = fitted[:1], fitted[None, 1:]
    return model
