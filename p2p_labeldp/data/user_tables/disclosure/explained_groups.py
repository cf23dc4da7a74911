"""Decides whether groups that give labels away reveal only what the public features do too.

A good cluster of the features often has one class only, and may be released. A ward in which everybody died may
not, although most rows of such a table are nearest to the mean of their own group, the large ordinary one. So the
features must also find each revealing group itself. They do in these cases:

- The groups are ranges of one feature.
- The rows that are nearest to the group's mean are almost its members, as with k-means.
- Most neighbours of its members are members too, as with clusters of other shapes.
- It is a small cluster within a class. Much of such a cluster lies at its border, so its mean and the neighbours find
  it only roughly. But they find it better than they would find as many rows that were drawn from the class at random.

The last two do not count if rows of other classes lie among the members, because labels have then drawn the border.

A ward that the features reproduce almost as well as a cluster cannot be told from one, and is not refused. Conversely,
a mixture whose components overlap can look like rows that were drawn at random, and is then refused.
"""

import math
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import given_clusters
from p2p_labeldp.data.clustering import Floats, Ids, standardise
from p2p_labeldp.data.thread_limit import restoring_blas
from p2p_labeldp.data.user_tables.disclosure.revealing_values import class_counts, have_one_class
from p2p_labeldp.errors import ConfigurationError

_Mask = npt.NDArray[np.bool_]
_Labels = npt.NDArray[np.integer]

_SAMPLED_ROWS = 4000  # enough to estimate the shares below; a group without a sampled row counts as not found
_NEAR_OWN_MEAN = 0.8  # least share of all rows that are nearest to the mean of their own group
_OVERLAP = 0.9  # rows that are both members and nearest to the group's mean, as a share of those that are either
_NEIGHBOURS = 3
_INSIDE = 0.75  # least share of the members' neighbours that are members too
_ROUGHLY = 0.5  # least average of these two shares for a small cluster
_ABOVE_CHANCE = 0.1  # least distance of that average from the group's share of its class, which random rows reach
_AT_THE_BORDER = 5  # rows of other classes that may lie among the members, because a cluster borders on others


def are_explained(groups: Ids, features: Any, labels: _Labels) -> bool:
    """Returns whether revealing groups look like clusters of the features, either standardised or as they are."""
    try:
        rows = np.asarray(features, dtype=np.float64).reshape(len(groups), -1)
        return any(_are_clusters(rows, groups, labels, rescale=rescale) for rescale in (True, False))
    except TypeError, ValueError, ConfigurationError:  # with groups, features may have strings and missing values
        return False


def _are_clusters(rows: Floats, groups: Ids, labels: _Labels, *, rescale: bool) -> bool:
    sample = slice(None, None, math.ceil(len(groups) / _SAMPLED_ROWS))
    clustering = given_clusters.by_means(rows, groups, rescale=rescale)
    nearest = clustering.assign(rows[sample])
    if np.mean(nearest == groups[sample]) < _NEAR_OWN_MEAN:
        return False
    if _are_ranges(rows[sample], groups[sample]):
        return True
    points = standardise(rows[sample], clustering.mean, clustering.scale)
    found = _found(points, groups[sample], nearest, labels[sample], count=clustering.count)
    counts = class_counts(groups, labels)
    if have_one_class(counts, totals := counts.sum(axis=0)):
        return not have_one_class(counts[~found], totals)
    return bool(found.all())  # no group stands out, so they reveal the labels together


def _are_ranges(rows: Floats, groups: Ids) -> bool:
    """Returns whether there is a feature in which the ranges of the groups do not overlap."""
    members = [rows[groups == group] for group in np.unique(groups)]
    lowest = np.sort([one.min(axis=0) for one in members], axis=0)
    highest = np.sort([one.max(axis=0) for one in members], axis=0)
    return len(members) > 1 and bool((lowest[1:] > highest[:-1]).all(axis=0).any())


def _found(points: Floats, groups: Ids, nearest: Ids, labels: _Labels, *, count: int) -> _Mask:
    """Marks the groups that the features find. ``nearest`` has for each row the group with the nearest mean."""
    sizes = np.bincount(groups, minlength=count)
    both = np.bincount(groups[groups == nearest], minlength=count)
    overlap = both / np.maximum(sizes + np.bincount(nearest, minlength=count) - both, 1)
    by_mean = overlap > _OVERLAP
    if by_mean.all():
        return by_mean

    from sklearn.neighbors import NearestNeighbors

    with restoring_blas():
        neighbours = NearestNeighbors(n_neighbors=_NEIGHBOURS).fit(points).kneighbors(return_distance=False)

    def sum_by_group(marked_neighbours: _Mask) -> Floats:
        return np.asarray(np.bincount(groups, weights=marked_neighbours.mean(axis=1), minlength=count))

    classes = np.zeros((count, int(labels.max()) + 1), dtype=np.int64)
    np.add.at(classes, (groups, labels), 1)
    commonest = classes.argmax(axis=1)
    share_of_class = classes.max(axis=1) / np.maximum(classes.sum(axis=0)[commonest], 1)

    inside = sum_by_group(groups[neighbours] == groups[:, None]) / np.maximum(sizes, 1)
    is_roughly_found = (overlap + inside) / 2 > np.maximum(_ROUGHLY, share_of_class + _ABOVE_CHANCE)

    most_others = 2 * (sizes - classes.max(axis=1)) + _AT_THE_BORDER
    has_like_neighbours = sum_by_group(labels[neighbours] != commonest[groups, None]) <= most_others
    has_like_rows_at_mean = np.bincount(nearest[labels != commonest[nearest]], minlength=count) <= most_others
    by_neighbours = has_like_neighbours & (inside > _INSIDE)
    as_small_cluster = has_like_neighbours & has_like_rows_at_mean & is_roughly_found
    return np.asarray(by_mean | by_neighbours | as_small_cluster)
