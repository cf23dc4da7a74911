"""Decides whether the clusters of a round are divided into copies (``data.copies``), and how large these are.

Dividing raises delta, which is 1/s^2 for a cluster of s members. So it happens in only two cases:

* The user has given a size, and equal rows fill two clusters or more. ``sized_clusters`` then divides the clusters.
* The user has given no size, and a cluster is so large that the round would be refused (``within_limit``).

Masked counts in a single group are never divided. All peers are in one roster anyway, and each copy would add noise.
"""

import math
from enum import Enum, auto
from typing import NamedTuple

from p2p_labeldp.config import Config
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustered
from p2p_labeldp.data.copies import Division
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.experiment.smallest_roster import SmallestRoster
from p2p_labeldp.mechanisms import masked_counts
from p2p_labeldp.protocol import letters, manifest_size, roster
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.user_io.remedies import Wording

CHANCE_MARGIN = 1.5
"""Ratio of a cluster's planned size to the minimum size, if chance decides how many peers it really gets."""


class PeerOrigin(Enum):
    """Where the peers of a round come from."""

    SIMULATED = auto()
    DEPLOYED = auto()
    """``deploy`` makes a real peer of each row, and so can give all copies the same size."""
    INDEPENDENT = auto()
    """Real peers with keys of their own, whose copies are even only within chance."""


class ClusterSizeLimit(NamedTuple):
    """The most ``members`` that a cluster can have, and for what."""

    members: int
    purpose: str


class Forced(NamedTuple):
    """A division into copies of a ``size``, because the ``largest`` cluster was above the ``limit``."""

    largest: int
    limit: ClusterSizeLimit
    size: int

    def note(self, config: Config, smallest: SmallestRoster) -> str:
        """Tells the user of it, and of the delta that follows."""
        option = Wording("--cluster-size", python="clusters.size", plain="clusters.size")
        problem = f"a cluster of {self.largest:,} is too large for {self.limit.purpose}"
        outcome = f"so the clusters are divided into ones of about {self.size:,}"
        if config.resamples and smallest.is_by_chance:
            return f"{problem}, {outcome}; " + option + f" chooses another size. {smallest.forecast(config)}"
        if config.resamples:
            where = f" in the smallest, which has {smallest.members:,} members" if smallest.members != self.size else ""
            outcome += f", with a delta of about {smallest.delta_text}{where}"
        return f"{problem}, {outcome}; " + option + " chooses another size"


def of_given_size(config: Config, *, rows: int, origin: PeerOrigin, seed: int | None) -> Division | None:
    """Returns how equal ones among so many ``rows`` are divided to get ``clusters.size``; None if they never are."""
    size = config.clusters.size
    return None if size is None else _of_size(config, size, rows=rows, origin=origin, seed=seed)


def _of_size(config: Config, size: int, *, rows: int, origin: PeerOrigin, seed: int | None) -> Division | None:
    expected = (config.exchange.quorum or rows) if origin is PeerOrigin.INDEPENDENT else rows
    if sums_in_one_group(config, expected):
        return None
    minimum_size = max(config.clusters.minimum_size, config.policy.minimum_size)
    margin = CHANCE_MARGIN if origin is PeerOrigin.INDEPENDENT else 1
    return Division(size=max(size, math.ceil(margin * minimum_size)), peers=expected, seed=seed)


def sums_in_one_group(config: Config, peers: int) -> bool:
    """Returns whether so many peers add up masked counts in a single group."""
    is_masked = config.mechanism.kind == masked_counts.KIND.key
    return is_masked and masked_counts.is_one_group(config.mechanism.one_group, peers)


def limit_of(config: Config, origin: PeerOrigin) -> ClusterSizeLimit | None:
    """Returns the limit above which a round without a given size is divided.

    A simulation has only the limits that hold on every engine, because one seed must give the same reports on all of
    them. The population engine runs larger clusters as they are.
    """
    if config.exchange.mail:
        return ClusterSizeLimit(letters.MAX_MEMBERS, "relaying")
    if config.exchange.adversary == "malicious":
        return ClusterSizeLimit(roster.MAX_CERTIFIABLE_SIZE, "a round against a malicious learner")
    if origin is PeerOrigin.SIMULATED:
        return None
    if config.mechanism.kind == masked_counts.KIND.key:
        return ClusterSizeLimit(masked_counts.MAX_GROUP, "a masked sum")
    return ClusterSizeLimit(MAX_CLUSTER_SIZE, "real peers")


def usual_size(config: Config, split: Split, *, peers: int) -> int:
    """Returns the size that a round gets if its clusters are too large, and that a refusal of such a round suggests.

    For resampling it is the size below which the model begins to suffer; ``benchmarks/divided_clusters.py`` measures
    what it costs a share. Each copy of masked counts adds noise, so these get the largest size whose clusters all fit.
    """
    classes = split.label_space.classes
    if config.mechanism.kind == masked_counts.KIND.key:
        wanted = masked_counts.MAX_GROUP // 2
    else:
        called = suggested_clusters.called_members(len(classes), config.mechanism.target_epsilon or 1.0)
        wanted = min(round(called), letters.MAX_MEMBERS // 4)
    smallest_that_fits = manifest_size.smallest_size(peers, split.train_features.shape[1], classes)
    return max(wanted, smallest_that_fits, config.clusters.minimum_size, config.policy.minimum_size)


def within_limit(
    fitted: Clustered, config: Config, split: Split, *, origin: PeerOrigin, seed: int | None
) -> tuple[Clustered, Forced | None]:
    """Divides the clusters if one is too large and the user has chosen neither their size nor the groups.

    Also returns why and how they were divided, or None if they stay as they are.
    """
    limit = limit_of(config, origin)
    if limit is None or config.clusters.size is not None or split.train_groups is not None:
        return fitted, None
    rows = len(fitted.clusters)
    expected = (config.exchange.quorum or rows) if config.exchange.mail else rows  # as in ``check_largest_cluster``
    largest = int(copies.expected_sizes(fitted, expected).max())
    size = usual_size(config, split, peers=config.exchange.quorum or rows)
    division = _of_size(config, size, rows=rows, origin=origin, seed=seed)
    if largest <= limit.members or division is None:
        return fitted, None

    most_centres = manifest_size.max_clusters(fitted.clustering.dimension, split.label_space.classes)
    divided = division.applied(fitted, most_centres=most_centres)
    return divided, Forced(largest, limit, division.size)


def remedy_for_large_cluster(config: Config, split: Split, *, rows: int) -> str:
    """Says how this table gets clusters within the limits. More clusters would not help if its rows are equal."""
    if split.train_groups is not None:
        return "divide the largest of the groups"
    size = usual_size(config, split, peers=config.exchange.quorum or rows)
    limit = limit_of(config, PeerOrigin.DEPLOYED)
    assert limit is not None
    if size < min(limit.members, config.clusters.size or math.inf):
        option = Wording(f"--cluster-size {size}", python=f"clusters.size={size}", plain=f"clusters.size={size}")
        return "use " + option + " as the only setting of the clusters"
    if size == max(config.clusters.minimum_size, config.policy.minimum_size):
        return "lower the minimum size of the clusters, and their size"
    return "the centres of smaller ones would not fit into the manifest, so use fewer features or fewer peers"
