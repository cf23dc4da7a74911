"""One process's view of the simulated clock of a local run. ``runtime.processes.local_round_clock`` moves that clock.

The time is in shared memory, where each process also has a row. The row says ``BUSY`` while the process runs a timer or
waits for a reply. Otherwise it has the time of the next timer. A receiver updates its row before it replies, and the
sender is busy until the reply has arrived. So no message is in flight when no row is busy. A simulated delay is a timer
like any other (``lossy_sender``).

Deployed parties never take this clock. The rows show who is active when, and a phase ends as soon as all have their
answers. These side channels are acceptable only because the launcher of a local run has every label anyway.
"""

from __future__ import annotations

import heapq
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import asyncio

type Numbers = memoryview[float]

NOW, EPOCH, PEERS = range(3)  # columns of the head
DUE, CHANGES, WAKINGS = range(3)  # columns of a row
BUSY = -1.0
NEVER_SECONDS = 1e7  # replaces timeouts in real time
_SOON_SECONDS = 1e-6


@dataclass(order=True, slots=True)
class Timer:
    """A call at a simulated time."""

    when: float
    call: Callable[[], None] | None = field(compare=False)

    def cancel(self) -> None:
        """Drops the call."""
        self.call = None


class SharedClock:
    """Time and timers of one process.

    Args:
        head: Shared numbers that the launcher writes.
        row: Shared numbers that this process writes.
        parties: Number of hosts in this process. Each holds the clock until it starts or closes.
        progressed: Called whenever the process has finished a piece of work.
    """

    def __init__(self, head: Numbers, row: Numbers, *, parties: int, progressed: Callable[[], object]) -> None:
        self.peers = int(head[PEERS])
        self._head = head
        self._row = row
        self._holds = parties
        self.progressed = progressed
        self._timers: list[Timer] = []

    def time(self) -> float:
        """Returns the simulated seconds since the round opened."""
        return self._head[NOW]

    def unix_time(self) -> float:
        """Returns the time for signatures, which must not expire while the computer sleeps."""
        return self._head[EPOCH] + self._head[NOW]

    def call_at(self, when: float, call: Callable[[], None]) -> Timer:
        """Sets a timer. It fires in a later step, so that a chain of timers cannot stop the clock."""
        timer = Timer(max(when, self.time() + _SOON_SECONDS), call)
        heapq.heappush(self._timers, timer)
        self._publish_due_time()
        return timer

    def hold(self) -> None:
        """Stops the clock until ``release``."""
        self._holds += 1
        self._publish_due_time()

    def hold_during(self, task: asyncio.Task[None]) -> None:
        """Stops the clock until a task is done."""
        self.hold()
        task.add_done_callback(self.release)

    def release(self, _task: object = None) -> None:
        """Ends one ``hold``."""
        self._holds -= 1
        self._publish_due_time()
        self.progressed()

    def wake(self) -> None:
        """Runs the timers that are due, and shows the launcher that this process responds."""
        self._row[WAKINGS] += 1
        timers = self._timers
        now = self.time()
        if not timers or timers[0].when > now:
            return
        self.hold()
        try:
            while timers and timers[0].when <= now:
                call = heapq.heappop(timers).call
                if call is not None:
                    call()
        finally:
            self.release()

    def _publish_due_time(self) -> None:
        timers = self._timers
        while timers and timers[0].call is None:
            heapq.heappop(timers)
        self._row[CHANGES] += 1
        if self._holds:
            self._row[DUE] = BUSY
        elif timers:
            self._row[DUE] = timers[0].when
        else:
            self._row[DUE] = math.inf
