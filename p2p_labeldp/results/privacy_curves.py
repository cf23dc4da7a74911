"""Calculates the curves of the report page: delta of the worst cluster by epsilon, and epsilon by cluster size."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache

from p2p_labeldp.accounting import cluster as resampling
from p2p_labeldp.accounting import multiclass, planning, shuffle
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.mechanisms.kinds import RESAMPLING
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT, factor_of
from p2p_labeldp.results.adversaries import SITE
from p2p_labeldp.results.result import ClusterResult
from p2p_labeldp.results.round_guarantees import shuffled_epsilon
from p2p_labeldp.results.saved_run import SavedRun

POINTS = 25
ROSTER_SIZE = 100
"""Largest cluster whose curve allows for missing answers. Larger ones get the curve without them."""
ROSTER_LOSSES = 5
"""Largest number of missing answers that the curve of a saved run under the rule 0.2.0 allows for. With many more, the
curve would take minutes."""
CLASS_ROSTER_SIZE = 400
"""The same as ``ROSTER_SIZE`` for more than two classes."""
MOST_SIZE = 5000
"""Largest cluster size in the curve by size, for two classes."""
MOST_CLASS_SIZE = 1000
"""The same for more than two classes."""
CLASS_POINTS = 10
"""Number of points in the curve of epsilon by cluster size, for more than two classes."""

Curve = list[tuple[float, float]]

_roster_profile = lru_cache(maxsize=100 * POINTS)(planning.roster_profile)
"""Cached, because the runs of one report often have the same clusters."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Profile:
    """Privacy profiles (delta as a function of epsilon) of the cluster with the weakest guarantee.

    Args:
        cluster: The cluster with the largest epsilon, and among equal ones the largest delta.
        learner: Pairs (epsilon, delta) against the learner alone; empty if no curve is known.
        local: The same against the learner and all other members; empty if epsilon is infinite.
        losses: Whether ``learner`` allows for missing answers.
        bound: Whether ``learner`` is a certified upper bound instead of the exact curve.
    """

    cluster: ClusterResult
    learner: Curve
    local: Curve
    losses: bool
    bound: bool


def worst(clusters: Sequence[ClusterResult]) -> ClusterResult:
    """Returns the cluster with the weakest guarantee."""
    return max(clusters, key=lambda cluster: (cluster.epsilon, cluster.delta))


def classes_of(cluster: ClusterResult) -> int:
    """Returns the number of classes K, from the flip probability f and the local epsilon ln((1 - f)(K - 1)/f)."""
    f = cluster.flip_probability
    if f is None or not 0 < f < 1 or math.isinf(cluster.local_epsilon):
        return 2
    return 1 + round(math.exp(cluster.local_epsilon) * f / (1 - f))


def pure(epsilon: float, at: float) -> float:
    """Returns the largest delta that a mechanism with (epsilon, 0)-privacy can have at epsilon ``at``.

    It is that of randomized response with two classes, which dominates every such mechanism (Kairouz, Oh and Viswanath,
    arXiv 1311.0776).
    """
    return max(0.0, (math.exp(epsilon) - factor_of(at)) / (1 + math.exp(epsilon))) if epsilon < MAX_EXPONENT else 1.0


def _implied_delta(epsilon: float, delta: float, at: float) -> float:
    """Returns the largest delta that a mechanism with (epsilon, delta)-privacy can have at epsilon ``at``."""
    return delta + (1 - delta) * pure(epsilon, at)


def profile(run: SavedRun) -> Profile:
    """Returns the privacy profiles of the cluster with the weakest guarantee. The run must have a cluster."""
    cluster = worst(run.result.clusters)
    finite = [value for value in (cluster.epsilon, cluster.local_epsilon) if math.isfinite(value)]
    most = max(finite, default=1.0)
    grid = sorted({*(most * step / (POINTS - 1) for step in range(POINTS)), *finite})
    local = [] if math.isinf(cluster.local_epsilon) else [(at, _local(run, cluster, at)) for at in grid]
    delta_at, losses = _delta(run, cluster)
    return Profile(
        cluster=cluster,
        learner=[] if delta_at is None else [(at, delta_at(at)) for at in grid],
        local=local,
        losses=losses,
        bound=classes_of(cluster) > 2 if _exchanges_labels(run) else cluster.delta > 0,
    )


def by_size(run: SavedRun) -> Curve:
    """Returns epsilon at delta = 1/s^2 for cluster sizes s near those of the run, if all members answer.

    The flip probability is that of the worst cluster. The curve is empty if epsilon does not depend on the size.
    """
    cluster = worst(run.result.clusters)
    flip = cluster.flip_probability
    num_classes = classes_of(cluster)
    if flip is None or flip == 0 or not _exchanges_labels(run) or _among_sites(run):
        return []
    sizes = [other.size for other in run.result.clusters]
    largest_size, points = (MOST_SIZE, POINTS) if num_classes == 2 else (MOST_CLASS_SIZE, CLASS_POINTS)
    low = max(2, min(sizes) // 3)
    high = min(largest_size, 3 * max(sizes))
    if low >= high:
        return []
    curve_sizes = sorted({round(low * (high / low) ** (step / (points - 1))) for step in range(points)})
    return [(size, _epsilon_without_losses(run, size, flip, num_classes)) for size in curve_sizes]


def _epsilon_without_losses(run: SavedRun, s: int, f: float, num_classes: int) -> float:
    delta = planning.roster_delta(s)
    if run.mechanism == "permute":
        return shuffled_epsilon(s, f, delta, num_classes)
    if num_classes == 2:
        return resampling.epsilon(cluster_size=s, flip_probability=f, delta=delta)
    return planning.roster_epsilon(s, s, f, delta, num_classes=num_classes, rule=Rule.MALICIOUS)


def _among_sites(run: SavedRun) -> bool:
    """Returns whether the run is a study among sites. It can attempt several rounds, but the curves cover only one."""
    return any(view.view == SITE for view in run.result.views)


def _exchanges_labels(run: SavedRun) -> bool:
    """Returns whether peers exchange labels."""
    return run.mechanism in (RESAMPLING, "permute")


def _local(run: SavedRun, cluster: ClusterResult, at: float) -> float:
    f = cluster.flip_probability
    if f is None or not _exchanges_labels(run):
        return _implied_delta(cluster.local_epsilon, cluster.delta, at)
    return Classes(cluster_size=cluster.size, num_classes=classes_of(cluster), flip_probability=f).local_delta(at)


def _delta(run: SavedRun, cluster: ClusterResult) -> tuple[Callable[[float], float] | None, bool]:
    """Returns delta as a function of epsilon against the learner alone, and whether it allows for missing answers."""
    f = cluster.flip_probability
    s = cluster.size
    num_classes = classes_of(cluster)
    if not _exchanges_labels(run):
        if math.isinf(cluster.epsilon):
            return None, False
        return (lambda at: _implied_delta(cluster.epsilon, cluster.delta, at)), False
    if f is None or f == 0 or _among_sites(run):
        return None, False
    classes = Classes(cluster_size=s, num_classes=num_classes, flip_probability=f)
    if run.mechanism == "permute":
        if num_classes > 2:
            return (lambda at: multiclass.shuffled_delta(classes, at)), False
        return (lambda at: shuffle.profile(cluster_size=s, flip_probability=f, epsilons=[at])[0].delta), False
    holding = run.happened.holding.get(cluster.id)
    if holding is None:
        holding = planning.holding_minimum(s, float(run.config["mechanism"]["tolerated_loss"]))
    rule = Rule.of(cluster.adversary)
    quick = rule.pool or s - holding <= ROSTER_LOSSES
    if s <= ROSTER_SIZE and quick if num_classes == 2 else s <= CLASS_ROSTER_SIZE:
        return (lambda at: _roster_profile(s, holding, f, at, num_classes=num_classes, rule=rule)), True
    if num_classes > 2:
        return (lambda at: multiclass.pool_delta(classes, at)), False
    return (lambda at: resampling.profile(cluster_size=s, flip_probability=f, epsilons=[at])[0].delta), False
