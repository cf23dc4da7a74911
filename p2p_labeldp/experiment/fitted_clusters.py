"""Fits the clusters that a configuration asks for: those of k-means, or those of ``clusters.size``."""

from collections.abc import Sequence

from p2p_labeldp.config import Clusters
from p2p_labeldp.data import copies, kmeans_clusters, sized_clusters
from p2p_labeldp.data.clustering import Clustered, Clustering, Floats
from p2p_labeldp.data.copies import Division
from p2p_labeldp.protocol import manifest_size


def fit(
    features: Floats, clusters: Clusters, classes: Sequence[str], *, seed: int, division: Division | None = None
) -> Clustered:
    """Returns the clusters of these rows, shape (n, d). The names of the ``classes`` take room in the manifest.

    The ``division`` is that of a given size, as ``division.of_size`` returns it.
    """
    rescale = not clusters.pixels
    if clusters.size is None:
        return kmeans_clusters.clustered(
            features, count=clusters.count, minimum_size=clusters.minimum_size, seed=seed, rescale=rescale
        )
    return of_size(features, clusters.size, classes, rescale=rescale, division=division)


def kept(signed: Clustering, features: Floats, clusters: Clusters, *, peers: int) -> Clustered | None:
    """Returns the ``signed`` clusters if ``fit`` can have given them on another computer, and otherwise None."""
    rescale = not clusters.pixels
    whole = copies.removed(signed)
    if clusters.size is None:
        originals = kmeans_clusters.kept(
            whole, features, count=clusters.count, minimum_size=clusters.minimum_size, rescale=rescale
        )
    else:
        originals = sized_clusters.kept(whole, features, size=clusters.size, rescale=rescale)
    return with_signed_copies(signed, originals, size=clusters.size, peers=peers)


def with_signed_copies(
    signed: Clustering, originals: Clustered | None, *, size: int | None, peers: int
) -> Clustered | None:
    """Gives the kept ``originals`` exactly the ``signed`` copies; None if the peers would not fill these to the size.

    So a round that was signed without copies gets none, whatever today's rule would do.
    """
    if originals is None or not copies.exist(signed):
        return originals
    divided = Clustered(clustering=signed, clusters=copies.dealt(signed, originals.clusters, seed=None))
    return divided if copies.expected_sizes(divided, peers).min() >= (size or 0) else None


def of_size(
    features: Floats, size: int, classes: Sequence[str], *, rescale: bool = True, division: Division | None = None
) -> Clustered:
    """Like ``fit``, for clusters of ``size`` rows."""
    # Clusters that fit into a manifest stay within it on every engine, so that all engines get the same ones.
    most_centres = manifest_size.max_clusters(features.shape[1], classes)
    is_too_large = len(features) // size > most_centres
    return sized_clusters.clustered(
        features, size=size, most_centres=None if is_too_large else most_centres, rescale=rescale, division=division
    )
