"""The configuration of the ``run`` that ``measure`` suggests for a size. The accuracy comes from its rounds.

These rounds are not the audited ones. An audit needs one cluster of exactly the size, with a pool that is the same in
every trial. A run has clusters of a few members more, plans their flips for every pool that the tolerated loss allows,
and loses a cluster if too many of its members happen to leave.
"""

import msgspec

from p2p_labeldp.accounting import remaining_pool
from p2p_labeldp.config import Clusters, Config, Topology, unused_keys
from p2p_labeldp.config.origins import default_of, with_value
from p2p_labeldp.config.tolerated_loss import MAJORITY_IN_REAL_ROUNDS, MOST_IF_MALICIOUS
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError

ENGINE = "population"
TOLERATED_LOSS = "mechanism.tolerated_loss"
_LARGEST_LOSS = 0.99
_LARGEST_LOSS_WITH_MAJORITY = 0.49  # a larger one only adds noise, because more than half of the members must vote


def config_for(config: Config, size: int, tolerated_loss: float | None) -> Config:
    """Returns the configuration with clusters of this size, and with the ``tolerated_loss`` unless that is None.

    Settings that only real peers need get their defaults.
    """
    clusters = Clusters(size=size, pixels=config.clusters.pixels)
    config = msgspec.structs.replace(config, clusters=clusters, topology=Topology())
    for key in unused_keys.refused_keys(config, Use("run", engine=ENGINE)):
        config = with_value(config, key, default_of(key))
    return config if tolerated_loss is None else with_value(config, TOLERATED_LOSS, tolerated_loss)


def planned_tolerated_loss(config: Config, size: int) -> float:
    """Returns the tolerated loss of ``plan --leaving``. If none is enough, it returns the largest that still helps."""
    majority = config.exchange.adversary == "malicious"
    try:
        return remaining_pool.tolerated_loss_for(size, config.conditions.leaving, majority=majority)
    except ConfigurationError:
        return _LARGEST_LOSS_WITH_MAJORITY if majority else _LARGEST_LOSS


def remedy_for_losses(config: Config, size: int, tolerated_loss: float) -> str:
    """Returns a clause that says how fewer clusters of this size would be lost to peers that leave."""
    planned = planned_tolerated_loss(config, size)
    limit = f", but {MAJORITY_IN_REAL_ROUNDS}" if planned > MOST_IF_MALICIOUS else ""
    if tolerated_loss < planned:
        return f"raise {TOLERATED_LOSS}, or leave it out{limit}"
    if config.exchange.adversary == "malicious":
        return "against a malicious learner, more than half of a cluster must stay"
    return f"set a larger {TOLERATED_LOSS}{limit}"
