"""The pools of a round on the engine ``population``, and so who reports if peers leave.

A simulated peer leaves just after it has accepted its roster, and so before it has answered any call. No message is
lost, so the members that stay all reach each other, and they are the pool. Nothing then depends on timing, and the
outcome of the round follows from who has left and from whom each peer has selected. ``protocol.pool`` decides it, as it
does for real peers.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.engines.population import Round
from p2p_labeldp.events import Accepted, Answered, Asked, Ended, Event, Outcome, Reason, of_leaving
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.round_outcome import CollectedRoster

_Flags = npt.NDArray[np.bool_]

_ABSTENTIONS = (None, Reason.CLUSTER_TOO_SMALL, Reason.NO_POOL, Reason.NOT_IN_POOL)
_NO_ABSTENTION, _TOO_SMALL, _NO_POOL, _NOT_IN_POOL = range(len(_ABSTENTIONS))


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class PooledRound:
    """A computed round, and how it ended for each peer.

    Args:
        played: The flips and selections of all peers, as if all had stayed.
        left: Whether each peer has left, shape (n,).
        spent: Whether each peer has flipped its label and selected a member, shape (n,).
        abstentions: Why each peer has abstained, as an index into ``_ABSTENTIONS``, shape (n,).
        has_pool: Whether each cluster has agreed on a pool.
        best_pools: For each cluster the size of its pool or, without one, of the pool that a lower minimum would have
            allowed. As in the event ``Settled``, it is 0 if too few members have stayed to vote.
    """

    played: Round
    left: _Flags
    spent: _Flags
    abstentions: npt.NDArray[np.uint8]
    has_pool: list[bool]
    best_pools: list[int]

    @property
    def reporters(self) -> npt.NDArray[np.intp]:
        """The peers that have reported, in ascending order."""
        return np.flatnonzero(self.spent & (self.abstentions == _NO_ABSTENTION))

    def count_outcomes(self) -> dict[str, int]:
        """Counts the peers by their outcome. A peer that has left has failed, as on the other engines."""
        counts = {
            Outcome.REPORTED: len(self.reporters),
            Outcome.ABSTAINED: int(np.count_nonzero(self.abstentions)),
            Outcome.FAILED: int(np.count_nonzero(self.left)),
        }
        return {outcome.value: count for outcome, count in counts.items() if count}

    def count_abstentions(self, *, only_spent: bool = False) -> dict[str, int]:
        """Counts the abstaining peers by reason. The most frequent comes first, or that of the earlier peer."""
        abstentions = self.abstentions[self.spent] if only_spent else self.abstentions
        codes, firsts, counts = np.unique(abstentions[abstentions > 0], return_index=True, return_counts=True)
        return {str(_ABSTENTIONS[codes[i]]): int(counts[i]) for i in np.lexsort((firsts, -counts))}

    def events(self) -> Iterator[Event]:
        """Yields the label requests, their answers, the accepted reports and the outcomes, all at time 0."""
        played = self.played
        left = self.left.tolist()
        arrays = played.mates, played.clusters, played.reports, self.spent, self.abstentions
        rows = zip(*(array.tolist() for array in arrays), strict=True)
        for peer, (selected, cluster, label, has_asked, abstention) in enumerate(rows):
            if has_asked:
                yield Asked(peer=peer, mate=selected)
                if not left[selected]:
                    yield Answered(peer=selected, asker=peer)
            if left[peer]:
                yield from of_leaving(peer, 0.0)
            elif abstention:
                yield Ended(peer=peer, outcome=Outcome.ABSTAINED, reason=_ABSTENTIONS[abstention])
            else:
                yield Accepted(peer=peer, cluster=cluster, label=label)
                yield Ended(peer=peer, outcome=Outcome.REPORTED)


def agree(
    played: Round, rosters: Sequence[CollectedRoster], *, minimum_size: int, leaving: Collection[int]
) -> PooledRound:
    """Lets each cluster agree on the pool of its members that stay.

    Args:
        played: The flips and selections of all peers.
        rosters: The roster of each cluster, ordered by id.
        minimum_size: Smallest roster that peers accept. Nobody leaves a smaller one, because nobody accepts it.
        leaving: The peers that leave when they have accepted their roster.
    """
    clusters = played.clusters
    accepts_roster = np.array([roster.size >= minimum_size for roster in rosters])[clusters]
    left = np.zeros(len(clusters), dtype=np.bool_)
    left[np.fromiter(leaving, dtype=np.intp)] = True
    left &= accepts_roster
    stays = accepts_roster & ~left

    remaining = np.bincount(clusters[stays], minlength=len(rosters)).tolist()
    best_pools = list(map(_size_of_best_pool, rosters, remaining, strict=True))
    by_selection = np.array(list(map(_abstentions_in, rosters, best_pools, strict=True)), dtype=np.uint8)
    abstentions = by_selection[clusters, left[played.mates].view(np.uint8)]
    abstentions[left] = _NO_ABSTENTION
    abstentions[~accepts_roster] = _TOO_SMALL
    has_pool = (by_selection[:, 0] != _NO_POOL).tolist()
    return PooledRound(
        played=played, left=left, spent=stays, abstentions=abstentions, has_pool=has_pool, best_pools=best_pools
    )


def _size_of_best_pool(roster: CollectedRoster, remaining: int) -> int:
    return remaining if remaining >= pool.votes_needed(roster.size, roster.adversary) else 0


def _abstentions_in(roster: CollectedRoster, pool_size: int) -> tuple[int, int]:
    """Returns what a member of the pool does if its selected member has stayed, and what if it has left.

    The rule treats all places of a roster alike. So it is asked only twice for each cluster, about a roster in which
    the members of the pool come first.
    """
    members = pool.everyone(pool_size)
    if_stayed, if_left = (
        pool.may_report(pool=members, reach=members, me=0, selected=selected, minimum=roster.holding_minimum)
        for selected in (0, pool_size)
    )
    if not if_stayed:
        return _NO_POOL, _NO_POOL
    return _NO_ABSTENTION, _NO_ABSTENTION if if_left else _NOT_IN_POOL
