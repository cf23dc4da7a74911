"""In-memory network with injected faults: lost, late and repeated messages, partitions, crashes, stops and slow disks.

All random choices come from one generator in the order of events, so a seed always gives the same trace. A process that
was suspended, or waited for its disk, then handles its backlog of messages and timers in random order.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Protocol

from p2p_labeldp.engines.fault_simulation.faults import AnyFault, Duplication, Latency, Loss, Partition, Reordering
from p2p_labeldp.engines.virtual import DEFAULT_LATENCY, VirtualNetwork, VirtualParty
from p2p_labeldp.events import Event
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.effects import Effect, Persist, Send
from p2p_labeldp.protocol.messages import AnyMessage, Message

MAX_LATENCY = 60.0  # seconds, longer than every timeout; a Pareto distribution has no maximum


class FaultWatcher(Protocol):
    """Observes all parties of a round, and decides when they crash."""

    def dies(self, party: bytes, effect: Effect) -> str | None:
        """Returns ``before`` or ``after`` if the party crashes at this effect, otherwise None."""
        ...

    def died(self, party: bytes) -> None:
        """Called when a party has crashed."""
        ...

    def happened(self, party: bytes, fact: Event) -> None:
        """Called with each event that a party persists or observes."""
        ...

    def sent(self, party: bytes, to: bytes, message: AnyMessage, now: float) -> None:
        """Called when ``party`` sends a request."""
        ...

    def replied(self, party: bytes, to: bytes, message: AnyMessage, reply: AnyMessage, now: float) -> None:
        """Called when ``party`` sends a reply. ``now`` is the time by its own clock."""
        ...


Tamper = Callable[[AnyMessage, bytes, Message | None], Message | None]


@dataclass(slots=True, eq=False)
class _Process:
    """Process of a peer or learner, from its start to its crash."""

    machine: VirtualParty
    address: Address
    store: Callable[[Event], None]
    skew: float
    disk_seconds: float
    timer: float | None = None  # when the next timer fires, by the party's own clock
    blocked_until: float = 0.0
    waiting: list[Callable[[], None]] = field(default_factory=list)
    draining: bool = False


class FaultyNetwork(VirtualNetwork):
    """In-memory network that injects faults.

    Args:
        rng: Source of all random choices.
        faults: Faults of the scenario. Only latency, loss, duplication, reordering and partitions are used here.
        places: Id of each party by its index, for partitions.
        watcher: Observes the parties and decides when they crash.
    """

    def __init__(
        self, *, rng: random.Random, faults: Iterable[AnyFault], places: dict[int, bytes], watcher: FaultWatcher
    ) -> None:
        super().__init__(rng=rng)
        self.tampers: dict[bytes, Tamper] = {}
        self.unable_until: dict[bytes, float] = {}  # end of the last interval of ``held_up``, by the virtual clock
        self.held_up: dict[bytes, list[tuple[float, float]]] = {}  # when a party could do nothing, by its own clock
        self._watcher = watcher
        self._processes: dict[bytes, _Process] = {}
        faults = list(faults)
        self._latencies = [fault for fault in faults if isinstance(fault, Latency)]
        self._losses = [fault.probability for fault in faults if isinstance(fault, Loss)]
        self._duplications = [fault for fault in faults if isinstance(fault, Duplication)]
        self._reorderings = [fault for fault in faults if isinstance(fault, Reordering)]
        self._partitions = [
            (fault, {places[i] for i in fault.sources}, {places[i] for i in fault.targets})
            for fault in faults
            if isinstance(fault, Partition)
        ]

    # -- parties ---------------------------------------------------------------------------------------------------

    def begin(
        self,
        machine: VirtualParty,
        address: Address,
        *,
        store: Callable[[Event], None],
        skew: float = 0.0,
        disk_seconds: float = 0.0,
    ) -> None:
        """Starts the simulated process of a peer or learner at the current virtual time.

        Args:
            machine: Its state machine.
            address: Its address.
            store: Gets each event that it persists.
            skew: Seconds by which its clock is ahead.
            disk_seconds: Seconds that it needs to persist an event.
        """
        process = _Process(machine, address, store, skew, disk_seconds)
        self._processes[address.peer_id] = process
        self._record_pause(process, self.now)
        machine.start(self._clock(process))
        self._run_effects(process)

    def alive(self, party: bytes) -> bool:
        """Returns whether the party has a process, running or suspended."""
        return party in self._processes

    def kill(self, party: bytes) -> None:
        """Crashes the party's process."""
        if self._processes.pop(party, None) is not None:
            self._watcher.died(party)

    def stop(self, party: bytes, seconds: float) -> None:
        """Suspends the party's process for ``seconds``."""
        process = self._processes.get(party)
        if process is not None:
            process.blocked_until = max(process.blocked_until, self.now + seconds)
            self._record_pause(process, process.blocked_until)

    def reached(self, to: bytes, message: AnyMessage, sender: bytes) -> Message | None:
        """Delivers a request of a party that has no process yet. Returns the reply, or None if there is none."""
        process = self._processes.get(to)
        if process is None or self.now < process.blocked_until or process.waiting or self._partitioned(sender, to):
            return None
        reply = process.machine.receive(message, sender, self._clock(process))
        self.messages += 2
        return reply if self._run_effects(process) is not None else None

    def inject(self, sender: bytes, to: bytes, message: AnyMessage) -> None:
        """Sends a message of a malicious party, whose reply is ignored."""
        self.messages += 1
        self.at(self.now + self._latency(), partial(self._arrive, to, message, sender, lambda _: None))

    def _clock(self, process: _Process) -> float:
        return max(0.0, self.now + process.skew)

    def _record_pause(self, process: _Process, until: float) -> None:
        party = process.address.peer_id
        self.unable_until[party] = max(self.unable_until.get(party, 0.0), until)
        self.held_up.setdefault(party, []).append((self._clock(process), until + process.skew))

    def _runs(self, process: _Process) -> bool:
        return self._processes.get(process.address.peer_id) is process

    def _when_unblocked(self, process: _Process, action: Callable[[], None]) -> None:
        """Calls ``action`` now, or as soon as the process can continue."""
        if not self._runs(process):
            return
        if self.now < process.blocked_until or process.waiting:
            process.waiting.append(action)
            self._drain_later(process)
        else:
            action()

    def _drain_later(self, process: _Process) -> None:
        if not process.draining:
            process.draining = True
            self.at(max(process.blocked_until, self.now), partial(self._drain, process))

    def _drain(self, process: _Process) -> None:
        process.draining = False
        if not self._runs(process):
            return
        self._rng.shuffle(process.waiting)
        while process.waiting and self._runs(process):
            if self.now < process.blocked_until:
                self._drain_later(process)
                return
            process.waiting.pop()()

    def _run_effects(self, process: _Process) -> float | None:
        """Carries out the pending effects of the process's state machine in order, and sets its next timer.

        Returns the seconds that the disk needs for this, or None if the process crashed.
        """
        party, delay = process.address.peer_id, 0.0
        for effect in process.machine.effects():
            crashes = self._watcher.dies(party, effect)
            if crashes != "before":
                if isinstance(effect, Send):
                    self._after(delay, partial(self._send, process, effect))
                else:
                    if isinstance(effect, Persist):
                        process.store(effect.fact)
                        delay += process.disk_seconds
                    self._watcher.happened(party, effect.fact)
                    self._record_event(effect.fact)
            if crashes is not None:
                self.kill(party)
                return None
        if delay:
            process.blocked_until = max(process.blocked_until, self.now + delay)
            self._record_pause(process, process.blocked_until)
        due = process.machine.wake_at()
        if due is not None and (process.timer is None or due < process.timer):
            process.timer = due
            self.at(max(due - process.skew, self.now), self._when_unblocked, process, partial(self._fire, process, due))
        return delay

    def _after(self, delay: float, action: Callable[[], None]) -> None:
        if delay:
            self.at(self.now + delay, action)
        else:
            action()

    def _fire(self, process: _Process, due: float) -> None:
        if process.timer != due:
            return  # replaced by an earlier timer
        process.timer = None
        process.machine.wake(max(self._clock(process), due))  # a rounding error must not make it early
        self._run_effects(process)

    # -- messages --------------------------------------------------------------------------------------------------

    def _latency(self) -> float:
        seconds = self._rng.uniform(*DEFAULT_LATENCY)
        for latency in self._latencies:
            match latency.law:
                case "exponential":
                    seconds += self._rng.expovariate(1.0 / latency.seconds)
                case "pareto":
                    seconds += latency.seconds * self._rng.paretovariate(1.5)
                case _:
                    seconds += latency.seconds * self._rng.random()
        for reordering in self._reorderings:
            if self._rng.random() < reordering.probability:
                seconds += reordering.seconds * self._rng.random()
        return min(seconds, MAX_LATENCY)

    def _partitioned(self, sender: bytes, to: bytes) -> bool:
        for cut, sources, targets in self._partitions:
            if cut.start <= self.now < cut.start + cut.seconds and (
                (sender in sources and to in targets) or (not cut.one_way and sender in targets and to in sources)
            ):
                return True
        return False

    def _lost(self, sender: bytes, to: bytes) -> bool:
        return self._partitioned(sender, to) or any(self._rng.random() < probability for probability in self._losses)

    def _send(self, process: _Process, send: Send) -> None:
        """Sends a request. The sender gets exactly one result by the timeout: a reply or a failure."""
        if not self._runs(process):
            return
        sender, to = process.address.peer_id, send.to.peer_id
        self.messages += 1
        self._watcher.sent(sender, to, send.message, self.now)  # type: ignore[arg-type]  # machines send known ones
        finished = False

        def finish(reply: Message | str) -> None:
            nonlocal finished
            if finished:
                return
            finished = True
            notify = process.machine.failed if isinstance(reply, str) else process.machine.answered

            def report() -> None:
                notify(send.send_id, reply, self._clock(process))  # type: ignore[arg-type]  # `failed` of a str
                self._run_effects(process)

            self._when_unblocked(process, report)

        self.at(self.now + send.timeout, partial(finish, "timeout"))
        arrivals = [self._latency()]
        for duplication in self._duplications:
            if self._rng.random() < duplication.probability:
                arrivals.append(arrivals[0] + duplication.seconds * self._rng.random())
        for latency in arrivals:
            if not self._lost(sender, to):
                self.at(self.now + latency, partial(self._arrive, to, send.message, sender, finish))  # type: ignore[arg-type]  # one of AnyMessage

    def _arrive(self, to: bytes, message: AnyMessage, sender: bytes, finish: Callable[[Message | str], None]) -> None:
        process = self._processes.get(to)
        if process is None:
            self.at(self.now + self._latency(), partial(finish, "unreachable"))
        else:
            self._when_unblocked(process, partial(self._handle_request, process, message, sender, finish))

    def _handle_request(
        self, process: _Process, message: AnyMessage, sender: bytes, finish: Callable[[Message | str], None]
    ) -> None:
        party = process.address.peer_id
        self._trace_delivery(party, message)
        clock = self._clock(process)
        reply = process.machine.receive(message, sender, clock)
        delay = self._run_effects(process)
        if delay is None:
            self.at(self.now + self._latency(), partial(finish, "unreachable"))
            return
        if party in self.tampers:
            reply = self.tampers[party](message, sender, reply)
        if reply is not None:
            self._after(delay, partial(self._reply, process, message, sender, reply, clock, finish))

    def _reply(
        self,
        process: _Process,
        message: AnyMessage,
        sender: bytes,
        reply: Message,
        clock: float,
        finish: Callable[[Message | str], None],
    ) -> None:
        if not self._runs(process):
            return
        self.messages += 1
        self._watcher.replied(process.address.peer_id, sender, message, reply, clock)  # type: ignore[arg-type]  # one of AnyMessage
        if not self._lost(process.address.peer_id, sender):
            self.at(self.now + self._latency(), partial(finish, reply))
