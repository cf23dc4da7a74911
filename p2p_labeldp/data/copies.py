"""Divides a cluster of equal rows among several *copies* of it.

A peer takes the cluster of the nearest centre, so no choice of centres can separate equal rows. In a survey with four
possible answers, 4,800 people would form four clusters, and the 1,200 members of each would all call each other. To
get clusters of 50 instead, the manifest lists each centre 24 times, each time with a cluster of its own. The first of
these clusters is the *original*, and it counts as one of the copies.

``Clustering.assign`` takes the first centre in a tie, so it always gives the original. There are two ways to go on
from there, and neither reads a label or the position of a row:

* A real peer takes the copy that its id names (``for_peer``). Ids are random, so the sizes are even only within chance.
* A party that has the whole table deals the rows out at random, like cards (``dealt``), so the sizes are even.

The copies are appended to the centres. So a peer that does not know this rule still finds the original, and the
clustering without its copies is the one that was fitted.
"""

import math
import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.data.clustering import (
    Clustered,
    Clustering,
    Floats,
    Ids,
    as_feature_rows,
    nearest_centroids,
    standardise,
)
from p2p_labeldp.randomness import Stream, keyed_stream

_SIZE_STEP = 1.02  # by which the size of the copies grows, until their centres fit


@dataclass(frozen=True, slots=True, kw_only=True)
class Division:
    """How the clusters of some rows are to be divided.

    Args:
        size: Number of peers that each copy gets at least, on average.
        peers: Number of peers for which the rows stand. A learner may have only a few invented rows for thousands.
        seed: Seed of the order in which the rows are dealt; None for a secret order.
    """

    size: int
    peers: int
    seed: int | None

    def is_needed_for(self, repeats: Ids) -> bool:
        """Returns whether the peers behind some equal rows fill two clusters. ``repeats`` has the rows of each set."""
        return bool(repeats.max() * self.peers >= 2 * self.size * repeats.sum())

    def applied(self, fitted: Clustered, *, most_centres: int | None = None) -> Clustered:
        """Divides every cluster that fills two or more. ``most_centres`` is as for ``added``."""
        whole = Clustered(clustering=removed(fitted.clustering), clusters=originals(fitted.clustering)[fitted.clusters])
        members = expected_sizes(whole, self.peers)
        clustering = added(whole.clustering, members, size=self.size, most_centres=most_centres)
        return Clustered(clustering=clustering, clusters=dealt(clustering, whole.clusters, seed=self.seed))


def distinct_rows(rows: Floats) -> tuple[Ids, Ids]:
    """Returns the index of one of each set of equal rows, and how many rows each set has, sorted by ``keys_of``."""
    _, first, repeats = np.unique(keys_of(rows), return_index=True, return_counts=True)
    return first, repeats


def keys_of(rows: npt.NDArray[np.floating[Any]]) -> Floats:
    """Returns one number for each row, which equal rows share. Sorting these is much quicker than sorting whole rows.

    A huge column would hide the others in it, so the rows should be standardised.
    """
    keys: Floats = np.einsum("ij,j->i", rows, np.cos(np.arange(1, rows.shape[1] + 1)))
    return keys


def of_row(clustering: Clustering, features: npt.ArrayLike) -> list[int]:
    """Returns the clusters to which one row can belong, in the order of their centres. The original is first."""
    row = standardise(as_feature_rows(features, clustering.dimension), clustering.mean, clustering.scale)
    nearest = clustering.centroids[nearest_centroids(row, clustering.centroids)[0]]
    is_equal = (clustering.centroids == nearest).all(axis=1)
    return list(dict.fromkeys(clustering.cluster_of_centroid[is_equal].tolist()))


def for_peer(copies: Sequence[int], peer_id: bytes) -> int:
    """Returns the copy that a real peer takes. Its id is the hash of its public key, so all are equally likely."""
    return copies[int.from_bytes(peer_id, "big") % len(copies)]


def originals(clustering: Clustering) -> Ids:
    """Returns the original of each cluster, shape (count,). A cluster that some row can be nearest to is its own."""
    if distinct_rows(clustering.centroids)[1].max() == 1:  # the usual case, which is much quicker to see
        return np.arange(clustering.count)
    _, first_centres, first_of_centre = np.unique(
        clustering.centroids + 0.0, axis=0, return_index=True, return_inverse=True
    )
    winners = clustering.cluster_of_centroid[first_centres]
    original = np.empty(clustering.count, dtype=np.int64)
    original[clustering.cluster_of_centroid] = winners[first_of_centre.ravel()]
    original[winners] = winners
    return original


def exist(clustering: Clustering) -> bool:
    """Returns whether any cluster has been divided."""
    return count_originals(clustering) < clustering.count


def count_originals(clustering: Clustering) -> int:
    """Returns the number of clusters that differ in their features."""
    return len(np.unique(originals(clustering)))


def removed(clustering: Clustering) -> Clustering:
    """Returns the clustering as it was before ``added``."""
    is_kept = clustering.cluster_of_centroid <= originals(clustering).max()
    return replace(
        clustering, centroids=clustering.centroids[is_kept], cluster_of_centroid=clustering.cluster_of_centroid[is_kept]
    )


def added(clustering: Clustering, members: Ids, *, size: int, most_centres: int | None = None) -> Clustering:
    """Gives each cluster as many copies as its ``members`` can fill with ``size`` each.

    If the centres would then be more than ``most_centres``, there are fewer and larger copies.
    """
    centres = _distinct_centres(clustering)
    centre_counts = np.array([len(own_centres) for own_centres in centres])
    room = math.inf if most_centres is None else max(most_centres - len(clustering.centroids), 0)
    further_copies = np.maximum(members // size - 1, 0)
    while further_copies @ centre_counts > room:
        size = math.ceil(_SIZE_STEP * size)
        further_copies = np.maximum(members // size - 1, 0)

    copied = np.repeat(np.arange(clustering.count), further_copies)
    if len(copied) == 0:
        return clustering
    copied_centres = np.concatenate([centres[original] for original in copied])
    new_clusters = np.repeat(clustering.count + np.arange(len(copied)), centre_counts[copied])
    return replace(
        clustering,
        centroids=np.vstack([clustering.centroids, clustering.centroids[copied_centres]]),
        cluster_of_centroid=np.append(clustering.cluster_of_centroid, new_clusters),
    )


def _distinct_centres(clustering: Clustering) -> list[Ids]:
    """Returns the indices of each cluster's centres. K-means repeats centres if rows are few, and these count once."""
    with_cluster = np.column_stack([clustering.cluster_of_centroid, clustering.centroids])
    _, distinct = np.unique(with_cluster, axis=0, return_index=True)  # sorted by cluster
    ends = np.cumsum(np.bincount(clustering.cluster_of_centroid[distinct]))
    return np.split(distinct, ends[:-1])


def dealt(clustering: Clustering, clusters: Ids, *, seed: int | None) -> Ids:
    """Deals the rows of each original to its copies in a random order, and returns the copy of each row.

    ``clusters`` has the original of each row. Without a ``seed`` the order is secret. Tables are often sorted by their
    label, so a known order would show how many members of each copy have each label.
    """
    original = originals(clustering)
    copy_counts = np.bincount(original)
    first_copy = np.cumsum(copy_counts) - copy_counts
    copies_by_original = np.argsort(original, kind="stable")

    order = np.lexsort((_random_words(len(clusters), seed), clusters))
    copies: Ids = copies_by_original[first_copy[clusters] + _turns(clusters, order) % copy_counts[clusters]]
    return copies


def _random_words(count: int, seed: int | None) -> npt.NDArray[np.uint64]:
    if seed is None:
        return keyed_stream.random_words(keyed_stream.generator(os.urandom(keyed_stream.KEY_BYTES)), count)
    return randomness.words(seed, Stream.COPIES, 0, count)[:, 0]


def expected_sizes(clustered: Clustered, peers: int) -> Ids:
    """Returns the size of each cluster if the rows stand for so many ``peers``, and the copies are even."""
    original = originals(clustered.clustering)
    rows = np.bincount(original[clustered.clusters], minlength=len(original))
    members = np.ceil(rows * peers / len(clustered.clusters)).astype(np.int64)
    each, left_over = np.divmod(members[original], np.bincount(original)[original])
    by_original = np.argsort(original, kind="stable")
    sizes: Ids = each + (_turns(original, by_original) < left_over)
    return sizes


def _turns(groups: Ids, order: Ids) -> Ids:
    """Numbers the items of each group from 0, in an ``order`` that sorts them by group."""
    sorted_groups = groups[order]
    turns = np.empty(len(groups), dtype=np.int64)
    turns[order] = np.arange(len(groups)) - np.searchsorted(sorted_groups, sorted_groups)
    return turns
