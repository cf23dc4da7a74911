"""Verdicts and risk figures from exact counts of held-out labels, as a run with a seed has them."""

import math

import numpy as np

from p2p_labeldp.results import held_out_counts
from p2p_labeldp.results.risk_figures import figures_of
from p2p_labeldp.results.verdict import verdict_of


def exact_verdict(predicted, labels, *, label_space, **arguments):
    """Judges the ``predicted`` classes. The other arguments are those of ``verdict_of``."""
    counts = held_out_counts.count(predicted, np.asarray(labels), classes=len(label_space), epsilon=math.inf)
    return verdict_of(counts, label_space=label_space, **arguments)


def exact_figures(risks, cases, *, case, threshold, calibrated):
    """Compares the ``risks`` with the truth, which is ``cases``."""
    counts = held_out_counts.count(risks > threshold, 1 * cases, classes=2, epsilon=math.inf, scores=risks)
    return figures_of(counts, case=case, threshold=threshold, calibrated=calibrated)
