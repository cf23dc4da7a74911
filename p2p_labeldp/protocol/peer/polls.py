"""When a peer or a site asks the learner for the pool and its certificate.

The pauses between polls double, so that a long wait costs few requests. They start again when the peer has news for the
learner. A learner with many waiting peers can ask for longer pauses.

A poll without a reply is lost, or waits in the learner's queue. Repeating it in the second case would make the queue
longer for everyone, until no report gets through. So both the pauses and the wait for a reply grow with the time that
the learner took for its last reply.
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from p2p_labeldp.protocol.messages import AnyMessage, GetPool, PoolReply, Refusal
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.protocol.retries import WAIT_SECONDS

if TYPE_CHECKING:
    from p2p_labeldp.protocol.sites.site import SiteMachine

ALARM = "poll"
FIRST_PAUSE_SECONDS, LONGEST_PAUSE_SECONDS = 0.25, 4.0
POLLS_A_PHASE = 4  # fit into the report phase, because a peer needs three replies after the pool is fixed
OVERDUE = 3.0  # multiple of the time of the last reply, after which a poll is probably lost
LEAST_SILENCE_SECONDS = 1.25
SILENCE_GROWTH = 1.25  # relieves a learner that has too many requests, and still leaves a lossy link many tries


class Polls:
    """Sends the poll that ``request`` returns, again and again, and passes pools and final refusals to ``on_reply``."""

    def __init__(
        self,
        peer: "Participant | SiteMachine",
        *,
        request: Callable[[], GetPool],
        on_reply: Callable[[PoolReply | Refusal, float], None],
    ) -> None:
        self._peer = peer
        self._request = request
        self._on_reply = on_reply
        ends = peer.opened.manifest.deadlines
        fitting = (ends.report - ends.closing) / POLLS_A_PHASE
        self._longest = max(FIRST_PAUSE_SECONDS, min(LONGEST_PAUSE_SECONDS, fitting))
        self._pause = FIRST_PAUSE_SECONDS
        self._asked_pause = 0.0  # by the learner
        self._silence = 0.0  # until the last poll is repeated, if it has no reply
        self._latest: GetPool | None = None
        self._stopped = False

    def begin(self, now: float) -> None:
        """Sends the first poll after a pause."""
        self._peer.set_alarm(ALARM, now + max(self._pause, self._peer.learner_seconds), self._send)

    def at_once(self, now: float) -> None:
        """Polls now, and starts the pauses again."""
        self._pause = FIRST_PAUSE_SECONDS
        self._send(now)

    def stop(self) -> None:
        """Stops polling. Later replies are ignored."""
        self._stopped = True
        self._peer.clear_alarm(ALARM)

    def _send(self, now: float) -> None:
        peer = self._peer
        grown = min(SILENCE_GROWTH * self._silence, max(LONGEST_PAUSE_SECONDS, self._asked_pause))
        self._silence = max(LEAST_SILENCE_SECONDS, grown, min(OVERDUE * peer.learner_seconds, WAIT_SECONDS))
        peer.set_alarm(ALARM, now + self._silence, self._send)
        self._latest = poll = self._request()
        peer.send(peer.learner, poll, partial(self._take, poll), now, now + WAIT_SECONDS, WAIT_SECONDS)

    def _take(self, poll: GetPool, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if self._stopped:
            return
        if isinstance(reply, PoolReply) and poll != self._latest:
            # This reply does not show that the learner has the newer poll, so it must not start a long pause.
            self._peer.hasten_alarm(ALARM, now + max(LEAST_SILENCE_SECONDS, self._silence))
            self._on_reply(reply, now)
        elif isinstance(reply, PoolReply):
            self._asked_pause, self._silence = reply.pause, 0.0
            self._peer.set_alarm(ALARM, now + max(self._pause, reply.pause, self._peer.learner_seconds))
            self._pause = min(2 * self._pause, self._longest)
            self._on_reply(reply, now)
        elif isinstance(reply, Refusal) and not reply.retry:
            self._on_reply(reply, now)
