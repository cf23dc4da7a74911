"""What a peer does against a malicious learner. The steps are those of "The rule" in ``docs/reference/proof.md``.

1. Select. The peer flips its label, selects a member, and stores both.
2. Call. It sends a ``Call`` to every other member at once (``calls``), and answers their calls.
3. Propose. Meanwhile it sends the learner a ``GetPool`` again and again. Each of these *polls* says whom the peer has
   reached so far, until a reply brings the pool.
4. Vote. The peer stores that pool and stops calling. Its next polls carry its signed vote for the pool, the
   *endorsement*, until a reply brings the quorum certificate. That makes the pool final, and so *clears* the peer.
   If the first pool comes with its certificate, the vote is never sent.
5. Report or abstain. ``PoolRule._on_cleared`` checks the three conditions with ``pool.may_report``, and sends the
   learner a ``Report``, which is empty if the peer abstains.

``tests/protocol/transcripts/malicious_learner.txt`` shows such a round. Before step 5, nothing that a peer sends or
logs may depend on its selection. It calls all members, so it may react to who has answered.

In a round with relaying, the polls also carry the calls and answers of outbound-only members (``correspondence``). Such
a peer need not stay online. It can disconnect, and so end a *visit*, as soon as the learner has replied to a poll with
all that the peer has to say, and continue from its stored events when it comes back. For a round without
relaying, skip the last section and each line with ``_letters``, ``by_letter`` or ``only_visits``.
"""

from msgspec.structs import replace

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import GetPool, Mail, PoolReply, Post
from p2p_labeldp.protocol.peer.correspondence import Correspondence
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.peer.pool_rule import CommittedPeer, PoolRule
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.stored_events import TookPool

# Shortest interval between polls that carry relayed messages. Each step then needs a poll of every other member, so a
# peer that asked as often as usual would mostly ask in vain.
LETTER_PAUSE_SECONDS = 1.0


class MaliciousLearnerRule(PoolRule):
    """Calls all members, votes for one pool, and waits for its certificate. It owns the vote and relayed messages."""

    takes_timetable = False  # it waits for no fixed time

    def __init__(self, peer: CommittedPeer, exchange: Exchange) -> None:
        super().__init__(peer, exchange)
        self._letters = Correspondence(peer, self.calls, self.roster)
        self._endorsement = b""
        self._saw_invalid_certificate = False

    # -- steps 1 and 2: select and call ----------------------------------------------------------------------------

    def begin(self, now: float) -> None:
        self._spend_and_select(now)
        self.calls.begin(now)
        self._letters.begin()
        if self._peer.only_visits:
            self._polls.poll_now(now)
        else:
            self._polls.begin(now)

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
        return self.calls.awaits_direct_replies

    # -- steps 3 and 4: poll for the pool, vote, and poll for the certificate --------------------------------------

    def _make_poll(self) -> GetPool:
        accepted = self._accepted_pool
        reach = pool.bitmap(self.calls.reach, self._size) if accepted is None else accepted.reach
        poll = GetPool(self.roster.digest, reach, self._endorsement)
        return self._letters.attach_letters(poll)

    def _take_reply(self, reply: PoolReply, now: float) -> None:
        if isinstance(reply, Mail) and self.calls.by_letter:  # before the pool, after which no answer counts
            self._letters.take(reply, now, calling=self._accepted_pool is None)
        self._take_agreement(reply, now)
        if self.calls.by_letter and self._phase.state is not PeerState.REPORTING:
            self._follow_up(now)

    def _take_agreement(self, reply: PoolReply, now: float) -> None:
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

    # -- relaying and visits ---------------------------------------------------------------------------------------

    def _choose_first_pause(self) -> float:
        return LETTER_PAUSE_SECONDS if self.calls.by_letter else super()._choose_first_pause()

    def _follow_up(self, now: float) -> None:
        """Sends the next poll early if relayed messages have given the peer something to say, or else ends its visit.

        This depends only on the peer's polls, which the learner sees anyway.
        """
        confirmed = self._polls.confirmed
        poll = self._make_poll()
        if not isinstance(confirmed, Post):  # a later poll is on its way
            return
        without_calls = replace(confirmed, calls=b"")
        without_letters = replace(confirmed, calls=b"", answers=b"")
        has_nothing_new = poll in (confirmed, without_calls, without_letters)
        has_just_reached_all = self.calls.complete and poll.reach != confirmed.reach
        if has_nothing_new:
            if self._peer.only_visits:
                self._polls.stop()
                self._peer.end_visit(now)
        elif self._peer.only_visits or has_just_reached_all:
            self._polls.poll_now(now)
        elif self._letters.has_answers_to_post:
            self._polls.poll_soon(now)
        else:
            self._polls.note_progress(now)

    def erase(self) -> None:
        super().erase()
        self._letters.erase()
