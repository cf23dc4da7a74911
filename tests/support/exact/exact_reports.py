"""Exact delta of reports from a pool of two classes, by sums that share no code with the accountant."""

import math

import numpy as np
from scipy.stats import binom


def deltas_by_reports(pool, most, flip, epsilon):
    """Returns the exact delta of 0 to ``most`` reports from ``pool`` members, with a column for each label count."""
    ones = np.arange(pool + 1)
    kept, gained = binom.pmf(ones, ones[:, None], 1 - flip), binom.pmf(ones, pool - ones[:, None], flip)
    flipped = np.array([np.convolve(kept[k], gained[k])[ones] for k in ones])
    reports = np.arange(most + 1)
    seen = flipped @ binom.pmf(reports, reports[:, None, None], ones[:, None] / pool)
    return np.maximum(seen[:, 1:] - math.exp(epsilon) * seen[:, :-1], 0).sum(axis=2)


def late_delta(size, ready, reporters, flip, epsilon):
    """Returns the exact delta if each of ``reporters`` members reports when it selected one of the ``ready`` ones."""
    weights = binom.pmf(np.arange(reporters + 1), reporters, ready / size)
    return (weights @ deltas_by_reports(ready, reporters, flip, epsilon)).max()
