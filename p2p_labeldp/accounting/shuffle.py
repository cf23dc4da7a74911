"""The shuffle model, for comparison: every flipped label is reported once, anonymously.

This model needs a trusted shuffler. Resampling of the same flips is a post-processing of it (each report picks one of
the shuffled labels), so resampling is at least as private, whatever the number of reports from one set of flips.

Published bounds, for any local randomizer with eps0: Feldman, McMillan, Talwar, "Hiding among the clones" (FOCS 2021),
in closed form (Theorem 3.1) and evaluated (Theorem 3.2 with Lemma 3.5: others are clones with probability e^-eps0).
"""

import math
from collections.abc import Sequence
from dataclasses import replace

from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster
from p2p_labeldp.accounting.distributions.exact_loss import Loss, checked_cluster, loss_at_delta, loss_at_epsilon
from p2p_labeldp.accounting.multiclass import clones
from p2p_labeldp.accounting.ranges import check_count, check_delta, check_epsilon, check_flip
from p2p_labeldp.mechanisms.randomized_response import local_epsilon


def profile(*, cluster_size: int, flip_probability: float, epsilons: Sequence[float]) -> list[Loss]:
    """Returns the delta of a shuffle at each of ``epsilons``, for the worst true labels; see ``cluster.profile``.

    For a roster, use ``planning.roster_profile`` instead. The peers have no shuffler, so this value serves only for
    comparison.
    """
    cluster = _cluster(cluster_size, flip_probability)
    return [loss_at_epsilon(cluster, epsilon) for epsilon in [check_epsilon(epsilon) for epsilon in epsilons]]


def loss(*, cluster_size: int, flip_probability: float, delta: float) -> Loss:
    """Returns the smallest epsilon of a shuffle at ``delta``, and the worst-case labels that attain it.

    For a roster, use ``planning.roster_epsilon`` instead. The peers have no shuffler, so this value
    serves only for comparison.
    """
    return loss_at_delta(_cluster(cluster_size, flip_probability), check_delta(delta))


def epsilon(*, cluster_size: int, flip_probability: float, delta: float) -> float:
    """Returns the smallest epsilon at ``delta`` if a trusted shuffler permutes the cluster's flipped labels.

    For a roster, use ``planning.roster_epsilon`` instead. The peers have no shuffler, so this value
    serves only for comparison.
    """
    return loss(cluster_size=cluster_size, flip_probability=flip_probability, delta=delta).epsilon


def clones_epsilon(*, cluster_size: int, flip_probability: float, delta: float) -> float:
    """Returns the numerical bound of "Hiding among the clones", or the local epsilon if that is smaller.

    For a roster, use ``planning.roster_epsilon`` instead. The peers have no shuffler, so this value
    serves only for comparison.

    With local epsilon eps0, each other member is a clone of the victim with probability e^-eps0. A clone outputs a fair
    random bit.
    """
    size, target = check_count(cluster_size, "cluster_size"), check_delta(delta)
    local = local_epsilon(check_flip(flip_probability))
    if local == math.inf:
        return math.inf
    return min(local, clones(size - 1, math.exp(-local), 1 / (1 + math.exp(local))).epsilon(target))


def clones_closed_form(*, cluster_size: int, flip_probability: float, delta: float) -> float:
    """Returns the bound of Theorem 3.1 in "Hiding among the clones", or the local epsilon where it does not apply.

    For a roster, use ``planning.roster_epsilon`` instead. The peers have no shuffler, so this value
    serves only for comparison.

    eps <= ln(1 + (e^eps0 - 1)/(e^eps0 + 1) (8 sqrt(e^eps0 ln(4/delta))/sqrt(s) + 8 e^eps0/s)) if
    eps0 <= ln(s/(16 ln(2/delta))). Here eps0 is the local epsilon, and s the cluster size.
    """
    size, target = check_count(cluster_size, "cluster_size"), check_delta(delta)
    local = local_epsilon(check_flip(flip_probability))
    if target == 0 or local == math.inf or math.exp(local) > size / (16 * math.log(2 / target)):
        return local
    e = math.exp(local)
    grown = 8 * math.sqrt(e * math.log(4 / target)) / math.sqrt(size) + 8 * e / size
    return min(local, math.log1p((e - 1) / (e + 1) * grown))


def _cluster(cluster_size: int, flip_probability: float) -> Cluster:
    return replace(checked_cluster(cluster_size, flip_probability, None), reports=None)
