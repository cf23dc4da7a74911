"""Whether resampling beats plain randomized response, which needs no exchange and no trust in other members.

Both are tested on the same held-out rows in each trial. Hard rows lower both scores, so two separate intervals can
overlap although one mechanism wins every trial. The interval is therefore calculated from the differences.
"""

from collections.abc import Sequence
from statistics import fmean

from p2p_labeldp.comparing.record import PairedDifference
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.series.confidence_interval import CONFIDENCE, half_width

_EQUAL = 1e-12  # differences that are closer than this differ only by rounding
_NO_WINNER = "Neither resampling nor flipping alone is shown to be better"


def paired(
    resampled: Sequence[float], flipped: Sequence[float], *, metric: str, held_out: int, trained_on: int, note: str = ""
) -> PairedDifference:
    """Returns the difference of two mechanisms' scores, which are given in the same order of trials.

    The ``note`` ends the summary.
    """
    differences = tuple(score - baseline for score, baseline in zip(resampled, flipped, strict=True))
    mean = fmean(differences)
    low = -1.0
    high = 1.0
    figures = f"Mean {Score(metric).printed} of resampling minus that of flipping alone: {mean:+.3f}"
    if max(differences) - min(differences) < _EQUAL:
        conclusion = f"{_NO_WINNER}: all trials gave the same difference, so the noise is unknown."
    else:
        half = half_width(differences, held_out=held_out, trained_on=trained_on)
        low = max(low, mean - half)
        high = min(high, mean + half)
        conclusion = _conclusion(low, high)
        figures += f" (approximate {CONFIDENCE:.0%} interval {low:+.3f} to {high:+.3f})"
    return PairedDifference(
        metric=metric,
        mean=mean,
        low=low,
        high=high,
        differences=differences,
        within_noise=low <= 0 <= high,
        summary=f"{conclusion}\n{figures}.\n{note}".rstrip(),
    )


def _conclusion(low: float, high: float) -> str:
    if low <= 0 <= high:
        return f"{_NO_WINNER}: their difference is within the noise."
    if low > 0:
        return "On these data, resampling is better than flipping alone."
    return (
        "On these data, flipping alone is better than resampling.\n"
        "It needs no peers, because each person can randomize their own answer in any survey tool."
    )
