"""How an outbound-only peer, such as one behind NAT, gets its roster. It talks only to the learner.

Nobody can call such a peer, so it takes no part in gossip. It sends its record to the learner, and then asks for its
roster until there is one. The roster comes with the records of all members, and ``join_phase`` checks it as usual.

In a round that lasts days, it asks only rarely (``waiting.long_backoff``). That begins after two hours, so that people
who join in one sitting lose no time, and it begins anew at the join deadline, when the roster is due.

One check is lost: without gossip, the peer cannot notice that the learner has left somebody out. No guarantee depends
on that check, because the peer computes its epsilon for the roster that it gets.
"""

import math
from collections.abc import Callable

from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol.messages import TOPIC, AnyMessage, Done, GetRoster, Message, Push, Refusal, RosterReply
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase, Newcomer
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.round_parameters import MAX_JOIN_SECONDS
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.retries import WAIT_SECONDS, is_final
from p2p_labeldp.user_io.objections import unfit

ALARM = "joining by mail"


class JoiningByMail:
    """Sends the signed ``record``, asks for the roster, and hands it to ``joining``. It owns the alarm ``ALARM``.

    A peer that connects only briefly gives ``end_visit``. It is called with ``now`` if the learner has the record, but
    no roster.
    """

    def __init__(
        self, peer: Newcomer, joining: JoinPhase, *, record: bytes, end_visit: Callable[[float], None] | None
    ) -> None:
        self._peer = peer
        self._context = peer.context
        self._joining = joining
        self._record = record
        self._end_visit = end_visit
        self._is_recorded = False  # whether the learner has confirmed the record since this start
        self._started_at = 0.0
        self._unanswered_since = math.inf  # when the first request after the last reply was sent

    def begin(self, now: float) -> None:
        """Starts to ask, when the peer joins and after each restart."""
        self._started_at = now
        self._ask(now)

    def _ask(self, now: float) -> None:
        if self._peer.phase.state is not PeerState.JOINING:
            return
        round_id = self._context.opened.round_id
        request: Message
        if self._is_recorded:
            request = GetRoster(round_id, self._context.cluster)
        else:
            request = Push(round_id, TOPIC, (self._record,))
        self._unanswered_since = min(self._unanswered_since, now)
        kinds = 0 if self._context.is_attended else 1
        mail = self._context.opened.manifest.mail
        backoff = waiting.retry_backoff(now - self._unanswered_since, kinds=kinds, mail=mail)
        self._peer.set_alarm(ALARM, now + max(waiting.PAUSE_SECONDS, backoff), self._ask)
        learner = self._context.learner
        outgoing = self._peer.send(learner, request, self._on_reply, now, now + WAIT_SECONDS, WAIT_SECONDS)
        self._peer.hold_alarm(ALARM, outgoing)

    def _usual_pause(self, now: float) -> float:
        """Returns the interval of the first hours. It does not grow while a person is waiting at the terminal."""
        grown_pause = 0.0 if self._context.is_attended else waiting.idle_backoff(now - self._started_at)
        return max(waiting.PAUSE_SECONDS, grown_pause)

    def _ask_rarely(self, now: float) -> None:
        """Puts the next request off if the peer has waited long, but not far beyond the join deadline."""
        manifest = self._context.opened.manifest
        deadline = manifest.deadlines.join
        waits_since = self._started_at if now < deadline else max(self._started_at, deadline)
        pause = waiting.long_backoff(now - waits_since, mail=manifest.mail, after=MAX_JOIN_SECONDS)
        usual_pause = self._usual_pause(now)
        if pause > usual_pause and now < deadline < now + pause:
            pause = deadline - now + usual_pause * self._peer.rng.random()  # not all peers at the same moment
        self._peer.set_alarm(ALARM, now + max(pause, usual_pause))

    def _on_reply(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if self._peer.phase.state is not PeerState.JOINING:
            return
        if reply is not None:
            self._unanswered_since = math.inf
        if isinstance(reply, Done):
            is_first_confirmation = not self._is_recorded
            self._is_recorded = True
            if is_first_confirmation and self._end_visit is not None:
                self._ask(now)
        elif reply == Refusal("not_yet", retry=True) and self._is_recorded and self._end_visit is not None:
            self._peer.clear_alarm(ALARM)
            self._end_visit(now)
        elif reply == Refusal("not_yet", retry=True):
            self._ask_rarely(now)
        elif isinstance(reply, RosterReply) or reply == Refusal("no_roster"):
            self._take_roster(reply, now)
        elif reply == Refusal("too_late"):
            self._peer.end(Outcome.LATE, None, now)
        elif reply == Refusal("cluster_full"):
            self._peer.refuse(Reason.POLICY, unfit("the cluster has no room for another member without a port"), now)
        elif isinstance(reply, Refusal) and is_final(reply):
            self._peer.refuse(Reason.ROSTER_MISMATCH, f"roster: the learner refused this peer: {reply.reason!r}", now)

    def _take_roster(self, reply: AnyMessage | None, now: float) -> None:
        self._peer.clear_alarm(ALARM)
        self._joining.end_early(now)
        self._joining.take_roster(reply, "", now)
        if self._peer.phase.state is PeerState.COMMITTING:  # the roster check lacks a record, and no gossip brings it
            self._joining.on_no_roster(now)
