"""Computes how many shards a round can lose for good, and what it would need to lose more.

A cluster reports only if no more than the tolerated loss of its members are missing. Against a malicious learner, more
than half of them must also remain to vote for the pool, however large the tolerated loss is. A masked sum needs no
votes, but its peers refuse a round whose tolerated loss leaves too few members to confirm the sum.
"""

import math
from dataclasses import dataclass, replace

from p2p_labeldp.accounting.remaining_pool import min_remaining
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.protocol.manifest import Masking

_ADVISED_LOSSES = [step / 20 for step in range(1, 20)]


@dataclass(frozen=True, slots=True, kw_only=True)
class ShardLosses:
    """The clusters of a round, each of which is spread evenly over the shards.

    Args:
        shards: Number of shards.
        cluster_sizes: Number of members of each cluster.
        tolerated_loss: Share of its members that a cluster may lose.
        needs_majority: Whether more than half of a cluster's members must vote for its pool.
        masking: The settings of the masked sums; None for resampling.
    """

    shards: int
    cluster_sizes: tuple[int, ...]
    tolerated_loss: float
    needs_majority: bool
    masking: Masking | None

    def outlasts(self, lost: int) -> bool:
        """Whether every cluster can lose so many shards at once, whichever they are."""
        for size, spare in self._spare_members().items():
            in_each, with_one_more = divmod(size, self.shards)
            if lost * in_each + min(lost, with_one_more) > spare:
                return False
        return True

    def shards_needed(self) -> int | None:
        """Returns the smallest number of shards of which one can be lost; None if no number is enough."""
        spare = self._spare_members()
        if not all(spare.values()):
            return None
        return max((math.ceil(size / members) for size, members in spare.items()), default=1)

    def tolerated_loss_for(self, lost: int) -> float | None:
        """Returns the smallest tolerated loss, in steps of 0.05, that outlasts so many shards; None if none does."""
        for loss in _ADVISED_LOSSES:
            changed = replace(self, tolerated_loss=loss)
            if changed.outlasts(lost) and changed._is_accepted_by_peers():
                return loss
        return None

    def _spare_members(self) -> dict[int, int]:
        """Returns how many members a roster can lose, by its size."""
        return {
            size: size - min_remaining(size, self.tolerated_loss, majority=self.needs_majority)
            for size in self._roster_sizes()
        }

    def _roster_sizes(self) -> set[int]:
        if self.masking is not None and self.masking.one_group:
            return {sum(self.cluster_sizes)}
        return set(self.cluster_sizes)

    def _is_accepted_by_peers(self) -> bool:
        if self.masking is None:
            return True
        try:
            for size in self._roster_sizes():
                Group(size, self.tolerated_loss, self.masking.colluding_share, self.masking.colluders).for_peers()
        except ConfigurationError:
            return False
        return True
