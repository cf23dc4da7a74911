"""Finds the labels of the other members with which a label is least protected against the learner."""

from p2p_labeldp.accounting import cluster, shuffle
from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds
from p2p_labeldp.accounting.views import PERMUTE


def worst_case(release: LabelRounds, learner: Guarantee) -> tuple[int | None, str | None]:
    """Returns the label count and the direction at which one cluster reaches its guarantee against the ``learner``.

    Returns (None, None) if that guarantee is only a bound, or if members may fail.
    """
    [members] = release.clusters
    if learner.method_code != "exact" or members.pool:
        return None, None
    size, flip = members.size, members.flip_probability
    if release.exchange == PERMUTE:
        loss = shuffle.loss(cluster_size=size, flip_probability=flip, delta=learner.delta)
    else:
        reports = (release.reports or size) * release.rounds
        loss = cluster.loss(cluster_size=size, flip_probability=flip, delta=learner.delta, reports=reports)
    return loss.worst_ones, loss.direction
