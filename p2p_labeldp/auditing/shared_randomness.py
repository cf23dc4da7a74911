"""Tests that detect randomness reused across peers, clusters or rounds, or for both flipping and selecting.

A shared seed cannot be seen in a single peer: each of its choices has the right distribution. But two such peers make
the same choices in every round. So these tests compare peers with peers and rounds with rounds.
"""

import numpy as np
import numpy.typing as npt

from p2p_labeldp.auditing import p_values
from p2p_labeldp.auditing.observations import Array

Bools = npt.NDArray[np.bool_]

COMPARISONS = 50_000_000
"""Maximum number of comparisons in one search over all pairs, about 0.1 s. Later rounds or peers are left out. This
loses nothing, because about ten rounds are enough to find two peers that share all choices."""

BLOCKS = 8  # parts of a roster in which selections are counted together


def repeated_choices(mates: Array, cluster_size: int) -> float:
    """Tests whether two peers, or two rounds, select the same member more often than by chance (1/s).

    Returns the p-value of the most similar pair of columns, times the number of pairs.

    Args:
        mates: Uniform choices among ``cluster_size``, shape (rows, columns); -1 means no choice. Columns are peers and
            rows are rounds, or the other way round.
    """
    rows, columns = _affordable(*mates.shape)
    if columns < 2 or cluster_size < 2:
        return 1.0
    by_column = np.ascontiguousarray(mates[:rows, :columns].T, dtype=np.min_scalar_type(-cluster_size))
    complete = bool((by_column >= 0).all())
    pair_counts: set[tuple[int, int]] = set()  # agreements of a pair, and rows in which both columns have a choice
    for distance in range(1, columns):
        left, right = by_column[:-distance], by_column[distance:]
        if complete:
            pair_counts.add((int((left == right).sum(axis=1, dtype=np.int32).max()), rows))
        else:
            agreements = np.count_nonzero((left == right) & (left >= 0), axis=1)
            both = np.count_nonzero((left >= 0) & (right >= 0), axis=1)
            pair_counts.update(zip(agreements.tolist(), both.tolist(), strict=True))
    smallest_p_value = min(p_values.binomial_at_least(matches, n, 1.0 / cluster_size) for matches, n in pair_counts)
    return min(1.0, smallest_p_value * columns * (columns - 1) / 2)


def common_events(events: Bools, chance_of_both: float) -> float:
    """Tests whether two columns share a rare event in a row more often than with probability ``chance_of_both``.

    Returns the p-value of the most similar pair, times the number of pairs. ``events`` says whether the event, such as
    a flip, happened in each round (row) to each peer (column). The rows are independent.
    """
    rows, columns = _affordable(*events.shape)
    if columns < 2:
        return 1.0
    values = events[:rows, :columns].astype(np.float32)  # exact for whole numbers up to 2^24
    together = values.T @ values
    np.fill_diagonal(together, 0.0)
    best = p_values.binomial_at_least(int(together.max()), rows, chance_of_both)
    return min(1.0, best * columns * (columns - 1) / 2)


def lagged_choices(mates: Array, cluster_size: int, lag: int) -> float:
    """Tests whether the selected member ``mates[i]`` depends on ``mates[i - lag]``.

    Differences modulo s of independent uniform choices are independent and uniform too, along each of the ``lag``
    interleaved chains. So the test checks that the differences are uniform, and that 1/s of them are 0.

    ``mates`` has the choices in the order of the peers, shape (n,); -1 means no choice.
    """
    if lag >= mates.size or cluster_size < 2:
        return 1.0
    differences = np.subtract(mates[lag:], mates[:-lag], dtype=np.int64)
    if mates.min() < 0:
        differences = differences[(mates[lag:] >= 0) & (mates[:-lag] >= 0)]
    differences += cluster_size
    counts = np.bincount(differences, minlength=2 * cluster_size).reshape(2, -1).sum(axis=0)  # faster than modulo
    uniform = np.full(cluster_size, 1.0 / cluster_size)
    equal = p_values.binomial(int(counts[0]), int(counts.sum()), 1.0 / cluster_size)
    return p_values.bonferroni((equal, p_values.multinomial(counts, uniform)))


def lagged_events(events: Bools, chance: float, lag: int) -> float:
    """Tests whether ``events[i]`` depends on ``events[i - lag]``. Each should be true with probability ``chance``.

    Each entry is in one pair only, so that the pairs are independent: in blocks of 2 ``lag`` entries, the first half is
    compared with the second. A second test shifts the blocks by ``lag``.
    """
    results = []
    for start in (0, lag):
        blocks = (events.size - start) // (2 * lag)
        if blocks < 1:
            continue
        pairs = events[start : start + blocks * 2 * lag].reshape(blocks, 2, lag)
        both = int(np.count_nonzero(pairs[:, 0] & pairs[:, 1]))
        alike = int(np.count_nonzero(pairs[:, 0] == pairs[:, 1]))
        n = blocks * lag
        results.append(p_values.binomial(both, n, chance**2))
        results.append(p_values.binomial(alike, n, chance**2 + (1.0 - chance) ** 2))
    return p_values.bonferroni(results)


def choices_given(events: Bools, mates: Array, cluster_size: int) -> float:
    """Tests whether the peers marked in ``events``, for example those that flipped, select members uniformly.

    ``events`` and ``mates`` have the same shape. If one random number determined both flip and selection, all peers
    that flip would select the first members of the roster.
    """
    blocks = min(BLOCKS, cluster_size)
    of_position = np.arange(cluster_size) * blocks // cluster_size
    distribution = np.bincount(of_position, minlength=blocks) / cluster_size
    counts = np.bincount(of_position[mates[events & (mates >= 0)]], minlength=blocks)
    return p_values.multinomial(counts, distribution)


def _affordable(rows: int, columns: int) -> tuple[int, int]:
    """Returns how many rows and columns can be compared within ``COMPARISONS``; at least 64 rows if available."""
    columns = min(columns, max(2, int((COMPARISONS / min(rows, 64)) ** 0.5)))
    return min(rows, max(1, COMPARISONS // columns**2)), columns
