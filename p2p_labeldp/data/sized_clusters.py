"""Clusters that all have a given size, or a few members more.

K-means makes uneven clusters, and merging the small ones makes others much larger. The smallest cluster then decides
delta, while the large ones cost accuracy and calls. It would be easy to deal the rows into equal groups, but nobody
tells a peer its cluster: it takes that of the nearest centre in the manifest. So we need centres whose *cells*, the
rows that are nearest to them, have the right sizes. ``centre_search`` finds them from the public features alone.

No cluster ends below the size. Equal rows always lie in the same cell, so many of them force a larger one. If they fill
two clusters or more, the large cells are divided into ``copies``. ``joined_rows`` says which rows count as equal. Every
centre begins as the mean of several rows, so the manifest lists no single row.

The centres are not random, and depend on the order of the rows only by rounding. But another processor can round
differently and then end with other centres, so whoever needs the same clusters must be given the centres.
"""

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import centre_search, clustering, feature_scaling, joined_rows
from p2p_labeldp.data.clustering import Clustered, Clustering, Floats
from p2p_labeldp.data.copies import Division
from p2p_labeldp.data.joined_rows import JoinedRows
from p2p_labeldp.data.thread_limit import one_thread
from p2p_labeldp.errors import ConfigurationError

_KEPT_CLUSTERS = 0.75
"""Earlier clusters count as those of a size only if they are at least this fraction of the possible number."""


def clustered(
    features: npt.ArrayLike,
    *,
    size: int,
    most_centres: int | None = None,
    rescale: bool = True,
    division: Division | None = None,
) -> Clustered:
    """Returns clusters of ``size`` rows or a few more, for public features of shape (n, d).

    Further centres are added only as long as there are at most ``most_centres`` in all. ``rescale`` is as for
    ``kmeans_clusters.clustered``. Without a ``division``, equal rows always share a cluster.

    Raises:
        ConfigurationError: There are fewer rows than one cluster needs, or features that are not finite numbers.
    """
    rows = clustering.as_feature_rows(features, None)
    if not 1 <= size <= len(rows):
        raise ConfigurationError(
            f"{size} given; it must be from 1 to {len(rows)}, the number of rows", field="clusters.size"
        )
    points = joined_rows.joined(rows, size=size, rescale=rescale)
    if division is None or not division.is_needed_for(points.repeats):
        return _cells(rows, points, most_centres=most_centres, separates_full_points=False)
    cells = _cells(rows, points, most_centres=most_centres, separates_full_points=True)
    return division.applied(cells, most_centres=most_centres)


def _cells(rows: Floats, points: JoinedRows, *, most_centres: int | None, separates_full_points: bool) -> Clustered:
    table = points.table
    with one_thread():  # the number of threads could change the rounding
        centres = centre_search.search(table, most_centres or len(rows), separates_full_points=separates_full_points)

    # The search has only estimated the distances. A peer computes them exactly, and that decides.
    while True:
        positions = points.origin + points.unit * centres.positions.astype(np.float64)
        fitted = Clustering(
            mean=points.mean, scale=points.scale, centroids=positions, cluster_of_centroid=centres.cluster
        )
        clusters = fitted.assign(rows)
        too_small = np.flatnonzero(np.bincount(clusters, minlength=fitted.count) < table.size)
        if len(too_small) == 0:
            return Clustered(clustering=fitted, clusters=clusters)
        centres = centres.without(too_small)


def kept(earlier: Clustering, features: Floats, *, size: int, rescale: bool = True) -> Clustered | None:
    """Returns the ``earlier`` clusters if they were fitted to these rows and have the size, and otherwise None."""
    if not feature_scaling.is_fitted_to(earlier, features, rescale=rescale):
        return None
    clusters = earlier.assign(features)
    has_size = np.bincount(clusters, minlength=earlier.count).min() >= size
    points = joined_rows.joined(features, size=size, rescale=rescale)
    are_enough = earlier.count >= _KEPT_CLUSTERS * centre_search.count_without_dividing(points.table)
    # Up to 0.14.0, rounding errors could leave any number of clusters, and a new search would not find these again.
    is_as_fitted = are_enough or joined_rows.has_rounding_errors(features, size=size, rescale=rescale)
    return Clustered(clustering=earlier, clusters=clusters) if has_size and is_as_fitted else None
