"""Logistic regression from noisy sums of labels, for two classes. It reads no true label.

A mechanism's output gives totals t = W y + noise. The labels y are 0 or 1, the weights W are public, and the noise has
mean 0 and a known variance N. For risks p = expit(a + X b), the totals have mean W p and covariance
V = W diag(p (1 - p)) W' + N. ``fit`` minimises (t - W p)' V^-1 (t - W p) + |b|^2 / prior by Gauss-Newton steps.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt
from scipy import sparse
from scipy.special import expit

from p2p_labeldp.learning import convergence
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms.group_totals import GroupTotals, resampling_variance

Integers = npt.NDArray[np.integer[Any]]

_INTERCEPT_PRIOR = 25.0  # variance; it allows a share of cases down to about 1 in 20,000
_SCORE_PRIOR = 2.0  # variance of the log odds among the rows that is expected before any total is seen
_MOST_STEPS = 80
_UNDAMPED_STEPS = 40
_MOST_HALVINGS = 12
_SETTLED = 2e-3  # root mean square change of the log odds at which the steps end
_STILL_MOVING = 0.02  # change in the last step, relative to the spread of the log odds, above which a fit is reported
_SPREAD = 0.08  # variance p (1 - p) of a label that is expected before any total is seen
_CONSTANT = 0.3  # weight for the intercept, as a share of the typical norm of the other weights
_ENOUGH_ROWS = 3_000  # rows above which a prior can grow with the table
_WITHIN = 1.0, 2.0  # variances of the log odds within clusters at which it begins to grow, and grows in full
_BLOCK = 20_000  # rows whose weighted copy is in memory at once


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class LabelSums:
    """What a mechanism released about the labels of the second class.

    Args:
        weights: W, shape (T, n). A sparse matrix, from ``_members``, marks disjoint groups of rows.
        totals: Unbiased estimates of W y, shape (T,). A negative one stays negative: cutting it would inflate risks.
        variance: Variance of the noise of each total, apart from that of resampling.
        flips: Flip probability of each group, if its members report each other's labels.
        groups: Group of each row, shape (n,), if every row has a report.
        coefficients: The result of ``fit`` for the derived features of these rows, if it is known already.
    """

    weights: Any
    totals: Floats
    variance: Floats | float
    flips: Floats | None = None
    groups: Integers | None = None
    coefficients: Floats | None = None

    @classmethod
    def of_reports(cls, clusters: Integers, labels: Integers, flips: Floats | float) -> LabelSums:
        """Returns ``GroupTotals.of_reports`` in this form."""
        sums = GroupTotals.of_reports(clusters, labels, flips)
        weights = _members(sums.groups)
        return cls(weights=weights, totals=sums.totals, variance=sums.variance, flips=sums.flips, groups=sums.groups)

    @classmethod
    def of_counts(cls, clusters: Integers, counts: Integers, variance: Floats | float) -> LabelSums:
        """Returns ``GroupTotals.of_counts`` in this form."""
        sums = GroupTotals.of_counts(clusters, counts, variance)
        return cls(weights=_members(sums.groups), totals=sums.totals, variance=variance)

    def prior_weight(self, odds: Floats) -> float:
        """Returns the factor by which to strengthen the priors of a model that gives the rows these log ``odds``.

        Sums over clusters show how clusters differ, but not how the members of one cluster differ. For that, a model
        relies on its form, which is never quite right, and this error does not shrink with more rows. A fixed prior
        does lose its effect in a large table. The fit then follows the differences between clusters with ever larger
        coefficients, which make the risks of single rows too extreme. So the prior has to grow with the rows if the
        model claims large differences within clusters. Otherwise it stays, because it would only cost accuracy.
        """
        if isinstance(self.weights, np.ndarray):  # sums of features do show differences within clusters
            return 1.0
        within = (odds @ odds - np.sum((self.weights @ odds) ** 2 / self.weights.sum(axis=1))) / len(odds)
        return float(np.interp(within, _WITHIN, [1.0, max(1.0, len(odds) / _ENOUGH_ROWS)]))

    def fit(self, terms: Floats, prior: float | None = None) -> Floats:
        """Returns the intercept and the coefficients of centred ``terms``, shape (1 + t,).

        ``prior`` is the variance of the coefficients' normal prior. By default it is estimated from the totals, by
        MacKay's rule: the squared norm of the coefficients, divided by the number that the totals determine.

        If noise has put the totals far from what any risks would give, the steps can overshoot and jump between two
        points. The line search does not end this, because V and the prior change with every step. So once a fit has
        taken ``_UNDAMPED_STEPS``, the length of the steps is halved whenever they turn back.
        """
        first = prior or _SCORE_PRIOR / max(float(np.einsum("ij,ij->", terms, terms)) / len(terms), 1e-9)
        priors = np.r_[_INTERCEPT_PRIOR, np.full(terms.shape[1], first)]
        beta = np.zeros(len(priors))
        odds = np.zeros(len(terms))
        last_change = np.zeros(len(terms))
        length = 1.0
        for turn in range(_MOST_STEPS):
            risks = expit(odds)
            slopes, precision = self._slopes_and_precision(terms, risks)
            misfit = self.totals - self.weights @ risks
            weighted = precision @ slopes
            covariance = np.linalg.inv(slopes.T @ weighted + np.diag(1 / priors))
            step = covariance @ (weighted.T @ misfit - beta / priors)
            change = step[0] + terms @ step[1:]
            if turn >= _UNDAMPED_STEPS and change @ last_change < 0:
                length /= 2
            step = length * step
            change = length * change
            loss = misfit @ (precision @ misfit) + beta**2 @ (1 / priors)
            for _ in range(_MOST_HALVINGS):
                left = self.totals - self.weights @ expit(odds + change)
                if left @ (precision @ left) + (beta + step) ** 2 @ (1 / priors) <= loss:
                    break
                step = step / 2
                change = change / 2
            beta = beta + step
            odds = odds + change
            last_change = change
            movement = np.mean(change**2) / length**2  # a damped step is short, but no nearer to the end
            if prior is None and turn > 2:
                priors[1:] = (beta[1:] @ beta[1:] + first) / (1 + (1 - np.diag(covariance) / priors)[1:].sum())
            if turn > 4 and movement < _SETTLED**2:
                break
        # With classes that are almost separable, the last steps are slow, but change too little to be worth a warning.
        if movement > _STILL_MOVING**2 * max(1.0, float(odds.var())):
            convergence.report()
        return beta

    def _slopes_and_precision(self, terms: Floats, risks: Floats) -> tuple[Floats, Any]:
        """Returns the derivatives of the expected totals by intercept and coefficients, and the inverse of V."""
        spread = np.maximum(risks * (1 - risks), 1e-9)
        noise = np.broadcast_to(self.variance, len(self.totals))
        if self.flips is not None:
            noise = noise + resampling_variance(self.weights.sum(axis=1), self.flips, self.weights @ risks)
        labels = self.weights @ spread
        if not isinstance(self.weights, np.ndarray):
            slopes = sparse.csc_array((spread, self.weights.indices, self.weights.indptr)) @ terms
            return np.column_stack([labels, slopes]), sparse.diags_array(1 / (labels + noise))
        slopes = np.zeros((len(noise), terms.shape[1]))
        covariance = np.diag(noise)
        for start in range(0, len(terms), _BLOCK):
            rows = slice(start, start + _BLOCK)
            weighted = self.weights[:, rows] * spread[rows]
            slopes = slopes + weighted @ terms[rows]
            covariance = covariance + weighted @ self.weights[:, rows].T
        return np.column_stack([labels, slopes]), np.linalg.inv(covariance)


def directions(terms: Floats, variance: float) -> Floats:
    """Returns each row's weights in a sum of features: vectors of norm 1, shape (n, 1 + t), for centred ``terms``.

    The noise of the sum has the same ``variance`` in all directions, so the norm is a budget. It is shared among the
    principal directions of the derived features by water-filling, which minimises the expected squared error of the log
    odds under the prior of ``LabelSums.fit``. Many rows can afford to whiten the derived features. Few rows spend all
    on the main directions.

    The first entry is for the intercept. The norm only weights a row: the model stays linear in the derived features.
    """
    values, vectors = np.linalg.eigh(terms.T @ terms / len(terms))
    values = np.maximum(values[::-1], 1e-12)
    vectors = vectors[:, ::-1]
    labels = len(terms) * _SPREAD  # variance that the labels alone give to a sum with the whole budget
    widths = variance / labels / (1 + labels * _SCORE_PRIOR * values / values.sum())
    level = np.max(np.cumsum(widths * values) / (1 + np.cumsum(widths)))
    shares = widths * np.maximum(values / level - 1, 0)  # they add up to 1
    scaled = terms @ (vectors * np.sqrt(shares / values) @ vectors.T)
    rows = np.column_stack([np.full(len(terms), _CONSTANT), scaled])
    rows /= np.linalg.norm(rows, axis=1, keepdims=True)
    return rows


def _members(groups: Integers) -> Any:
    """Stores the matrix by columns, so that a product reads the rows of a large table in their order."""
    return sparse.csc_array((np.ones(len(groups)), groups, np.arange(len(groups) + 1)))
