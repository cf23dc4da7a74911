"""Which scores the tables and the figure of a comparison show, and how many trials each mean has.

A ``record`` is what ``comparing.plain`` returns, for one epsilon. That of an earlier version lacks some keys.
"""

from collections.abc import Mapping
from typing import Any

from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.results.leading_score import Score, flags_rare_cases, leading_score

Record = Mapping[str, Any]

CONSTANT = "majority"
"""The key of the model that knows nothing."""
BEST_FLIPPING = "uniform_rr_best_fit"
"""The key of flipping alone with its best fit."""
BEST_FIT = ", best fit"
"""The end of its name, if it has got the strong fits."""


def has_auc(record: Record) -> bool:
    return record["rows"][0].get("auc") is not None


def leading(record: Record) -> Score:
    """Returns the score that judges the mechanisms, which is the one that their verdict has used."""
    if difference := record.get("against_flipping"):
        return Score(difference["metric"])
    return leading_score(has_auc=has_auc(record))


def has_misleading_accuracy(record: Record) -> bool:
    """Returns whether the models flag rare cases, so that even good ones are less accurate than a constant."""
    rows = {row["key"]: row for row in record["rows"]}
    constant = rows.get(CONSTANT, {}).get("accuracy")
    method = rows.get(kinds.RESAMPLING, {}).get("method")
    return flags_rare_cases(leading(record), constant_accuracy=constant, method=method)


def drawn(record: Record) -> list[Score]:
    """Returns the scores that get a panel, the leading one first."""
    first = leading(record)
    if not has_auc(record) or has_misleading_accuracy(record):
        return [first]
    return [first, *(score for score in Score if score is not first)]


def trials_behind(record: Record, score: Score) -> str:
    """Says how many trials a mean has. A trial has no AUC if its held-out rows lack a class."""
    trials = record["trials"]
    counted = (record.get("auc_trials") or trials) if score is Score.AUC else trials
    return f"{trials} trials" if counted == trials else f"{counted} of the {trials} trials"
