"""Pauses a deployed outbound-only peer while its round goes on.

If a peer that accepts connections stops, the other members notice at once, because their requests fail. An
outbound-only peer is only expected to poll again at some time. So whatever stops it, it stores no outcome, and the same
command continues its round. It publishes ``Away`` and the outcome ``waiting``, and that is all. There are three such
cases:

* It was started for one short session, a *visit* (``--once``), and has done all that is possible for now.
* Its visit has failed, for example because of clock skew, or because the learner did not answer.
* Its owner or its system has stopped it.
"""

import asyncio
import math
from collections.abc import Awaitable

from p2p_labeldp.events import Away, Ended, Event, Explained, Name, Outcome, Reason, printable
from p2p_labeldp.network.peer_causes import explain_outcome
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.sockets.host import Host, Sink
from p2p_labeldp.runtime.sockets.http.proxy import with_advice
from p2p_labeldp.runtime.sockets.stop_signals import first_of

FIRST_ANSWER_SECONDS = 5.0  # timeout of a visit's manifest request
MAX_VISIT_SECONDS = 30.0  # timeout of a whole visit, which usually takes less than a second
SECONDS_PER_PEER = 1.0  # added for each further peer of the process, because they take turns
TIMED_OUT = "the learner stopped answering during the visit"


class VisitWatcher:
    """Passes on the events of the peer ``name`` to ``sink``, and notices when the peer has nothing left to do."""

    def __init__(self, name: Name, sink: Sink) -> None:
        self._name = name
        self._sink = sink
        self._away = asyncio.Event()
        self.has_outcome = False

    def __call__(self, event: Event) -> None:
        self._sink(event)
        self.has_outcome |= isinstance(event, Ended)
        if isinstance(event, Away):
            self._away.set()

    async def run(self, work: Awaitable[None], *, stopped: asyncio.Event | None, seconds: float | None) -> bool:
        """Runs ``work`` until it is done, the peer is away, or ``stopped`` is set. Returns False after ``seconds``."""
        try:
            async with asyncio.timeout(seconds):
                await first_of(work, self._away.wait(), *([] if stopped is None else [stopped.wait()]))
        except TimeoutError:
            return False
        return True

    def conclude(
        self, setup: PeerSetup, host: Host, failure: Ended | None, *, in_time: bool, proxy_advice: str = ""
    ) -> None:
        """Publishes how a peer has stopped that has no outcome of its round. ``failure`` has kept it from the round."""
        cause = ""
        if failure and failure.outcome is Outcome.UNREACHABLE and proxy_advice:
            cause = _append_last_failure(with_advice("the learner did not answer", proxy_advice), host)
        elif failure:
            cause = _append_last_failure(explain_outcome(failure), host)
        elif not in_time:
            cause = _append_last_failure(with_advice(TIMED_OUT, proxy_advice), host)

        if setup.is_in_a_round:
            self.pause(host, cause=cause, over_by=setup.over_by if cause else None)
        elif not cause:  # it was stopped before it could join
            self(Ended(peer=self._name, outcome=Outcome.ABSTAINED, reason=Reason.NOT_READY))
        else:
            failure = failure or Ended(peer=self._name, outcome=Outcome.UNREACHABLE)
            has_no_news = failure.outcome is Outcome.UNREACHABLE or failure.reason is Reason.CLOCK_SKEW
            is_done = setup.once and setup.spent and not (setup.has_changed_learner or setup.has_changed_label)
            earlier_outcome = None
            if is_done and has_no_news:  # its learner can be gone by now
                earlier_outcome = setup.last_outcome()
            if earlier_outcome is not None:
                self(Explained(peer=self._name, is_earlier=True))
            elif failure.outcome is Outcome.UNREACHABLE:
                self(Explained(peer=self._name, cause=cause))
            self(earlier_outcome or failure)

    def pause(self, host: Host, *, cause: str = "", over_by: float | None = None) -> None:
        """Publishes that the peer has to come back, and when. After a failure, that is as soon as possible."""
        if not self._away.is_set():
            seconds = 0.0
            at = 0.0
            peer = host.machine
            if isinstance(peer, Peer):
                manifest = peer.opened.manifest
                at = host.now
                longest_pause = max(2 * waiting.QUIET_SECONDS, waiting.long_backoff(math.inf, mail=manifest.mail))
                return_by = manifest.last_roster_at if peer.rule is None else manifest.limit
                allowed_seconds = manifest.mail - longest_pause  # the learner counts from the peer's last poll
                seconds = 0.0 if cause else max(min(allowed_seconds, return_by - at), 0.0)
            self(Away(peer=self._name, at=at, seconds=seconds, cause=cause, over_by=over_by))
        self(Ended(peer=self._name, outcome=Outcome.WAITING))


def _append_last_failure(cause: str, host: Host) -> str:
    """Adds the error of the last request."""
    return cause + f" ({printable(host.last_failure)})" if host.last_failure else cause
