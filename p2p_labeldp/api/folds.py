"""Makes ``LabelDPClassifier`` safe in a fold of scikit-learn's cross-validation, which every search uses too.

Each function takes the frames of ``outer_models.callers``.
"""

import math
from collections.abc import Sequence
from numbers import Real
from types import FrameType
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn.model_selection import (
    RepeatedStratifiedKFold,
    StratifiedGroupKFold,
    StratifiedKFold,
    StratifiedShuffleSplit,
)

from p2p_labeldp.api import class_values, outer_models, release_checks
from p2p_labeldp.errors import ConfigurationError, PrivacyError

_STRATIFIED = (StratifiedKFold, StratifiedGroupKFold, StratifiedShuffleSplit, RepeatedStratifiedKFold)


def raise_errors(frames: Sequence[FrameType]) -> None:
    """Changes the ``error_score`` of the running folds from NaN, which is its default, to ``"raise"``.

    With NaN, scikit-learn catches the error of a fold and goes on to release labels for the others. If a fold fails
    for all candidates, a search then takes the first. The only other way past that handler is an error that is no
    ``Exception``, which the user's own handlers would miss too. A number that the user has chosen stays.
    """
    for frame in filter(_is_fold, frames):
        if _is_nan(frame.f_locals.get("error_score")):
            frame.f_locals["error_score"] = "raise"


def refuse_stratified(frames: Sequence[FrameType]) -> None:
    """Raises ``PrivacyError`` if the true labels choose the rows of models whose output the user gets.

    A model shows which rows it was trained on. Where only its score is returned, that adds nothing to worry about,
    because the score is computed from true labels anyway.
    """
    for frame in frames:
        tool, given = frame.f_code.co_name, frame.f_locals
        returns_models = tool == "cross_validate" and given.get("return_estimator")
        if (returns_models or tool == "cross_val_predict") and isinstance(given.get("cv"), _STRATIFIED):
            raise PrivacyError(
                f"cv: {tool} would choose the rows of each fold by their true labels, and its result can show these"
                " rows; give cv=KFold(5)"
            )


def refuse_blind_choice(frames: Sequence[FrameType]) -> None:
    """Raises ``ConfigurationError`` if a search is about to fit its best candidate, although none has a score."""
    scoring = None  # the search to which the latest fold belongs
    is_in_fold = False
    for frame in frames:
        is_in_fold |= _is_fold(frame)
        if isinstance(search := outer_models.model_in(frame), outer_models.SEARCH):
            if is_in_fold:
                scoring, is_in_fold = search, False
            elif search is not scoring and not callable(search.refit) and _is_nan(getattr(search, "best_score_", 0)):
                raise ConfigurationError(
                    "every candidate has scored NaN, as when a fold lacks a class, so the search cannot choose; use"
                    " fewer folds or another score",
                    field="scoring",
                )


def classes_of_all_rows(frames: Sequence[FrameType], y: npt.NDArray[Any], *, is_private: bool) -> list[Any] | None:
    """Returns the classes of the labels that were divided into folds, or None if ``y`` is no fold of them.

    A class of six rows has fewer than five in some fold, or none. So all labels are checked in place of the fold's,
    which also refuses at the first fold what the search would otherwise meet only in its last fit.
    """
    whole = y
    for frame in filter(_is_fold, frames):
        divided = np.asarray(frame.f_locals["y"])
        divided = divided[:, 0] if divided.shape[1:] == (1,) else divided
        if divided.ndim == 1 and divided[frame.f_locals["train"]].tolist() == whole.tolist():
            whole = divided
    if whole is y:
        return None
    classes, labels = class_values.distinct(whole, "y")
    if is_private:
        no_columns = np.empty((len(labels), 0))
        release_checks.check(no_columns, labels, names=[], kept=(), groups=None, found_classes=classes, has_peers=True)
    return list(classes)


def _is_fold(frame: FrameType) -> bool:
    is_of_validation = frame.f_globals["__name__"].startswith("sklearn.model_selection.")
    return is_of_validation and {"estimator", "y", "train"} <= set(frame.f_code.co_varnames)


def _is_nan(value: object) -> bool:
    return isinstance(value, Real) and math.isnan(value)
