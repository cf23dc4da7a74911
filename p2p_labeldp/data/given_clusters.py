"""Expresses clusters that a user has chosen as a ``Clustering``, so that unchanged peers can find them.

Nobody tells a peer its cluster. It takes that of the nearest centroid in the manifest, and a cluster can have many
centroids. So we begin with the mean of each cluster, and make every row that would end in a wrong cluster a centroid of
its own cluster, until no such row is left. Compact clusters need only the rows near their borders, whereas clusters
that have nothing to do with the features need almost all rows. Such a manifest lists the features of single peers, so
it is used only in simulations.
"""

from dataclasses import replace

import numpy as np

from p2p_labeldp.data.clustering import Clustering, Floats, Ids, standardise
from p2p_labeldp.data.feature_scaling import of_bounded, rows_to_fit
from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError
from p2p_labeldp.user_io.remedies import Wording, with_options

_WHY = "a real peer finds its cluster from its features and the centres in the learner's manifest"
_AS_FEATURE = Wording(
    "name their column with --keep too", python="add the groups to X as a column, or their name to data.keep"
)
_POPULATION = with_options("{}", "--engine population")


def by_means(rows: Floats, clusters: Ids, *, rescale: bool = True) -> Clustering:
    """Returns the clustering whose centroids are the means of the ``clusters``, which are numbered without a gap."""
    width = rows.shape[1]
    rows = rows_to_fit(rows, rescale=rescale)
    mean, scale = of_bounded(rows, rescale=True) if rescale else (np.zeros(width), np.ones(width))
    sizes = np.bincount(clusters)
    sums = np.stack([np.bincount(clusters, weights=column) for column in rows.T], axis=1)
    centroids = standardise(sums / sizes[:, None], mean, scale)
    return Clustering(mean=mean, scale=scale, centroids=centroids, cluster_of_centroid=np.arange(len(sizes)))


def exact(rows: Floats, clusters: Ids, *, most_centroids: int) -> Clustering:
    """Returns a clustering that assigns each of the ``rows``, shape (n, d), to its entry of ``clusters``.

    Raises:
        ConfigurationError: Equal rows are in different clusters, or more than ``most_centroids`` are needed.
    """
    means = by_means(rows, clusters)
    _, distinct = np.unique(np.column_stack([rows, clusters]), axis=0, return_index=True)
    rows = rows[distinct]
    clusters = clusters[distinct]
    standardised = standardise(rows, means.mean, means.scale)

    is_centroid = np.zeros(len(rows), dtype=np.bool_)
    while means.count + is_centroid.sum() <= most_centroids:
        # The rows come first, so that a row wins the tie with another cluster's mean that equals it.
        clustering = replace(
            means,
            centroids=np.vstack([standardised[is_centroid], means.centroids]),
            cluster_of_centroid=np.append(clusters[is_centroid], means.cluster_of_centroid),
        )
        is_misplaced = clustering.assign(rows) != clusters
        if not is_misplaced.any():
            return clustering
        if (is_misplaced & is_centroid).any():
            raise ConfigurationError(
                f"rows with equal features are in different groups, but {_WHY}; "
                + _AS_FEATURE
                + ", or use "
                + _POPULATION,
                field="data.groups",
                code=TOO_LARGE_FOR_PEERS,
            )
        is_centroid |= is_misplaced
    raise ConfigurationError(
        f"{_WHY}, and these groups need more than the {most_centroids:,} centres that fit there with {rows.shape[1]}"
        " features; use fewer rows or features, or " + _POPULATION,
        field="data.groups",
        code=TOO_LARGE_FOR_PEERS,
    )
