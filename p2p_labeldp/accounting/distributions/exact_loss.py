"""The privacy of one cluster against the learner: exact, or an upper bound if the exact calculation takes too long.

The loss is maximised over the number of members with true label 1: by trying every number in a small cluster, and by
branch and bound in a larger one. The entry points are ``cluster`` for resampling and ``shuffle`` for a shuffler.
All members take part here. A real round must allow for missing ones, so its guarantee comes from ``planning``.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import lru_cache

import numpy as np

from p2p_labeldp.accounting.distributions import branch_and_bound, fair_bits, reported_ones
from p2p_labeldp.accounting.distributions.binomial import LOG_SCALE, Floats, half_width, log_pmf, log_sum
from p2p_labeldp.accounting.distributions.branch_and_bound import TIE, Cluster, Worst
from p2p_labeldp.accounting.distributions.flipped_ones import Pool
from p2p_labeldp.accounting.distributions.lower_tail import TAIL
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING
from p2p_labeldp.accounting.ranges import check_count, check_flip
from p2p_labeldp.mechanisms.log_odds import factor_of
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

ADD = "add"
REMOVE = "remove"
TABLE_WORK = 3e8  # most multiplications for trying all label counts: 670 members, well under a tenth of a second
TABLE_ENTRIES = 5e6  # limits the table for a small cluster with many rounds
LEAST_TAIL = 1e-305
COARSE = 1e-8  # fraction of delta that is truncated from a block's distributions; 1e-12 for single counts
EPSILON_SLACK = 3e-10  # by how much branch and bound may exceed the exact eps
MOST_VARIANCE = 1e5  # largest variance of the reported ones for an exact result: about 5 s, proportional to it
MOST_COUNTS = 27_000  # most values in the lower tail of the reported ones for an exact result: about 5 s
MANY_ROUNDS = 20
VARIANCES = 4e6  # limit on the summed variance of all distributions that branch and bound evaluates


@dataclass(frozen=True, slots=True, kw_only=True)
class ProfilePoint:
    """One (epsilon, delta) point of a cluster's privacy profile, and the worst-case data that attains it.

    Args:
        epsilon: The given epsilon, or the smallest that meets the given delta; at least 0.
        delta: The hockey-stick divergence at ``epsilon``, rounded up, or the delta for which ``epsilon`` was computed.
        worst_ones: Number of members besides the victim with true label 1 in the worst case; the smallest if tied.
        direction: ``add`` for the divergence of the reports given the victim's label 0 from those given label 1;
            ``remove`` for the reverse.
    """

    epsilon: float
    delta: float
    worst_ones: int
    direction: str


def checked_cluster(cluster_size: int, flip_probability: float, reports: int | None) -> Cluster:
    """Checks the arguments, and returns the ``Cluster`` that resamples. By default each member reports once."""
    size = check_count(cluster_size, "cluster_size")
    count = size if reports is None else check_count(reports, "reports")
    return Cluster(pool=size, reports=count, flip_probability=check_flip(flip_probability))


def local_delta(flip_probability: float, epsilon: float) -> float:
    """Returns [1 - f - e^eps f]_+, the delta of randomized response alone, which holds against any adversary."""
    return max(0.0, 1 - flip_probability - factor_of(epsilon) * flip_probability)


def accounted(cluster: Cluster, most_variance: float = MOST_VARIANCE) -> Cluster | None:
    """Returns a cluster that bounds the loss of ``cluster`` and can be evaluated exactly in seconds, or None.

    It is ``cluster`` itself, or a permutation of the same flipped labels, which reveals more than any number of
    reports. From ``MANY_ROUNDS`` rounds on, epsilon of the permutation is at most 2.5 % larger.
    """
    flip_variance = cluster.flip_probability * (1 - cluster.flip_probability)
    if cluster.reports is None:
        return cluster if cluster.pool * flip_variance <= most_variance else None
    many = cluster.reports >= MANY_ROUNDS * cluster.pool
    if cluster.reports * flip_variance <= (most_variance / 5 if many else most_variance):
        return narrow(cluster)
    return accounted(replace(cluster, reports=None), most_variance) if cluster.reports > cluster.pool else None


def narrow(cluster: Cluster, most_counts: float = MOST_COUNTS) -> Cluster:
    """Returns ``cluster``, or replaces its resampling by a shuffle, an upper bound that is cheaper to evaluate.

    The shuffle is used if the lower tail of the number of reported ones spans more than ``most_counts`` values. Both
    resampling and flipping widen this tail. All rounds reuse the same flips, so the width due to flips grows in
    proportion to the number of rounds.
    """
    if cluster.reports is None or _fits_in_tables(cluster):
        return cluster
    flipped = half_width(cluster.pool * cluster.flip_probability * (1 - cluster.flip_probability), TAIL)
    counts = flipped * cluster.reports / cluster.pool + half_width(cluster.reports / 4, TAIL)
    return cluster if counts <= most_counts else replace(cluster, reports=None)


def is_exact(cluster: Cluster) -> bool:
    """Returns whether ``loss_at_epsilon`` and ``loss_at_delta`` are exact for this cluster, not upper bounds."""
    return accounted(cluster) == cluster


def _evaluation_budget(cluster: Cluster) -> int:
    """Returns the number of distributions that branch and bound evaluates before it returns the best bound so far."""
    variance = (cluster.reports or cluster.pool) * cluster.flip_probability * (1 - cluster.flip_probability)
    return int(min(branch_and_bound.BUDGET, VARIANCES / max(variance, 1.0)))


@lru_cache(maxsize=1024)
def loss_at_epsilon(cluster: Cluster, epsilon: float) -> ProfilePoint:
    """Returns the cluster's delta at ``epsilon``, for the worst pair of neighbouring data sets."""
    tractable = accounted(cluster)
    if tractable is None:
        delta = fair_bits.deltas(cluster.pool, cluster.flip_probability, np.array([epsilon]))
        return _build_loss(epsilon, float(delta[0]), cluster.pool, 0, cluster.pool - 1)
    cluster = tractable
    f = cluster.flip_probability
    p = cluster.pool
    local = local_delta(f, epsilon)
    worst = Worst(value=0.0, first=0, last=p - 1)
    if local > 0:
        if _fits_in_tables(cluster):
            by_count = np.concatenate([reported_ones.deltas(rows, f, epsilon) for rows in _rows(cluster)])
            worst = _worst_of_counts(by_count * math.exp(-2 * LOG_SCALE))
        elif (tail := _tail_for_epsilon(cluster, epsilon)) > LEAST_TAIL or epsilon < _largest_log_ratio(cluster):
            coarse = tail if tail == LEAST_TAIL else 1e4 * tail
            worst = branch_and_bound.worst_count(
                p,
                lambda low, high, fine, _: _block_delta(
                    cluster, low, high, epsilon, tail if low == high else coarse, fine
                ),
                lambda best: 1e-8 * best,
                _evaluation_budget(cluster),
            )
    return _build_loss(epsilon, min(worst.value * (1 + ROUNDING), local), p, worst.first, worst.last)


@lru_cache(maxsize=1024)
def loss_at_delta(cluster: Cluster, delta: float) -> ProfilePoint:
    """Returns the smallest epsilon at ``delta`` that holds for all true labels; infinite if there is none."""
    tractable = accounted(cluster)
    if tractable is None:
        bound = fair_bits.epsilon(cluster.pool, cluster.flip_probability, delta)
        return _build_loss(bound, delta, cluster.pool, 0, cluster.pool - 1)
    cluster = tractable
    f = cluster.flip_probability
    p = cluster.pool
    worst = Worst(value=0.0, first=0, last=p - 1)
    tail = max(delta * 1e-12, LEAST_TAIL)
    if delta > 0 and _fits_in_tables(cluster):
        by_count = np.concatenate([reported_ones.exponentials(rows, f, delta) for rows in _rows(cluster)])
        worst = _worst_of_counts(np.log(np.maximum(by_count, 1.0)))
    elif delta == 0 or (f < 0.5 and delta < 1e10 * tail):
        # The largest loss covers any delta. It is attained at T = 0; see ``cluster``.
        worst = Worst(value=_largest_log_ratio(cluster), first=p - 1, last=p - 1)
    elif f < 0.5:
        coarse = max(delta * COARSE, tail)
        worst = branch_and_bound.worst_count(
            p,
            lambda low, high, fine, floor: _block_epsilon(
                cluster, low, high, delta, tail if low == high else coarse, fine, floor
            ),
            lambda best: EPSILON_SLACK,
            _evaluation_budget(cluster),
        )
    if worst.value == 0:
        return _build_loss(0.0, delta, p, 0, p - 1)  # every count attains it
    epsilon = min(worst.value * (1 + ROUNDING) + ROUNDING / 10, local_epsilon(f))
    return _build_loss(epsilon, delta, p, worst.first, worst.last)


def _fits_in_tables(cluster: Cluster) -> bool:
    entries = cluster.pool * (cluster.reports or cluster.pool)
    return cluster.pool * entries <= TABLE_WORK or (cluster.pool <= 200 and entries <= TABLE_ENTRIES)


def _rows(cluster: Cluster) -> Iterator[reported_ones.ReportedOnes]:
    pool = Pool(cluster.pool, cluster.flip_probability, 0.0, LOG_SCALE)
    return reported_ones.permuted(pool) if cluster.reports is None else reported_ones.resampled(pool, cluster.reports)


def _worst_of_counts(by_count: Floats) -> Worst:
    largest = float(by_count.max())
    attained = np.flatnonzero(by_count >= largest * (1 - TIE))
    return Worst(value=largest, first=int(attained[0]), last=int(attained[-1]))


def _build_loss(epsilon: float, delta: float, pool: int, first: int, last: int) -> ProfilePoint:
    """Builds a ``ProfilePoint``, and names its worst case by the direction in which fewer other members have label 1.

    ``first`` and ``last`` are the smallest and largest worst-case number of such members in direction ``add``. By
    symmetry, k members in ``add`` are equivalent to pool - 1 - k in ``remove``.
    """
    mirrored = pool - 1 - last
    return ProfilePoint(
        epsilon=epsilon, delta=delta, worst_ones=min(first, mirrored), direction=ADD if first <= mirrored else REMOVE
    )


def _block_epsilon(
    cluster: Cluster, low: int, high: int, delta: float, tail: float, fine: bool = False, floor: float = 0.0
) -> tuple[float, int]:
    """Bounds epsilon if ``low`` to ``high`` other members have label 1. Also counts the distributions evaluated."""
    if fine and floor > 0:
        block = cluster.cells(low, high, tail)
        return branch_and_bound.epsilon_of_cells(block, delta, tail, floor), len(block.cells)
    mixture, exceeded = cluster.block(low, high, tail)
    return branch_and_bound.epsilon_of(mixture, delta - exceeded, tail), 1


def _block_delta(
    cluster: Cluster, low: int, high: int, epsilon: float, tail: float, fine: bool = False
) -> tuple[float, int]:
    """Bounds delta if ``low`` to ``high`` other members have label 1. Also counts the distributions evaluated."""
    if fine:
        block = cluster.cells(low, high, tail)
        deltas = [
            probability * branch_and_bound.delta_of(mixture, epsilon, tail) for probability, mixture in block.cells
        ]
        return sum(deltas) + block.exceeded, len(deltas)
    mixture, exceeded = cluster.block(low, high, tail)
    return branch_and_bound.delta_of(mixture, epsilon, tail) + exceeded, 1


def _tail_for_epsilon(cluster: Cluster, epsilon: float) -> float:
    """Returns how much probability mass can be truncated without a noticeable effect on delta at ``epsilon``.

    Delta is estimated from two cases: no other member has label 1, or all have it.
    """
    tail = 1e-20
    while True:
        largest = max(_block_delta(cluster, k, k, epsilon, tail)[0] for k in (0, cluster.pool - 1))
        if tail == LEAST_TAIL or largest > 1e4 * tail:
            return max(min(tail, largest * 1e-12), LEAST_TAIL)
        tail = max(tail * tail, LEAST_TAIL)


def _largest_log_ratio(cluster: Cluster) -> float:
    """Returns the largest privacy loss, which occurs if all other members have label 1 and no report has it.

    The loss is ln(P0/P1), where P0 and P1 are the probabilities of this outcome if the victim's label is 0 and 1. It is
    computed in logs, because both probabilities can underflow.
    """
    f = cluster.flip_probability
    p = cluster.pool
    if f == 0 or p == 1 or cluster.reports is None:  # a permutation can show that all flipped labels are zero
        return local_epsilon(f)
    m = np.arange(p)
    log_probabilities = log_pmf(p - 1, f, m)[::-1]  # indexed by the number of flipped labels that are one
    zero = log_sum(log_probabilities + cluster.reports * np.log1p(-m / p))
    one = log_sum(log_probabilities[:-1] + cluster.reports * np.log1p(-(m[:-1] + 1) / p))
    return math.log1p((1 - 2 * f) * -math.expm1(one - zero) / (f + (1 - f) * math.exp(one - zero)))
