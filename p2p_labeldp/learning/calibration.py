"""Turns the scores of any model for two classes into risks, and chooses the risk above which a row is flagged.

This uses only the mechanism's output and public features, so it costs no privacy.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from scipy.special import expit

from p2p_labeldp.data.labels import is_absence
from p2p_labeldp.defaults import RARE_SHARE
from p2p_labeldp.learning.label_sums import Integers, LabelSums
from p2p_labeldp.learning.terms import Floats

_LEAST_SLOPE = 1e-3  # a positive slope keeps the ranks
_SLOPE_PRIOR = 4.0
_WIDE_PRIOR = 100.0
"""Variances of the slope of a standardised score. Counts of clusters that are nearly pure fit any large slope, so they
need the narrow prior. Sums of features determine the slope, and a narrow prior would make clear cases look doubtful."""
_SPECIFICITY = 0.9  # share of the other class that is expected to stay below the threshold of a rare class


@dataclass(frozen=True, slots=True, kw_only=True)
class Calibration:
    """The second class has the probability expit(intercept + slope * score). The default changes nothing.

    Args:
        intercept: Log odds at a score of 0.
        slope: Increase of the log odds with the score, above 0.
        case: Index of the class whose probability is called the risk: the rare class, or otherwise the second.
        threshold: Risk above which that class is predicted.
    """

    intercept: float = 0.0
    slope: float = 1.0
    case: int = 1
    threshold: float = 0.5

    @classmethod
    def of(cls, scores: Floats, sums: LabelSums, *, prior_weight: float = 1.0) -> Calibration:
        """Fits intercept and slope to what was released about the rows with these ``scores``; sets the threshold.

        ``prior_weight`` is that of ``LabelSums``.
        """
        mean = float(scores.mean())
        scale = max(float(scores.std()), 1e-6)
        prior = _WIDE_PRIOR if isinstance(sums.weights, np.ndarray) else _SLOPE_PRIOR / prior_weight
        intercept, slope = sums.fit((scores[:, None] - mean) / scale, prior).tolist()
        if slope < _LEAST_SLOPE:
            intercept = float(sums.fit(np.zeros((len(scores), 1)))[0])
            slope = _LEAST_SLOPE
        intercept = intercept - slope * mean / scale
        slope = slope / scale
        case, threshold = case_and_threshold(cls(intercept=intercept, slope=slope).probabilities(scores))
        return cls(intercept=intercept, slope=slope, case=case, threshold=threshold)

    @classmethod
    def for_any_size(cls, scores: Floats, sums: LabelSums) -> Calibration:
        """Like ``of``, but fits again with a stronger prior if the table is so large that it needs one."""
        calibration = cls.of(scores, sums)
        weight = sums.prior_weight(calibration.slope * scores)
        return cls.of(scores, sums, prior_weight=weight) if weight > 1 else calibration

    def naming_the_event(self, classes: Sequence[str]) -> Calibration:
        """Returns the calibration to describe to people: "yes" is the case in place of "no", if neither is rare.

        It makes the same predictions, except at a risk of exactly 1/2.
        """
        case_name, other_name = classes[self.case], classes[1 - self.case]
        if self.threshold == 0.5 and is_absence(case_name) and not is_absence(other_name):
            return replace(self, case=1 - self.case)
        return self

    def probabilities(self, scores: Floats) -> Floats:
        """Returns the probability of both classes, shape (n, 2)."""
        return np.asarray(expit(np.outer(self.intercept + self.slope * scores, [-1, 1])))

    def predicted(self, probabilities: Floats) -> Integers:
        """Returns the index of the predicted class of each row."""
        return np.where(probabilities[:, self.case] > self.threshold, self.case, 1 - self.case)


def score_of_shares(shares: Floats) -> Floats:
    """Returns a score for the shares of the second class that a model gives. It is finite also for 0 and 1."""
    shares = np.nan_to_num(shares, nan=0.5)  # naive Bayes gives NaN if all features are constant
    return np.log((shares + 0.01) / (1.01 - shares))


def case_and_threshold(probabilities: Floats) -> tuple[int, float]:
    """Returns the class to flag and its threshold, from calibrated probabilities of the training rows, shape (n, 2)."""
    case = int(probabilities[:, 0].mean() >= RARE_SHARE)
    risks = np.sort(probabilities[:, case])
    if risks.mean() >= RARE_SHARE:
        return case, 0.5
    others = np.cumsum(1 - risks)  # expected number of rows of the other class up to each risk
    # The margin keeps rows with equal features together, however their scores are rounded.
    return case, float(risks[np.searchsorted(others, _SPECIFICITY * others[-1])]) * (1 + 1e-9)
