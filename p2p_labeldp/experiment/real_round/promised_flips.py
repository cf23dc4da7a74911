"""Chooses the smallest flip probability that a learner promises to the owners, before it knows how many will come.

Against a curious learner, a peer that does not trust it can limit only the local epsilon. A larger cluster needs fewer
flips, so a limit that fits the planned clusters would refuse a larger one, and a limit that fits every size would
hardly protect. The learner therefore promises the flips that its planned clusters need, with room for them to grow. A
cluster that grows even more gets these flips too, although fewer would meet the target.
"""

import math

from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE

_GROWTH = 2  # the public rows are only a sample of the peers, so a cluster can well have twice its planned size


def promised_flip(prepared: PreparedRun) -> float:
    """Returns the flip probability below which the learner signs no roster; 0 if it promises none."""
    parameters = prepared.deployed_parameters
    if parameters.target_epsilon is None or parameters.adversary != "curious":
        return parameters.flip_probability or 0.0

    rows = int(prepared.sizes.sum())
    peers = parameters.quorum or rows
    planned_size = math.ceil(int(prepared.sizes.max()) * peers / rows)
    grown_size = _GROWTH * max(planned_size, parameters.minimum_size)
    if parameters.quorum:
        grown_size = min(grown_size, parameters.quorum)
    # The smallest cluster can need the fewest flips, because its delta is the largest.
    sizes = {parameters.minimum_size, planned_size, grown_size}
    possible_sizes = {min(size, MAX_CLUSTER_SIZE) for size in sizes if size >= parameters.minimum_size}
    return min(roster.plan_for(size, parameters).flip_probability for size in possible_sizes)
