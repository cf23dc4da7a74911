"""The agreement on a cluster's pool if its members guard against a malicious learner.

Every member calls all others, and its polls say which of them have answered. From these reachable sets the learner
chooses the pool (``pool_choice``). The following polls carry the members' signed votes (*endorsements*). When more than
half of the members have voted for the pool, the learner adds this quorum certificate to its replies, and the members
can report. ``cluster_pool`` decides how long the learner waits.
"""

from msgspec.structs import replace

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement.cluster_phase import ClusterState, ClusterTransition
from p2p_labeldp.protocol.learner.agreement.cluster_pool import ClusterPool, Waiting, to_bitset
from p2p_labeldp.protocol.learner.agreement.pool_choice import PoolChoice, best_pool
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.messages import GetPool, Refusal
from p2p_labeldp.protocol.stored_events import Certified, GaveUp
from p2p_labeldp.runtime.outbox import Outbox


class CertifiedPool(ClusterPool):
    """Proposes a pool of members that have reached each other, and collects its quorum certificate."""

    def __init__(self, roster: ClusterRoster, waiting: Waiting, *, machine: Outbox, keys: KeyRing) -> None:
        super().__init__(roster, waiting, machine=machine)
        self._keys = keys
        self._majority = pool.majority(self._size)
        self._endorsements: dict[bytes, bytes] = {}
        self._polled_at: dict[int, float] = {}

    # -- the pool and its certificate ------------------------------------------------------------------------------

    def _is_final(self, reach: int) -> bool:
        return reach == pool.everyone(self._size)

    def _best_choice(self, minimum: int) -> PoolChoice | None:
        return best_pool(self._reaches, size=self._size, minimum=minimum)

    def _take_poll(self, poll: GetPool, member: bytes, now: float) -> Refusal | None:
        """Also takes the member's vote, if the pool was fixed before this poll."""
        awaits_votes = self.phase.state is ClusterState.VOTING
        refusal = super()._take_poll(poll, member, now)
        if refusal is not None:
            return refusal
        self._polled_at[self._places[member]] = now
        if awaits_votes and poll.endorsement:
            try:
                self._take_endorsement(poll.endorsement, member, now)
            except ProtocolError as exc:
                return self._out.refusal_with("malformed", f"GetPool.endorsement: {cause(exc)}")
        return None

    def _take_endorsement(self, envelope: bytes, member: bytes, now: float) -> None:
        if member in self._endorsements:
            return
        pool.check_senders_endorsement(envelope, member, self._roster.digest, self._pool, keys=self._keys)
        self._endorsements[member] = envelope
        if len(self._endorsements) == self._majority:
            endorsements = tuple(self._endorsements.values())
            cluster = self._roster.cluster
            self._store(Certified(peer=self._out.name, at=now, cluster=cluster, endorsements=endorsements))

    def _members_to_notify(self) -> list[bytes]:
        """Only a majority has to vote. The others get the pool with its certificate, or with their next poll."""
        members = super()._members_to_notify()
        return members[-self._majority :] if self.phase.state is ClusterState.VOTING else members

    def recall(self, event: Pooled | Certified | GaveUp) -> None:
        super().recall(event)
        if isinstance(event, Pooled):
            self.phase.go(ClusterTransition.POOL_PROPOSED)
        elif isinstance(event, Certified):
            self.phase.go(ClusterTransition.MAJORITY_VOTED)
            self._certificate = event.endorsements
            self._agreed_at = event.at

    # -- missing members -------------------------------------------------------------------------------------------

    def _can_agree(self, since: float) -> bool:
        """Needs the votes of a majority. Without so many members, a poor pool would only stop the calls for nothing."""
        return self._has_voters(since)

    def _has_voters(self, since: float) -> bool:
        return self._pollers(since).bit_count() >= self._majority

    def _pollers(self, since: float) -> int:
        return to_bitset(place for place, polled_at in self._polled_at.items() if polled_at >= since)

    def is_hopeless(self) -> bool:
        if self._pool:
            never_endorsing = self._leavers & ~self._endorsers()
            return not self.agreed and self._size - never_endorsing.bit_count() < self._majority
        if self._size - self._leavers.bit_count() < self._majority:
            return True
        return self._has_no_pool_without(self._leavers)

    def _done_before_agreement(self, heard_since: float) -> int:
        if self._pool:
            return self._endorsers()
        with_reach = self._pollers(heard_since) & ~self._unreached_members()
        if with_reach == pool.everyone(self._size):
            return to_bitset(self._final)
        return with_reach

    def _endorsers(self) -> int:
        return to_bitset(self._places[member] for member in self._endorsements)

    def _unreached_members(self) -> int:
        """Returns the members that have polled, but that no other member has reached.

        Every peer calls every member, so this shows no selection.
        """
        polled = 0
        reached = 0
        for place, reach in self._ever_reached.items():
            polled |= 1 << place
            reached |= reach & ~(1 << place)
        return polled & ~reached if polled.bit_count() > 1 else 0

    # -- what the learner tells its operator -----------------------------------------------------------------------

    @property
    def calls(self) -> int:
        """Number of calls among the members."""
        return self._size * (self._size - 1)

    def estimate_finished_calls(self, now: float) -> int:
        """Returns how many ``calls`` are answered or no longer needed. All call all, so this shows no selection."""
        if self._pool or self.done:
            return self.calls
        reported = sum((reach & ~(1 << place)).bit_count() for place, reach in self._ever_reached.items())
        return min(reported + self.calling_pauses.estimate_unreported_answers(now), self.calls)

    def summarize(self, now: float) -> Settled:
        return replace(super().summarize(now), unreached=pool.bitmap(self._unreached_members(), self._size))

    def _size_of_best_pool(self) -> int:
        if not self.agreed and (self._pool or len(self._reaches) < self._majority):
            return 0  # no minimum helps if too few members vote
        return super()._size_of_best_pool()
