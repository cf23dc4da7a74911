"""Makes a cluster of each group that the user has given. Groups are never merged or divided, so some are refused."""

import reprlib
from collections.abc import Sequence
from typing import Any

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.config.clusters import MINIMUM_SIZE, USUAL_MINIMUM_SIZE
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data import given_clusters
from p2p_labeldp.data.clustering import Clustered, Ids
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables.choices import GROUPS
from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.protocol import manifest_size
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.user_io.remedies import Wording, with_options
from p2p_labeldp.user_io.wording import counted


def form(split: Split, config: Config, *, has_peers: bool) -> Clustered:
    """Returns the clusters of the training rows. A group whose rows are all held out gets none.

    Raises:
        ConfigurationError: A group is too small, or the engine ``has_peers`` that cannot form these groups.
    """
    if split.train_groups is None:
        raise ConfigurationError("given, but these rows were read without groups; leave it out", field=GROUPS)
    present, clusters, sizes = np.unique(split.train_groups, return_inverse=True, return_counts=True)
    names = [split.group_names[group] if split.group_names else group for group in present.tolist()]
    _refuse_small_groups(names, sizes, config)

    features = split.train_features
    if not has_peers:  # this engine takes each row's cluster as it is given, and reads no centroid
        return Clustered(clustering=given_clusters.by_means(features, clusters, rescale=False), clusters=clusters)
    _refuse_large_groups(names, sizes)
    most = manifest_size.max_clusters(features.shape[1], split.label_space.classes)
    return Clustered(clustering=given_clusters.exact(features, clusters, most_centroids=most), clusters=clusters)


def with_private_minimum(settings: Resolved, kind: Kind) -> Resolved:
    """Gives the groups of a private run the usual minimum size of a cluster, unless the user has given one."""
    config = settings.config
    is_open = config.data.groups is not None and MINIMUM_SIZE not in settings.given
    if is_open and settings.seed is None and kind.uses_clusters and config.clusters.minimum_size < USUAL_MINIMUM_SIZE:
        return settings.with_chosen(MINIMUM_SIZE, USUAL_MINIMUM_SIZE)
    return settings


def about_small_groups(names: Sequence[Any], sizes: Ids, minimum_size: int, *, rows: str = "rows") -> str:
    """Names the groups below the ``minimum_size``, with a remedy; empty if there are none."""
    small = [name for name, size in zip(names, sizes, strict=True) if size < minimum_size]
    if not small:
        return ""
    return (
        f"a group needs {minimum_size} {rows}, but there are fewer in {counted(len(small), 'group')},"
        f" {reprlib.repr(small)}; join small groups, or leave their rows out"
    )


def _refuse_small_groups(names: Sequence[Any], sizes: Ids, config: Config) -> None:
    minimum_size = max(config.policy.minimum_size, config.clusters.minimum_size)
    if problem := about_small_groups(names, sizes, minimum_size, rows="rows for training"):
        if sizes.min() >= config.policy.minimum_size:
            setting = f"{MINIMUM_SIZE}={sizes.min()}"
            problem += ", or accept weaker protection with " + Wording(
                f"--set {setting}", python=f"the setting {setting}"
            )
        raise ConfigurationError(problem, field=GROUPS)


def _refuse_large_groups(names: Sequence[Any], sizes: Ids) -> None:
    largest = int(sizes.argmax())
    if sizes[largest] > MAX_CLUSTER_SIZE:
        raise ConfigurationError(
            f"the group {reprlib.repr(names[largest])} has {sizes[largest]:,} peers, but real peers allow at most"
            f" {MAX_CLUSTER_SIZE:,}; divide it, or use " + with_options("{}", "--engine population"),
            field=GROUPS,
            code=TOO_LARGE_FOR_PEERS,
        )
