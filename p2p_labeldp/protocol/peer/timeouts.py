"""The timeouts of a peer's requests, as fractions of the exchange phase. ``runtime.retries`` has the retry policy."""

from p2p_labeldp.defaults import LEAST_EXCHANGE_SECONDS
from p2p_labeldp.protocol.manifest import Deadlines, Manifest
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy

ASK_TRIES = 4  # attempts of an unanswered call that fit into the exchange phase
TIMED_TRIES = 2  # the same for the shorter phase of a timetable; more would leave too little time for a reply
REPEATS = 2  # a member retries a refused call at least this often within ``retry_timeout``
# The retry timeout of a request to the learner is a third of the time that is left. Below 5 s, it would fill its queue.
_LEARNER_ATTEMPTS = 3
_MIN_LEARNER_TIMEOUT_SECONDS = 5.0
# No call starts in the last quarter of ``retry_timeout``, so that a reply that takes a little longer than others still
# arrives within the phase. In a deployment this margin is at least 0.1 s.
_MARGIN = 0.25
_MIN_RETRY_TIMEOUT_SECONDS = LEAST_EXCHANGE_SECONDS / ASK_TRIES
LEAST_TIMED_SECONDS = TIMED_TRIES * _MIN_RETRY_TIMEOUT_SECONDS
"""Shortest exchange phase in a timetable of a deployed round of resampling."""


def exchange_is_shorter(deadlines: Deadlines, least_seconds: float) -> bool:
    """Whether the exchange phase is shorter than ``least_seconds``, apart from rounding errors."""
    return deadlines.exchange - deadlines.join < least_seconds - 1e-9


class PeerSchedule:
    """The deadlines that a peer follows, and the timeouts and retries that fit them.

    All parts of the peer read it, and only ``early_phases`` calls ``follow``.
    """

    def __init__(self, manifest: Manifest) -> None:
        self.deadlines = manifest.deadlines
        self.timetable = b""  # the learner's signed earlier deadlines; empty if those of the manifest apply
        self.period = manifest.gossip_period
        self.has_grace_period = manifest.grace_period > 0  # see ``runtime.waiting``
        self.mail = manifest.mail  # seconds for which a member may be away in a round with relaying

    def follow(self, timetable: bytes, deadlines: Deadlines) -> None:
        """Replaces the manifest's deadlines by those of a verified timetable."""
        self.timetable = timetable
        self.deadlines = deadlines

    @property
    def repeat_seconds(self) -> float:
        """Longest time until a failed request is retried."""
        return min(self.period, (self.deadlines.exchange - self.deadlines.join) / ASK_TRIES)

    @property
    def retry_timeout(self) -> float:
        """Seconds after which a call is retried although no other call has a reply."""
        attempts = TIMED_TRIES if self.timetable else ASK_TRIES
        return (self.deadlines.exchange - self.deadlines.join) / attempts

    @property
    def between_tries(self) -> float:
        """Longest time until a member retries a call after a temporary refusal."""
        return self.retry_timeout / REPEATS

    @property
    def last_try(self) -> float:
        """Time after which no call is sent."""
        return self.deadlines.exchange - _MARGIN * self.retry_timeout

    @property
    def able_until(self) -> float:
        """Latest time at which a peer can accept its roster and still get one attempt of every call to it."""
        return min(self.deadlines.exchange - self.repeat_seconds, self.last_try - self.between_tries)

    def make_learner_retries(
        self, out: Outbox, alarm: str, now: float, until: float, *, tail_probe: float | None = None
    ) -> Retries:
        """Returns the retries of a request to the learner, which go on up to ``until``. See ``RetryPolicy``."""
        retry_timeout = max(_MIN_LEARNER_TIMEOUT_SECONDS, (until - now) / _LEARNER_ATTEMPTS)
        retry_interval = self.repeat_seconds / 2
        kinds = 1 if self.has_grace_period else 0
        policy = RetryPolicy(
            beat=retry_interval,
            patience=retry_timeout,
            until=until,
            kinds=kinds,
            tail_probe=tail_probe,
            mail=self.mail,
        )
        return Retries(out, alarm, policy)
