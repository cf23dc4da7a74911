"""What a peer does against a malicious learner. The steps are those of "The rule" in ``docs/reference/proof.md``.

1. Select. The peer flips its label, selects a member, and stores both.
2. Call. It sends a ``Call`` to every other member, in random order (``calls``), and answers their calls.
3. Propose. When all have answered, or if that takes long, it sends the learner a ``GetPool``. This *poll* says whom the
   peer has reached, and is repeated until a reply brings the pool. The peer first stores that set and its sealed label.
4. Vote. The peer stores that pool and stops calling. Its next polls carry its signed vote for the pool, the
   *endorsement*, until a reply brings the quorum certificate. That makes the pool final, and so *clears* the peer.
   If the first pool comes with its certificate, the vote is never sent.
5. Report or abstain. ``PoolRule._on_cleared`` checks the three conditions with ``pool.may_report``, and sends the
   learner a ``Report``, which is empty if the peer abstains.

``tests/protocol/transcripts/malicious_learner.txt`` shows such a round. Before step 5, nothing that a peer sends or
logs may depend on its selection. It calls all members, so it may react to who has answered.
"""

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import GetPool, PoolReply
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.pool_rule import CommittedPeer, PoolRule
from p2p_labeldp.protocol.stored_events import TookPool


class MaliciousLearnerRule(PoolRule):
    """Calls all members, votes for one pool, and waits for its certificate. It owns the vote."""

    takes_timetable = False  # it waits for no fixed time

    def __init__(self, peer: CommittedPeer, exchange: Exchange) -> None:
        super().__init__(peer, exchange)
        self._endorsement = b""
        self._saw_invalid_certificate = False

    # -- steps 1 and 2: select and call ----------------------------------------------------------------------------

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        self.calls.begin(now)
        self._begin_polls(now)

    def _on_answer(self, now: float) -> None:
        if self.calls.complete:
            self._polls.poll_now(now)
        else:
            self._polls.note_progress(now)

    def on_news(self, now: float) -> None:
        """Retries the open calls soon, because a member has moved. Each attempt looks up the member's address."""
        self.calls.note_progress(now)

    def _on_return(self, now: float) -> None:
        """Calls again after an outage of this peer, because the members that wait for its answer have backed off."""
        if self._accepted_pool is None:
            self.calls.announce_return(now)

    def _counts_calls_as_open(self) -> bool:
        return not self.calls.complete

    # -- steps 3 and 4: poll for the pool, vote, and poll for the certificate --------------------------------------

    def _begin_polls(self, now: float) -> None:
        if self.calls.complete:  # after a restart
            self._polls.begin(now)
        else:
            self._polls.begin_after_calls(now)

    def _is_waiting(self) -> bool:
        return self.calls.complete or self._accepted_pool is not None

    def _make_poll(self, now: float) -> GetPool:
        accepted = self._accepted_pool
        reach = pool.bitmap(self.calls.reach, self._size) if accepted is None else accepted.reach
        return GetPool(self.roster.digest, reach, self._endorsement)

    def _take_reply(self, reply: PoolReply, now: float) -> None:
        """Takes the pool and its quorum certificate, as far as the reply has them."""
        had_no_pool = self._accepted_pool is None
        self._take_first_pool(reply, now)
        accepted = self._accepted_pool
        if accepted is None:
            return
        if pool.is_certificate(reply.endorsements, self.roster, accepted.pool, keys=self._context.keys):
            self._on_cleared(accepted, now)
            return
        if reply.endorsements and not self._saw_invalid_certificate:
            self._saw_invalid_certificate = True  # said once, because every later poll can get the same list
            self._peer.reject("PoolReply.endorsements: they are no certificate of this peer's pool", now)
        if had_no_pool:
            self._polls.poll_now(now)

    def _reach_to_store(self) -> int:
        return self.calls.reach

    def _adopt_pool(self, accepted: TookPool) -> None:
        """Signs the vote. The pool is stored by now, so the peer votes for no other one, also after a restart."""
        super()._adopt_pool(accepted)
        self._endorsement = pool.endorse(self.roster.digest, accepted.pool, keys=self._context.keys)
