"""Suggests the number of clusters for a user's table, and computes their noise. It reads no label.

With more clusters, the labels in each are more alike. With fewer, clusters are larger and need less noise. The
suggestion is 0.65 sqrt(n) clusters: about 30 members each at n = 455, and 60 at 1,437. There are more if clusters would
exceed 150 members (300 with more than two classes), because planning larger ones is slow. There are fewer if a cluster
would be below the minimum size.

This rule did well on the bundled data sets. On digits-10 at epsilon 1, the accuracy with 1, 5, 10, 15, 20, 30 and 60
clusters is 0.11, 0.41, 0.55, 0.62, 0.67, 0.64 and 0.59. Choosing the best number for a user's table would use its
labels.

Masked counts have the same noise in every count, whatever the size of the cluster. Smaller clusters mix fewer classes.
So the size of a cluster is ten times the scale of the noise, and at least 20. This rule is used only if it gives more
clusters than the first. On digits-10 (mean of four seeds) at epsilon 2, its 71 clusters give 0.92 and the first rule's
25 give 0.90. At epsilon 0.1, its 7 clusters would give 0.55, and 25 give 0.67.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.data import clustering
from p2p_labeldp.data.clustering import Clustered
from p2p_labeldp.experiment import config_checks
from p2p_labeldp.mechanisms import kinds, masked_counts
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.randomized_response import largest_flip

FACTOR = 0.65
MOST_MEMBERS, MOST_MEMBERS_OF_CLASSES = 150, 300
MEMBERS_BY_SCALE, LEAST_COUNTED = 10, 20
"""Suggested cluster size for masked counts: its ratio to the noise scale, and its minimum."""
MUCH = 0.8
"""Share of the largest possible flip probability above which a flipped label is almost pure noise."""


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
    rows: int, minimum_size: int, num_classes: int = 2, *, kind: str = kinds.RESAMPLING, target_epsilon: float = 1.0
) -> int:
    """Returns the suggested number of clusters for so many training rows, and the mechanism ``kind``.

    Only masked counts need ``target_epsilon``.
    """
    most = MOST_MEMBERS if num_classes == 2 else MOST_MEMBERS_OF_CLASSES
    count = max(round(FACTOR * math.sqrt(rows)), rows // most)
    if kind == masked_counts.KIND.key:
        scale = MaskedCounts.calibrated(num_classes=num_classes, epsilon=target_epsilon).noise_scale
        count = max(count, rows // max(LEAST_COUNTED, round(MEMBERS_BY_SCALE * scale)))
    return max(1, min(count, rows // minimum_size))


def suggest(
    features: npt.NDArray[np.float64],
    *,
    num_classes: int,
    target_epsilon: float,
    tolerated_loss: float,
    minimum_size: int,
    seed: int,
    kind: str = kinds.RESAMPLING,
) -> Suggestion:
    """Suggests clusters for the features of the training rows, shape (n, d).

    ``seed`` is that of KMeans. Epsilon, loss, size and kind are the settings of the same names.

    Raises:
        ConfigurationError: Fewer rows than one cluster needs.
    """
    config_checks.check_one_cluster(len(features), minimum_size)
    count = count_for(len(features), minimum_size, num_classes, kind=kind, target_epsilon=target_epsilon)
    fitted = clustering.clustered(features, count=count, minimum_size=minimum_size, seed=seed)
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
