"""Forms the clusters of a round: fits them, divides those that are too large, and refuses what is still impossible."""

from functools import partial
from typing import NamedTuple

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustered, Ids
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.experiment import (
    config_checks,
    division,
    fitted_clusters,
    grouped_clusters,
    shared_work,
    smallest_roster,
)
from p2p_labeldp.experiment.division import PeerOrigin
from p2p_labeldp.protocol import manifest_size


class RoundClusters(NamedTuple):
    """The clusters of a round, the number of members of each, and the note on a division that nobody asked for."""

    clustered: Clustered
    sizes: Ids
    division_note: str


def form(
    split: Split,
    config: Config,
    known: Clustered | None,
    *,
    origin: PeerOrigin,
    engine: str,
    seed: int | None,
    public_seed: int,
    table_rows: int | None,
) -> RoundClusters:
    """Returns the clusters of the training rows, which are fitted unless they are given groups or ``known``.

    ``table_rows`` is as in ``PreparedRun``.

    Raises:
        ConfigurationError: There are too many for a manifest, or one is too large.
    """
    has_peers = engine_table.named(engine).has_peers
    if known is None and (split.train_groups is not None or config.data.groups is not None):
        known = grouped_clusters.form(split, config, has_peers=has_peers)
    elif known is None:
        known = _fit(split, config, origin=origin, engine=engine, seed=seed, public_seed=public_seed)
    else:
        config_checks.check_manifest(len(known.clustering.centroids), split, engine)
    clustered, forced = division.within_limit(known, config, split, origin=origin, seed=seed)

    rows = len(clustered.clusters)
    sizes = np.bincount(clustered.clusters, minlength=clustered.clustering.count).astype(np.int64)
    if origin is PeerOrigin.INDEPENDENT and copies.exist(clustered.clustering):  # there can be more copies than rows
        sizes = copies.expected_sizes(clustered, config.exchange.quorum or rows)
    remedy = division.remedy_for_large_cluster(config, split, rows=rows)
    config_checks.check_largest_cluster(config, sizes.tolist(), has_peers=has_peers, remedy=remedy)
    if forced is None:
        return RoundClusters(clustered, sizes, "")
    smallest = smallest_roster.of_clusters(config, clustered.clustering, sizes, table_rows=table_rows)
    return RoundClusters(clustered, sizes, forced.note(config, smallest))


def _fit(
    split: Split, config: Config, *, origin: PeerOrigin, engine: str, seed: int | None, public_seed: int
) -> Clustered:
    """Fitting takes a while, so too many clusters for a manifest are refused first."""
    features = split.train_features
    peers, dimension = features.shape
    classes = split.label_space.classes
    if config.clusters.size is None:
        config_checks.check_manifest(min(config.clusters.count, peers), split, engine)
    elif engine_table.named(engine).has_peers:
        manifest_size.check_size(config.clusters.size, peers, dimension, classes)
    of_size = division.of_given_size(config, rows=peers, origin=origin, seed=seed)
    fit = partial(fitted_clusters.fit, features, config.clusters, classes, seed=public_seed, division=of_size)
    return shared_work.clusters(split, (config.clusters, public_seed, of_size), fit)
