"""The agreement on a cluster's pool if its members trust the learner to be honest but curious.

A member calls only the member that it selected, and keeps the result secret. So its poll says only whether it was
*ready* to answer calls: it then claims to reach everyone, and otherwise nobody. The pool consists of the ready members.
It is final at once, because such a learner sends all members the same one. ``cluster_pool`` decides how long the
learner waits.

A member that has missed the time for calls catches up by calling all members, and its polls say who has answered. It
counts as ready, but it can report only if it has reached the whole pool.
"""

from dataclasses import replace

from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement.cluster_phase import ClusterTransition
from p2p_labeldp.protocol.learner.agreement.cluster_pool import ClusterPool, to_bitset
from p2p_labeldp.protocol.learner.agreement.pool_choice import PoolChoice
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.stored_events import Certified, GaveUp


class ReadyPool(ClusterPool):
    """Fixes the pool of the members that were ready. It needs no votes."""

    def follow(self, timetable: Deadlines) -> None:
        """Applies the earlier deadlines of a timetable."""
        self.waiting = replace(
            self.waiting, for_all=timetable.closing, for_most=timetable.closing, polls_from=timetable.exchange
        )

    def _keep_reach(self, place: int, reach: int, now: float) -> None:
        """A member that was ready has answered all calls, even if it has restarted since and now denies it."""
        super()._keep_reach(place, reach | self._reaches.get(place, 0), now)

    def _is_final(self, reach: int) -> bool:
        """A member polls only when the exchange is over, unless it is catching up."""
        return reach in (0, pool.everyone(self._size))

    def _best_choice(self, minimum: int) -> PoolChoice | None:
        ready = to_bitset(place for place, reach in self._reaches.items() if reach)
        if ready.bit_count() < minimum:
            return None
        return PoolChoice(ready, reporters=sum(not ready & ~reach for reach in self._reaches.values()))

    def recall(self, event: Pooled | Certified | GaveUp) -> None:
        super().recall(event)
        if isinstance(event, Pooled):
            self.phase.go(ClusterTransition.READY_POOL_FIXED)
            self._agreed_at = event.at

    def _can_agree(self, _since: float) -> bool:
        return True

    def is_hopeless(self) -> bool:
        not_ready = to_bitset(place for place, reach in self._reaches.items() if not reach)
        return not self._pool and self._has_no_pool_without(self._leavers | not_ready)

    def _done_before_agreement(self, _heard_since: float) -> int:
        return to_bitset(self._reaches)
