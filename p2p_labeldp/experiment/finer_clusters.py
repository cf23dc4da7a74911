"""Finds out whether smaller clusters would separate the mixed columns, by forming some. It reads no label."""

from collections.abc import Collection

import numpy as np

from p2p_labeldp.data import sized_clusters
from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED
from p2p_labeldp.results.separation import MOST_FEATURES, ColumnRemainder

_TRIED_ROWS = 1500  # so that the trial takes the same short time for any table
_LEAST_GAIN = 1.25  # factor by which the separation must grow; it narrows an interval by a tenth
_LEAST_REACHED = 0.2  # separation; any smaller clusters raise a lower one by chance


def size_for(num_classes: int, epsilon: float | None, minimum_size: int) -> int:
    """Returns the smallest size of equal clusters whose flips do not yet cost more than the size gains."""
    growth = suggested_clusters.called_members(num_classes, epsilon or 1.0) / suggested_clusters.CALLED_MEMBERS
    return max(round(suggested_clusters.EQUAL_MEMBERS * growth), minimum_size)


def would_help(rows: Floats, clusters: Ids, mixed: Collection[ColumnRemainder], size: int) -> bool:
    """Returns whether clusters of this size would clearly raise the mean separation of the ``mixed`` columns.

    It forms them from the rows of a few of today's clusters. A random sample of a large table would be much sparser
    than the table, and so its clusters would be worse than the real ones.
    """
    # Where a small epsilon has raised the size, smaller clusters also need many more flips.
    least_gain = _LEAST_GAIN * max(size / suggested_clusters.EQUAL_MEMBERS, 1.0)
    sizes = np.bincount(clusters)
    if rows.shape[1] > MOST_FEATURES or sizes @ sizes < least_gain * size * len(rows):
        return False
    order = np.random.default_rng(PUBLIC_SEED).permutation(len(sizes))
    tried = np.flatnonzero(np.isin(clusters, order[: np.searchsorted(np.cumsum(sizes[order]), _TRIED_ROWS) + 1]))
    tried = tried[np.lexsort(rows[tried].T)][:: max(len(tried) // _TRIED_ROWS, 1)]  # their order could depend on labels
    if len(tried) < 2 * size:
        return False
    sample = rows[tried]
    finer = sized_clusters.clustered(sample, size=size).clusters
    expected = []
    for places, weights, separation in mixed:
        remainder = (sample[:, places] - sample[0, places]) @ weights
        before, after = _within(remainder, clusters[tried]), _within(remainder, finer)
        expected.append(1 - (1 - separation) * after / before if before else separation)
    return bool(np.mean(expected) >= max(least_gain * np.mean([one.separation for one in mixed]), _LEAST_REACHED))


def _within(values: Floats, clusters: Ids) -> float:
    """Returns the sum of squares within the clusters, for values of shape (n, k)."""
    sizes = np.maximum(np.bincount(clusters), 1)
    return sum(float(np.sum((one - (np.bincount(clusters, one) / sizes)[clusters]) ** 2)) for one in values.T)
