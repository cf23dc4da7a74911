"""Says if the clusters have become much larger than the user asked for, and why. It reads no label."""

from collections.abc import Sequence

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.data import joined_rows
from p2p_labeldp.data.clustering import Floats
from p2p_labeldp.experiment import configured_data, division, fitted_clusters
from p2p_labeldp.experiment.division import CHANCE_MARGIN, sums_in_one_group
from p2p_labeldp.experiment.preparation import PreparedRun, minimum_size
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.user_io.remedies import Wording

_MUCH_LARGER = 1.2
"""Ratio of the mean size of a peer's cluster to that of equal parts, above which the user is told."""


def of_request(request: JobRequest) -> str:
    """Fits the clusters that the user has asked for, if any, and returns the remark on them.

    Those of the trials of a comparison differ only by their held-out rows.
    """
    config, seed = request.config, request.seed
    count_is_given = "clusters.count" in request.settings.given
    if not count_is_given and config.clusters.size is None:
        return ""
    split = request.split()
    features = split.train_features
    clustered = fitted_clusters.fit(
        features,
        config.clusters,
        split.label_space.classes,
        seed=configured_data.PUBLIC_SEED if seed is None else seed,
        division=division.of_given_size(config, rows=len(features), origin=division.PeerOrigin.SIMULATED, seed=seed),
    )
    return remark(config, np.bincount(clustered.clusters).tolist(), features, count_is_given=count_is_given)


def of_round(prepared: PreparedRun, *, count_is_given: bool) -> str:
    """Returns the ``remark`` for a round whose rows are at hand."""
    features = prepared.split.train_features
    return remark(prepared.config, prepared.sizes.tolist(), features, count_is_given=count_is_given)


def remark(config: Config, sizes: Sequence[int], features: Floats, *, count_is_given: bool) -> str:
    """Returns a clause about the ``sizes`` of the clusters of these rows; empty if they are about as asked for.

    A number of clusters counts as asked for only if the user gave it, and not if it is a default or a suggestion.
    """
    if config.clusters.size is not None:
        is_one_sum = sums_in_one_group(config, sum(sizes))
        return about_size(
            config.clusters.size, sizes, features, is_one_sum=is_one_sum, rescale=not config.clusters.pixels
        )
    return about_merging(config, sizes) if count_is_given else ""


def about_merging(config: Config, sizes: Sequence[int]) -> str:
    """Returns a clause if merging has left at most half of the clusters."""
    if 2 * len(sizes) > config.clusters.count:
        return ""
    size = max(sum(sizes) // config.clusters.count, minimum_size(config))
    option = Wording(f"--cluster-size {size}", python=f"cluster_size={size}")
    problem = f"merging the small clusters has left {len(sizes):,} of {config.clusters.count:,}"
    return f"{problem}; for clusters of equal size, use " + option + " instead"


def about_size(
    size: int, sizes: Sequence[int], features: Floats, *, is_one_sum: bool = False, rescale: bool = True
) -> str:
    """Returns a clause if a peer's cluster is on average much larger than equal parts of at least ``size`` would be."""
    peers = sum(sizes)
    equal_size = peers / max(peers // size, 1)
    mean_size = sum(members**2 for members in sizes) / peers
    if mean_size <= _MUCH_LARGER * equal_size:
        return ""
    problem = f"a peer's cluster has {mean_size:,.0f} members on average instead of {size:,}"
    repeats = joined_rows.joined(features, size=size, rescale=rescale).repeats
    if is_one_sum and repeats.max() >= 2 * size:
        return f"{problem}, because dividing equal rows would only add noise to a single masked sum"
    most_rows_repeat = len(repeats) <= len(features) / 2
    can_fill_half_a_cluster = repeats.max() >= max(size / 2, 2)
    if most_rows_repeat or can_fill_half_a_cluster:
        return f"{problem}, because equal rows are divided only if they fill two clusters"
    return f"{problem}, because no centres were found that divide these rows more evenly"


def about_sample(size: int, sizes: Sequence[int], *, rows: int, peers: int) -> str:
    """Says which ``sizes`` to expect, if the clusters were fitted to other rows than those of the peers."""
    mean_size = peers / len(sizes)
    text = (
        f"the clusters were fitted to {rows:,} rows for {peers:,} expected peers, so each will have about"
        f" {mean_size:,.0f} members, and some can have fewer than {size:,}"
    )
    if mean_size > _MUCH_LARGER * size:
        text += "; smaller ones would need more rows, or would too often end below clusters.minimum_size"
    return text


def about_copies(size: int, sizes: Sequence[int], *, minimum_size: int) -> str:
    """Says which ``sizes`` to expect, if independent peers with equal features divide themselves among copies."""
    mean_size = sum(sizes) / len(sizes)
    text = (
        f"peers with equal features are divided by chance, so the {len(sizes):,} clusters will have about"
        f" {mean_size:,.0f} members each, and some can have fewer than {size:,}"
    )
    if size < CHANCE_MARGIN * minimum_size:
        text += "; smaller ones would too often end below clusters.minimum_size"
    elif mean_size >= 2 * size:
        text += "; the centres of more clusters would not fit into the manifest"
    return text
