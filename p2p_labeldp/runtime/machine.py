"""Base of the protocol state machines: alarms, effects and pending requests.

The state machines are sans-I/O: they never touch a socket, a disk or a clock. A machine's host (``sockets.host`` for
asyncio, ``virtual.network`` for the virtual clock) calls ``start``, ``receive``, ``moved``, ``answered``, ``failed``,
``wake`` and ``close``. The last argument, ``now``, is the time in seconds since the round opened. After each call the
host carries out ``effects`` in order, and calls ``wake`` at the time ``wake_at``. A stored event is on disk before any
later request leaves, and before the reply that ``receive`` has returned.

An *alarm* is a named time at which the state machine wants a handler called. Only the host has real timers.
"""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any

from msgspec import UNSET

from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.events import SHORT_ID, Event, Exchanged, Name, Rejected
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message, Refusal, encode
from p2p_labeldp.runtime.effects import Effect, Notify, Observed, Persist, Send
from p2p_labeldp.runtime.outgoing import Continuation as Continuation
from p2p_labeldp.runtime.outgoing import Outgoing, Transit

MAX_SECONDS_A_SEND = 10.0  # longest timeout of a request that is sent once
MIN_SECONDS_A_SEND = 0.05
NEVER = (math.inf, "")  # time and name of the next alarm if there is none


class StateMachine(ABC):
    """Base class of the state machines of peers and learners."""

    name: Name  # of the peer or learner, in events
    refusal_detail = ""  # what was wrong with the request that ``receive`` has just refused, for its sender and the log
    queue_quota = math.inf  # how many requests it may have queued; a host that applies backpressure sets it
    allows_holding = True  # whether its requests can wait at their recipient; a host that cannot do that resets it
    has_seen_loss = False  # whether a request has timed out; private ones do not count, as their recipient is secret

    def __init__(self) -> None:
        self._effects: list[Effect] = []
        self._pending_requests: dict[int, Outgoing] = {}
        self._next_send = 0
        self._alarms: dict[str, tuple[float, str]] = {}  # name -> time and name
        self._next_alarm: tuple[float, str] = NEVER  # the earliest alarm, cached because every message needs it
        self._handlers: dict[str, Callable[[float], None]] = {}
        self._held_alarms: dict[str, tuple[Outgoing, float]] = {}  # name -> queued request and retry delay

    # -- implemented by each state machine -------------------------------------------------------------------------

    @property
    @abstractmethod
    def over(self) -> bool:
        """Whether the state machine has finished. No alarm fires after that."""

    @abstractmethod
    def start(self, now: float) -> None:
        """Joins the round, which opened ``now`` seconds ago."""

    @abstractmethod
    def receive(self, message: Any, sender: bytes, now: float) -> Message:
        """Returns the reply to a message. The host has verified the sender."""

    @abstractmethod
    def close(self, now: float) -> None:
        """Ends the round for this peer or learner without waiting for the deadlines."""

    @property
    def records(self) -> int:
        """Number of known peer records."""
        return 0

    @property
    def members(self) -> list[Address]:
        """Addresses among which the state machine chooses in secret whom to call. Empty until it knows them."""
        return []

    @property
    def lacks(self) -> str | None:
        """Reason why the state machine cannot serve other peers yet, or None."""
        return None

    @property
    def times_requests(self) -> bool:
        """Whether events may show when its requests ended."""
        return False

    def hides(self, kind: type[Message]) -> bool:
        """Whether logs, events and counts must now leave out the requests of this kind, and their replies."""
        return kind._private

    # -- called by the host ----------------------------------------------------------------------------------------

    def moved(self, send_id: int, transit: Transit, now: float) -> None:
        """Notes that a queued ``Send`` was deferred (``Transit.SET_ASIDE``), or has left the send queue."""
        request = self._pending_requests[send_id]
        request.transit = transit
        if transit is Transit.SENT:
            self._restart_held_alarm(request, now)
        if request.on_move is not None and not self.over:
            request.on_move(transit, now)

    def answered(self, send_id: int, reply: Message, now: float) -> None:
        """Handles the reply to an earlier ``Send``."""
        self._handle_result(send_id, reply, "", now)

    def failed(self, send_id: int, reason: str, now: float) -> None:
        """Handles an earlier ``Send`` that got no reply. ``reason`` is ``timeout`` or ``unreachable``."""
        self._handle_result(send_id, None, reason, now)

    def wake(self, now: float) -> None:
        """Calls the handlers of all alarms that are due, the earliest first."""
        while self._next_alarm[0] <= now and not self.over:
            name = self._next_alarm[1]
            if name in self._held_alarms:
                self.set_alarm(name, math.inf)
            else:
                self.clear_alarm(name)
                self._handlers[name](now)

    def wake_at(self) -> float | None:
        """Returns when ``wake`` must be called next, or None."""
        at = self._next_alarm[0]
        return None if at == math.inf or self.over else at

    def effects(self) -> list[Effect]:
        """Removes and returns the effects that the host has to carry out, in order."""
        effects = self._effects
        self._effects = []
        return effects

    # -- called by the state machine -------------------------------------------------------------------------------

    def set_alarm(self, name: str, at: float, handler: Callable[[float], None] | None = None) -> None:
        """Sets the alarm ``name`` to the time ``at``, and its handler if given. This replaces an earlier setting."""
        if handler is not None:
            self._handlers[name] = handler
        self._alarms[name] = alarm = (at, name)
        if alarm <= self._next_alarm:
            self._next_alarm = alarm
        elif self._next_alarm[1] == name:
            self._find_next_alarm()

    def on_alarm(self, name: str, handler: Callable[[float], None]) -> None:
        """Sets the handler of the alarm ``name``, and leaves its time as it is."""
        self._handlers[name] = handler

    def hasten_alarm(self, name: str, at: float) -> None:
        """Moves an alarm to the time ``at`` if it is set to a later time."""
        if name in self._alarms and at < self._alarms[name][0]:
            self.set_alarm(name, at)

    def hold_alarm(self, name: str, request: Outgoing) -> None:
        """Suspends the retry alarm that was just set for ``request``, until the request has left the send queue."""
        if request.transit is not Transit.SENT:
            due_at, _ = self._alarms[name]
            self._held_alarms[name] = request, due_at - request.made_at

    def _restart_held_alarm(self, request: Outgoing, now: float) -> None:
        for name, (holder, pause) in self._held_alarms.items():
            if holder is request:
                del self._held_alarms[name]
                self.set_alarm(name, now + pause)
                return

    def clear_alarm(self, name: str) -> None:
        """Cancels an alarm, if it is set."""
        self._alarms.pop(name, None)
        self._held_alarms.pop(name, None)
        if self._next_alarm[1] == name:
            self._find_next_alarm()

    def _find_next_alarm(self) -> None:
        self._next_alarm = min(self._alarms.values()) if self._alarms else NEVER

    def observe(self, event: Event) -> None:
        """Publishes an event that a restart does not need."""
        self._effects.append(Observed(event))

    def reject(self, about: str, now: float) -> None:
        """Publishes why a message or the round is refused."""
        self.observe(Rejected(peer=self.name, at=now, about=about))

    def refusal_with(self, reason: str, detail: str) -> Refusal:
        """Returns a refusal, and notes what was wrong with the request.

        The host sends ``detail`` beside the ``Refusal``, in a header field. It is not encrypted, and so must only say
        what is wrong with the sender's own message.
        """
        self.refusal_detail = detail
        return Refusal(reason)

    def reject_request(self, request: str, refusal: Refusal, now: float) -> None:
        """Publishes that ``request`` was refused, with the detail if there is one."""
        detail = f" ({self.refusal_detail})" if self.refusal_detail else ""
        self.reject(f"{request}{detail}: {refusal.reason}", now)

    def persist(self, event: Event) -> None:
        """Stores an event. It is on disk before any later effect is carried out."""
        self._effects.append(Persist(event))

    def send(
        self,
        to: Address,
        message: Message,
        then: Continuation,
        now: float,
        until: float,
        longest: float = MAX_SECONDS_A_SEND,
        *,
        hold: int = 0,
    ) -> Outgoing:
        """Sends a request. ``then`` is called with the reply, or with None if there is none by about ``until``.

        That time is later by as long as the request is queued. The recipient may ``hold`` it for so many seconds.
        """
        send_id = self._next_send
        self._next_send += 1
        is_queued = self.queue_quota < math.inf
        transit = Transit.QUEUED if is_queued else Transit.SENT
        request = Outgoing(to, message, then, made_at=now, transit=transit, hold=hold)
        self._pending_requests[send_id] = request
        timeout = min(longest, max(until - now, MIN_SECONDS_A_SEND))
        counted = not self.hides(type(message))
        self._effects.append(Send(send_id, to, message, timeout, counted, is_queued, hold))
        return request

    def notify(self, to: bytes, reply: Message) -> None:
        """Replaces the last reply to the party ``to``, if the host still holds that party's request."""
        self._effects.append(Notify(to, reply))

    def _handle_result(self, send_id: int, reply: Message | None, reason: str, now: float) -> None:
        try:
            request = self._pending_requests.pop(send_id)
        except KeyError:
            raise LocalProtocolError(f"there is no pending request {send_id}") from None
        if request.transit is not Transit.SENT:
            self._restart_held_alarm(request, now)
        self.wake(now)  # after a pause of the process, a reply can be handled before an alarm that is due
        message = request.message
        if reason == "timeout" and not message._private:
            self.has_seen_loss = True
        if not self.hides(type(message)):
            self.observe(
                Exchanged(
                    peer=self.name,
                    at=request.made_at,
                    to=request.to.peer_id.hex()[:SHORT_ID],
                    about=type(message).__name__,
                    sent=len(encode(message)),
                    received=0 if reply is None else len(encode(reply)),
                    end=now if self.times_requests else UNSET,
                )
            )
        if reply is not None and not request.hold:
            self._note_reply_time(request.to, now - request.made_at)
        request.then(reply, reason, now)

    def _note_reply_time(self, sender: Address, seconds: float) -> None:  # noqa: B027  most state machines need nothing here
        """Called with the time that a reply took, before the reply is handled, unless it may have been held."""
