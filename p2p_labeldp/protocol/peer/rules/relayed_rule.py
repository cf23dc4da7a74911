"""The rule against a malicious learner in a round with relaying, in which members can be outbound-only.

"Peers without an open port" in ``docs/reference/proof.md`` shows why the guarantee stays the same. The five steps are
those of ``malicious_learner_rule``, and this class changes only two things:

* The polls also carry the calls and answers of outbound-only members (``correspondence``).
* Such a peer need not stay online. It can disconnect, and so end a *visit*, as soon as the learner has replied to a
  poll with all that the peer has to say. When it comes back, it continues from its stored events.

A peer that can call all its members directly sends the same messages as in a round without relaying.
"""

from typing import Protocol

from msgspec.structs import replace

from p2p_labeldp.protocol.messages import GetPool, Mail, PoolReply, Post
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.correspondence import Correspondence, RelayedCalls
from p2p_labeldp.protocol.peer.rules.malicious_learner_rule import MaliciousLearnerRule
from p2p_labeldp.protocol.peer.rules.pool_rule import CommittedPeer

# Shortest interval between polls that carry relayed messages. Each step then needs a poll of every other member, so a
# peer that asked as often as usual would mostly ask in vain.
LETTER_PAUSE_SECONDS = 1.0


class VisitingPeer(CommittedPeer, Protocol):
    """A peer that may connect only briefly, if ``only_visits`` is set."""

    only_visits: bool

    def end_visit(self, now: float) -> None: ...


class RelayedRule(MaliciousLearnerRule):
    """Also sends and receives relayed messages with its polls, and ends the visits. It owns those messages."""

    CALLS = RelayedCalls
    calls: RelayedCalls
    _peer: VisitingPeer

    def __init__(self, peer: VisitingPeer, exchange: Exchange) -> None:
        super().__init__(peer, exchange)
        self._letters = Correspondence(peer, self.calls, self.roster)

    # -- the polls carry the letters -------------------------------------------------------------------------------

    def _begin_polls(self, now: float) -> None:
        self._letters.begin()
        if self._peer.only_visits:
            self._polls.poll_now(now)
        elif self.calls.by_letter:
            self._polls.begin(now)
        else:
            super()._begin_polls(now)

    def _make_poll(self, now: float) -> GetPool:
        return self._letters.attach_letters(super()._make_poll(now))

    def _take_reply(self, reply: PoolReply, now: float) -> None:
        if isinstance(reply, Mail) and self.calls.by_letter:  # before the pool, after which no answer counts
            self._letters.take(reply, now, calling=self._accepted_pool is None)
        super()._take_reply(reply, now)
        if self.calls.by_letter and self._phase.state is not PeerState.REPORTING:
            self._follow_up(now)

    def erase(self) -> None:
        super().erase()
        self._letters.erase()

    # -- when the peer polls, and when its visit ends --------------------------------------------------------------

    def _choose_first_pause(self) -> float:
        return LETTER_PAUSE_SECONDS if self.calls.by_letter else super()._choose_first_pause()

    def _counts_calls_as_open(self) -> bool:
        return self.calls.awaits_direct_replies

    def _follow_up(self, now: float) -> None:
        """Sends the next poll early if relayed messages have given the peer something to say, or else ends its visit.

        This depends only on the peer's polls, which the learner sees anyway.
        """
        confirmed = self._polls.confirmed
        poll = self._make_poll(now)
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
