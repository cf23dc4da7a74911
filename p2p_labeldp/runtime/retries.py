"""The retransmission policy of all parties: a request is retried until it has a final reply.

A request without a reply was either lost or waits in a queue. Retrying it helps in the first case, and makes the queue
longer in the second. A queue keeps the order of requests, so a reply to a later one shows that the earlier one is lost.
TCP detects loss in the same way (RFC 8985). Retries are sent only on the ticks of an alarm, whose period is the *retry
interval* (``RetryPolicy.beat``):

    the last attempt of a request                                  is retried on the first tick
    failed, or got a temporary refusal                             after that
    is *overtaken*: an attempt sent no earlier has its reply       after 1.5 times the smoothed round-trip time
    is unanswered, like all others                                 after the retry timeout: see ``silence``

A sender of many requests can use exponential backoff, so that dead parties do not keep it busy. In a round with a grace
period, the retry interval itself grows once all recipients have been silent for long (``waiting.retry_backoff``). In
the end each tick retries only one request, as a probe. As soon as one has its final reply, all others are retried at
the usual interval again. A temporary refusal is no silence: the sender then waits for its recipient, and asks again as
rarely as any party that waits (``waiting.backoff``). If that attempt is lost, it is retried soon.

The last request of a sender cannot be overtaken, and its recipient may be gone before the retry timeout. Such a request
can be repeated once early, like TCP's *tail loss probe*. Its other attempts keep their times, so a busy recipient gets
only one request more. A sender that has seen loss goes on with such probes until its retry timeout.

These times count from the moment when an attempt leaves the send queue of its process (``outgoing``). Until then it is
never retried. And while the sender has used up its quota of that queue, it makes no further attempt, and its alarm is
paused. A request whose attempt has ended still goes before those that are added later, because a stream of new requests
could keep the alarm paused for ever.

Earlier attempts stay in flight, and the first final reply counts. The policy never looks at the content of a request,
so the pattern of retries cannot distinguish a real request from a dummy one.
"""

import math
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message, Refusal
from p2p_labeldp.runtime.machine import MAX_SECONDS_A_SEND, Continuation
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.outgoing import Transit

LEAST_BEAT_SECONDS = 0.2  # a server allows each sender twice this rate
WAIT_SECONDS = 2 * MAX_SECONDS_A_SEND  # longest timeout of an attempt; a late reply spares a busy party a retry
_OVERDUE_FACTOR = 1.5  # multiple of the round-trip time; a reply that is only a little slower is not lost
_MAX_OPEN_ATTEMPTS = 3  # an attempt times out after this many retry delays, because it holds a connection
BACKOFF_FACTOR = 1.25  # per lost attempt; small, because a lossy link needs a dozen attempts in one phase
_QUICK_ATTEMPTS = 12  # further ones are rarer, as the other party may be gone; at 20 % loss, 1 in 200,000 needs more

type Try = tuple[Address, Message, Continuation]
"""One attempt: its recipient, its message, and the callback for its result, unless the request has ended by then."""


def silence(tries: int, patience: float = MAX_SECONDS_A_SEND) -> float:
    """Returns the seconds until the next retry, if ``tries`` attempts are unanswered and none was overtaken.

    The first delay is the full retry timeout, ``patience``, so that a busy party can drain its queue.
    """
    return patience / _MAX_OPEN_ATTEMPTS if 1 < tries <= _QUICK_ATTEMPTS else patience


def timeout(pause: float) -> float:
    """Returns the seconds for which an attempt waits for its reply, if the next is due after ``pause`` seconds."""
    return min(WAIT_SECONDS, _MAX_OPEN_ATTEMPTS * pause)


@dataclass(frozen=True, slots=True, kw_only=True)
class RetryPolicy:
    """How soon, how long and how many requests are retried.

    Args:
        beat: The retry interval: seconds between two ticks of the retry alarm.
        patience: The retry timeout: seconds until an unanswered request is retried, at most ``MAX_SECONDS_A_SEND``.
        until: Time at which all attempts time out. On the last tick before it, every request is retried.
        at_once: Maximum number of requests in flight. Those whose next attempt is due do not count.
        max_backoff: Cap of the backoff after failed, refused and overtaken attempts, in seconds. Default: no backoff.
        kinds: Number of kinds of requests that the sender retries, which share the rate of ``waiting.retry_backoff``.
            With 0, as in a round without a grace period, the retry interval never grows.
        tail_probe: Seconds after which an unanswered first attempt is repeated, between the ticks. It is for a
            single request. Default: no such repeat.
        mail: That of the manifest, with which the retry interval can grow further (``waiting.long_backoff``).
    """

    beat: float
    patience: float = MAX_SECONDS_A_SEND
    until: float = math.inf
    at_once: float = math.inf
    max_backoff: float = 0.0
    kinds: int = 0
    tail_probe: float | None = None
    mail: float = 0.0


@dataclass(slots=True, eq=False)
class _RetriedRequest:
    make: Callable[[], Try | None]
    attempts: int = 0  # since its last reply
    first_at: float = 0.0  # when the first of these attempts was sent
    last_at: float = 0.0
    unanswered_since: float = math.inf  # like ``first_at``, but attempts that failed in the send queue count too
    backoff: float = 0.0  # delay after its latest failure or refusal
    not_before: float = 0.0
    hurried_at: float = -math.inf  # when an attempt was last sent between two ticks
    transit: Transit = Transit.SENT  # of its last attempt, until that has a result


@dataclass(slots=True)
class _OpenAttempt:
    request: _RetriedRequest
    then: Continuation
    sent_at: float
    has_left: bool = True


class Retries:
    """Sends the requests of a state machine that share one retry alarm, and retries each until it has a final reply."""

    def __init__(self, machine: Outbox, alarm: str, policy: RetryPolicy) -> None:
        self._machine = machine
        self._alarm = alarm
        self._policy = policy
        self._retry_interval = max(LEAST_BEAT_SECONDS, policy.beat)
        self._retry_timeout = min(MAX_SECONDS_A_SEND, policy.patience)
        self._tail_probe_alarm = f"{alarm}, early"

        self._open: dict[_RetriedRequest, bool] = {}  # requests without a final reply, and whether each is in `_due`
        self._due: deque[_RetriedRequest] = deque()
        self._in_flight: set[_RetriedRequest] = set()  # requests whose last attempt can still be answered in time
        self._queued: set[_RetriedRequest] = set()  # requests whose last attempt is still in the send queue
        self._failed: dict[_RetriedRequest, None] = {}  # their last attempt has ended, and they wait for a tick
        self._alarm_is_paused = False  # whether the alarm is off until there is room in the send queue
        self._has_skipped_tick = False  # whether the latest tick found no room there
        self._answered_attempt_at = -math.inf  # when the latest answered attempt was sent
        self._reply_seconds = 0.0  # smoothed round-trip time
        self._progress_at = 0.0
        self._rests_until = 0.0  # the end of the backoff, before which only requests that may be lost are retried

    def add(self, make: Callable[[], Try | None], now: float) -> Callable[[float], None]:
        """Starts a request. ``make`` returns each attempt, or None if the request is no longer needed.

        Returns a function of ``now`` that cancels the backoff, for when the other party has shown that it is alive.
        """
        if not self._open:
            self._machine.set_alarm(self._alarm, now + self._retry_interval, self.on_beat)
        if self._has_skipped_tick:
            for failed in [one for one in self._failed if now >= one.not_before]:
                self._make_due(failed)
        request = _RetriedRequest(make)
        self._open[request] = True
        self._due.append(request)
        self.note_progress(now)
        self._send_due(now)
        return partial(self._cancel_backoff, request)

    def note_progress(self, now: float) -> None:
        """Returns to the usual retry interval, because unresponsive parties may be back."""
        self._progress_at = self._rests_until = now
        self._machine.hasten_alarm(self._alarm, now + self._retry_interval)

    def _backoff(self, now: float) -> float:
        return waiting.backoff(now - self._progress_at, kinds=self._policy.kinds, mail=self._policy.mail)

    def _may_be_lost(self, request: _RetriedRequest, now: float) -> bool:
        """Whether a request is unanswered, and its recipient's silence is too short for a backoff."""
        silence = now - max(request.unanswered_since, self._progress_at)
        return silence >= 0 and not waiting.retry_backoff(silence, kinds=self._policy.kinds, mail=self._policy.mail)

    def _cancel_backoff(self, request: _RetriedRequest, now: float) -> None:
        """Cancels a request's backoff. If the next tick is far away, it retries at once, but only once per tick.

        That attempt cancels the other party's backoff in turn. Without the limit, two parties whose replies are lost
        would send each other requests as fast as the network carries them.
        """
        request.backoff = request.not_before = 0.0
        if request.transit is not Transit.SENT:
            return
        if 0 < self._backoff(now) <= now - request.hurried_at and self._open.get(request) is False:
            request.hurried_at = now
            self._make_due(request)
            self._send_due(now)

    def _make_due(self, request: _RetriedRequest) -> None:
        self._in_flight.discard(request)
        self._failed.pop(request, None)
        self._open[request] = True
        self._due.append(request)

    def stop(self) -> None:
        """Gives up all requests. Their replies are ignored."""
        self._open.clear()
        self._due.clear()
        self._in_flight.clear()
        self._queued.clear()
        self._failed.clear()
        self._clear_alarms()

    def _clear_alarms(self) -> None:
        self._machine.clear_alarm(self._alarm)
        if self._policy.tail_probe is not None:
            self._machine.clear_alarm(self._tail_probe_alarm)

    def on_beat(self, now: float) -> None:
        """Retries the requests that are due. An alarm that fires late makes one tick, not all that it missed."""
        if now > self._policy.until or not self._open:
            return
        self._alarm_is_paused = self._has_skipped_tick = not self._has_room_in_queue
        if self._alarm_is_paused:
            return
        self._machine.set_alarm(self._alarm, now + self._retry_interval)
        is_last = now + self._retry_interval > self._policy.until
        overdue = [one for one, due in self._open.items() if not due and (is_last or now >= self._next_attempt_at(one))]
        # A deferred attempt frees its slot like a lost one, so that a dead host cannot stall the sender.
        self._in_flight.difference_update(one for one in overdue if one.transit is Transit.SET_ASIDE)
        overdue = [one for one in overdue if one.transit is Transit.SENT]
        for request in self._not_backing_off(overdue, now):
            self._make_due(request)
        self._send_due(now)
        if now >= self._rests_until:
            self._rests_until = now + self._backoff(now)
        is_resting = self._rests_until > now + self._retry_interval
        if is_resting and self._open and not any(self._may_be_lost(one, now) for one in self._open):
            self._machine.set_alarm(self._alarm, self._rests_until)

    def _not_backing_off(self, overdue: list[_RetriedRequest], now: float) -> list[_RetriedRequest]:
        """Returns the requests that may be lost, and when a backoff ends also the others, or at last one of them."""
        is_slow = self._policy.kinds and now >= self._progress_at + waiting.SLOW_SECONDS
        if now >= self._rests_until and not is_slow:
            return overdue
        lost = [one for one in overdue if self._may_be_lost(one, now)]
        if now < self._rests_until:
            return lost
        others = (one for one in overdue if not self._may_be_lost(one, now))
        return lost + sorted(others, key=lambda request: request.last_at)[:1]

    def _next_attempt_at(self, request: _RetriedRequest) -> float:
        if request in self._in_flight:
            return request.last_at + self._delay_after_attempt(request)
        return request.not_before

    def _delay_after_attempt(self, request: _RetriedRequest) -> float:
        if self._answered_attempt_at < request.first_at:
            return silence(request.attempts, self._retry_timeout)
        if request.attempts <= _QUICK_ATTEMPTS:
            grown = min(self._policy.max_backoff, self._retry_interval * BACKOFF_FACTOR ** (request.attempts - 1))
        elif request.last_at - request.first_at < waiting.LOSS_SECONDS:
            grown = min(waiting.PAUSE_SECONDS, self._retry_timeout)
        else:
            return self._retry_timeout
        return max(self._retry_interval, grown, _OVERDUE_FACTOR * self._reply_seconds)

    @property
    def _has_room_in_queue(self) -> bool:
        return len(self._queued) < self._machine.queue_quota

    def _send_due(self, now: float) -> None:
        while (
            self._due
            and len(self._in_flight) < self._policy.at_once
            and self._has_room_in_queue
            and now <= self._policy.until
        ):
            request = self._due.popleft()
            attempt = request.make() if request in self._open else None
            if attempt is None:
                self._close_request(request)
            else:
                self._send_attempt(request, attempt, now)
        if self._alarm_is_paused and self._has_room_in_queue:
            self._alarm_is_paused = False
            self._machine.set_alarm(self._alarm, now + self._retry_interval)

    def _send_attempt(self, request: _RetriedRequest, attempt: Try, now: float) -> None:
        if not request.attempts:
            request.first_at = now
        request.attempts += 1
        request.last_at = now
        request.unanswered_since = min(request.unanswered_since, now)
        self._open[request] = False
        self._in_flight.add(request)

        to, message, then = attempt
        pause = self._retry_timeout if request.attempts == 1 else self._delay_after_attempt(request)
        until = min(self._policy.until, now + timeout(pause))
        open_attempt = _OpenAttempt(request, then, sent_at=now)
        on_result = partial(self._handle_result, open_attempt)
        outgoing = self._machine.send(to, message, on_result, now, until, WAIT_SECONDS)
        if outgoing.transit is Transit.QUEUED:
            outgoing.on_move = partial(self._handle_move, open_attempt)
            open_attempt.has_left = False
            request.transit = Transit.QUEUED
            self._queued.add(request)
        self._plan_tail_probe(request, now)

    def _plan_tail_probe(self, request: _RetriedRequest, now: float) -> None:
        if self._policy.tail_probe is not None and request.attempts == 1 and request.transit is Transit.SENT:
            due_at = now + self._policy.tail_probe
            self._machine.set_alarm(self._tail_probe_alarm, due_at, partial(self._send_tail_probe, request))

    def _send_tail_probe(self, request: _RetriedRequest, now: float) -> None:
        """Repeats a first attempt that is still unanswered. The repeat does not count as an attempt."""
        is_unanswered = request in self._in_flight and request.attempts == 1 and request.transit is Transit.SENT
        attempt = request.make() if is_unanswered and now <= self._policy.until else None
        if attempt is None:
            return
        to, message, then = attempt
        on_result = partial(self._handle_result, _OpenAttempt(request, then, sent_at=now))
        until = min(self._policy.until, now + self._retry_timeout)
        self._machine.send(to, message, on_result, now, until, WAIT_SECONDS)
        if self._machine.has_seen_loss:
            self._plan_tail_probe(request, now)

    def _handle_move(self, open_attempt: _OpenAttempt, transit: Transit, now: float) -> None:
        """Restarts the timeout of an attempt, and gives its slot in the queue to the next one."""
        request = open_attempt.request
        if request not in self._open:
            return
        open_attempt.sent_at = now
        open_attempt.has_left = transit is Transit.SENT
        request.transit = transit
        request.last_at = now
        if request.attempts <= 1:
            request.first_at = now
        self._queued.discard(request)
        self._in_flight.add(request)
        self._plan_tail_probe(request, now)
        self._send_due(now)

    def _forget_unsent_attempt(self, request: _RetriedRequest, now: float) -> None:
        """Discounts an attempt that failed before it was sent. The next one would fare no better for a while."""
        request.transit = Transit.SENT
        request.attempts = max(request.attempts - 1, 0)
        request.not_before = now + self._retry_timeout
        self._queued.discard(request)

    def _handle_result(self, open_attempt: _OpenAttempt, reply: Message | None, reason: str, now: float) -> None:
        request = open_attempt.request
        sent_at = open_attempt.sent_at
        if request not in self._open:
            return
        if not open_attempt.has_left:
            self._forget_unsent_attempt(request, now)
        if sent_at == request.last_at:
            self._in_flight.discard(request)
            is_due = self._open[request]
            if not is_due and request.transit is Transit.SENT:
                self._failed[request] = None
            if reason != "timeout":
                request.backoff = min(self._policy.max_backoff, 2 * request.backoff or self._retry_interval)
                request.not_before = now + request.backoff
        if reply is not None:
            self._reply_seconds = ((self._reply_seconds or now - sent_at) + now - sent_at) / 2
            self._answered_attempt_at = max(self._answered_attempt_at, sent_at)
            request.attempts = 0
            request.unanswered_since = math.inf
            if is_final(reply):
                self._close_request(request)
                self.note_progress(now)
        open_attempt.then(reply, reason, now)
        if not self._machine.over:
            self._send_due(now)

    def _close_request(self, request: _RetriedRequest) -> None:
        self._open.pop(request, None)
        self._failed.pop(request, None)
        self._queued.discard(request)
        self._in_flight.discard(request)
        if not self._open:
            self._clear_alarms()


def is_final(reply: Message | None) -> bool:
    """Whether a reply ends its request, which any reply does except a temporary refusal."""
    return reply is not None and not (isinstance(reply, Refusal) and reply.retry)
