"""Compares mechanisms on one table at one epsilon, and says which party each one trusts.

``methods`` describes the mechanisms, ``trials`` runs them, ``confidence_interval`` bounds their mean accuracy,
``difference`` compares resampling with randomized response, for which ``flip_likelihood`` has a strong fit, and
``row`` has the results.

A comparison reads all true labels, and its accuracies are not private. Show it only to people who may see the labels.
"""

from p2p_labeldp.api.comparing.difference import PairedDifference
from p2p_labeldp.api.comparing.row import READS, Compared, Comparison, plain
from p2p_labeldp.api.comparing.trials import TRIALS, check, compare

__all__ = ["READS", "TRIALS", "Compared", "Comparison", "PairedDifference", "check", "compare", "plain"]
