"""The in-memory network, with a virtual clock. It delivers messages, and runs, crashes or suspends parties.

This is a deterministic discrete-event simulation. All random choices come from one generator in the order of events, so
a seed always gives the same trace. A process that was suspended, or waited for its disk, then handles its backlog of
messages and timers in random order.
"""

import hashlib
import heapq
import itertools
import math
import random
import struct
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Protocol

from msgspec import Struct
from msgspec.msgpack import encode

from p2p_labeldp.events import Event, exported
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.codec import Message
from p2p_labeldp.runtime.effects import Effect, Notify, Persist, Send
from p2p_labeldp.runtime.virtual.faults import LinkFault, Links

AnyMessage = Any  # of whichever protocol the parties speak
DEFAULT_LATENCY = (0.001, 0.02)  # seconds one way, uniform
_pack_time = struct.Struct(">d").pack


class VirtualParty(Protocol):
    """A party on the in-memory network: a ``StateMachine``, or a wrapper that changes or drops its messages."""

    def start(self, now: float) -> None: ...
    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message | None: ...  # None: no reply is sent
    def answered(self, send_id: int, reply: AnyMessage, now: float) -> None: ...
    def failed(self, send_id: int, reason: str, now: float) -> None: ...
    def wake(self, now: float) -> None: ...
    def wake_at(self) -> float | None: ...
    def close(self, now: float) -> None: ...
    def effects(self) -> list[Effect]: ...


class FaultWatcher(Protocol):
    """Observes all parties of a round, and decides when they crash."""

    def dies(self, party: bytes, effect: Effect) -> str | None:
        """Returns ``before`` or ``after`` if the party crashes at this effect, otherwise None."""

    def died(self, party: bytes) -> None:
        """Called when a party has crashed."""

    def happened(self, party: bytes, event: Event) -> None:
        """Called with each event that a party persists or observes."""

    def sent(self, party: bytes, to: bytes, message: AnyMessage, now: float) -> None:
        """Called when ``party`` sends a request."""

    def replied(self, party: bytes, to: bytes, message: AnyMessage, reply: AnyMessage, now: float) -> None:
        """Called when ``party`` sends a reply. ``now`` is the time by its own clock."""


Tamper = Callable[[AnyMessage, bytes, Message | None], Message | None]
Tap = Callable[[bytes, bytes, AnyMessage], AnyMessage | None]
"""Gets sender, recipient and content of a request or reply in flight. Returns what is delivered; None drops it."""


class Killed(Exception):
    """Simulates ``kill -9`` of a peer or learner. Its ``store`` callback raises this while it stores an event."""


@dataclass(slots=True, eq=False)
class _Process:
    """Process of a peer or learner, from its start to its crash."""

    machine: VirtualParty
    address: Address
    store: Callable[[Event], None] | None
    skew: float
    disk_seconds: float
    running: bool = True
    timer: float | None = None  # when the next timer fires, by the party's own clock
    blocked_until: float = 0.0
    asleep_until: float = 0.0
    waiting: list[Callable[[], None]] = field(default_factory=list)
    draining: bool = False
    held: dict[bytes, _VirtualRequest] = field(default_factory=dict)  # by their senders


class _VirtualRequest(Struct, eq=False):  # a dataclass takes several times as long to create
    """A request in flight. ``then`` gets the first result, a reply or the reason of a failure, and is then None.

    Few requests time out, so the timeout is scheduled only when no other result is certain to come before ``expires``.
    """

    sender: bytes
    to: bytes
    message: AnyMessage
    then: Callable[[Message | str], None] | None
    expires: float = math.inf
    counted: bool = True
    hold: float = 0.0  # seconds for which the recipient may keep it open
    place: Address | None = None  # where the sender expects the recipient, if that matters
    certain: bool = False  # whether a result is scheduled by then

    def finish(self, result: Message | str) -> None:
        then = self.then
        self.then = None
        if then is not None:
            then(result)


class VirtualNetwork:
    """In-memory network with a virtual clock and a heap of future events.

    Args:
        latency: Minimum and maximum seconds that a message takes in one direction, without faults.
        faults: Faults to inject. Only those of ``Links`` are used here.
        places: Id of each party by its index, for partitions, outages and regions.
        traced: Whether to record every delivery for ``trace_hash``. The record grows with the length of a run.
        on_event: Gets each event of ``facts`` when it happens.
    """

    def __init__(
        self,
        *,
        rng: random.Random,
        latency: tuple[float, float] = DEFAULT_LATENCY,
        faults: Iterable[LinkFault] = (),
        places: dict[int, bytes] | None = None,
        watcher: FaultWatcher | None = None,
        traced: bool = True,
        on_event: Callable[[Event], None] | None = None,
    ) -> None:
        self.now = 0.0
        self.events: list[Event] = []
        self.messages = 0
        self.on_message: Callable[[bytes, AnyMessage], None] | None = None  # gets each counted one, with its sender
        self.tampers: dict[bytes, Tamper] = {}
        self.taps: list[Tap] = []
        self.needs_addresses = False  # whether a request arrives only if it names its recipient's present address
        self.unable_until: dict[bytes, float] = {}  # end of each party's last pause, by the virtual clock
        self._rng = rng
        self._links = Links(rng, latency, list(faults), places or {})
        self._watcher = watcher
        self._on_event = on_event
        self._processes: dict[bytes, _Process] = {}
        self._heap: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._count = itertools.count()  # events of the same time happen in the order of their scheduling
        self._traced = traced
        self._trace: list[Event | tuple[float, bytes, type]] = []  # hashed on demand, which saves most rounds the time

    def at(self, when: float, action: Callable[..., None], *given: Any) -> None:
        """Calls ``action(*given)`` at the virtual time ``when``."""
        heapq.heappush(self._heap, (when, next(self._count), action, given))

    def run(self, until: float) -> None:
        """Handles all events up to the virtual time ``until``."""
        heap = self._heap
        while heap and heap[0][0] <= until:
            self.now, _, action, given = heapq.heappop(heap)
            action(*given)

    @property
    def trace_hash(self) -> str:
        """Digest of all deliveries and events so far, in order. It does not depend on ciphertexts."""
        digest = hashlib.sha256()
        for one in self._trace:
            digest.update(
                encode(one) if isinstance(one, Event) else _pack_time(one[0]) + one[1] + one[2].__name__.encode()
            )
        return digest.hexdigest()

    # -- parties ---------------------------------------------------------------------------------------------------

    def begin(
        self,
        machine: VirtualParty,
        address: Address,
        *,
        store: Callable[[Event], None] | None = None,
        skew: float = 0.0,
        disk_seconds: float = 0.0,
    ) -> None:
        """Starts the simulated process of a peer or learner now. It replaces an earlier process of that party.

        Args:
            store: Gets each event that it persists. By raising ``Killed``, the store crashes it before its next effect.
            skew: Seconds by which its clock is ahead.
            disk_seconds: Seconds that it needs to persist an event.
        """
        if (earlier := self._processes.get(address.peer_id)) is not None:
            earlier.running = False
        self._processes[address.peer_id] = process = _Process(machine, address, store, skew, disk_seconds)
        self._record_pause(process, self.now)
        machine.start(self._clock(process))
        self._run_effects(process)

    def alive(self, party: bytes) -> bool:
        """Returns whether the party has a process, running or suspended."""
        return party in self._processes

    def kill(self, party: bytes) -> None:
        """Crashes the party's process. Messages on their way to it are lost."""
        if (process := self._processes.pop(party, None)) is not None:
            process.running = False
            for request in process.held.values():  # their connections break
                self._finish_in(self._links.latency(), request, "unreachable")
            if self._watcher is not None:
                self._watcher.died(party)

    def stop(self, party: bytes, seconds: float) -> None:
        """Suspends the party's process for ``seconds``."""
        process = self._processes.get(party)
        if process is not None:
            process.blocked_until = max(process.blocked_until, self.now + seconds)
            self._record_pause(process, process.blocked_until)

    def sleep(self, party: bytes, seconds: float) -> None:
        """Lets the party's computer sleep for ``seconds``: requests to it are lost, and its clock stands still."""
        process = self._processes.get(party)
        if process is not None and self.now >= process.blocked_until:
            self.stop(party, seconds)
            process.asleep_until = self.now + seconds
            process.skew -= seconds

    def close(self, party: bytes) -> None:
        """Ends the round for a party, as its owner does with SIGUSR1."""
        if (process := self._processes.get(party)) is not None:
            self._when_unblocked(process, self._close)

    def _close(self, process: _Process) -> None:
        process.machine.close(self._clock(process))
        self._run_effects(process)

    def act(self, party: bytes, method: Callable[[float], None]) -> None:
        """Calls a method of a party's state machine with its ``now``, as its owner can. A crashed party ignores it."""
        if (process := self._processes.get(party)) is not None:
            self._when_unblocked(process, self._act, method)

    def _act(self, process: _Process, method: Callable[[float], None]) -> None:
        method(self._clock(process))
        process.machine.wake(self._clock(process))
        self._run_effects(process)

    def _clock(self, process: _Process) -> float:
        return max(0.0, self.now + process.skew) if process.skew else self.now

    def _record_pause(self, process: _Process, until: float) -> None:
        party = process.address.peer_id
        self.unable_until[party] = max(self.unable_until.get(party, 0.0), until)

    def _when_unblocked(self, process: _Process, action: Callable[..., None], *given: Any) -> None:
        """Calls ``action(process, *given)`` now, or as soon as the process can continue."""
        if not process.running:
            return
        if self.now < process.blocked_until or process.waiting:
            process.waiting.append(partial(action, process, *given))
            self._drain_later(process)
        else:
            action(process, *given)

    def _drain_later(self, process: _Process) -> None:
        if not process.draining:
            process.draining = True
            self.at(max(process.blocked_until, self.now), self._drain, process)

    def _drain(self, process: _Process) -> None:
        process.draining = False
        if not process.running:
            return
        self._rng.shuffle(process.waiting)
        while process.waiting and process.running:
            if self.now < process.blocked_until:
                self._drain_later(process)
                return
            process.waiting.pop()()

    def _run_effects(self, process: _Process) -> float | None:
        """Carries out the pending effects of the process's state machine in order, and sets its next timer.

        Returns the seconds that the disk needs for this, or None if the process crashed.
        """
        party = process.address.peer_id
        watcher = self._watcher
        delay = 0.0
        try:
            for effect in process.machine.effects():
                crashes = None if watcher is None else watcher.dies(party, effect)
                if crashes == "before":
                    raise Killed
                if isinstance(effect, Send) and not delay:
                    self._send(process, effect)
                elif isinstance(effect, Send):
                    self.at(self.now + delay, self._send, process, effect)
                elif isinstance(effect, Notify):
                    if (request := process.held.pop(effect.to, None)) is not None:
                        self._answer(process, request, effect.reply, delay, self._links.latency())
                else:
                    if process.store is not None and isinstance(effect, Persist):
                        process.store(effect.event)
                        delay += process.disk_seconds
                    self._record_event(party, effect.event)
                if crashes is not None:
                    raise Killed
        except Killed:
            self.kill(party)
            return None
        if delay:
            process.blocked_until = max(process.blocked_until, self.now + delay)
            self._record_pause(process, process.blocked_until)
        due = process.machine.wake_at()
        if due is not None and (process.timer is None or due < process.timer):
            process.timer = due
            at = due - process.skew
            self.at(at if at > self.now else self.now, self._timer_arrives, process, due)
        return delay

    def _record_event(self, party: bytes, event: Event) -> None:
        if self._watcher is not None:
            self._watcher.happened(party, event)
        if (public := exported(event)) is not None:
            self._trace.append(public)
            self.events.append(public)
            if self._on_event is not None:
                self._on_event(public)

    def _timer_arrives(self, process: _Process, due: float) -> None:
        if process.running and self.now >= process.blocked_until and not process.waiting:
            self._fire_timer(process, due)  # the usual case, in which a direct call is much faster
        else:
            self._when_unblocked(process, self._fire_timer, due)

    def _fire_timer(self, process: _Process, due: float) -> None:
        if process.timer != due:
            return  # replaced by an earlier timer
        if process.asleep_until and self.now < due - process.skew:  # the timer was set before a sleep
            self.at(due - process.skew, self._when_unblocked, process, self._fire_timer, due)
            return
        process.timer = None
        clock = self._clock(process)
        process.machine.wake(clock if clock > due else due)  # a rounding error must not make it early
        self._run_effects(process)

    # -- messages --------------------------------------------------------------------------------------------------

    def call(self, sender: bytes, to: bytes, message: AnyMessage, then: Callable[[Message | str], None]) -> None:
        """Sends a request of a party that has no process yet. ``then`` gets the reply or ``unreachable``, if either
        arrives."""
        self._transmit(_VirtualRequest(sender, to, message, then))

    def reached(self, to: bytes, message: AnyMessage, sender: bytes) -> Message | None:
        """Delivers such a request at once, without loss. Returns the reply, or None if there is none."""
        process = self._processes.get(to)
        cut_off = self._links.partitioned(sender, to, self.now)
        if process is None or self.now < process.blocked_until or process.waiting or cut_off:
            return None
        reply = process.machine.receive(message, sender, self._clock(process))
        self._count_message(sender, message)
        self._count_message(to, reply)
        return reply if self._run_effects(process) is not None else None

    def inject(self, sender: bytes, to: bytes, message: AnyMessage) -> None:
        """Sends a message of a Byzantine party, whose reply is ignored."""
        self._count_message(sender, message)
        self.at(self.now + self._links.latency(), self._arrive, _VirtualRequest(sender, to, message, None))

    def _count_message(self, sender: bytes, message: AnyMessage) -> None:
        self.messages += 1
        if self.on_message is not None:
            self.on_message(sender, message)

    def _send(self, process: _Process, send: Send) -> None:
        """Sends a request. The sender gets exactly one result by the timeout: a reply or a failure."""
        if not process.running:
            return
        then = partial(self._result_arrives, process, send.send_id)
        expires = self.now + send.timeout
        sender = process.address.peer_id
        request = _VirtualRequest(sender, send.to.peer_id, send.message, then, expires, send.counted, send.hold)
        if not has_port(send.to.host):  # as on the real host, it fails without a message
            self.at(self.now, request.finish, "unreachable")
            return
        if self.needs_addresses:
            request.place = send.to
        if self._watcher is not None:
            self._watcher.sent(request.sender, request.to, request.message, self.now)
        self._transmit(request)

    def _finish_in(self, seconds: float, request: _VirtualRequest, result: Message | str) -> None:
        if self._links.has_regions:
            seconds += self._links.distance(request.to, request.sender)
        if self.now + seconds < request.expires:
            request.certain = True
            self.at(self.now + seconds, request.finish, result)

    def _time_out(self, request: _VirtualRequest) -> None:
        if not request.certain and request.expires < math.inf:
            request.certain = True
            self.at(request.expires, request.finish, "timeout")

    def _result_arrives(self, process: _Process, send_id: int, result: AnyMessage | str) -> None:
        if process.running and self.now >= process.blocked_until and not process.waiting:
            self._deliver_result(process, send_id, result)
        else:
            self._when_unblocked(process, self._deliver_result, send_id, result)

    def _deliver_result(self, process: _Process, send_id: int, result: AnyMessage | str) -> None:
        if isinstance(result, str):
            process.machine.failed(send_id, result, self._clock(process))
        else:
            process.machine.answered(send_id, result, self._clock(process))
        self._run_effects(process)

    def _transmit(self, request: _VirtualRequest) -> None:
        if request.counted:
            self._count_message(request.sender, request.message)
        in_time = False
        for latency in self._links.arrivals():
            if self._links.has_regions:
                latency += self._links.distance(request.sender, request.to)
            message = self._carry_over_link(request.sender, request.to, request.message)
            if message is not None:
                request.message = message
                self.at(self.now + latency, self._arrive, request)
                in_time |= self.now + latency < request.expires
        if not in_time:
            self._time_out(request)

    def _arrive(self, request: _VirtualRequest) -> None:
        process = self._processes.get(request.to)
        if process is None or (request.place is not None and request.place != process.address):
            self._finish_in(self._links.latency(), request, "unreachable")
        elif self.now >= process.blocked_until and not process.waiting:
            self._handle_request(process, request)
        elif self.now >= process.asleep_until:
            self._when_unblocked(process, self._handle_request, request)
        if not request.certain:
            self._time_out(request)

    def _handle_request(self, process: _Process, request: _VirtualRequest) -> None:
        if self._traced:
            self._trace.append((self.now, request.to, type(request.message)))
        way_back = self._links.latency()
        reply = process.machine.receive(request.message, request.sender, self._clock(process))
        delay = self._run_effects(process)
        if delay is None:
            self._finish_in(way_back, request, "unreachable")
        elif request.hold and reply is not None and request.message._awaits_news(reply):
            process.held[request.sender] = request
            self.at(self.now + request.hold, self._when_unblocked, process, self._end_hold, request, reply, way_back)
        else:
            self._answer(process, request, reply, delay, way_back)

    def _end_hold(self, process: _Process, request: _VirtualRequest, reply: Message, way_back: float) -> None:
        if process.held.get(request.sender) is request:
            del process.held[request.sender]
            self._answer(process, request, reply, 0.0, way_back)

    def _answer(
        self, process: _Process, request: _VirtualRequest, reply: Message | None, delay: float, way_back: float
    ) -> None:
        """Sends a reply when the disk has had its ``delay``."""
        clock = self._clock(process)
        if request.to in self.tampers:
            reply = self.tampers[request.to](request.message, request.sender, reply)
        if reply is None:
            return
        if delay:
            self.at(self.now + delay, self._reply, process, request, reply, clock, way_back)
        else:
            self._reply(process, request, reply, clock, way_back)

    def _reply(
        self, process: _Process, request: _VirtualRequest, reply: AnyMessage, clock: float, way_back: float
    ) -> None:
        if not process.running:
            return
        if request.counted:
            self._count_message(request.to, reply)
        if self._watcher is not None:
            self._watcher.replied(request.to, request.sender, request.message, reply, clock)
        carried = self._carry_over_link(request.to, request.sender, reply)
        if carried is not None:
            self._finish_in(way_back, request, carried)

    def _carry_over_link(self, sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage | None:
        """Returns a request or reply as it will arrive, or None if it is lost or blocked."""
        if self._links.can_lose and self._links.lost(sender, to, self.now):
            return None
        for tap in self.taps:
            tapped = tap(sender, to, message)
            if tapped is None:
                return None
            message = tapped
        return message
