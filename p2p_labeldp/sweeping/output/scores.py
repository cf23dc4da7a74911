"""Which scores the table and the figure of a sweep show, and how many runs each mean has.

A ``record`` is what ``--json`` prints, and a ``point`` is one of its ``means``.

A run without a model has no score. So a point at which some runs had none has the mean of the luckier ones, which can
be higher than that of a better setting. Such a mean must never be shown like the others.
"""

from collections.abc import Mapping
from typing import Any

from p2p_labeldp.results.leading_score import Score, flags_rare_cases, leading_score

Record = Mapping[str, Any]


def leading(record: Record) -> Score:
    """Returns the score that judges the models. Even a sweep without any model has the AUC without privacy."""
    aucs = (point[name] for point in record["means"] for name in ("auc", "auc_non_private"))
    return leading_score(has_auc=any(auc is not None for auc in aucs))


def shown(record: Record) -> list[Score]:
    """Returns the scores to show, the leading one first. There are none without held-out rows."""
    scores = [Score.AUC] if leading(record) is Score.AUC else []
    tested = [point for point in record["means"] if point["accuracy_majority"] is not None]
    has_fair_accuracy = any(not is_misleading(record, point, Score.ACCURACY) for point in tested)
    return [*scores, Score.ACCURACY] if has_fair_accuracy else scores


def is_misleading(record: Record, point: Record, score: Score) -> bool:
    """Returns whether a score is left out at a point. That is the accuracy of a model that flags rare cases."""
    judged_by = leading_score(has_auc=point["auc"] is not None or point["auc_non_private"] is not None)
    method = point.get("learner.method", record["learner_method"])
    is_flagging = flags_rare_cases(judged_by, constant_accuracy=point["accuracy_majority"], method=method)
    return score is Score.ACCURACY and is_flagging


def runs_with(point: Record, score: Score) -> int:
    """Returns the number of runs behind the mean of a score."""
    return len(point[f"{score}_runs"])


def models(point: Record) -> int:
    """Returns the number of runs that gave a model, which are those with a report."""
    return sum(share > 0 for share in point["reported_share_runs"])


def lacks_models(record: Record, point: Record) -> bool:
    """Returns whether any run of a point gave no model."""
    return bool(models(point) < record["trials"])


def baselines(point: Record, score: Score) -> dict[str, float | None]:
    """Returns what a score is compared with, by name: first the model without privacy, then one that knows nothing."""
    return {
        "without privacy": point[f"{score}_non_private"],
        score.baseline_name: score.without_knowledge(point["accuracy_majority"]),
    }
