"""Reads the scores of the models from the rows of a measurement. ``results.leading_score`` decides which one leads."""

from collections.abc import Sequence
from dataclasses import dataclass

from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.results.leading_score import Score, flags_rare_cases, leading_score


@dataclass(frozen=True, slots=True)
class Mean:
    """One score of one row. A value that the row lacks is None."""

    value: float | None
    low: float | None
    high: float | None
    non_private: float | None
    without_knowledge: float | None
    of_runs: tuple[float, ...] | None
    count: int
    """Number of runs that have this score."""


def mean_of(row: Row, score: Score) -> Mean:
    """Returns a score of a row, with its interval and its baselines."""
    floor = score.without_knowledge(row.accuracy_majority)
    count = model_quality.ACCURACY_ROUNDS - (row.runs_without_model or 0)
    if score is Score.AUC:
        count -= row.runs_without_auc or 0
        return Mean(row.auc, row.auc_low, row.auc_high, row.auc_non_private, floor, row.auc_runs, count)
    ends = row.accuracy_low, row.accuracy_high
    return Mean(row.accuracy, *ends, row.accuracy_non_private, floor, row.accuracy_runs, count)


def leading(rows: Sequence[Row]) -> Score:
    """Returns the score that judges the models of these rows."""
    has_auc = any(row.auc is not None for row in rows)
    if all(row.accuracy is None for row in rows):  # a column without values gets the name that it would have had
        has_auc = rows[0].classes == 2
    return leading_score(has_auc=has_auc, is_built_in=rows[0].table is None, method=_method(rows))


def measured(rows: Sequence[Row]) -> list[Score]:
    """Returns the leading score, and then the other one if the rows have it."""
    first = leading(rows)
    others = [score for score in Score if score is not first]
    return [first, *(score for score in others if any(mean_of(row, score).value is not None for row in rows))]


def drawn(rows: Sequence[Row]) -> list[Score]:
    """Like ``measured``, but without an accuracy that would mislead."""
    return [leading(rows)] if has_low_threshold(rows) else measured(rows)


def has_low_threshold(rows: Sequence[Row]) -> bool:
    """Returns whether the models flag a rare class at a low threshold, which costs accuracy on purpose."""
    constant = next((row.accuracy_majority for row in rows if row.accuracy_majority is not None), None)
    return flags_rare_cases(leading(rows), constant_accuracy=constant, method=_method(rows))


def fullest(rows: Sequence[Row], score: Score) -> Mean | None:
    """Returns the mean that has the most runs, whose baselines stand for all sizes; None if there is no mean."""
    means = [mean_of(row, score) for row in rows]
    return max((mean for mean in means if mean.value is not None), key=lambda mean: mean.count, default=None)


def real_size(row: Row) -> int:
    """Returns the median size of the clusters behind the scores of a row, or its own size if that is unknown."""
    return int(row.accuracy_cluster_size or row.cluster_size)


def _method(rows: Sequence[Row]) -> str | None:
    return next((row.learner_method for row in rows if row.learner_method), None)
