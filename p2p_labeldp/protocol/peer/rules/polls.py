"""Schedules the polls with which a peer or a site asks the learner for the pool and its quorum certificate.

A peer that has nothing more to say lets the learner *hold* its poll: the reply then comes when there is news, so one
poll is enough for each step. A lost poll looks like a held one until that time is over. So the first holds are
short, and retries are not held. On a network that loses messages all holds are short, and a poll is held only if the
learner has confirmed its content before.

The learner may also reply at once. Polls therefore back off exponentially, so that a long wait costs few requests. The
backoff is reset when the peer has something new for the learner. A learner with many waiting peers can ask for a longer
interval.

A poll without a reply is lost, or waits in the learner's queue. Retrying it in the second case would make the queue
longer for everyone, until no report gets through. So both the poll interval and the retry timeout grow with the
learner's last round-trip time.

In a round with a grace period, the interval grows further while nothing happens, and with relaying it can reach many
minutes. A poll without a reply is still retried soon, and backs off only by the learner's silence
(``runtime.waiting``).
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import AnyMessage, GetPool, PoolReply, Refusal
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import BACKOFF_FACTOR, WAIT_SECONDS
from p2p_labeldp.runtime.waiting import FIRST_PAUSE_SECONDS

ALARM = "poll"
OVERDUE_FACTOR = 3.0  # multiple of the last round-trip time, after which a poll is probably lost
MIN_RETRY_TIMEOUT_SECONDS = 1.25
MIN_HOLD_SECONDS = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class PollSchedule:
    """What sets the intervals between polls.

    Args:
        deadlines: Those of the manifest.
        first_pause: The shortest interval, in seconds, with which the backoff begins.
        mail: That of the manifest, with which the interval can grow further (``waiting.long_backoff``).
        has_grace_period: Whether the learner waits for a member whose poll is late.
    """

    deadlines: Deadlines
    first_pause: float = FIRST_PAUSE_SECONDS
    mail: float = 0.0
    has_grace_period: bool = False

    @property
    def max_pause(self) -> float:
        """The interval at which the usual backoff ends, so that enough polls fit into the last phase."""
        pause_that_fits = (self.deadlines.report - self.deadlines.closing) / waiting.MIN_POLLS_LEFT
        return max(self.first_pause, min(waiting.PAUSE_SECONDS, pause_that_fits))

    @property
    def hold(self) -> int:
        """Seconds for which the learner may hold a poll. With relaying, it has to see at once who is there."""
        if self.mail:
            return 0
        return waiting.HOLD_SECONDS if self.has_grace_period else int(self.max_pause)

    @property
    def longest_silence(self) -> float:
        """Seconds for which a peer need not poll while it calls. The learner waits twice as long in any case."""
        exchange_seconds = self.deadlines.exchange - self.deadlines.join
        return min(exchange_seconds, waiting.QUIET_SECONDS) / 2


@dataclass(frozen=True, slots=True, kw_only=True)
class PollHooks:
    """What the polls of a peer need of its rule. Those of a site need none of it.

    Args:
        before_send: Gets each poll and ``now``, to store what the learner is about to be told.
        is_waiting: Returns whether the next poll will have nothing new until the learner has, so that it may be held.
        kinds: In a round with a grace period, returns the number of kinds of requests that the peer retries.
        on_return: Is called with ``now`` when the learner of such a round replies after a long gap, in which the peer
            may have been suspended or cut off.
    """

    before_send: Callable[[GetPool, float], None] = lambda _poll, _now: None
    is_waiting: Callable[[], bool] = lambda: False
    kinds: Callable[[], int] = lambda: 0
    on_return: Callable[[float], None] = lambda _now: None


_NO_HOOKS = PollHooks()


class Polls:
    """Sends again and again the poll that ``request(now)`` returns. Pools and final refusals go to ``on_reply``.

    It owns the backoff and the alarm ``ALARM``. ``reply_seconds`` returns the time that the learner's last reply took.
    The attribute ``confirmed`` is the latest poll if the learner has replied to it, and otherwise None.
    """

    def __init__(
        self,
        out: Outbox,
        learner: Address,
        schedule: PollSchedule,
        *,
        reply_seconds: Callable[[], float],
        request: Callable[[float], GetPool],
        on_reply: Callable[[PoolReply | Refusal, float], None],
        hooks: PollHooks = _NO_HOOKS,
    ) -> None:
        self._out = out
        self._learner = learner
        self._reply_seconds = reply_seconds
        self._request = request
        self._on_reply = on_reply
        self._hooks = hooks

        # The intervals between polls
        self._schedule = schedule
        self._pause = schedule.first_pause
        self._asked_pause = 0.0  # by the learner
        self._retry_timeout = 0.0  # until the last poll is retried, if it has no reply

        # What has happened so far
        self._latest_poll: GetPool | None = None
        self.confirmed: GetPool | None = None
        self._stopped = False
        self._began_at = math.inf
        self._silent_until = 0.0  # the latest time for the first poll, while that is put off
        self._hold = 0  # of the latest poll
        self._progress_at = 0.0  # also moved by a reply that ends a gap
        self._news_at = 0.0  # not moved by that, or every lost poll would end the long backoff
        self._unanswered_since = math.inf  # when the first poll after the last reply was sent
        self._reply_due = math.inf  # when the next reply would come if the learner answered at once

    def begin(self, now: float) -> None:
        """Sends the first poll after a pause."""
        self._began_at = min(self._began_at, now)
        self._reset_backoff(now)
        self._reply_due = now
        self._out.set_alarm(ALARM, now + max(self._pause, self._reply_seconds()), self._send)

    def begin_after_calls(self, now: float) -> None:
        """Puts the first poll off while ``note_progress`` reports answers, because it would only compete with calls."""
        self._pause = self._schedule.max_pause
        self._silent_until = now + self._schedule.longest_silence
        self.begin(now)
        self._out.hasten_alarm(ALARM, self._silent_until)

    def poll_now(self, now: float) -> None:
        """Polls now, and resets the backoff."""
        self._began_at = min(self._began_at, now)
        self._pause = self._schedule.first_pause
        self._reset_backoff(now)
        self._reply_due = min(self._reply_due, now)
        self._send(now)

    def poll_soon(self, now: float) -> None:
        """Polls after the shortest interval, because other members wait for this peer's relayed answers."""
        self._pause = self._schedule.first_pause
        self._reset_backoff(now)
        self._out.hasten_alarm(ALARM, now + max(self._schedule.first_pause, self._asked_pause))

    def note_progress(self, now: float) -> None:
        """Resets the idle backoff, because the peer has an update that can wait for the next usual poll."""
        if now < self._silent_until:
            self._out.set_alarm(ALARM, min(now + self._schedule.max_pause, self._silent_until))
        elif self._idle_pause(now):
            self._out.hasten_alarm(ALARM, now + max(self._schedule.max_pause, self._asked_pause))
        self._reset_backoff(now)

    def _reset_backoff(self, now: float) -> None:
        self._progress_at = now
        self._news_at = now

    def _idle_pause(self, now: float) -> float:
        """Returns the interval of a peer whose polls get replies without news."""
        usual = waiting.idle_backoff(now - self._progress_at, kinds=self._hooks.kinds())
        return max(usual, waiting.long_backoff(now - self._news_at, mail=self._schedule.mail))

    def _retry_backoff(self, now: float) -> float:
        silence = now - self._unanswered_since
        return waiting.retry_backoff(silence, kinds=self._hooks.kinds(), mail=self._schedule.mail)

    def stop(self) -> None:
        """Stops polling. Later replies are ignored."""
        self._stopped = True
        self._out.clear_alarm(ALARM)

    def _send(self, now: float) -> None:
        grown_timeout = min(BACKOFF_FACTOR * self._retry_timeout, max(waiting.PAUSE_SECONDS, self._asked_pause))
        overdue_after = min(OVERDUE_FACTOR * self._reply_seconds(), WAIT_SECONDS)
        self._retry_timeout = max(MIN_RETRY_TIMEOUT_SECONDS, grown_timeout, overdue_after)
        self._silent_until = 0.0
        poll = self._request(now)
        self._hold = self._choose_hold(now) if self._may_be_held(poll) else 0
        self._unanswered_since = min(self._unanswered_since, now)
        self._out.set_alarm(ALARM, now + max(self._hold + self._retry_timeout, self._retry_backoff(now)), self._send)
        self._hooks.before_send(poll, now)
        self._latest_poll = poll
        self.confirmed = None
        on_reply = partial(self._take_reply, poll, now, self._hold)
        until = now + WAIT_SECONDS
        outgoing = self._out.send(self._learner, poll, on_reply, now, until, WAIT_SECONDS, hold=self._hold)
        self._out.hold_alarm(ALARM, outgoing)

    def _choose_hold(self, now: float) -> int:
        """A lost poll or reply costs the whole hold, so a poll is held only about as long as the peer has waited."""
        waited = now - self._began_at
        if self._out.has_seen_loss:
            waited = min(waited, self._schedule.max_pause)
        return min(self._schedule.hold, max(MIN_HOLD_SECONDS, int(waited)))

    def _may_be_held(self, poll: GetPool) -> bool:
        if not (self._out.allows_holding and self._hooks.is_waiting()):
            return False
        is_retry = poll == self._latest_poll
        return poll == self.confirmed or not (is_retry or self._out.has_seen_loss)

    def _take_reply(
        self, poll: GetPool, sent_at: float, hold: int, reply: AnyMessage | None, _reason: str, now: float
    ) -> None:
        if self._stopped:
            return
        if isinstance(reply, PoolReply):
            self._unanswered_since = math.inf
            self._notice_return(now)
            self._schedule_next_poll(poll, reply, now, held=min(now - sent_at, hold))
            self._on_reply(reply, now)
        elif isinstance(reply, Refusal) and not reply.retry:
            self._on_reply(reply, now)
        elif hold and poll is self._latest_poll:  # it has failed, so it is not being held
            retry_at = sent_at + max(self._retry_timeout, self._retry_backoff(now))
            self._out.hasten_alarm(ALARM, max(now, retry_at))

    def _notice_return(self, now: float) -> None:
        """Calls ``on_return`` if a reply ends a long gap. That matters only in a round with a grace period."""
        if self._hooks.kinds() and now > self._reply_due + waiting.QUIET_SECONDS:
            self._progress_at = now
            self._reply_due = now
            self._hooks.on_return(now)

    def _schedule_next_poll(self, poll: GetPool, reply: PoolReply, now: float, *, held: float) -> None:
        """Counts the seconds for which the poll may have been ``held`` towards the peer's own backoff."""
        if poll != self._latest_poll:
            # This reply does not show that the learner has the newer poll, so it must not start a long backoff.
            self._out.hasten_alarm(ALARM, now + self._hold + max(MIN_RETRY_TIMEOUT_SECONDS, self._retry_timeout))
            return
        self._asked_pause = reply.pause
        self._retry_timeout = 0.0
        self.confirmed = poll
        backoff = max(self._pause, self._reply_seconds(), self._idle_pause(now)) - held
        self._reply_due = now + max(backoff, reply.pause)
        self._out.set_alarm(ALARM, self._reply_due)
        self._pause = min(2 * self._pause, self._schedule.max_pause)
