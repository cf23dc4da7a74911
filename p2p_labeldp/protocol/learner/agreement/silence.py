"""Measures for how long a cluster has been inactive. Only the time in which the learner was running counts.

In a round with relaying (``mail``), the learner goes on without a missing member only after a long silence, because
members can be offline for hours between two connections. The time in which the learner itself was down must not count,
since nobody could connect then. But if each restart began the count anew, a learner that restarts every hour would wait
for ever. So it checkpoints the count now and then, and continues from there.
"""

from p2p_labeldp.protocol.stored_events import Waited
from p2p_labeldp.runtime.outbox import Outbox

STEPS = 16  # events that are stored in a silence of the usual length; a restart loses at most one step


class Silence:
    """The silence of one cluster. The learner mostly waits for ``usual`` seconds, and at most for ``longest``."""

    def __init__(self, out: Outbox, *, cluster: int, usual: float, longest: float) -> None:
        self._out = out
        self._cluster = cluster
        self._step = usual / STEPS
        self._longest = longest
        self._seconds = 0.0
        self._stored_seconds = 0.0
        self._measured_at = 0.0

    def recall(self, event: Waited) -> None:
        """Continues from a stored event after a restart."""
        self._seconds = event.seconds
        self._stored_seconds = event.seconds
        self._measured_at = event.at

    def length_at(self, now: float, *, news_at: float, started: float) -> float:
        """Returns the seconds of silence. ``started`` is the time since which the learner has run without a break."""
        counted = 0.0 if news_at >= self._measured_at else self._seconds
        counts_from = max(self._measured_at, news_at, started)
        return counted + max(now - counts_from, 0.0)

    def measure(self, now: float, *, news_at: float, started: float) -> float:
        """Returns what ``length_at`` returns, and stores it now and then."""
        if news_at >= self._measured_at:
            self._stored_seconds = 0.0
        self._seconds = self.length_at(now, news_at=news_at, started=started)
        self._measured_at = now

        has_grown_a_step = self._seconds >= self._stored_seconds + self._step
        if has_grown_a_step and self._stored_seconds < self._longest:
            self._stored_seconds = self._seconds
            self._out.persist(Waited(peer=self._out.name, at=now, cluster=self._cluster, seconds=self._seconds))
        return self._seconds
