"""Which scores the table and the figure of a sweep show, and how many runs each mean has.

A run without a model has no score. So a point at which some runs had none has the mean of the luckier ones, which can
be higher than that of a better setting. Such a mean must never be shown like the others.
"""

from p2p_labeldp.results.leading_score import Score, flags_rare_cases, leading_score
from p2p_labeldp.sweeping.means import Average, PointMeans
from p2p_labeldp.sweeping.record import SweepRecord, points_of


def average_of(point: PointMeans, score: Score) -> Average:
    return point.auc if score is Score.AUC else point.accuracy


def leading(sweep: SweepRecord) -> Score:
    """Returns the score that judges the models."""
    return leading_score(has_auc=any(map(_has_auc, points_of(sweep))))


def _has_auc(point: PointMeans) -> bool:
    """Even a point without any model has the AUC without privacy."""
    return point.auc.mean is not None or point.auc_non_private.mean is not None


def shown(sweep: SweepRecord) -> list[Score]:
    """Returns the scores to show, the leading one first. There are none without held-out rows."""
    scores = [Score.AUC] if leading(sweep) is Score.AUC else []
    tested = [point for point in points_of(sweep) if point.accuracy_majority.mean is not None]
    has_fair_accuracy = any(not is_misleading(sweep, point, Score.ACCURACY) for point in tested)
    return [*scores, Score.ACCURACY] if has_fair_accuracy else scores


def is_misleading(sweep: SweepRecord, point: PointMeans, score: Score) -> bool:
    """Returns whether a score is left out at a point. That is the accuracy of a model that flags rare cases."""
    judged_by = leading_score(has_auc=_has_auc(point))
    method = point.settings.get("learner.method", sweep.learner_method)
    is_flagging = flags_rare_cases(judged_by, constant_accuracy=point.accuracy_majority.mean, method=method)
    return score is Score.ACCURACY and is_flagging


def runs_with(point: PointMeans, score: Score) -> int:
    """Returns the number of runs behind the mean of a score."""
    return len(average_of(point, score).runs)


def models(point: PointMeans) -> int:
    """Returns the number of runs that gave a model, which are those with a report."""
    return sum(share > 0 for share in point.reported_share.runs)


def lacks_models(sweep: SweepRecord, point: PointMeans) -> bool:
    """Returns whether any run of a point gave no model."""
    return models(point) < sweep.trials


def is_too_optimistic(sweep: SweepRecord, point: PointMeans) -> bool:
    """Returns whether a point has scores, although some of its runs gave no model."""
    return point.accuracy.mean is not None and lacks_models(sweep, point)


def baselines(point: PointMeans, score: Score) -> dict[str, float | None]:
    """Returns what a score is compared with, by name: first the model without privacy, then one that knows nothing."""
    non_private = point.auc_non_private if score is Score.AUC else point.accuracy_non_private
    return {
        "without privacy": non_private.mean,
        score.baseline_name: score.without_knowledge(point.accuracy_majority.mean),
    }
