"""Fits a given number of clusters to public features, by k-means.

``clustered`` standardises the features, runs k-means, and merges each cluster that is too small into its nearest
neighbour. For example, with the age as the only feature:

    fitted = fit([[20], [22], [24], [70], [72], [74]], count=2, minimum_size=3, seed=0)
    fitted.assign([[21], [30], [69]])  # the first two get one cluster, and the third gets the other

``fit`` returns only the ``Clustering``, which is the rule for any row. The function ``clustered`` returns the pair
``Clustered``: that rule as ``clustering``, and the cluster ids of the rows that it was fitted to as ``clusters``.
"""

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.data.clustering import (
    Clustered,
    Clustering,
    Floats,
    as_feature_rows,
    merge_small_clusters,
    nearest_centroids,
    standardise,
)
from p2p_labeldp.data.feature_scaling import is_fitted_to, of_bounded, rows_to_fit
from p2p_labeldp.data.thread_limit import one_thread
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.randomness import Stream
from p2p_labeldp.user_io.hidden_warnings import hiding

_RESTARTS = 4  # KMeans keeps the best of four starts: one alone is often poor, the fifth seldom improves on them
_MANY_ROWS = 10_000
"""Rows above which k-means starts once, on a sample: with many centroids, restarts and further rows improve little."""
_ROWS_PER_CENTROID = 50
"""Number of rows per centroid that are sampled from a large input."""
_MANY_CENTROIDS = 300
"""Centroids above which k-means first finds groups, and then the centroids of each group."""
_GROUP_STEPS = 10  # iterations for the groups, which only have to be near enough for the centroids within them


def fit(features: npt.ArrayLike, *, count: int, minimum_size: int, seed: int) -> Clustering:
    """Fits a k-means clustering and merges clusters below ``minimum_size``. See ``clustered`` for the details."""
    return clustered(features, count=count, minimum_size=minimum_size, seed=seed).clustering


def clustered(features: npt.ArrayLike, *, count: int, minimum_size: int, seed: int, rescale: bool = True) -> Clustered:
    """Standardises public features of shape (n, d), runs KMeans for ``count`` clusters, and merges those too small.

    ``merge_small_clusters`` describes the merging. Sizes are those that ``assign`` gives, not KMeans' own, so they are
    the ones the peers will see. The seed of k-means is derived from the run's ``seed`` (``Stream.DATA``, index 1).
    Without ``rescale``, the features are only centred, which suits those that share a scale, such as pixels.

    Raises:
        ConfigurationError: Fewer rows than clusters or than the minimum, or features that are not finite numbers.
    """
    rows = as_feature_rows(features, None)
    if min(count, minimum_size) > len(rows):
        raise ConfigurationError(
            f"it is {count} and clusters.minimum_size is {minimum_size}; both must be from 1 to {len(rows)}, the"
            " number of rows",
            field="clusters.count",
        )
    for field, value in (("clusters.count", count), ("clusters.minimum_size", minimum_size)):
        if not 1 <= value <= len(rows):
            raise ConfigurationError(
                f"{value} given; it must be from 1 to {len(rows)}, the number of rows", field=field
            )

    bounded = rows_to_fit(rows, rescale=rescale)
    mean, scale = of_bounded(bounded, rescale=rescale)
    standardised = standardise(bounded, mean, scale)
    kmeans_seed = randomness.generator_seed(seed, Stream.DATA, 1)
    centroids = _fit_centroids(standardised, count, kmeans_seed)

    # A peer finds its cluster with its own values, also if one is far.
    nearest = nearest_centroids(standardised if bounded is rows else standardise(rows, mean, scale), centroids)
    sizes = np.bincount(nearest, minlength=count)
    cluster_of_centroid = merge_small_clusters(centroids, sizes, minimum_size)
    clustering = Clustering(mean=mean, scale=scale, centroids=centroids, cluster_of_centroid=cluster_of_centroid)
    return Clustered(clustering=clustering, clusters=cluster_of_centroid[nearest])


def kept(
    earlier: Clustering, features: Floats, *, count: int, minimum_size: int, rescale: bool = True
) -> Clustered | None:
    """Returns the ``earlier`` clusters if ``clustered`` can have made them of these arguments, and otherwise None.

    The centroids themselves are not compared. Another processor or library changes their last digits, and can let
    k-means end with quite other ones.
    """
    if len(earlier.centroids) != count or not is_fitted_to(earlier, features, rescale=rescale):
        return None
    nearest = nearest_centroids(standardise(features, earlier.mean, earlier.scale), earlier.centroids)
    merged = merge_small_clusters(earlier.centroids, np.bincount(nearest, minlength=count), minimum_size)
    if not np.array_equal(merged, earlier.cluster_of_centroid):
        return None
    return Clustered(clustering=earlier, clusters=merged[nearest])


def _fit_centroids(rows: Floats, count: int, seed: int) -> Floats:
    """Returns k-means centroids of standardised rows. Large inputs are sampled and split to avoid quadratic time."""
    # One thread: with several, scikit-learn adds the threads' sums in the order they finish, and a seed would not
    # give one clustering.
    with one_thread():
        if len(rows) <= _MANY_ROWS:
            return _run_kmeans(rows, count, seed, starts=_RESTARTS)
        sample_size = _ROWS_PER_CENTROID * count
        if len(rows) > sample_size:
            sample = np.linspace(0, len(rows) - 1, sample_size).astype(np.int64)
            rows = rows[sample]
        if count <= _MANY_CENTROIDS:
            return _run_kmeans(rows, count, seed, starts=1)
        return _fit_centroids_by_group(rows, count, seed)


def _fit_centroids_by_group(rows: Floats, count: int, seed: int) -> Floats:
    """Divides the rows into about ``sqrt(count)`` groups, and runs k-means within each group."""
    group_count = round(math.sqrt(count))
    group_centres = _run_kmeans(rows, group_count, seed, starts=1, steps=_GROUP_STEPS)
    group_of_row = nearest_centroids(rows, group_centres)
    group_sizes = np.bincount(group_of_row, minlength=group_count)

    # Each group gets centroids in proportion to its rows; rounding the cumulated shares makes the sum right.
    cumulated_shares = np.rint(np.cumsum(group_sizes) * count / len(rows)).astype(np.int64)
    shares = np.diff(cumulated_shares, prepend=0)
    centroids = [
        _run_kmeans(rows[group_of_row == group], share, seed, starts=1)
        for group, share in enumerate(shares.tolist())
        if share > 0
    ]
    return np.concatenate(centroids)


def _run_kmeans(rows: Floats, count: int, seed: int, *, starts: int, steps: int = 300) -> Floats:
    from sklearn.cluster import KMeans
    from sklearn.exceptions import ConvergenceWarning

    with hiding(category=ConvergenceWarning):  # of empty clusters, which are merged
        model = KMeans(n_clusters=count, n_init=starts, max_iter=steps, random_state=seed).fit(rows)
    return np.asarray(model.cluster_centers_, dtype=np.float64)
