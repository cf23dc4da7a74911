"""The number of clusters of a configuration with ``clusters.pixels``, and the data that this key needs.

An image set is run with all its 60,000 rows, but also with a few hundred real peers, and no single number of clusters
suits both. So the default follows ``data.peers``. A ``Config`` always holds a number, so it is chosen when a
configuration is read, where it is still known whether the user gave one.
"""

import math

from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError

MOST_CLUSTERS = 200
"""Clusters of a whole image set. Each then has about 300 members, as is suggested for a table of that size."""


def default_count(config: Config) -> int:
    """Returns the square root of the number of peers, and at most ``MOST_CLUSTERS``."""
    peers = config.data.peers
    return MOST_CLUSTERS if peers is None else min(math.isqrt(peers), MOST_CLUSTERS)


def settled(config: Config, *, count_is_given: bool) -> Config:
    """Returns the configuration with the default number of clusters for pixels. Refuses pixels of other data."""
    if not config.clusters.pixels:
        return config
    from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS  # imports NumPy

    if config.data.name not in IMAGE_SETS:
        raise ConfigurationError(
            f"true given, but the data are none of the image sets {', '.join(IMAGE_SETS)}; set it to false, or start"
            " from another configuration",
            field="clusters.pixels",
        )
    if count_is_given or config.clusters.size is not None:
        return config
    return with_value(config, "clusters.count", default_count(config))
