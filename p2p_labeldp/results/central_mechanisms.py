"""Creates the configured mechanism, if it is not resampling, and states its guarantees.

``mechanism.kind`` is ``uniform_rr`` (each label is randomized alone), ``cluster_rr`` (a curator redraws labels from
noisy distributions of the clusters), ``masked_counts`` (members add up labels and noise under masks) or ``none``. Delta
is always 0. All adversaries have the same epsilon, because it holds even if an adversary knows all other labels. There
are two exceptions: the curator, and so many malicious members that masked counts lack noise.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.config import Config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted, Counted, Ended, Event, Outcome
from p2p_labeldp.learning.corrected_loss import soft_targets
from p2p_labeldp.mechanisms.cluster_rr import ClusterRR
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.masked_feature_sums import MaskedFeatureSums
from p2p_labeldp.mechanisms.no_privacy import NoPrivacy
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.results import masked_rounds
from p2p_labeldp.results.result import ClusterResult, ViewResult

RESAMPLING = "resampling"
"""Name of the default mechanism, Algorithm 2 of the paper."""
MASKED_COUNTS = "masked_counts"
RUN_BY_PEERS = RESAMPLING, MASKED_COUNTS


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class CentralRelease:
    """One release of all labels.

    Args:
        mechanism: The mechanism.
        clusters: Cluster of each peer, shape (n,).
        labels: Noisy label of each peer, shape (n,).
        targets: Soft targets to train on, shape (n, K); None for the ordinary loss.
        counts: Noisy counts of ``masked_counts``, shape (C, K); None for other mechanisms.
    """

    mechanism: LabelMechanism | MaskedFeatureSums
    clusters: npt.NDArray[np.int64]
    labels: npt.NDArray[np.int64]
    targets: npt.NDArray[np.float64] | None
    counts: npt.NDArray[np.int64] | None = None

    def counted(self) -> list[Counted]:
        """Returns the noisy counts as events; none for other mechanisms."""
        sizes, rows = np.bincount(self.clusters).tolist(), [] if self.counts is None else self.counts.tolist()
        return [Counted(peer="learner", cluster=i, members=sizes[i], counts=tuple(row)) for i, row in enumerate(rows)]

    def facts(self) -> Iterator[Event]:
        """Yields a report and an outcome for each peer. There are no label requests."""
        yield from self.counted()
        for peer, (cluster, label) in enumerate(zip(self.clusters.tolist(), self.labels.tolist(), strict=True)):
            yield Accepted(peer=peer, cluster=cluster, label=label)
            yield Ended(peer=peer, outcome=Outcome.REPORTED)


def mechanism_of(config: Config, num_classes: int) -> LabelMechanism:
    """Returns the configured mechanism.

    Raises:
        ConfigurationError: The epsilon or floor is impossible for this number of classes.
    """
    chosen = config.mechanism
    if chosen.kind == "none":
        return NoPrivacy(num_classes=num_classes)
    if chosen.kind == "masked_feature_sums":
        raise ConfigurationError(
            f"{chosen.kind!r} given; it needs features, so use run or simulate", field="mechanism.kind"
        )
    assert chosen.target_epsilon is not None  # these kinds cannot have a flip probability
    try:
        if chosen.kind == "uniform_rr":
            return UniformRR.calibrated(num_classes=num_classes, epsilon=chosen.target_epsilon)
        if chosen.kind == MASKED_COUNTS:
            return MaskedCounts.calibrated(
                num_classes=num_classes,
                epsilon=chosen.target_epsilon,
                tolerated_loss=chosen.tolerated_loss,
                colluding_share=chosen.colluding_share,
                one_group=chosen.one_group,
            )
        return ClusterRR.calibrated(
            num_classes=num_classes,
            epsilon=chosen.target_epsilon,
            floor=chosen.floor,
            noise_share=chosen.noise_share,
        )
    except ConfigurationError as exc:
        key = "target_epsilon" if exc.field == "epsilon" else exc.field
        raise ConfigurationError(str(exc).removeprefix(f"{exc.field}: "), field=f"mechanism.{key}") from exc


def play(
    mechanism: LabelMechanism,
    labels: npt.NDArray[np.integer[Any]],
    clusters: npt.NDArray[np.int64],
    *,
    seed: int | None,
) -> CentralRelease:
    """Releases all labels, with random choices from the seed, or from the operating system if it is None.

    Clusters must be numbered from 0, and none may be empty.
    """
    count = int(clusters.max()) + 1
    rng = randomness.curator(seed)
    if isinstance(mechanism, MaskedCounts):
        released = mechanism.release(labels, clusters, count=count, rng=rng, words=randomness.ShareWords(seed))
    else:
        released = mechanism.release(labels, clusters, count=count, rng=rng)
    targets = None
    if released.counts is not None:
        assert released.distributions is not None
        targets = released.distributions[clusters]
    elif released.correction > 0:
        assert released.distributions is not None
        targets = soft_targets(
            released.labels,
            num_classes=mechanism.num_classes,
            distributions=released.distributions[clusters],
            correction=released.correction,
        )
    return CentralRelease(
        mechanism=mechanism, clusters=clusters, labels=released.labels, targets=targets, counts=released.counts
    )


def of_clusters(mechanism: LabelMechanism, sizes: Sequence[int]) -> list[ClusterResult]:
    """Returns the guarantee of each cluster. Only the local epsilon can depend on the size."""
    local = [math.inf if mechanism.needs_curator else mechanism.epsilon] * len(sizes)
    if isinstance(mechanism, MaskedCounts):
        local = _with_everyone(mechanism, sizes)
    return [
        ClusterResult(
            id=cluster,
            size=size,
            flip_probability=_flip(mechanism),
            epsilon=mechanism.epsilon,
            delta=0.0,
            local_epsilon=local[cluster],
        )
        for cluster, size in enumerate(sizes)
    ]


def of_views(mechanism: LabelMechanism, sizes: Sequence[int] = ()) -> list[ViewResult]:
    """Returns the guarantee against each adversary. ``sizes`` are those of the clusters, for ``masked_counts``."""
    if isinstance(mechanism, MaskedCounts):
        return masked_rounds.views(mechanism, set(mechanism.groups(sizes).values()))
    method = "no mechanism"
    if isinstance(mechanism, UniformRR):
        method = "exact: randomized response"
    elif mechanism.needs_curator:
        method = "bound: noisy counts, then redrawn labels; the curator apart"
    views = [
        ViewResult(view=view, epsilon=mechanism.epsilon, delta=0.0, method=method)
        for view in ("learner", "learner+all")
    ]
    if mechanism.needs_curator:
        views.append(ViewResult(view="curator", epsilon=math.inf, delta=0.0, method="trusted: counts the true labels"))
    return views


def _with_everyone(mechanism: MaskedCounts, sizes: Sequence[int]) -> list[float]:
    """Returns the epsilon of each cluster against the learner with all other members of the group."""
    groups = mechanism.groups(sizes)
    known = {group: masked_sums.local_epsilon(mechanism, group) for group in set(groups.values())}
    return [known[groups[cluster]] if cluster in groups else 0.0 for cluster in range(len(sizes))]


def _flip(mechanism: LabelMechanism) -> float | None:
    """Returns the flip probability, or None if it depends on the cluster."""
    if isinstance(mechanism, UniformRR):
        return mechanism.flip_probability
    return 0.0 if isinstance(mechanism, NoPrivacy) else None
