"""How well the risks of a model for two classes fit the true labels of the held-out rows.

Every figure is computed from ``held_out_counts``, and its interval allows for the noise of these counts. Noise can
make a count impossible, so the AUC uses the nearest possible ones, which a result shows beside it. The slope is fitted
to the counts as they were released.
"""

import math
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.results.held_out_counts import HeldOutCounts

NORMAL = 1.96  # standard errors of a 95 % confidence interval
_EXACT_NORMAL = 1.959963984540054
_LAPLACE = 2.12  # the same for Laplace noise, whose tails are longer
_GROUPS = 10  # most groups of the calibration plot
_GROUP_ROWS = 25  # fewest rows in a group
# Risks are too extreme if the slope is below the first value, and its upper limit is below the second.
_LEAST_SLOPE = 0.8
_CLEAR_SLOPE = 0.9
_WIDEST_SLOPE_MARGIN = 1.0  # of a slope from noisy counts; with a wider one, the slope is mostly noise

Floats = npt.NDArray[np.float64]
Cases = npt.NDArray[np.bool_]


class Estimate(msgspec.Struct, frozen=True):
    """A figure with the limits of its 95 % confidence interval."""

    value: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.value:.2f} ({self.low:.2f} to {self.high:.2f})"


class RiskGroup(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Held-out rows with similar risks: their number, how many are cases, and their mean risk."""

    rows: int
    cases: int
    risk: float
    interval: tuple[float, float] | None = None
    """95 % confidence interval of the share of cases; left out if their number is exact."""


class RiskFigures(msgspec.Struct, frozen=True, kw_only=True):
    """Ranking and calibration on the held-out rows."""

    case: str
    """The class whose risk is judged."""
    threshold: float
    """Risk above which a row is flagged, that is, predicted as ``case``."""
    auc: Estimate
    """Share of the pairs of a case and another row in which the case has the higher risk. A tie counts half."""
    observed_to_expected: Estimate | None = None
    """Number of cases divided by the sum of the risks; null if the scores are not risks."""
    slope: Estimate | None = None
    """Calibration slope: below 1 the risks are too extreme, above 1 too cautious. Null if the rows do not tell."""
    groups: list[RiskGroup] = []
    """Groups by ascending risk; empty if the scores are not risks."""

    @property
    def caution(self) -> str:
        """Says that the risks are too extreme or too cautious, if the slope clearly shows it. Otherwise it is empty."""
        if self.slope is None or self.auc.value <= 0.5:  # such risks are of no use for ranking either
            return ""
        if self.slope.value < _LEAST_SLOPE and self.slope.high < _CLEAR_SLOPE:
            fault = "too extreme: low ones are too low, and high ones too high"
        elif self.slope.value > 1 / _LEAST_SLOPE and self.slope.low > 1 / _CLEAR_SLOPE:
            fault = "too cautious: low ones are too high, and high ones too low"
        else:
            return ""
        return f"risks are {fault} (calibration slope {self.slope.value:.2f}); use them only to rank rows"


def figures_of(counts: HeldOutCounts, *, case: str, threshold: float, calibrated: bool) -> RiskFigures | None:
    """Compares the scores of two classes with the truth; None unless the counts show rows of both, beyond noise.

    ``calibrated`` is false for mere scores, which are not risks.
    """
    risks = counts.scores
    assert risks is not None
    cases = _cases(counts)
    if min(cases, len(counts) - cases) <= math.sqrt(counts.class_variance):
        return None
    figures = RiskFigures(case=case, threshold=float(f"{threshold:.2g}"), auc=_auc_estimate(counts))
    if not calibrated:
        return figures
    shares = cases / len(counts), *share_interval(cases, len(counts), counts.class_variance)
    return msgspec.structs.replace(
        figures,
        observed_to_expected=_round_estimate(*(share / max(risks.mean(), 1e-9) for share in shares)),
        slope=_slope(counts),
        groups=_groups(counts),
    )


def squared_margin(sampling: Any, noise: Any) -> Any:
    """Returns the square of a 95 % margin, from the variances that sampling and the noise of the counts cause."""
    return NORMAL**2 * sampling + _LAPLACE**2 * noise


def share_interval(hits: int, rows: int, noise: float = 0.0) -> tuple[float, float]:
    """Returns Wilson's 95 % confidence interval for the share ``hits / rows``.

    It has all shares p from which the hits are at most one margin away, where sampling has the variance
    rows p (1 - p). ``noise`` is the variance of the noise in ``hits``.
    """
    if not noise:  # SciPy's `binomtest` has this formula, but importing it takes longer than writing a report
        z, share = _EXACT_NORMAL, hits / rows
        denominator = 2 * (rows + z**2)
        centre = (2 * rows * share + z**2) / denominator
        margin = z / denominator * math.sqrt(4 * rows * share * (1 - share) + z**2)
        return float(centre - margin) if hits else 0.0, float(centre + margin) if hits < rows else 1.0
    sampling = squared_margin(rows, 0)
    low, high = np.sort(np.roots([rows**2 + sampling, -2 * hits * rows - sampling, hits**2 - squared_margin(0, noise)]))
    return max(float(low), 0.0), min(float(high), 1.0)


def auc(scores: Floats, cases: Cases) -> float:
    """Returns the area under the ROC curve. There must be a case and another row."""
    from sklearn.metrics import roc_auc_score

    return float(roc_auc_score(cases, scores))


def auc_noise(counts: HeldOutCounts, true: Any) -> Any:
    """Returns the variance that the noise adds to the AUC, if that is ``true``: a number, or an array of them.

    The noise of a cell changes both the sum of the ranks and the number of pairs, by which that sum is divided.
    """
    if counts.is_exact:
        return 0.0
    cases = _cases(counts)
    others = len(counts) - cases
    effects = np.subtract.outer((true - 0.5) * (others - cases), _rank_weights(counts))
    return counts.variance * np.sum(effects**2, axis=-1) / (cases * others) ** 2


def _cases(counts: HeldOutCounts) -> int:
    rows, _ = counts.by_class()
    return int(rows[counts.case])


def _auc_estimate(counts: HeldOutCounts) -> Estimate:
    """The interval has all values that the AUC does not reject, with Hanley and McNeil's variance at each value and the
    mean size of the classes. Unlike an interval from the observed variance, it stays wide if a few cases rank first."""
    assert counts.scores is not None
    rows = len(counts)
    pairs = _cases(counts) * (rows - _cases(counts))
    value = auc(counts.scores, counts.table > 0) if counts.is_exact else _auc_of_cells(counts)
    true = np.append(np.linspace(0, 1, 1001), value)
    variance = true * (1 - true) * (1 + (rows / 2 - 1) * ((1 - true) / (2 - true) + true / (1 + true))) / pairs
    accepted = true[(value - true) ** 2 <= squared_margin(variance, auc_noise(counts, true))]
    return _round_estimate(value, accepted.min(), accepted.max())


def _auc_of_cells(counts: HeldOutCounts) -> float:
    """Estimates the AUC from noisy counts, within the limits that the flagged rows of both classes set.

    A flagged case ranks above every other row that is not flagged, and a missed case below every false alarm.
    """
    rows, found = counts.by_class()
    estimate = 0.5 + _rank_weights(counts) @ counts.cases_by_cell() / rows.prod()
    return float(np.clip(estimate, (found / rows).prod(), 1 - (1 - found / rows).prod()))


def _rank_weights(counts: HeldOutCounts) -> Floats:
    """Returns a weight for each cell, so that the weighted counts estimate the sum of the cases' centred ranks.

    The AUC is 1/2 plus this sum divided by the number of pairs. A case has roughly the mean rank of its cell. But that
    alone would understate the AUC, because cases are more frequent at the upper end of a cell too. So the share of
    cases is taken to rise within a cell as it does across the cell and its two neighbours.
    """
    from scipy.stats import rankdata

    assert counts.scores is not None
    assert counts.cells is not None
    ranks = rankdata(counts.scores) - (len(counts) + 1) / 2
    sizes = np.bincount(counts.cells)
    mean_ranks = np.bincount(counts.cells, ranks) / sizes
    squares_within = np.bincount(counts.cells, (ranks - mean_ranks[counts.cells]) ** 2)
    weights = mean_ranks.copy()
    for cell in range(len(sizes)):
        near = slice(max(cell - 1, 0), cell + 2)
        distances = mean_ranks[near] - np.average(mean_ranks[near], weights=sizes[near])
        squares_between = sizes[near] @ distances**2
        if squares_between > squares_within[cell]:  # otherwise the neighbours are too small to show a rise
            weights[near] += squares_within[cell] * distances / squares_between
    return weights


def _groups(counts: HeldOutCounts) -> list[RiskGroup]:
    """Returns the cells of noisy counts. Exact counts have a cell for each row, and get groups of equal size."""
    risks = counts.scores
    assert risks is not None
    assert counts.cells is not None
    if counts.is_exact:
        order = np.array_split(np.argsort(risks, kind="stable"), min(_GROUPS, max(1, len(risks) // _GROUP_ROWS)))
        return [_group(risks[rows], int(counts.table[rows].sum()), 0.0) for rows in order]
    cases = counts.cases_by_cell().tolist()
    return [_group(risks[counts.cells == cell], cases[cell], counts.variance) for cell in range(len(cases))]


def _group(risks: Floats, cases: int, noise: float) -> RiskGroup:
    interval = share_interval(cases, len(risks), noise) if noise else None
    return RiskGroup(rows=len(risks), cases=cases, risk=float(f"{risks.mean():.2g}"), interval=interval)


def _slope(counts: HeldOutCounts) -> Estimate | None:
    """Fits a logistic regression of the truth on the log odds. None if they separate the classes: it has no optimum."""
    from scipy.special import logit

    from p2p_labeldp.learning import convergence
    from p2p_labeldp.learning.label_sums import LabelSums

    cells = counts.cells
    assert counts.scores is not None
    assert cells is not None
    stated_odds = logit(np.clip(counts.scores, 1e-9, 1 - 1e-9))
    odds = stated_odds - stated_odds.mean()
    sizes = np.bincount(cells)
    cases = counts.cases_by_cell()
    cell_odds = np.bincount(cells, odds) / sizes
    with_cases = cell_odds[cases > 0]
    with_others = cell_odds[cases < sizes]
    if with_cases.min() >= with_others.max() or with_cases.max() <= with_others.min() or odds.std() < 0.01:
        return None
    sums = LabelSums.of_counts(cells, np.column_stack([sizes - counts.table, counts.table]), counts.variance)
    with convergence.watched() as fits:
        intercept, slope = sums.fit(odds[:, None], prior=1e4)
    if not fits.converged:  # a slope that has not settled would be a wrong figure
        return None
    margin = _slope_margin(counts, odds, intercept + slope * odds)
    if not counts.is_exact:
        # Noise in nearly pure cells flattens the fit, and a flat fit looks precise. The risks themselves have no noise.
        margin = max(margin, _slope_margin(counts, odds, stated_odds))
        if margin > _WIDEST_SLOPE_MARGIN:
            return None
    return _round_estimate(slope, slope - margin, slope + margin)


def _slope_margin(counts: HeldOutCounts, odds: Floats, true_odds: Floats) -> float:
    """Returns the 95 % margin of the slope on the centred log ``odds``, if the rows have these ``true_odds``."""
    from scipy.special import expit

    assert counts.cells is not None
    spread = np.maximum(expit(true_odds) * expit(-true_odds), 1e-100)
    cell_spread = np.bincount(counts.cells, spread)
    centres = np.bincount(counts.cells, spread * odds) / cell_spread
    weights = cell_spread**2 / squared_margin(cell_spread, counts.variance)
    precision = weights @ (centres - np.average(centres, weights=weights)) ** 2
    return 1 / math.sqrt(precision) if precision else math.inf


def _round_estimate(*values: Any) -> Estimate:
    return Estimate(*(round(float(value), 2) for value in values))
