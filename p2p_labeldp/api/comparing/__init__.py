"""Compares mechanisms on one table at the same epsilon, and says which party each one trusts.

- ``function``: ``compare`` as users call it
- ``methods``: the rows of a comparison, and DP-SGD
- ``trials``, ``one_trial``: run the mechanisms; ``flip_likelihood`` has a strong fit for randomized response
- ``summary``, ``row``: the results at one epsilon
- ``confidence_interval``, ``difference``: bound a mean score, and resampling's lead over randomized response
- ``curves_result``: the results at several epsilons

A comparison reads all true labels, and its accuracies are not private. Show it only to people who may see the labels.
"""

from p2p_labeldp.api.comparing.curves_result import CurvePoint, Curves
from p2p_labeldp.api.comparing.difference import PairedDifference
from p2p_labeldp.api.comparing.row import READS, Compared, Comparison, plain
from p2p_labeldp.api.comparing.trials import TRIALS, check, compare, compare_epsilons

__all__ = [
    "READS",
    "TRIALS",
    "Compared",
    "Comparison",
    "CurvePoint",
    "Curves",
    "PairedDifference",
    "check",
    "compare",
    "compare_epsilons",
    "plain",
]
