"""The coefficients of a logistic model with 95 % intervals, from noisy sums over groups of rows. It reads no label.

``LabelSums`` knows the mean and the variance V of each group's total. With G for the slopes of that mean, the estimate
solves sum(G (total - mean) / V) = 0, and the information is I = sum(G G' / V). Unlike the model of a run, this fit must
not be shrunk, because its intervals would then miss large effects. A ridge only keeps it finite, and a coefficient that
the ridge can move is not stated.

The variance from I^-1 is right if the labels follow the model. Real ones do not quite, and what people want to know is
then the coefficient that an ordinary fit to the true labels would have. Ours can differ from it in two ways:

- It sees only sums, so it takes a bend or an interaction for an effect of whatever differs between the groups.
  ``_with_scatter`` widens the interval if the totals scatter more than V allows.
- It gives less weight to rows with extreme risks, because their reports are mostly flips. ``_squared_drift`` estimates
  what that changes. Using the ordinary weights instead would often have no solution if a class is rare.

The terms must be centred, and scaled so that a difference of 1 is a large but real one: that between two categories,
or two standard deviations of a number. The limits below are in these units. ``benchmarks/effects.py`` measures how
often the intervals cover.
"""

import math
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

import numpy as np
from scipy import linalg
from scipy.special import expit, logit

from p2p_labeldp.learning.label_sums import LabelSums
from p2p_labeldp.learning.terms import Floats

_NORMAL = 1.96
_RIDGE = 1 / 20**2
_MOST_FROM_RIDGE = 0.1  # of a standard error
_WIDEST = math.log(10)
"""Largest margin that is stated. Over a wider range, the likelihood is too far from the parabola that gives it."""
_WIDEST_IF_LOPSIDED = math.log(2)
_LOPSIDED = 0.2
"""Share of a term's information that is left at the fitted risks. With less, the rows that differ in the term have
risks near 0 or 1, as in the tail of a skewed column, and the likelihood is flat on one side."""
_LEAST_SEPARATION = 0.1
"""With less, a misfit between the groups would count more than ten times as much as in a fit to single labels."""
_COLLINEAR = 1e-6  # share of a term's variance that the others leave
_TINY = 1e-9
_MOST_UNSEEN = 0.75  # share of the information that unknown members may explain; it keeps their correction finite
_SETTLED = 1e-3  # squared length of a step, in standard errors
_MOST_STEPS = 60
_BLOCK = 20_000  # rows whose weighted copy is in memory at once


class Obstacle(StrEnum):
    """Why a coefficient is not stated."""

    CONSTANT = "it does not vary"
    COLLINEAR = "it follows from others"
    FEW_CLUSTERS = "too few clusters"
    MIXED = "the clusters mix it"
    UNCERTAIN = "too uncertain"
    ONE_CLASS = "a class is too rare"
    UNSETTLED = "too few reports"


class LogOddsRatio(NamedTuple):
    """A coefficient, and half the width of its 95 % interval."""

    value: float
    margin: float


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _Linearised:
    """The equations at some coefficients. ``slopes`` and ``residuals`` are divided by each total's ``deviations``."""

    coefficients: Floats
    risks: Floats
    deviations: Floats
    slopes: Floats
    residuals: Floats
    information: Floats
    score: Floats


def estimate(sums: LabelSums, terms: Floats, reporting: Floats) -> list[LogOddsRatio | Obstacle]:
    """Returns the coefficient of each term, or why it has none.

    Args:
        sums: Totals of disjoint groups of rows.
        terms: The centred and scaled terms of these rows, shape (n, t).
        reporting: For each group, the share of the members behind its total that have a row.
    """
    sizes = sums.weights.sum(axis=1)
    total = between = terms.T @ terms
    if len(sizes) < len(terms):
        scaled_means = (sums.weights @ terms) / np.sqrt(sizes)[:, None]
        between = scaled_means.T @ scaled_means
    separations, obstacles = _before_any_label(total, between, len(sizes))
    if all(obstacles):
        return list(filter(None, obstacles))

    share = np.clip(sums.totals.sum() / len(terms), 0.005, 0.995)
    start = np.r_[logit(share), np.zeros(terms.shape[1])]
    flat = _linearised(sums, terms, reporting, start, np.full(len(terms), share))
    fitted = _solve(sums, terms, reporting, flat)
    # Noise that makes a rare category look common also narrows its interval, and only these would be stated. So an
    # interval must also be narrow enough at equal risks.
    is_hopeless = _NORMAL * np.sqrt(np.diag(np.linalg.inv(flat.information)))[1:] > _WIDEST
    if fitted is None:
        return [
            known or (Obstacle.UNCERTAIN if hopeless else Obstacle.UNSETTLED)
            for known, hopeless in zip(obstacles, is_hopeless, strict=True)
        ]

    values, variances, from_ridge = _with_variances(sums, terms, reporting, fitted, separations)
    margins = _NORMAL * np.sqrt(variances)
    is_lopsided = _information_left(fitted, between) < _LOPSIDED
    is_stated = ~is_hopeless & (from_ridge <= _MOST_FROM_RIDGE * np.sqrt(variances))
    is_stated &= margins <= np.where(is_lopsided, _WIDEST_IF_LOPSIDED, _WIDEST)
    found: list[LogOddsRatio | Obstacle] = []
    for place, known in enumerate(obstacles):
        if known or not is_stated[place]:
            found.append(known or (Obstacle.ONE_CLASS if (is_lopsided & ~is_hopeless)[place] else Obstacle.UNCERTAIN))
        else:
            found.append(LogOddsRatio(float(values[place]), float(margins[place])))
    return found


def _before_any_label(total: Floats, between: Floats, groups: int) -> tuple[Floats, list[Obstacle | None]]:
    """Returns each term's separation, as ``results.separation`` defines it, and what the features alone rule out."""
    is_constant = np.diag(total) == 0
    lengths = np.sqrt(np.where(is_constant, 1.0, np.diag(total)))
    total, between = (products / np.outer(lengths, lengths) for products in (total, between))
    ridge = _TINY * np.eye(len(total))
    remainders = np.linalg.inv(total + ridge)  # column j gives what remains of term j, up to a factor
    separations = np.einsum("ij,ij->j", remainders, between @ remainders) / np.diag(remainders)
    are_few = groups <= np.linalg.matrix_rank(total, tol=_TINY, hermitian=True)
    checks = {
        Obstacle.CONSTANT: is_constant,
        Obstacle.COLLINEAR: np.diag(remainders) > 1 / _COLLINEAR,
        Obstacle.FEW_CLUSTERS: are_few & (np.diag(np.linalg.inv(between + ridge)) > 1 / _COLLINEAR),
        Obstacle.MIXED: separations < _LEAST_SEPARATION,
    }
    first = [next((name for name, holds in checks.items() if holds[term]), None) for term in range(len(total))]
    return np.clip(separations, _TINY, 1.0), first


def _linearised(sums: LabelSums, terms: Floats, reporting: Floats, coefficients: Floats, risks: Floats) -> _Linearised:
    slopes, precision = sums.slopes_and_precision(terms, risks, reporting)
    deviations = precision.diagonal() ** -0.5
    slopes /= deviations[:, None]
    residuals = (sums.totals - sums.weights @ risks) / deviations
    return _Linearised(
        coefficients=coefficients,
        risks=risks,
        deviations=deviations,
        slopes=slopes,
        residuals=residuals,
        information=slopes.T @ slopes + _RIDGE * np.eye(len(coefficients)),
        score=residuals @ slopes - _RIDGE * coefficients,
    )


def _solve(sums: LabelSums, terms: Floats, reporting: Floats, at: _Linearised) -> _Linearised | None:
    """Fisher scoring; None if it does not settle.

    Where a category has almost no case, I is far below the true curvature, and a full step overshoots. Halving it would
    stall all other coefficients too, so the steps are damped as by Levenberg and Marquardt.
    """
    damping = 0.0
    for _ in range(_MOST_STEPS):
        score = at.score
        if score @ np.linalg.solve(at.information, score) < _SETTLED:
            return at
        loss = at.residuals @ at.residuals + _RIDGE * at.coefficients @ at.coefficients
        for _ in range(_MOST_STEPS):
            step = np.linalg.solve(at.information + damping * np.eye(len(score)), score)
            moved = at.coefficients + step
            risks = expit(moved[0] + terms @ moved[1:])
            left = (sums.totals - sums.weights @ risks) / at.deviations
            if loss - left @ left - _RIDGE * moved @ moved > step @ score / 4:
                break
            damping = max(4 * damping, _RIDGE)
        else:
            return None
        damping /= 4
        at = _linearised(sums, terms, reporting, moved, risks)
    return None


def _with_variances(
    sums: LabelSums, terms: Floats, reporting: Floats, fitted: _Linearised, separations: Floats
) -> tuple[Floats, Floats, Floats]:
    """Returns the coefficients of the terms, their variances, and how far the ridge has or could have moved each."""
    inverse = np.linalg.inv(fitted.information)
    influences = fitted.slopes @ inverse  # what a residual of 1 in each group adds to each coefficient
    leverages = np.einsum("ij,ij->i", influences, fitted.slopes)
    drift = _squared_drift(sums, fitted, influences)
    score = fitted.score
    if reporting.min() < 1:
        correction, inverse = _for_unknown_members(sums, terms, reporting, fitted, 1 - leverages.mean())
        score = score + correction
        influences = fitted.slopes @ inverse
    values = fitted.coefficients + inverse @ score
    variances = _with_scatter(influences[:, 1:] ** 2, fitted.residuals**2, leverages, separations) + drift[1:]
    from_ridge = np.maximum(_RIDGE * np.abs(inverse @ values), np.sqrt(_RIDGE * (inverse**2).sum(axis=0)))
    return values[1:], variances, from_ridge[1:]


def _with_scatter(weights: Floats, squares: Floats, leverages: Floats, separations: Floats) -> Floats:
    """Returns the largest of three variances: the model's, that times Pearson's dispersion, and the sandwich HC3.

    A misfit misleads only as far as the groups mix a term, so the excess is limited by that. Without this limit, a few
    large groups of equal rows would give no interval, although they show the true labels' fit almost exactly.
    """
    spare = max(len(squares) - leverages.sum(), 1.0)
    modelled = weights.sum(axis=0)
    sandwich = (squares / np.maximum(1 - leverages, 0.01) ** 2) @ weights
    excess = np.maximum(modelled * max(squares.sum() / spare, 1.0), sandwich) - modelled
    return np.asarray(modelled + excess * np.minimum(spare * (1 / separations - 1), 1.0))


def _squared_drift(sums: LabelSums, fitted: _Linearised, influences: Floats) -> Floats:
    """Returns the square of the first step towards the fit with the ordinary weights, less what chance adds to it."""
    expected = sums.weights @ fitted.risks
    ratios = fitted.deviations**2 / (expected * (1 - expected / sums.weights.sum(axis=1)) + _TINY)
    weighted = fitted.slopes * ratios[:, None]
    information = weighted.T @ fitted.slopes + _RIDGE * np.eye(influences.shape[1])
    differences = weighted @ np.linalg.inv(information)
    differences -= influences
    by_chance = np.einsum("ij,ij->j", differences, differences)
    return np.asarray(np.maximum((fitted.residuals @ differences) ** 2 - by_chance, 0.0))


def _for_unknown_members(
    sums: LabelSums, terms: Floats, reporting: Floats, fitted: _Linearised, spare_share: float
) -> tuple[Floats, Floats]:
    """Returns what to add to the score, and the inverse of its derivative, if some members have no row.

    A total has the labels of the whole pool, but its mean is computed from a sample of that pool's rows. Like any error
    in a regressor, this pulls the coefficients towards 0, by up to the share of the missing rows. The covariances
    within the groups show the size of that error, and so it can be subtracted (Fuller, Measurement Error Models).
    """
    group_of_row = sums.weights.indices
    sizes = sums.weights.sum(axis=1)
    factors = spare_share * (1 - reporting) * sizes / np.maximum(sizes - 1, 1)
    roots = np.sqrt(factors) / fitted.deviations
    mean_slopes = fitted.slopes * (fitted.deviations / sizes)[:, None]
    correction = np.zeros(len(fitted.coefficients))
    unseen = np.zeros_like(fitted.information)
    for start in range(0, len(terms), _BLOCK):
        rows = slice(start, start + _BLOCK)
        groups, risks = group_of_row[rows], fitted.risks[rows]
        slopes = np.column_stack([np.ones(len(risks)), terms[rows]]) * (risks * (1 - risks))[:, None]
        slopes -= mean_slopes[groups]
        slopes *= roots[groups, None]
        correction += (risks * roots[groups]) @ slopes
        unseen += slopes.T @ slopes
    shares, directions = linalg.eigh(unseen, fitted.information)
    return correction, directions / (1 - np.minimum(shares, _MOST_UNSEEN)) @ directions.T


def _information_left(fitted: _Linearised, between: Floats) -> Floats:
    """Compares each term's information, apart from the flips, with what it would be if all risks were equal."""
    spreads = fitted.slopes[:, 0] * fitted.deviations  # the slope by the intercept is the sum of p (1 - p)
    weighted = fitted.slopes * (fitted.deviations / np.sqrt(spreads))[:, None]
    even = between * spreads.sum() / len(fitted.risks)
    at_fit, at_equal_risks = (
        np.diag(np.linalg.inv(one + _RIDGE * np.eye(len(one)))) for one in (weighted.T @ weighted, even)
    )
    return np.asarray(at_equal_risks / at_fit[1:])
