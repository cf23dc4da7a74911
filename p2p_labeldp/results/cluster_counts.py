"""Counts the reported classes of each cluster, with what is known about their noise. Shares and effects begin here."""

from collections import Counter
from collections.abc import Mapping, Sequence

import numpy as np

from p2p_labeldp.mechanisms import kinds, masked_counts, no_privacy, uniform_rr
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.results.masked_rounds import group_of
from p2p_labeldp.results.result import ClusterResult, NoisyReports
from p2p_labeldp.results.share_intervals import NoisyCounts, ReportCounts

KINDS = (kinds.RESAMPLING, uniform_rr.KIND.key, masked_counts.KIND.key, no_privacy.KIND.key)
"""The mechanisms whose bias is known."""


def of_reports(
    noisy: NoisyReports,
    clusters: Sequence[ClusterResult],
    pools: Mapping[int, int],
    *,
    num_classes: int,
    is_resampled: bool,
) -> ReportCounts:
    """Returns the counts of the ``clusters`` that have a report. One that is not in ``pools`` has all its members."""
    clusters = _with_reports(noisy, clusters)
    ids = [cluster.id for cluster in clusters]
    cells = noisy.clusters * num_classes + noisy.labels
    counts = np.bincount(cells, minlength=(ids[-1] + 1) * num_classes).reshape(-1, num_classes)[ids]
    members = np.array([pools.get(cluster.id, cluster.size) for cluster in clusters])
    return ReportCounts(
        counts=counts,
        members=members if is_resampled else counts.sum(axis=1),
        flips=np.array([cluster.flip_probability for cluster in clusters]),
        is_resampled=is_resampled,
    )


def of_masked_counts(
    noisy: NoisyReports, clusters: Sequence[ClusterResult], groups: Sequence[ClusterResult], mechanism: MaskedCounts
) -> NoisyCounts:
    """Each summed member of a group has added a share of the noise to the counts of all clusters of that group."""
    assert noisy.counts is not None
    clusters = _with_reports(noisy, clusters)
    group_sizes = {group.id: group.size for group in groups or clusters}
    if not groups and mechanism.is_one_group(len(noisy.labels)):  # the population engine has no rosters
        group_sizes = {0: len(noisy.labels)}
    summed: Counter[int] = Counter()
    for cluster in clusters:
        summed[group_of(cluster.id, group_sizes)] += cluster.size
    shapes = {group: members / mechanism.group(group_sizes[group]).honest for group, members in summed.items()}
    return NoisyCounts(
        counts=noisy.counts[[cluster.id for cluster in clusters]],
        members=np.array([cluster.size for cluster in clusters]),
        shapes=np.array([shapes[group_of(cluster.id, group_sizes)] for cluster in clusters]),
        scale=float(mechanism.noise_scale),
    )


def _with_reports(noisy: NoisyReports, clusters: Sequence[ClusterResult]) -> list[ClusterResult]:
    by_id = {cluster.id: cluster for cluster in clusters}
    return [by_id[cluster] for cluster in np.flatnonzero(np.bincount(noisy.clusters)).tolist()]
