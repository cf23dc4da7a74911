"""Chooses the risk above which ``predict`` flags a row. It reads no label."""

import numpy as np

from p2p_labeldp.learning.terms import Floats

_RARE = 0.2  # estimated share of a class below which a threshold of 1/2 would miss most of its rows
_SPECIFICITY = 0.9  # share of the other class that is expected to stay below the threshold of a rare class


def case_and_threshold(probabilities: Floats) -> tuple[int, float]:
    """Returns the class to flag and its threshold, from calibrated probabilities of the training rows, shape (n, 2)."""
    case = int(probabilities[:, 0].mean() >= _RARE)
    risks = np.sort(probabilities[:, case])
    if risks.mean() >= _RARE:
        return case, 0.5
    others = np.cumsum(1 - risks)  # expected number of rows of the other class up to each risk
    # The margin keeps rows with equal features together, however their scores are rounded.
    return case, float(risks[np.searchsorted(others, _SPECIFICITY * others[-1])]) * (1 + 1e-9)
