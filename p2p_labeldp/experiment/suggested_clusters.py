"""Suggests the number of clusters for a user's table, and computes their noise. It reads no label.

With more clusters, the labels in each are more alike. With fewer, clusters are larger and need less noise. The
suggestion is 0.65 sqrt(n) clusters: about 30 members each at n = 455, and 60 at 1,437. There are more if clusters would
exceed 150 members (300 with more than two classes), because planning larger ones is slow. There are fewer if a cluster
would be below the minimum size.

Many classes need more clusters than that, because a class that has no cluster of its own is rarely predicted. So with
three or more classes, the number is raised to four for each class, as far as the clusters keep 40 / sqrt(epsilon)
members, and at least 25. These rules did well on many tables. Choosing the best number for a user's table would use its
labels.

Against a malicious learner, each peer calls every member of its cluster, so the size decides how long a round takes.
Clusters of 50 are as accurate there as larger ones at epsilon 1. A smaller epsilon needs more flips, which only larger
clusters make up for. So there is at least one cluster for every 50 peers. Below epsilon 1, that size is divided by
sqrt(epsilon) for two classes, and by epsilon for more, whose labels are flipped more often.
``benchmarks/smaller_clusters.py`` measures what this costs and saves.

Masked counts have the same noise in every count, whatever the size of the cluster. Smaller clusters mix fewer classes.
So the size of a cluster is ten times the scale of the noise, and at least 20. This rule replaces that for many
classes, and is used only if it gives more clusters than the first. On digits-10 (mean of four seeds) at epsilon 2, its
71 clusters give 0.92 and the first rule's 25 give 0.90. At epsilon 0.1, its 7 would give 0.55, and 25 give 0.67.

Peers get the centres of the clusters in a manifest, so a round with peers never gets more than fit into one. The
clusters that save calls keep that limit on every engine, so that a simulation predicts a deployment.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.config import Config
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.data.clustering import Clustered
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.experiment import config_checks
from p2p_labeldp.mechanisms import kinds, masked_counts
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.randomized_response import largest_flip
from p2p_labeldp.protocol import manifest_size

FACTOR = 0.65
MOST_MEMBERS = 150
MOST_MEMBERS_OF_CLASSES = 300
CLUSTERS_PER_CLASS = 4
MEMBERS_AT_EPSILON_1 = 40
"""The size to which many classes may shrink a cluster at epsilon 1."""
MIN_MEMBERS = 25
"""The size to which many classes may shrink a cluster at any epsilon."""
CALLED_MEMBERS = 50
"""The size to which clusters shrink at epsilon 1 and above, if each peer calls all members."""
EQUAL_MEMBERS = 30
"""The size of equal clusters that is suggested to save calls, at epsilon 1 and above. On average they are as accurate
as the uneven clusters for ``CALLED_MEMBERS``."""
MOST_TO_SAVE_CALLS = 2000
"""Number up to which clusters are added to save calls, because k-means and merging get slow with more."""
MEMBERS_BY_SCALE = 10
"""Ratio of the suggested cluster size for masked counts to the noise scale."""
LEAST_COUNTED = 20
"""Smallest suggested cluster size for masked counts."""
_TEXT_BYTES = 23  # of a centre's number in JSON, with a margin
_ROWS_FOR_COLUMNS = 12  # the description of the columns takes the room of about so many centres
MUCH = 0.8
"""Fraction of the largest possible flip probability above which a flipped label is almost pure noise."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Suggestion:
    """Suggested clusters, and the noise that they need.

    Args:
        count: Number of clusters for KMeans.
        sizes: Cluster sizes after small clusters are merged, in ascending order.
        flips: The largest and the smallest flip probability of a cluster. A larger cluster can need a larger one.
        largest_flip: Flip probability at which a flipped label is pure noise: (K - 1)/K for K classes.
        fitted: The clustering and the cluster of each row, for a run of the same rows.
    """

    count: int
    sizes: tuple[int, ...]
    flips: tuple[float, float]
    largest_flip: float
    fitted: Clustered | None = field(default=None, compare=False, repr=False)

    @property
    def much_noise(self) -> bool:
        """Whether the flipped labels of some cluster are almost pure noise."""
        return self.flips[0] > MUCH * self.largest_flip


def count_for(
    rows: int,
    minimum_size: int,
    num_classes: int = 2,
    *,
    kind: str = kinds.RESAMPLING,
    target_epsilon: float = 1.0,
    most: int | None = None,
    most_to_save_calls: int = 0,
) -> int:
    """Returns the suggested number of clusters for so many training rows, and the mechanism ``kind``.

    ``most`` is the number that fits into the manifest, if the round has one. ``most_to_save_calls`` is the result of
    ``max_clusters_to_save_calls``.
    """
    largest = MOST_MEMBERS if num_classes == 2 else MOST_MEMBERS_OF_CLASSES
    count = max(round(FACTOR * math.sqrt(rows)), rows // largest)
    if kind == masked_counts.KIND.key:
        scale = MaskedCounts.calibrated(num_classes=num_classes, epsilon=target_epsilon).noise_scale
        count = max(count, rows // max(LEAST_COUNTED, round(MEMBERS_BY_SCALE * scale)))
    elif num_classes > 2:
        members = max(MIN_MEMBERS, MEMBERS_AT_EPSILON_1 / math.sqrt(target_epsilon))
        count = max(count, min(CLUSTERS_PER_CLASS * num_classes, int(rows / members)))
    count = max(count, min(int(rows / called_members(num_classes, target_epsilon)), most_to_save_calls))
    return max(1, min(count, rows // minimum_size, count if most is None else most))


def called_members(num_classes: int, target_epsilon: float) -> float:
    """Returns the size to which clusters can shrink at this epsilon, if each peer calls all members."""
    epsilon = min(target_epsilon, 1.0)
    return CALLED_MEMBERS / (math.sqrt(epsilon) if num_classes == 2 else epsilon)


def size_to_save_calls(config: Config, split: Split, smallest_cluster: int) -> int | None:
    """Suggests a ``clusters.size`` in place of uneven clusters, if each peer calls all members.

    It is not below the ``smallest_cluster``, so that delta does not grow. But if even that cluster could be divided, as
    in a survey with few answers, only a larger delta can save the calls.
    """
    if config.clusters.size is not None or not config.resamples or config.exchange.adversary != "malicious":
        return None
    rows, features = split.train_features.shape
    classes = split.label_space.classes
    called = called_members(len(classes), config.mechanism.target_epsilon or 1.0)
    least = max(manifest_size.smallest_size(rows, features, classes), config.clusters.minimum_size)
    if smallest_cluster >= 2 * called:
        return max(round(called), least, config.policy.minimum_size)
    return max(round(EQUAL_MEMBERS * called / CALLED_MEMBERS), smallest_cluster, least)


def max_clusters_for_engine(engine: str, split: Split, file_bytes: int | None = None) -> int | None:
    """Returns how many clusters of these rows fit into a manifest; None for an engine without peers, which has none.

    The further clusters for many classes must also fit into a learner's file of ``file_bytes``, which has them as text.
    """
    if not engine_table.named(engine).has_peers:
        return None
    features = split.train_features.shape[1]
    classes = split.label_space.classes
    most = manifest_size.max_clusters(features, classes)
    if file_bytes is None or len(classes) == 2:
        return most
    return min(most, _max_clusters_in_file(features, file_bytes))


def max_clusters_to_save_calls(
    config: Config, features: int, classes: Sequence[str], file_bytes: int | None = None
) -> int:
    """Returns the number up to which clusters are added to save calls; 0 unless each peer calls all its members.

    ``features`` is the number of features, and ``file_bytes`` the largest size of a learner's file.
    """
    is_malicious = config.exchange.adversary == "malicious" or config.exchange.mail  # relaying implies that rule
    if not (config.resamples and is_malicious):
        return 0
    most = min(MOST_TO_SAVE_CALLS, manifest_size.max_clusters(features, classes))
    return most if file_bytes is None else min(most, _max_clusters_in_file(features, file_bytes))


def _max_clusters_in_file(features: int, file_bytes: int) -> int:
    return file_bytes // (_TEXT_BYTES * features) - _ROWS_FOR_COLUMNS


def suggest(
    features: npt.NDArray[np.float64],
    *,
    num_classes: int,
    target_epsilon: float,
    tolerated_loss: float,
    minimum_size: int,
    seed: int,
    kind: str = kinds.RESAMPLING,
    most: int | None = None,
    most_to_save_calls: int = 0,
) -> Suggestion:
    """Suggests clusters for the features of the training rows, shape (n, d).

    ``seed`` is that of KMeans. Epsilon, loss, size and kind are the settings of the same names. ``most`` and
    ``most_to_save_calls`` are as for ``count_for``.

    Raises:
        ConfigurationError: Fewer rows than one cluster needs.
    """
    config_checks.check_one_cluster(len(features), minimum_size)
    count = count_for(
        len(features),
        minimum_size,
        num_classes,
        kind=kind,
        target_epsilon=target_epsilon,
        most=most,
        most_to_save_calls=most_to_save_calls,
    )
    fitted = kmeans_clusters.clustered(features, count=count, minimum_size=minimum_size, seed=seed)
    sizes = sorted(np.bincount(fitted.clusters).tolist())
    plans = planning.plan_rosters(
        sorted(set(sizes)), target_epsilon, tolerated_loss, num_classes=num_classes, rule=Rule.CURIOUS
    )
    flips = [plan.flip_probability for plan in plans]
    return Suggestion(
        count=count,
        sizes=tuple(sizes),
        flips=(max(flips), min(flips)),
        largest_flip=largest_flip(num_classes),
        fitted=fitted,
    )
