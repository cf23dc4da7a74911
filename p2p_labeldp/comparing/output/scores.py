"""Which scores the tables and the figure of a comparison show, and how many trials each mean has."""

import math
from dataclasses import replace

from p2p_labeldp.comparing.record import ComparisonRecord, leading
from p2p_labeldp.comparing.row import BEST_FIT, BEST_FLIPPING, CONSTANT, Compared, CurvePoint, name_of
from p2p_labeldp.mechanisms import kinds, uniform_rr
from p2p_labeldp.results.leading_score import Score, flags_rare_cases

_ROUNDING = 1e-9  # means that are closer than this are those of the same fit


def mean_of(row: Compared | CurvePoint, score: Score) -> float:
    """Returns a score that the data have, of a mechanism that could run."""
    mean = row.auc if score is Score.AUC else row.accuracy
    assert mean is not None
    return mean


def interval_of(point: CurvePoint, score: Score) -> tuple[float, float] | None:
    """Returns the interval of a score; None if only one trial has it."""
    if score is Score.AUC:
        low, high = point.auc_low, point.auc_high
    else:
        low, high = point.accuracy_low, point.accuracy_high
    return None if low is None or high is None else (low, high)


def has_auc(comparison: ComparisonRecord) -> bool:
    return comparison.rows[0].auc is not None


def has_misleading_accuracy(comparison: ComparisonRecord) -> bool:
    """Returns whether the models flag rare cases, so that even good ones are less accurate than a constant."""
    constant = next((row.accuracy for row in comparison.rows if row.key == CONSTANT), None)
    method = next((row.method for row in comparison.rows if row.key == kinds.RESAMPLING), None)
    return flags_rare_cases(leading(comparison), constant_accuracy=constant, method=method)


def drawn(comparison: ComparisonRecord) -> list[Score]:
    """Returns the scores that get a panel, the leading one first."""
    first = leading(comparison)
    if not has_auc(comparison) or has_misleading_accuracy(comparison):
        return [first]
    return [first, *(score for score in Score if score is not first)]


def trials_behind(comparison: ComparisonRecord, score: Score) -> str:
    """Says how many trials a mean has. A trial has no AUC if its held-out rows lack a class."""
    trials = comparison.trials
    counted = (comparison.auc_trials or trials) if score is Score.AUC else trials
    return f"{trials} trials" if counted == trials else f"{counted} of the {trials} trials"


def with_best_fit(comparison: ComparisonRecord) -> list[Compared]:
    """Returns the rows of a table of scores, so that the table cannot contradict the verdict."""
    rows = list(comparison.rows)
    if best_fit := _best_fit(comparison):
        keys = [row.key for row in rows]
        rows.insert(keys.index(uniform_rr.KIND.key) + 1, best_fit)
    return rows


def _best_fit(comparison: ComparisonRecord) -> Compared | None:
    """Returns a row for the fit of flipping alone that the verdict has used, if that beats the fit of its own row.

    A comparison has only the leading score of that fit, so the other scores are NaN.
    """
    if not comparison.against_flipping:
        return None
    score = leading(comparison)
    rows = {row.key: row for row in comparison.rows}
    flipping = rows[uniform_rr.KIND.key]
    best = mean_of(rows[kinds.RESAMPLING], score) - comparison.against_flipping.mean
    if best - mean_of(flipping, score) < _ROUNDING:
        return None
    return replace(
        flipping,
        key=BEST_FLIPPING,
        name=name_of(flipping) + BEST_FIT,
        accuracy=best if score is Score.ACCURACY else math.nan,
        auc=best if score is Score.AUC else math.nan,
        low=math.nan,
        high=math.nan,
    )


def proved_rows(comparison: ComparisonRecord) -> list[Compared]:
    """Returns the mechanisms that have a proof of a finite epsilon."""
    return list(filter(is_proved, comparison.rows))


def is_proved(row: Compared) -> bool:
    return row.key != kinds.OWN and math.isfinite(row.epsilon)
