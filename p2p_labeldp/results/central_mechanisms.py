"""Creates the configured mechanism, if it is not resampling, and states its guarantees.

``mechanism.kind`` is ``uniform_rr`` (each label is randomized alone), ``cluster_rr`` (a curator redraws labels from
noisy distributions of the clusters), ``masked_counts`` (members add up labels and noise under masks) or ``none``. Delta
is always 0. All adversaries have the same epsilon, because it holds even if an adversary knows all other labels. There
are two exceptions: the curator sees the true labels, and masked counts lack noise if more members are malicious than
planned for.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.config import Config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.cluster_rr import ClusterRR
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.no_privacy import NoPrivacy
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.results import masked_rounds
from p2p_labeldp.results.result import ClusterResult, ViewResult

RESAMPLING = "resampling"
"""Name of the default mechanism, Algorithm 2 of the paper."""
MASKED_COUNTS = "masked_counts"
RUN_BY_PEERS = RESAMPLING, MASKED_COUNTS


def mechanism_of(config: Config, num_classes: int) -> LabelMechanism:
    """Returns the configured mechanism.

    Raises:
        ConfigurationError: ``mechanism.target_epsilon`` or ``mechanism.floor`` is impossible for this number of
            classes.
    """
    chosen = config.mechanism
    if chosen.kind == "none":
        return NoPrivacy(num_classes=num_classes)
    if chosen.kind == "masked_feature_sums":
        raise ConfigurationError(
            f"{chosen.kind!r} given; this mechanism needs features, so use `run` or simulate()", field="mechanism.kind"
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
    """Returns the guarantee against each adversary. Only ``masked_counts`` needs the cluster ``sizes``."""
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
    """Returns each cluster's epsilon if the learner colludes with all other peers in the same masked sum."""
    groups = mechanism.groups(sizes)
    known = {group: masked_sums.local_epsilon(mechanism, group) for group in set(groups.values())}
    return [known[groups[cluster]] if cluster in groups else 0.0 for cluster in range(len(sizes))]


def _flip(mechanism: LabelMechanism) -> float | None:
    """Returns the flip probability, or None if it depends on the cluster."""
    if isinstance(mechanism, UniformRR):
        return mechanism.flip_probability
    return 0.0 if isinstance(mechanism, NoPrivacy) else None
