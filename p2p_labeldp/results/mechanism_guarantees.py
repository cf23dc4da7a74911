"""Guarantees of every mechanism but resampling: by cluster, by adversary, and as an accountant's entry.

A mechanism has one epsilon at delta = 0 against all adversaries, because it holds even if an adversary knows all other
labels. There are two exceptions: a curator sees the true labels, and secure aggregation has too little noise if the
corruption threshold is exceeded. The guarantee of a user's mechanism is only its claim.
"""

import math
from collections.abc import Sequence
from functools import partial

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.accounting.ledger.releases import EVERYBODY, LEARNER, MaskedSums, PureRelease
from p2p_labeldp.config import Mechanism
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.mechanisms import kinds, masked_counts
from p2p_labeldp.mechanisms.interface import ClaimsBySize, LabelMechanism
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.masked_feature_sums import MaskedFeatureSums, squared_sensitivity
from p2p_labeldp.results import feature_sums, masked_rounds
from p2p_labeldp.results.result import ClusterResult, ViewResult

type AnyMechanism = LabelMechanism | MaskedFeatureSums
RESAMPLING = kinds.RESAMPLING
MASKED_COUNTS = masked_counts.KIND.key
RUN_BY_PEERS = tuple(key for key, kind in kinds.table().items() if kind.by_peers)


def created(kind: Kind, chosen: Mechanism, *, num_classes: int, peers: int) -> AnyMechanism:
    """Returns the mechanism of a kind other than resampling, with the settings ``chosen``."""
    if kind.key == feature_sums.KIND:
        return feature_sums.configured(chosen, num_classes=num_classes, peers=peers)
    return of_labels(kind, chosen, num_classes)


def of_labels(kind: Kind, chosen: Mechanism, num_classes: int) -> LabelMechanism:
    """Returns a mechanism that needs only labels and clusters, with the settings ``chosen``.

    Raises:
        ConfigurationError: The kind needs more, or a setting is impossible for this number of classes.
    """
    if kind.create is None:
        raise ConfigurationError(f"{kind.key!r} given; use `run` or simulate() for it", field="mechanism.kind")
    if chosen.flip_probability is not None and "flip_probability" not in kind.settings:
        raise ConfigurationError(
            f"{chosen.flip_probability} given, but {kind.name} takes none; that needs a class with sample, whose"
            " constructor has a parameter flip_probability",
            field="mechanism.flip_probability",
        )
    settings = {key: getattr(chosen, key) for key in kind.settings}
    with renaming_field({"epsilon": "mechanism.target_epsilon"} | {key: f"mechanism.{key}" for key in settings}):
        mechanism: LabelMechanism = kind.create(num_classes=num_classes, epsilon=chosen.target_epsilon, **settings)
    return mechanism


def guarantees(
    kind: Kind, mechanism: AnyMechanism, sizes: Sequence[int]
) -> tuple[list[ClusterResult], list[ViewResult]]:
    """Returns two lists: the guarantee of each cluster, and the guarantee against each adversary."""
    if isinstance(mechanism, MaskedFeatureSums):
        return feature_sums.guarantees(mechanism, sizes)
    if isinstance(mechanism, ClaimsBySize):
        return _claims_of_variant(kind, mechanism, sizes)
    return of_clusters(mechanism, sizes), of_views(mechanism, sizes, kind)


def _claims_of_variant(
    kind: Kind, variant: ClaimsBySize, sizes: Sequence[int]
) -> tuple[list[ClusterResult], list[ViewResult]]:
    """A variant's claim is about an adversary that sees only the reports, so it says nothing about colluders.

    Its clusters get no flip probability, because readers of a result would apply the formulas of resampling to it.
    """
    clusters = [
        ClusterResult(id=i, size=size, flip_probability=None, epsilon=epsilon, delta=delta, local_epsilon=math.inf)
        for i, (size, (epsilon, delta)) in enumerate(zip(sizes, map(variant.claim_at, sizes), strict=True))
    ]
    epsilon, delta = max(one.epsilon for one in clusters), max(one.delta for one in clusters)
    words = (kinds.UNSTATED if math.isinf(epsilon) else kinds.CLAIMED).format(kind.name)
    view = partial(ViewResult, method=words, method_code="claimed")
    return clusters, [
        view(view=LEARNER, epsilon=epsilon, delta=delta),
        view(view=EVERYBODY, epsilon=math.inf, delta=0.0),
    ]


def of_clusters(mechanism: LabelMechanism, sizes: Sequence[int]) -> list[ClusterResult]:
    """Returns the guarantee of each cluster. Only the local epsilon can depend on the size."""
    local = [math.inf if mechanism.needs_curator else mechanism.epsilon] * len(sizes)
    if isinstance(mechanism, MaskedCounts):  # the learner colludes with all other peers in the same masked sum
        groups = mechanism.groups(sizes)
        known = {group: masked_sums.local_epsilon(mechanism, group) for group in set(groups.values())}
        local = [known[groups[cluster]] if cluster in groups else 0.0 for cluster in range(len(sizes))]
    flip = getattr(mechanism, "flip_probability", None)
    epsilon = mechanism.epsilon
    return [
        ClusterResult(id=i, size=size, flip_probability=flip, epsilon=epsilon, delta=0.0, local_epsilon=local[i])
        for i, size in enumerate(sizes)
    ]


def of_views(mechanism: LabelMechanism, sizes: Sequence[int], kind: Kind) -> list[ViewResult]:
    """Returns the guarantee against each adversary. Only ``masked_counts`` needs the cluster ``sizes``."""
    if kind.claim:
        claim = kinds.CLAIMED.format(kind.name)
        stated = curator = partial(ViewResult, method=claim, method_code="claimed")
    elif isinstance(mechanism, MaskedCounts):
        return masked_rounds.views(mechanism, set(mechanism.groups(sizes).values()))
    else:
        stated = partial(ViewResult, method=kind.method, method_code=kind.method_code)
        curator = partial(ViewResult, method="trusted: counts the true labels", method_code="trusted")
    views = [stated(view=view, epsilon=mechanism.epsilon, delta=0.0) for view in (LEARNER, EVERYBODY)]
    if mechanism.needs_curator:
        views.append(curator(view="curator", epsilon=math.inf, delta=0.0))
    return views


def ledger_entry(
    kind: Kind, mechanism: AnyMechanism, views: Sequence[ViewResult], *, features: int
) -> MaskedSums | PureRelease | None:
    """Returns an accountant's entry for a release with these guarantees; None if it has no privacy.

    No entry can express a claim at a delta above 0, so that gives None too.
    """
    if isinstance(mechanism, MaskedFeatureSums):
        if mechanism.num_classes == 2:
            features *= 2  # a risk model sums up to two derived features per feature
        norm = math.sqrt(squared_sensitivity(mechanism.num_classes)) / 2
        numbers = mechanism.numbers(features)
        return MaskedSums.of(mechanism.group, share_variance=mechanism.share_variance, norm=norm, numbers=numbers)
    epsilons = {view.view: view.epsilon for view in views}
    alone = epsilons[LEARNER]
    everyone = epsilons[EVERYBODY]
    if math.isinf(alone) or any(view.delta for view in views):
        return None
    return PureRelease(
        mechanism=kind.key,
        level=alone,
        with_members=None if everyone == alone else everyone,
        claim=kind.claim,
        curator=mechanism.needs_curator,
    )
