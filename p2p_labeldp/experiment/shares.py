"""The share of each class in a finished round: among all who count, and by each public value that allows it.

The members that count are those whose labels could be reported: the pools of the clusters with a report, or the members
of a masked sum. Nothing here reads more than the mechanism's output, public features and public sizes, so the shares
cost no privacy. ``results.share_intervals`` has the statistics.
"""

from collections.abc import Iterator, Sequence
from typing import TypedDict

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.experiment import unmixed_columns
from p2p_labeldp.experiment.guarantees import Guarantees
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.run_round import RoundResult
from p2p_labeldp.experiment.unmixed_columns import ClustersByValue, unmixed_features
from p2p_labeldp.mechanisms import no_privacy
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.results import cluster_counts
from p2p_labeldp.results.class_shares import ClassShare, ShareSurvey, ValueShares
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.share_intervals import NoisyCounts, ReportCounts

_MAX_GROUPS = 100  # that get shares of their own
_LEAST_REPORTING = 1 / 3  # of each pool of a real round; fewer reports can agree on a value by chance


class ShareFields(TypedDict, total=False):
    """The fields of ``Result`` that hold the shares."""

    shares: list[ClassShare]
    shares_by_value: list[ValueShares]
    pools: list[int]


def counts_of(
    config: Config, played: RoundResult, guarantees: Guarantees, *, num_classes: int, prepared: PreparedRun | None
) -> ReportCounts | NoisyCounts | None:
    """Returns the counts of the clusters with a report; None without any, or if the mechanism's bias is not known."""
    noisy = played.noisy
    kind = prepared.kind.key if prepared else config.mechanism.kind
    if kind not in cluster_counts.KINDS or not len(noisy.labels):
        return None
    clusters = guarantees["clusters"]
    if prepared and isinstance(prepared.mechanism, MaskedCounts):
        return cluster_counts.of_masked_counts(noisy, clusters, guarantees["groups"], prepared.mechanism)
    pools = _pool_sizes(played)
    return cluster_counts.of_reports(noisy, clusters, pools, num_classes=num_classes, is_resampled=config.resamples)


def of_round(
    counts: ReportCounts | NoisyCounts | None,
    noisy: NoisyReports,
    guarantees: Guarantees,
    *,
    classes: Sequence[str],
    reading: TableReading | None,
    prepared: PreparedRun | None,
    is_deployed: bool,
) -> ShareFields:
    """Returns the shares of a round with these ``counts``; none without them, or without privacy."""
    if counts is None or (prepared and prepared.kind.key == no_privacy.KIND.key):
        return ShareFields()
    ids = np.flatnonzero(np.bincount(noisy.clusters)).tolist()
    pools = dict(zip(ids, counts.members.tolist(), strict=True))
    by_value = []
    for column, values in _unmixed_values(noisy, pools, reading, None if is_deployed else prepared):
        for value, has_value in values:
            part = counts.only(has_value)
            members = int(part.members.sum())
            by_value.append(ValueShares(column=column, value=value, members=members, shares=part.shares(classes)))
    return ShareFields(
        shares=_overall(counts, noisy, classes),
        shares_by_value=by_value,
        pools=[pools.get(cluster.id, 0) for cluster in guarantees["clusters"]],
    )


def _overall(counts: ReportCounts | NoisyCounts, noisy: NoisyReports, classes: Sequence[str]) -> list[ClassShare]:
    """Returns the shares among all members. A single cluster of resampling has an exact interval."""
    if isinstance(counts, NoisyCounts) or not counts.is_resampled or len(counts.members) > 1:
        return counts.shares(classes)
    survey = ShareSurvey(
        members=int(counts.members[0]),
        reports=len(noisy.labels),
        flip_probability=float(counts.flips[0]),
        num_classes=len(classes),
    )
    return survey.shares(noisy.labels, classes)


def _pool_sizes(played: RoundResult) -> dict[int, int]:
    sizes = dict(enumerate(played.pool_sizes))
    for event in played.events:
        if isinstance(event, Pooled):
            sizes[event.cluster] = int.from_bytes(event.pool).bit_count()
        elif isinstance(event, Settled) and event.agreed:  # a study has one pool of sites, and so only this event
            sizes[event.cluster] = event.best_pool
    return {cluster: size for cluster, size in sizes.items() if size}


def _unmixed_values(
    noisy: NoisyReports, pools: dict[int, int], reading: TableReading | None, simulated: PreparedRun | None
) -> Iterator[tuple[str | None, ClustersByValue]]:
    """Yields the values of the given groups, and those of each column that no cluster mixes.

    A member without a report can have another value than the rest of its pool. Only a simulation can rule that out.
    """
    ids = list(pools)
    example_rows = np.zeros(ids[-1] + 1, dtype=np.intp)
    example_rows[noisy.clusters] = np.arange(len(noisy.clusters))
    example_rows = example_rows[ids]
    unmixed = unmixed_features(noisy.features, noisy.clusters)
    if simulated is None:
        reporting = np.bincount(noisy.clusters)[ids] / list(pools.values())
        unmixed &= reporting.min() >= _LEAST_REPORTING
    elif len(noisy.labels) < sum(pools.values()):
        unmixed &= unmixed_features(simulated.split.train_features, simulated.clusters)
    if simulated is not None and simulated.split.train_groups is not None and len(ids) <= _MAX_GROUPS:
        groups = simulated.split.train_groups[np.asarray(noisy.peers)]
        if unmixed_features(groups[:, None], noisy.clusters).all():  # the learner can have merged rosters
            groups = groups[example_rows]
            yield None, [(str(group), groups == group) for group in np.unique(groups)]
    if unmixed.any():
        names = noisy.names or [f"x{place}" for place in range(len(unmixed))]
        columns = reading.columns if reading else [NumberColumn(name=name) for name in names]
        yield from unmixed_columns.values_of(columns, noisy.features[example_rows], unmixed)
