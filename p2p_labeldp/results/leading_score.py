"""Decides which score judges a model, so that ``run``, ``sweep``, ``measure`` and ``compare`` lead with the same one.

Two classes are judged by the AUC, because it does not depend on a threshold. The exception is a built-in data set that
is trained as in the paper: its classes are of similar size, and the paper states accuracies. More than two classes
have only an accuracy.

The leading score comes first in tables and figures, beside two baselines: ``Score.without_knowledge``, and the score of
a model that is trained on the true labels.
"""

from enum import StrEnum

from p2p_labeldp.defaults import RARE_SHARE


class Score(StrEnum):
    """A measure of a model on held-out rows. Its value is the name of its column or JSON key."""

    ACCURACY = "accuracy"
    AUC = "auc"

    @property
    def printed(self) -> str:
        """The name in a sentence or a heading."""
        return "AUC" if self is Score.AUC else "accuracy"

    @property
    def baseline_name(self) -> str:
        """What tables and figures call a model that knows nothing."""
        return "guessing" if self is Score.AUC else "best constant"

    def without_knowledge(self, constant_accuracy: float | None) -> float | None:
        """Returns the score of a model that knows nothing: 0.5 for the AUC, or the accuracy of the best constant."""
        return 0.5 if self is Score.AUC else constant_accuracy


def leading_score(*, has_auc: bool, is_built_in: bool = False, method: str | None = None) -> Score:
    """Returns the score that judges a model.

    ``measure`` and ``compare`` compute an AUC for any two classes, so they give all arguments. A saved row of
    ``measure`` has them as ``auc``, ``table`` and ``learner_method``. The result of ``run``, and so a row of ``sweep``,
    has an AUC only where it leads, so there ``has_auc`` is enough.

    Args:
        has_auc: Whether there are two classes, or, for results and saved rows, whether any of them has an AUC.
        is_built_in: Whether the data are a built-in data set, and not a user's table.
        method: The ``learner.method`` of the private model; None for the default, or if a saved row does not say.
    """
    is_trained_as_in_paper = is_built_in and method != "risk"
    return Score.AUC if has_auc and not is_trained_as_in_paper else Score.ACCURACY


def flags_rare_cases(leading: Score, *, constant_accuracy: float | None, method: str | None = None) -> bool:
    """Returns whether a model flags a rare class at a low threshold. Figures then leave out its accuracy.

    Such a model accepts false alarms in order to find the cases. Its accuracy is therefore below that of the best
    constant, even without privacy, and would make a good model look hopeless.

    Args:
        leading: The result of ``leading_score``.
        constant_accuracy: Accuracy of the best constant, which is the share of the larger class; None if unknown.
        method: As for ``leading_score``. Where the AUC leads, the default is ``risk``, which alone lowers a threshold.
    """
    has_rare_class = constant_accuracy is not None and constant_accuracy > 1 - RARE_SHARE
    return leading is Score.AUC and method in (None, "risk") and has_rare_class
