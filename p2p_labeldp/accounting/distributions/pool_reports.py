"""The numbers of reports at which ``roster_blocks`` evaluates delta for an agreed pool, and their probabilities.

Each of ``trials`` peers selects one of the members that hide the victim with the given ``probability``. So their number
of reports is N ~ Bin(trials, probability). Delta grows with N, so N may be rounded up to the next of a few *nodes*. Any
nodes give an upper bound, provided that they ascend and end at ``trials``. All arrays have one row for each block of
cases, and no row depends on the others.
"""

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats, log_factorials
from p2p_labeldp.accounting.distributions.block_divergences import Ints

_NODE_Z_SCORES = np.array(
    [-1.2, -0.6, -0.1, 0.3, 0.7, 1.1, 1.6, 2.2, 3.0, 4.2, 6.5]
)  # of the few nodes from the mean of N


def few_nodes(trials: Ints, probability: Floats) -> Ints:
    """Returns nodes that give a fast bound. Most are above the mean, because large N contribute most to delta."""
    mean = trials * probability
    nodes = np.floor(mean[:, None] + 0.5 + np.sqrt(mean * (1 - probability))[:, None] * _NODE_Z_SCORES).astype(np.int64)
    return np.concatenate((np.clip(nodes, 0, trials[:, None]), trials[:, None]), axis=1)


def many_nodes(trials: Ints, probability: Floats, max_steps: int) -> Ints:
    """Returns nodes that give a tight bound: all probable numbers of reports, in at most ``max_steps`` steps."""
    mean = trials * probability
    deviation = np.sqrt(mean * (1 - probability))
    start = np.maximum(0, np.floor(mean - 2 - 4 * deviation)).astype(np.int64)[:, None]
    span = np.minimum(trials, np.ceil(mean + 2 + 7 * deviation)).astype(np.int64)[:, None] - start
    steps = max(1, min(int(span.max()), max_steps))
    return np.concatenate((start - (-span * np.arange(steps + 1) // steps), trials[:, None]), axis=1)


def weights(trials: Ints, probability: Floats, nodes: Ints) -> Floats:
    """Returns P(previous node < N <= node) for each of the ``nodes``."""
    logs = log_factorials(int(trials.max()))
    start = nodes[:, 0]
    n = start[:, None] + np.arange(1, int((trials - start).max()) + 1)
    beyond = n > trials[:, None]
    n = np.minimum(n, trials[:, None])
    rest = trials[:, None] - n
    with np.errstate(divide="ignore", invalid="ignore"):
        missed = np.where(rest > 0, rest * np.log1p(-probability[:, None]), 0.0)
    distribution = np.exp(logs[trials][:, None] - logs[n] - logs[rest] + n * np.log(probability[:, None]) + missed)
    distribution[beyond] = 0.0
    above = np.zeros((len(trials), distribution.shape[1] + 1))  # P(N > start + column)
    above[:, :-1] = distribution[:, ::-1].cumsum(axis=1)[:, ::-1]
    over = np.take_along_axis(above, nodes - start[:, None], axis=1)
    mass = np.empty(nodes.shape)
    mass[:, 0] = 1 - over[:, 0]
    mass[:, 1:] = over[:, :-1] - over[:, 1:]
    return np.maximum(mass, 0.0)
