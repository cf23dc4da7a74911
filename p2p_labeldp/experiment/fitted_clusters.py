"""Fits the clusters that a configuration asks for: those of k-means, or those of ``clusters.size``."""

from collections.abc import Sequence

from p2p_labeldp.config import Clusters
from p2p_labeldp.data import kmeans_clusters, sized_clusters
from p2p_labeldp.data.clustering import Clustered, Clustering, Floats
from p2p_labeldp.protocol import manifest_size


def fit(features: Floats, clusters: Clusters, classes: Sequence[str], *, seed: int) -> Clustered:
    """Returns the clusters of these rows, shape (n, d). The names of the ``classes`` take room in the manifest."""
    rescale = not clusters.pixels
    if clusters.size is None:
        return kmeans_clusters.clustered(
            features, count=clusters.count, minimum_size=clusters.minimum_size, seed=seed, rescale=rescale
        )
    return of_size(features, clusters.size, classes, rescale=rescale)


def kept(signed: Clustering, features: Floats, clusters: Clusters) -> Clustered | None:
    """Returns the ``signed`` clusters if ``fit`` can have given them on another computer, and otherwise None."""
    rescale = not clusters.pixels
    if clusters.size is None:
        return kmeans_clusters.kept(
            signed, features, count=clusters.count, minimum_size=clusters.minimum_size, rescale=rescale
        )
    return sized_clusters.kept(signed, features, size=clusters.size, rescale=rescale)


def of_size(features: Floats, size: int, classes: Sequence[str], *, rescale: bool = True) -> Clustered:
    """Like ``fit``, for clusters of ``size`` rows."""
    # Clusters that fit into a manifest stay within it on every engine, so that all engines get the same ones.
    most_centres = manifest_size.max_clusters(features.shape[1], classes)
    is_too_large = len(features) // size > most_centres
    return sized_clusters.clustered(
        features, size=size, most_centres=None if is_too_large else most_centres, rescale=rescale
    )
