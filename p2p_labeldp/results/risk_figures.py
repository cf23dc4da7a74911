"""How well the risks of a model for two classes fit the true labels of the held-out rows.

These labels are not protected. The figures still have two digits only, because further digits would identify rows.
"""

import math
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

NORMAL = 1.96  # standard errors of a 95 % confidence interval
_GROUPS = 10  # most groups of the calibration plot
_GROUP_ROWS = 25  # fewest rows in a group
# Risks are too extreme if the slope is below the first value, and its upper limit is below the second.
_LEAST_SLOPE = 0.8
_CLEAR_SLOPE = 0.9

Floats = npt.NDArray[np.float64]
Cases = npt.NDArray[np.bool_]


class Estimate(msgspec.Struct, frozen=True):
    """A figure with the limits of its 95 % confidence interval."""

    value: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.value:.2f} ({self.low:.2f} to {self.high:.2f})"


class RiskGroup(msgspec.Struct, frozen=True, kw_only=True):
    """Held-out rows with similar risks: their number, how many are cases, and their mean risk."""

    rows: int
    cases: int
    risk: float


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
    """Groups of equal size, by ascending risk; empty if the scores are not risks."""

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


def figures_of(risks: Floats, cases: Cases, *, case: str, threshold: float, calibrated: bool) -> RiskFigures:
    """Compares risks with the truth. There must be a case and another row. ``calibrated`` is false for mere scores."""
    figures = RiskFigures(case=case, threshold=float(f"{threshold:.2g}"), auc=_auc_estimate(risks, cases))
    if not calibrated:
        return figures
    order = np.array_split(np.argsort(risks, kind="stable"), min(_GROUPS, max(1, len(risks) // _GROUP_ROWS)))
    observed = int(cases.sum())
    rows = len(cases)
    shares = observed / rows, *share_interval(observed, rows)
    return msgspec.structs.replace(
        figures,
        observed_to_expected=_round_estimate(*(share / max(risks.mean(), 1e-9) for share in shares)),
        slope=_slope(risks, cases),
        groups=[
            RiskGroup(rows=len(group), cases=int(cases[group].sum()), risk=float(f"{risks[group].mean():.2g}"))
            for group in order
        ],
    )


def share_interval(hits: int, rows: int) -> tuple[float, float]:
    """Returns Wilson's 95 % confidence interval for the share ``hits / rows``."""
    from scipy.stats import binomtest

    low, high = binomtest(hits, rows).proportion_ci(method="wilson")
    return float(low), float(high)


def auc(scores: Floats, cases: Cases) -> float:
    """Returns the area under the ROC curve. There must be a case and another row."""
    from sklearn.metrics import roc_auc_score

    return float(roc_auc_score(cases, scores))


def _auc_estimate(risks: Floats, cases: Cases) -> Estimate:
    """The interval has all values that the AUC does not reject, with Hanley and McNeil's variance at each value and the
    mean size of the classes. Unlike an interval from the observed variance, it stays wide if a few cases rank first."""
    value = auc(risks, cases)
    pairs = int(cases.sum()) * int((~cases).sum())
    true = np.append(np.linspace(0, 1, 1001), value)
    variance = true * (1 - true) * (1 + (len(cases) / 2 - 1) * ((1 - true) / (2 - true) + true / (1 + true))) / pairs
    accepted = true[(value - true) ** 2 <= NORMAL**2 * variance]
    return _round_estimate(value, accepted.min(), accepted.max())


def _slope(risks: Floats, cases: Cases) -> Estimate | None:
    """Fits a logistic regression of the truth on the log odds. None if they separate the classes: it has no optimum."""
    from scipy.special import expit, logit

    from p2p_labeldp.learning import convergence
    from p2p_labeldp.learning.label_sums import LabelSums

    odds = logit(np.clip(risks, 1e-9, 1 - 1e-9))
    if odds[cases].min() >= odds[~cases].max() or odds[cases].max() <= odds[~cases].min() or odds.std() < 0.01:
        return None
    odds -= odds.mean()
    with convergence.watched() as fits:
        intercept, slope = LabelSums.of_reports(np.arange(len(odds)), 1 * cases, 0.0).fit(odds[:, None], prior=1e4)
    if not fits.converged:  # a slope that has not settled would be a wrong figure
        return None
    spread = expit(intercept + slope * odds) * expit(-intercept - slope * odds)
    margin = NORMAL / math.sqrt(spread @ (odds - np.average(odds, weights=spread)) ** 2)
    return _round_estimate(slope, slope - margin, slope + margin)


def _round_estimate(*values: Any) -> Estimate:
    return Estimate(*(round(float(value), 2) for value in values))
