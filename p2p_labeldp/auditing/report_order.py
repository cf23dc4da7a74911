"""Tests that all members of a cluster report alike, for a mechanism that shows only its reports.

In resampling, every member draws from the same flipped labels. So whatever the true labels are, each order of a round's
reports is equally likely. A mechanism in which members select among their neighbours can have almost the same numbers
of reports, but members whose neighbours have label 1 then report 1 more often.

For each of a few data sets, some rounds choose the half of the members that report 1 most often. New rounds count their
reports of 1. Given a round's total, that count is hypergeometric, so Hoeffding's inequality bounds its excess
(Hoeffding, JASA 58, 1963, Theorems 1 and 4).
"""

import math

import numpy as np

from p2p_labeldp.auditing.mechanism import AuditedMechanism, checked_sample, rows_in_a_call
from p2p_labeldp.auditing.observations import Array

_DATA_SETS = 8  # in a single one, all neighbourhoods can have the same share of label 1 by chance
_ROUNDS = 1_000  # of each data set, once to choose and once to count


def p_value(mechanism: AuditedMechanism, *, cluster_size: int, rng: np.random.Generator) -> float:
    """Returns the p-value for a mechanism with two classes. It is valid for any size."""
    half = cluster_size // 2
    if not half:
        return 1.0
    excess = 0.0
    for _ in range(_DATA_SETS):
        labels = rng.permutation(np.arange(cluster_size) % 2)
        chosen = np.argsort(_ones_by_member(mechanism, labels, rng), kind="stable")[-half:]
        ones = _ones_by_member(mechanism, labels, rng)
        excess += ones[chosen].sum() - ones.sum() * half / cluster_size
    return math.exp(-2 * max(excess, 0.0) ** 2 / (_DATA_SETS * _ROUNDS * half))


def _ones_by_member(mechanism: AuditedMechanism, labels: Array, rng: np.random.Generator) -> Array:
    """Runs new rounds with these labels, and returns how often each member has reported 1."""
    ones = np.zeros(labels.size, dtype=np.int64)
    batch = rows_in_a_call(labels.size)
    for done in range(0, _ROUNDS, batch):
        reports = checked_sample(mechanism, np.tile(labels, (min(batch, _ROUNDS - done), 1)), rng)
        ones += np.count_nonzero(reports, axis=0)
    return ones
