"""Calibrates the mechanism ``masked_feature_sums``, and states its guarantees."""

from collections.abc import Sequence
from functools import partial

from p2p_labeldp.accounting import gaussian_shares
from p2p_labeldp.config import Mechanism
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.mechanisms import masked_feature_sums
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.mechanisms.masked_feature_sums import MAX_NUMBERS, MaskedFeatureSums, squared_sensitivity
from p2p_labeldp.mechanisms.randomized_response import check_classes
from p2p_labeldp.mechanisms.uniform_rr import check_level
from p2p_labeldp.results.result import ClusterResult, ViewResult

KIND = masked_feature_sums.KIND.key


def calibrated(group: Group, *, num_classes: int, epsilon: float, delta: float | None = None) -> MaskedFeatureSums:
    """Returns the mechanism with the least noise for this guarantee, for any number of features.

    The default delta is 1/(10 n) for n peers: at 1/n, a mechanism could publish one person's label.
    """
    at = 0.1 / group.size if delta is None else delta
    variance = gaussian_shares.share_variance(
        epsilon=check_level(epsilon),
        delta=at,
        squared_norm=squared_sensitivity(check_classes(num_classes)),
        honest=group.honest,
        numbers=MAX_NUMBERS,
    )
    return MaskedFeatureSums(num_classes=num_classes, group=group, share_variance=variance, epsilon=epsilon, delta=at)


def configured(chosen: Mechanism, *, num_classes: int, peers: int) -> MaskedFeatureSums:
    """Returns the mechanism for the configured epsilon and delta, with all peers in one masked sum."""
    assert chosen.target_epsilon is not None
    keys = {
        "epsilon": "mechanism.target_epsilon",
        "colluding_share": "mechanism.colluding_share",
        "members": "data.peers",
    }
    with renaming_field(keys):
        group = Group(peers, chosen.tolerated_loss, chosen.colluding_share)
        return calibrated(group, num_classes=num_classes, epsilon=chosen.target_epsilon, delta=chosen.delta)


def local_epsilon(mechanism: MaskedFeatureSums) -> float:
    """Returns the epsilon, at the mechanism's delta, if only a member's own share of the noise protects its label."""
    return gaussian_shares.epsilon(
        mechanism.delta,
        squared_norm=squared_sensitivity(mechanism.num_classes),
        honest=1,
        share_variance=mechanism.share_variance,
        numbers=MAX_NUMBERS,
    )


def guarantees(mechanism: MaskedFeatureSums, sizes: Sequence[int]) -> tuple[list[ClusterResult], list[ViewResult]]:
    """Returns two lists: the guarantee of each cluster (all are equal), and the guarantee against each adversary."""
    epsilon = mechanism.epsilon
    delta = mechanism.delta
    local = local_epsilon(mechanism)
    bound = partial(ViewResult, epsilon=epsilon, delta=delta, method_code="bound")
    views = [bound(view="learner", method="bound: noisy sums of features; nobody sees a label")]
    if colluders := mechanism.group.colluders:
        views.append(bound(view=f"learner+{colluders}", method="bound: the noise allows for so many malicious members"))
    method = "bound: the peer's own share of the noise"
    views.append(ViewResult(view="learner+all", epsilon=local, delta=delta, method=method, method_code="own_noise"))
    clusters = [
        ClusterResult(id=i, size=size, flip_probability=None, epsilon=epsilon, delta=delta, local_epsilon=local)
        for i, size in enumerate(sizes)
    ]
    return clusters, views
