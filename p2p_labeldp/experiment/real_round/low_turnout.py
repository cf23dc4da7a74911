"""Says what it costs if fewer peers come than the learner's table has rows, and which setting avoids that.

If the table has a row for each expected peer, its clusters can be as small as the minimum size. Such a cluster cannot
report if a single member stays away. The estimate assumes that each peer joins independently, with the same probability
in every cluster.

In a round with relaying, the learner merges such clusters (``protocol.learner.rosters.merging``), but only for
outbound-only peers.
"""

from collections.abc import Callable, Sequence

import numpy as np

from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.defaults import DIALOGUE_MINIMUM_SIZE
from p2p_labeldp.protocol.learner.rosters.merging import Grouping
from p2p_labeldp.user_io.remedies import remedy

TURNOUT = 0.8
_MERGE_SIZE_FACTOR = 3  # times the minimum size; clusters below that size can then always form two rosters
_MAX_LOST_FRACTION = 0.01  # fraction of the peers that come


def lost_fraction(sizes: Sequence[int], minimum_size: int) -> float:
    """Returns the expected fraction of the peers that come whose cluster is then smaller than ``minimum_size``."""
    from scipy.special import bdtr

    rows = np.array([size for size in sizes if size])
    # A peer that comes is lost if at most minimum_size - 2 of the others in its cluster come.
    return float(np.average(bdtr(np.minimum(minimum_size - 2, rows - 1), rows - 1, TURNOUT), weights=rows))


def note(
    sizes: Sequence[int], minimum_size: int, sizes_with: Callable[[int], Sequence[int]] | None, *, merges: bool = False
) -> str:
    """Returns the note for clusters of these sizes; empty if a lower turnout costs next to nothing.

    ``sizes_with`` fits a given number of clusters, so that the suggested number is one that has been tried. It is None
    if the user has chosen the size of the clusters, and a size is then suggested. A learner that ``merges`` small
    clusters needs the note only if it may not get two rosters.
    """
    if (lost := lost_fraction(sizes, minimum_size)) < _MAX_LOST_FRACTION:
        return ""
    if merges and TURNOUT * sum(sizes) >= _MERGE_SIZE_FACTOR * minimum_size and len(sizes) > 2:
        return ""
    cost = (
        f"if only {100 * TURNOUT:.0f} % of the {sum(sizes):,} expected peers come, about {100 * lost:.0f} % of those"
        f" cannot report, because their cluster then has fewer than {minimum_size} members; they keep their labels"
    )
    if sizes_with is None:
        for size in range(min(sizes) + 1, sum(sizes) + 1):
            if lost_fraction([size], minimum_size) < _MAX_LOST_FRACTION:
                return cost + _advise_size(size, minimum_size)
        return f"{cost}. More peers avoid that, or a lower clusters.minimum_size"
    count = len(sizes)
    while count > 1:
        count = count * 3 // 4
        if lost_fraction(sizes_with(count), minimum_size) < _MAX_LOST_FRACTION:
            return cost + remedy(f". --clusters {count} avoids that, with larger clusters")
    for smaller in range(minimum_size - 1, 2, -1):
        if lost_fraction([sum(sizes)], smaller) < _MAX_LOST_FRACTION:
            advice = remedy(f". --clusters 1 --set clusters.minimum_size={smaller} avoids that, with more noise")
            return cost + advice + _dialogue_caveat(smaller)
    return f"{cost}. Only more peers avoid that"


def _advise_size(size: int, minimum_size: int) -> str:
    if minimum_size < USUAL_MINIMUM_SIZE:  # it can come from a small size, and would then rise with the advised one
        return remedy(f". --cluster-size {size} --set clusters.minimum_size={minimum_size} avoids that")
    return remedy(f". --cluster-size {size} avoids that")


def explain_declined_merging(grouping: Grouping) -> str:
    """Returns why small clusters were not merged, and the settings that would give a useful round with these peers."""
    text = (
        "the small clusters are not merged, because a single roster would remain, from which no model can learn;"
        " their members keep their labels"
    )
    shares = remedy("--clusters 1 gives the share of each class", python="clusters=1 gives the share of each class")
    if not (size := grouping.useful_minimum):
        return text + remedy(". In a new round, ", python=". In a new round, ") + shares
    smaller = remedy(
        f". In a new round, --set clusters.minimum_size={size} gives these peers several rosters, and ",
        python=f". In a new round, the setting clusters.minimum_size={size} gives these peers several rosters, and ",
    )
    return text + smaller + shares + _dialogue_caveat(size)


def _dialogue_caveat(minimum_size: int) -> str:
    """Returns a further sentence if a learner with the advised size would offer no address for the dialogue."""
    if minimum_size >= DIALOGUE_MINIMUM_SIZE:
        return ""
    return remedy(f". But keep a size of {DIALOGUE_MINIMUM_SIZE} or more if people answer in the dialogue")
