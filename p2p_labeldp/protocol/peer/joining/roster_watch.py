"""After a restart, and in a round with a grace period, a peer polls for a roster that it may have missed.

If it knows how many peers to expect (``quorum``), the learner signs the rosters as soon as all peers are there, and
sends them to the members. A peer that is suspended or down at that moment misses its roster. The join deadline, at
which it would fetch the roster, can be hours away, and all that time its cluster would wait. So it asks the learner in
two cases:

* It has restarted.
* It has heard nothing for a while. This also covers a suspended peer, whose alarm is overdue when it continues. That
  while is a minute, or longer among thousands of peers, whose requests would keep the learner from admitting the rest.
  It is also longer in a round that lasts days (``waiting.long_backoff``).

A call would show that there is a roster, but the peer must not react to it. Against a curious learner only the members
that have selected it call, so an earlier request would tell the learner that there is such a member.

The learner's reply has the members' latest records. So the peer also asks while it lacks the record of a member, and
once after a restart with a roster, because members may have moved while it was down.
"""

import math
from collections.abc import Callable

from p2p_labeldp.events import Outcome
from p2p_labeldp.protocol.messages import AnyMessage, GetRoster, Message, Refusal, RosterReply
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.phase import EndRound, PeerPhase, PeerState
from p2p_labeldp.protocol.peer.timeouts import PeerSchedule
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import WAIT_SECONDS, Try

ALARM = "roster watch"
_REQUESTS_PER_SECOND = 25  # of all expected peers together, while there is no sign of a roster
_MAX_PAUSE_SECONDS = 300.0


class RosterWatch:
    """Requests the roster before the join deadline. ``take`` handles it as if the learner had pushed it."""

    def __init__(
        self,
        out: Outbox,
        context: PeerRoundContext,
        phase: PeerPhase,
        *,
        take: Callable[[RosterReply | Refusal, float], Message],
        lacks_records: Callable[[], bool],
        end: EndRound,
    ) -> None:
        self._out = out
        self._context = context
        self._phase = phase
        self._take = take
        self._end = end
        self._lacks_records = lacks_records
        self._request = GetRoster(context.opened.round_id, context.cluster)
        self._began_at = 0.0
        self._signed_at = math.inf  # when this peer first learned that there is a roster

    def begin(self, now: float, *, restarted: bool = False) -> None:
        """Starts to watch. A round without faults has its rosters before the first request."""
        self._began_at = now
        manifest = self._context.opened.manifest
        if manifest.quorum and (manifest.grace_period or restarted):
            self._out.set_alarm(ALARM, now if restarted else now + self._next_pause(now), self._ask)

    def fetch_records(
        self, schedule: PeerSchedule, now: float, *, then: Callable[[tuple[bytes, ...], float], None]
    ) -> None:
        """Requests the records of the members while the peer still calls them, and passes them to ``then``."""

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if isinstance(reply, RosterReply) and self._phase.state is PeerState.EXCHANGING:
                then(reply.records, now)

        def make_attempt() -> Try | None:
            if self._phase.state is not PeerState.EXCHANGING:
                return None
            return self._context.learner, self._request, on_reply

        retries = schedule.make_learner_retries(self._out, "records", now, self._context.opened.manifest.limit)
        retries.add(make_attempt, now)

    def _next_pause(self, now: float) -> float:
        waited = now - self._signed_at if now >= self._signed_at else math.inf
        pause = max(waiting.PAUSE_SECONDS, waiting.idle_backoff(waited, kinds=2))  # it gossips too
        if now >= self._signed_at:
            return pause
        manifest = self._context.opened.manifest
        pause_in_crowd = min(manifest.quorum / _REQUESTS_PER_SECOND, _MAX_PAUSE_SECONDS)
        return max(pause, pause_in_crowd, waiting.long_backoff(now - self._began_at, mail=manifest.mail))

    @property
    def _is_needed(self) -> bool:
        state = self._phase.state
        return state is PeerState.JOINING or (state is PeerState.COMMITTING and self._lacks_records())

    def _ask(self, now: float) -> None:
        if self._is_needed:
            self._out.set_alarm(ALARM, now + self._next_pause(now))
            learner = self._context.learner
            outgoing = self._out.send(learner, self._request, self._on_reply, now, now + WAIT_SECONDS, WAIT_SECONDS)
            self._out.hold_alarm(ALARM, outgoing)

    def _on_reply(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if not self._is_needed:
            return
        if reply == Refusal("too_late"):  # its cluster has gone on without it
            self._end(Outcome.LATE, None, now)
        elif isinstance(reply, RosterReply | Refusal) and reply != Refusal("not_yet", retry=True):
            self._signed_at = min(self._signed_at, now)
            self._out.hasten_alarm(ALARM, now + self._next_pause(now))
            self._take(reply, now)
