"""What ``release_labels`` says about clusters that are too small for a release, or too large for a real round.

``sizes`` has the number of rows in each cluster. ``names`` has the caller's groups, and is None for fitted clusters.
"""

import reprlib
from typing import Any

import numpy.typing as npt

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.data.clustering import Ids
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError
from p2p_labeldp.experiment.grouped_clusters import about_small_groups
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.protocol.roster import MAX_CERTIFIABLE_SIZE
from p2p_labeldp.user_io.wording import counted


def refuse_single_rows(sizes: Ids, names: npt.NDArray[Any]) -> None:
    """Raises ``ClusterTooSmall`` if a group has one row, because its delta would be 1."""
    is_single = sizes == 1
    if is_single.any():
        raise ClusterTooSmall(
            f"a cluster of 1 cannot hide whose label is reported, and there is only one row in"
            f" {_counted(is_single, names)}; join small groups, or leave their rows out"
        )


def refuse_small(sizes: Ids, names: npt.NDArray[Any], minimum_size: int) -> None:
    """Raises ``ConfigurationError`` if a group has fewer rows than the ``minimum_size``."""
    if problem := about_small_groups(names.tolist(), sizes, minimum_size):
        smaller = f", or accept weaker protection with minimum_size={sizes.min()}" if sizes.min() > 1 else ""
        raise ConfigurationError(problem + smaller, field="groups")


def about_large(sizes: Ids, rule: Rule, names: npt.NDArray[Any] | None = None) -> list[str]:
    """Returns a note if no real round of this rule would accept one of the clusters."""
    is_malicious = rule is Rule.MALICIOUS
    limit = MAX_CERTIFIABLE_SIZE if is_malicious else MAX_CLUSTER_SIZE
    is_large = sizes > limit
    if not is_large.any():
        return []
    against = " against a malicious learner" if is_malicious else ""
    return [
        f"no real round{against} accepts more than {limit:,} members in a cluster, but there are up to"
        f" {sizes.max():,} in {_counted(is_large, names)}; divide large ones if you plan such a round"
    ]


def _counted(is_chosen: npt.NDArray[Any], names: npt.NDArray[Any] | None) -> str:
    """Says how many clusters are chosen, and names the first few if they are the caller's groups."""
    count = int(is_chosen.sum())
    if names is None:
        return counted(count, "cluster")
    return f"{counted(count, 'group')}, {reprlib.repr(names[is_chosen].tolist())}"
