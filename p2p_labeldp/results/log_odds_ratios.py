"""The coefficients of a logistic model with 95 % intervals, from noisy sums over groups of rows. It reads no label.

Each group's total has a known mean and a known variance V. With G for the slopes of that mean, the estimate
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
often the intervals cover. ``verify`` repeats this fit and has to start quickly, so it uses only NumPy.
"""

import math
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

import numpy as np

from p2p_labeldp.mechanisms.group_totals import Floats, GroupTotals, resampling_variance

_NORMAL = 1.96
_RIDGE = 1 / 20**2
_MOST_FROM_RIDGE = 0.1  # of a standard error
_MOST_FROM_UNADJUSTED = 0.5  # of a standard error; an unrelated term gives up to 0.25 by chance
_WIDEST = math.log(10)
"""Largest margin that is stated. Over a wider range, the likelihood is too far from the parabola that gives it."""
_WIDEST_FORESEEN = 1.0
"""Largest margin at risks of one half that promises a stated one. Real risks are less even, which widens it."""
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
    FAR = "far values distort it"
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


def estimate(
    sums: GroupTotals, terms: Floats, reporting: Floats, unadjusted: Floats | None = None
) -> list[LogOddsRatio | Obstacle]:
    """Returns the coefficient of each term, or why it has none.

    Args:
        sums: Totals of disjoint groups of rows.
        terms: The centred and scaled terms of these rows, shape (n, t).
        reporting: For each group, the share of the members behind its total that have a row.
        unadjusted: What the terms fail to express of their features, in the same form, shape (n, u). A coefficient
            that an effect of these would move is not stated.
    """
    between, separations, obstacles = _before_any_label(sums, terms)
    if all(obstacles):
        return list(filter(None, obstacles))

    flat = _at_equal_risks(sums, terms, reporting, float(np.clip(sums.totals.sum() / len(terms), 0.005, 0.995)))
    if unadjusted is not None:
        are_moved = _moved_by(unadjusted, sums, flat)
        obstacles = [
            known or (Obstacle.FAR if moved else None) for known, moved in zip(obstacles, are_moved, strict=True)
        ]
    fitted = _solve(sums, terms, reporting, flat)
    # Noise that makes a rare category look common also narrows its interval, and only these would be stated. So an
    # interval must also be narrow enough at equal risks.
    is_hopeless = _margins(flat) > _WIDEST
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


def foreseen(sums: GroupTotals, terms: Floats, *, growth: float = 1.0) -> list[bool]:
    """Returns whether each coefficient can be expected to be stated. It does not read the totals themselves.

    ``growth`` is the factor by which the round has more people than there are rows.
    """
    _, separations, obstacles = _before_any_label(sums, terms)
    margins = _margins(_at_equal_risks(sums, terms, np.ones(len(sums.sizes)), 0.5), growth)
    # With few groups to spare, the sandwich of ``_with_scatter`` divides by 1 - leverage, and so widens an interval.
    spare = max(len(sums.sizes) - terms.shape[1] - 1, 1)
    margins *= np.sqrt(1 + ((len(sums.sizes) / spare) ** 2 - 1) * _share_of_excess(spare, separations))
    return [not known and margin <= _WIDEST_FORESEEN for known, margin in zip(obstacles, margins.tolist(), strict=True)]


def _before_any_label(sums: GroupTotals, terms: Floats) -> tuple[Floats, Floats, list[Obstacle | None]]:
    """Returns the terms' sums of products between the groups, their ``separation``, and what these rule out."""
    groups = len(sums.sizes)
    total = unscaled = terms.T @ terms
    if groups < len(terms):
        scaled_means = sums.sums_of(terms) / np.sqrt(sums.sizes)[:, None]
        unscaled = scaled_means.T @ scaled_means
    is_constant = np.diag(total) == 0
    lengths = np.sqrt(np.where(is_constant, 1.0, np.diag(total)))
    total, between = (products / np.outer(lengths, lengths) for products in (total, unscaled))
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
    return unscaled, np.clip(separations, _TINY, 1.0), first


def _at_equal_risks(sums: GroupTotals, terms: Floats, reporting: Floats, risk: float) -> _Linearised:
    coefficients = np.r_[math.log(risk / (1 - risk)), np.zeros(terms.shape[1])]
    return _linearised(sums, terms, reporting, coefficients, np.full(len(terms), risk))


def _margins(at: _Linearised, growth: float = 1.0) -> Floats:
    """Returns the margins of the terms that the model alone gives."""
    ridge = _RIDGE * np.eye(len(at.coefficients))
    return np.asarray(_NORMAL * np.sqrt(np.diag(np.linalg.inv(growth * (at.information - ridge) + ridge)))[1:])


def _moved_by(unadjusted: Floats, sums: GroupTotals, at: _Linearised) -> list[bool]:
    """Returns whether each coefficient would take up too much of a coefficient of 1 that an omitted term has."""
    residuals = sums.sums_of(unadjusted, at.risks * (1 - at.risks)) / at.deviations[:, None]
    biases = np.abs(np.linalg.solve(at.information, at.slopes.T @ residuals))[1:].max(axis=1, initial=0.0)
    return list(biases > _MOST_FROM_UNADJUSTED * _margins(at) / _NORMAL)


def _variances(sums: GroupTotals, risks: Floats, reporting: Floats) -> Floats:
    """Returns V. If some members have no row, the mean risk of the rows is not quite that of their pool."""
    expected = sums.sum_of(risks)
    variances = sums.sum_of(np.maximum(risks * (1 - risks), _TINY)) + sums.variance
    if sums.flips is not None:
        variances += resampling_variance(sums.sizes, sums.flips, expected, reporting)
    if reporting.min() < 1:
        variances += 2 * (1 - reporting) * np.maximum(sums.sum_of(risks**2) - expected**2 / sums.sizes, 0.0)
    return variances


def _linearised(
    sums: GroupTotals, terms: Floats, reporting: Floats, coefficients: Floats, risks: Floats
) -> _Linearised:
    deviations = np.sqrt(_variances(sums, risks, reporting))
    spreads = np.maximum(risks * (1 - risks), _TINY)
    slopes = np.column_stack([sums.sum_of(spreads), sums.sums_of(terms, spreads)])
    slopes /= deviations[:, None]
    residuals = (sums.totals - sums.sum_of(risks)) / deviations
    return _Linearised(
        coefficients=coefficients,
        risks=risks,
        deviations=deviations,
        slopes=slopes,
        residuals=residuals,
        information=slopes.T @ slopes + _RIDGE * np.eye(len(coefficients)),
        score=residuals @ slopes - _RIDGE * coefficients,
    )


def _solve(sums: GroupTotals, terms: Floats, reporting: Floats, at: _Linearised) -> _Linearised | None:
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
            risks = 0.5 + np.tanh((moved[0] + terms @ moved[1:]) / 2) / 2  # the logistic function, without overflow
            left = (sums.totals - sums.sum_of(risks)) / at.deviations
            if loss - left @ left - _RIDGE * moved @ moved > step @ score / 4:
                break
            damping = max(4 * damping, _RIDGE)
        else:
            return None
        damping /= 4
        at = _linearised(sums, terms, reporting, moved, risks)
    return None


def _with_variances(
    sums: GroupTotals, terms: Floats, reporting: Floats, fitted: _Linearised, separations: Floats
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
    return np.asarray(modelled + excess * _share_of_excess(spare, separations))


def _share_of_excess(spare: float, separations: Floats) -> Floats:
    return np.minimum(spare * (1 / separations - 1), 1.0)


def _squared_drift(sums: GroupTotals, fitted: _Linearised, influences: Floats) -> Floats:
    """Returns the square of the first step towards the fit with the ordinary weights, less what chance adds to it."""
    expected = sums.sum_of(fitted.risks)
    ratios = fitted.deviations**2 / (expected * (1 - expected / sums.sizes) + _TINY)
    weighted = fitted.slopes * ratios[:, None]
    information = weighted.T @ fitted.slopes + _RIDGE * np.eye(influences.shape[1])
    differences = weighted @ np.linalg.inv(information)
    differences -= influences
    by_chance = np.einsum("ij,ij->j", differences, differences)
    return np.asarray(np.maximum((fitted.residuals @ differences) ** 2 - by_chance, 0.0))


def _for_unknown_members(
    sums: GroupTotals, terms: Floats, reporting: Floats, fitted: _Linearised, spare_share: float
) -> tuple[Floats, Floats]:
    """Returns what to add to the score, and the inverse of its derivative, if some members have no row.

    A total has the labels of the whole pool, but its mean is computed from a sample of that pool's rows. Like any error
    in a regressor, this pulls the coefficients towards 0, by up to the share of the missing rows. The covariances
    within the groups show the size of that error, and so it can be subtracted (Fuller, Measurement Error Models).
    """
    group_of_row = sums.groups
    sizes = sums.sizes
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
    whitening = np.linalg.inv(np.linalg.cholesky(fitted.information))
    shares, whitened = np.linalg.eigh(whitening @ unseen @ whitening.T)
    directions = whitening.T @ whitened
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
