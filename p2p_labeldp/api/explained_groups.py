"""Decides whether groups that give labels away reveal only what the public features do too.

A good cluster of the features often has one class only, and needs no warning. A ward in which everybody died does,
although most rows of such a table are nearest to the mean of their own group, the large ordinary one. So the features
must also find each revealing group itself. They do if the rows that are nearest to its mean are almost its members.
Clusters of other shapes count too if the nearest neighbours of their members are members, with labels like theirs.
"""

import math
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import given_clusters
from p2p_labeldp.data.clustering import Floats, Ids, standardise
from p2p_labeldp.data.user_tables.revealing_columns import has_pure_groups
from p2p_labeldp.errors import ConfigurationError

_Mask = npt.NDArray[np.bool_]

_SAMPLED_ROWS = 4000  # enough to estimate the shares below; a group without a sampled row counts as not found
_NEAR_OWN_MEAN = 0.8  # least share of all rows that are nearest to the mean of their own group
_OVERLAP = 0.9  # rows that are both members and nearest to the group's mean, as a share of those that are either
_NEIGHBOURS = 3
_NEIGHBOURS_INSIDE = 0.75  # least share of the members' neighbours that are members too
_AT_THE_BORDER = 5  # members whose neighbours may have another class, because a cluster borders on others


def are_explained(groups: Ids, X: Any, labels: npt.NDArray[np.integer]) -> bool:
    """Returns whether revealing groups look like clusters of the features, either standardised or as they are."""
    try:
        rows = np.asarray(X, dtype=np.float64).reshape(len(groups), -1)
        return any(_are_clusters(rows, groups, labels, rescale=rescale) for rescale in (True, False))
    except (TypeError, ValueError, ConfigurationError):  # with groups, X may have strings and missing values
        return False


def _are_clusters(rows: Floats, groups: Ids, labels: npt.NDArray[np.integer], *, rescale: bool) -> bool:
    sample = slice(None, None, math.ceil(len(groups) / _SAMPLED_ROWS))
    clustering = given_clusters.by_means(rows, groups, rescale=rescale)
    nearest = clustering.assign(rows[sample])
    if np.mean(nearest == groups[sample]) < _NEAR_OWN_MEAN:
        return False
    count = int(groups.max()) + 1
    found = _found_by_means(groups[sample], nearest, count)
    if not found.all():
        points = standardise(rows[sample], clustering.mean, clustering.scale)
        found |= _found_by_neighbours(points, groups[sample], labels[sample], count)
    if has_pure_groups(groups, labels, among=np.ones_like(found)):
        return not has_pure_groups(groups, labels, among=~found)
    return bool(found.all())  # no group stands out, so they reveal the labels together


def _found_by_means(groups: Ids, nearest: Ids, count: int) -> _Mask:
    both = np.bincount(groups[groups == nearest], minlength=count)
    either = np.bincount(groups, minlength=count) + np.bincount(nearest, minlength=count) - both
    return both > _OVERLAP * either


def _found_by_neighbours(points: Floats, groups: Ids, labels: npt.NDArray[np.integer], count: int) -> _Mask:
    """Marks the groups that hold their members' neighbours, unless these show that labels have drawn the border."""
    from sklearn.neighbors import NearestNeighbors

    neighbours = NearestNeighbors(n_neighbors=_NEIGHBOURS).fit(points).kneighbors(return_distance=False)
    classes = np.zeros((count, int(labels.max()) + 1), dtype=np.int64)
    np.add.at(classes, (groups, labels), 1)
    commonest = classes.argmax(axis=1)[groups]

    def sum_by_group(marked_neighbours: _Mask) -> Floats:
        return np.asarray(np.bincount(groups, weights=marked_neighbours.mean(axis=1), minlength=count))

    sizes = classes.sum(axis=1)
    inside = sum_by_group(groups[neighbours] == groups[:, None])
    other_neighbours = sum_by_group(labels[neighbours] != commonest[:, None])
    other_members = sizes - classes.max(axis=1)
    return np.asarray((inside > _NEIGHBOURS_INSIDE * sizes) & (other_neighbours <= 2 * other_members + _AT_THE_BORDER))
