"""Turns the scores of any model for three or more classes into probabilities of the true class.

A model that is fitted to noisy reports is too cautious: its classes are in a good order, but its scores are too close
to each other. The amount of noise is public, so this can be undone. If the members of a cluster have the true class k
with the mean probability p_k, and a flip gives each other class with the probability q, then a report from that cluster
has class k with the probability q + (1 - K q) p_k. One slope for all scores, and one intercept for each class, are
chosen so that the reports are as likely as possible.

With many classes, a model has enough weights to memorise part of the noise. Its own reports would then confirm it, and
it would become sure of itself even where the features say nothing. Each report is therefore judged by a model that was
trained without it, as in cross-validation.

This uses only reports, public features and flip probabilities, so it costs no privacy.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt
from scipy import sparse
from scipy.special import softmax

from p2p_labeldp.learning import convergence
from p2p_labeldp.learning.label_sums import Integers
from p2p_labeldp.learning.terms import Floats

Mask = npt.NDArray[np.bool_]
Scorer = Callable[[Floats], Floats]
"""Gives rows of features, shape (m, d), a score for each class, shape (m, K)."""

_PRIOR = 0.3
"""Variance of the slope's logarithm around 0, and of an intercept around the logarithm of its class's share. Clusters
that are nearly pure fit any large slope, so the prior must be narrow."""
_LOG_SLOPES = (-3.0, 3.0)
_FOLDS = 4
_ENOUGH_REPORTS = 10_000  # once so many were held out, further folds would only cost time
_ENOUGH_ROWS = 30_000
_ENOUGH_MEMBERS = 32
"""A cluster's mean probabilities are estimated from this many members, or from more if that gives too few rows."""
_SHARE_STEPS = 200
_MOST_STEPS = 500
_TOLERANCE = 1e-7  # relative change of the loss at which the steps end


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class FlippedReports:
    """Reported labels, and the noise that they have. A row that reports its own label is a cluster of one.

    Args:
        groups: Cluster of each report, numbered from 0 without gaps, shape (n,).
        labels: The reported classes, shape (n,).
        other: Probability q that a label of a cluster is flipped to one particular other class, shape (C,).
        classes: The number K of classes.
    """

    groups: Integers
    labels: Integers
    other: Floats
    classes: int

    @classmethod
    def of(cls, clusters: Integers, labels: Integers, flips: Floats | float, classes: int) -> FlippedReports:
        """Describes reports whose clusters have any numbers, with one flip probability for each report or for all."""
        _, first, groups = np.unique(clusters, return_index=True, return_inverse=True)
        other = np.broadcast_to(flips, len(labels))[first] / (classes - 1)
        return cls(groups=groups, labels=labels, other=np.minimum(other, 1 / classes), classes=classes)

    def pairs(self, chosen: Mask) -> tuple[Integers, Integers, Integers]:
        """Returns the distinct pairs among the chosen reports: their clusters, their labels and their numbers."""
        pairs, counts = np.unique(self.groups[chosen] * self.classes + self.labels[chosen], return_counts=True)
        return pairs // self.classes, pairs % self.classes, counts

    def true_shares(self) -> Floats:
        """Estimates the share of each true class by expectation maximisation, shape (K,).

        Each class gets one more member than the reports suggest, so that a class without a report stays possible.
        """
        levels, level_of_cluster = np.unique(self.other, return_inverse=True)
        counts = np.zeros((len(levels), self.classes))
        np.add.at(counts, (level_of_cluster[self.groups], self.labels), 1)
        other = levels[:, None]
        shares = np.full(self.classes, 1 / self.classes)
        for _ in range(_SHARE_STEPS):
            not_redrawn = (1 - self.classes * other) * shares
            members = 1 + (counts * not_redrawn / (not_redrawn + other)).sum(axis=0)
            shares = members / members.sum()
        return shares

    def sampled_rows(self) -> Integers:
        """Returns enough random rows of each cluster to estimate its mean probabilities; all rows of a small table."""
        members = max(_ENOUGH_MEMBERS, _ENOUGH_ROWS // len(self.other))
        shuffled = self._shuffled_rows()
        by_cluster = shuffled[np.argsort(self.groups[shuffled], kind="stable")]
        sizes = np.bincount(self.groups)
        place_in_cluster = np.arange(len(by_cluster)) - np.repeat(np.cumsum(sizes) - sizes, sizes)
        return by_cluster[place_in_cluster < members]

    def folds(self) -> Iterator[Mask]:
        """Yields disjoint random parts of the reports, which are held out in turn."""
        fold_of_report = self._shuffled_rows() % _FOLDS
        for fold in range(min(_FOLDS, len(self.labels))):
            if np.count_nonzero(fold_of_report < fold) < _ENOUGH_REPORTS:
                yield fold_of_report == fold

    def _shuffled_rows(self) -> Integers:
        return np.random.default_rng(0).permutation(len(self.labels))  # this choice needs no secret


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _Fold:
    """Held-out reports, and the scores that the members of their clusters get from a model without them.

    Args:
        scores: Centred scores of the members, shape (m, K).
        average: Sparse matrix that averages the members of each cluster, shape (C, m).
        counts: Number of held-out reports of each cluster and class, shape (C, K).
        other: The probability q of each cluster, shape (C, 1).
    """

    scores: Floats
    average: sparse.csr_array
    counts: Floats
    other: Floats

    @classmethod
    def of(cls, reports: FlippedReports, held_out: Mask, scores: Floats, groups: Integers) -> _Fold:
        """Keeps the clusters that have a held-out report. The rows of ``scores`` belong to the clusters ``groups``."""
        clusters, labels, numbers = reports.pairs(held_out)
        present, place = np.unique(clusters, return_inverse=True)
        counts = np.zeros((len(present), reports.classes))
        counts[place, labels] = numbers
        members = np.flatnonzero(np.isin(groups, present))
        cluster_of_member = np.searchsorted(present, groups[members])
        weights = 1 / np.bincount(cluster_of_member)[cluster_of_member]
        return cls(
            scores=scores[members] - scores.mean(axis=0),
            average=sparse.csr_array((weights, (cluster_of_member, np.arange(len(members))))),
            counts=counts,
            other=reports.other[present, None],
        )

    def loss_and_gradient(self, parameters: Floats) -> tuple[float, Floats]:
        """Returns the negative log likelihood. The parameters are the slope's logarithm, and then the intercepts."""
        slope = np.exp(parameters[0])
        kept = 1 - self.counts.shape[1] * self.other
        probabilities = softmax(slope * self.scores + parameters[1:], axis=1)
        reported = np.maximum(self.other + kept * (self.average @ probabilities), 1e-100)
        by_probability = self.average.T @ (-self.counts * kept / reported)
        by_probability -= np.einsum("ik,ik->i", by_probability, probabilities)[:, None]
        by_score = probabilities * by_probability
        gradient = np.r_[slope * np.vdot(by_score, self.scores), by_score.sum(axis=0)]
        return -float(np.vdot(self.counts, np.log(reported))), gradient


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ClassCalibration:
    """The classes have the probabilities softmax(intercepts + slope * scores).

    Args:
        intercepts: One for each class, shape (K,).
        slope: Factor of all scores, above 0.
    """

    intercepts: Floats
    slope: float = 1.0

    @classmethod
    def of(
        cls, scorer: Scorer, train: Callable[[Mask], Scorer], features: Floats, reports: FlippedReports
    ) -> ClassCalibration:
        """Fits intercepts and slope to two or more reports.

        Args:
            scorer: The model that was trained on all reports.
            train: Trains the same kind of model on the reports that a mask chooses.
            features: The row of each report, shape (n, d).
            reports: The reports.
        """
        rows = reports.sampled_rows()
        sample = features[rows]
        groups = reports.groups[rows]
        folds = [_Fold.of(reports, held_out, train(~held_out)(sample), groups) for held_out in reports.folds()]
        parameters = _most_likely(folds, expected=np.r_[0.0, np.log(reports.true_shares())])
        slope = float(np.exp(parameters[0]))
        return cls(intercepts=parameters[1:] - slope * scorer(sample).mean(axis=0), slope=slope)

    def logits(self, scores: Floats) -> Floats:
        """Returns the logarithms of the probabilities, up to a constant in each row, shape (n, K)."""
        return self.intercepts + self.slope * scores

    def probabilities(self, scores: Floats) -> Floats:
        """Returns the probability of each class, shape (n, K)."""
        return np.asarray(softmax(self.logits(scores), axis=1))

    def predicted(self, probabilities: Floats) -> Integers:
        """Returns the index of the most probable class of each row."""
        return np.asarray(probabilities.argmax(axis=1))


def scores_of_shares(shares: Floats) -> Floats:
    """Returns scores for the shares of the classes that a model gives, shape (n, K). They are finite also for 0."""
    shares = np.nan_to_num(shares, nan=1 / shares.shape[1])  # naive Bayes gives NaN if all features are constant
    return np.log(shares + 0.01)


def _most_likely(folds: list[_Fold], expected: Floats) -> Floats:
    """Returns the parameters with the largest posterior density, for a normal prior around ``expected``."""
    from scipy.optimize import minimize

    def loss_and_gradient(parameters: Floats) -> tuple[float, Floats]:
        gradient = (parameters - expected) / _PRIOR
        loss = float(gradient @ (parameters - expected)) / 2
        for fold in folds:
            fold_loss, fold_gradient = fold.loss_and_gradient(parameters)
            loss += fold_loss
            gradient += fold_gradient
        return loss, gradient

    bounds = [_LOG_SLOPES] + [(None, None)] * (len(expected) - 1)
    options: Any = {"maxiter": _MOST_STEPS, "ftol": _TOLERANCE}
    best = minimize(loss_and_gradient, expected, jac=True, method="L-BFGS-B", bounds=bounds, options=options)
    if best.nit >= _MOST_STEPS:
        convergence.report()
    return np.asarray(best.x)
