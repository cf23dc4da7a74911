"""The clock of a local round. The launcher moves it while it waits for events.

The simulated clock stands still while any process works or any event is unread. Then it jumps to the next timer. So a
busy or suspended computer makes a round slower, but no peer misses a deadline. The launcher wakes the processes that
are due (``orders``).

A hung process would stop this clock for ever, so it is killed, and the round goes on as after a crash. When nothing
moves, the launcher wakes all processes, and acts as a watchdog for those that do not respond:

    runs, or waits for a core or the disk    never killed; an endless loop ends by its CPU time (``process_table``)
    sleeps                                   killed after ``ASLEEP_SECONDS``
    is stopped                               killed after ``STOPPED_SECONDS``
    unknown, on a system without /proc       killed after ``UNKNOWN_SECONDS``

If most are unresponsive, the whole run is stopped or starved, and the launcher waits. Only a process that sleeps for
``UNKNOWN_SECONDS`` is killed then, and one of unknown state after ``MAX_UNRESPONSIVE_SECONDS``. The launcher counts
only the time in which it runs itself, so Ctrl-Z and a sleeping computer count for nothing.
"""

import logging
import math
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, suppress
from pathlib import Path

import numpy as np

from p2p_labeldp.runtime.processes import pipes
from p2p_labeldp.runtime.processes.process_table import COLUMNS, ENDED, FIRST_PEER, LEARNER, PID, ZYGOTE, ProcessTable
from p2p_labeldp.runtime.sockets import shared_clock
from p2p_labeldp.runtime.sockets.shared_clock import BUSY, CHANGES, DUE, NOW, PEERS, WAKINGS

ASLEEP_SECONDS = 5.0
STOPPED_SECONDS = 30.0
UNKNOWN_SECONDS = 120.0
MAX_UNRESPONSIVE_SECONDS = 600.0
_ASK_SECONDS = 1.0  # without progress, until the launcher wakes all processes
_POLL_SECONDS = 0.002  # between two polls of the table
_POLL_SECONDS_PER_PEER = 1e-6  # many peers need long for a step
_POLL_SECONDS_PER_BUSY_PROCESS = 2e-4 / (os.process_cpu_count() or 1)  # far less than it needs to finish
_MAX_POLL_SECONDS = 0.02  # however many are busy, so that the pipe of events does not fill
_CHECK_SECONDS = 0.1  # between searches for dead and hung processes; a longer gap between two polls counts as this long
_STEPS_PER_PERIOD = 10
_MAX_STEP_SECONDS = 0.1
_READ_BYTES = 1 << 16

_log = logging.getLogger(__name__)


def step_seconds(period: float) -> float:
    """Returns the step of the simulated clock, for a protocol whose shortest period or phase is so many seconds."""
    return min(period / _STEPS_PER_PERIOD, _MAX_STEP_SECONDS)


class Signals:
    """Wakes and kills the processes of a table. SIGURG wakes them, because any other process would ignore it."""

    def __init__(self, table: ProcessTable) -> None:
        self._table = table

    def wake(self, rows: Sequence[int]) -> None:
        """Makes the processes in these rows run their timers."""
        for row in rows:
            with suppress(OSError):  # it has just ended
                if sys.platform != "win32":
                    os.kill(self._pid(row), signal.SIGURG)

    def kill(self, row: int) -> bool:
        """Kills the process in a row. Returns whether it was still there."""
        pid = self._pid(row)
        with suppress(OSError):  # it has just ended
            # If its session is ours, its id was not given to another program.
            if sys.platform != "win32" and os.getsid(pid) in (self._pid(LEARNER), self._pid(ZYGOTE)):
                os.kill(pid, signal.SIGKILL)
                return True
        return False

    def _pid(self, row: int) -> int:
        return int(self._table.body[row * COLUMNS + PID])


class Timekeeper:
    """Moves the clock in ``table``, runs the launcher's timers, and kills hung processes.

    Args:
        table: The processes. If its clock is the real one, only the launcher's timers run.
        period: Shortest period or phase of the protocol, in seconds. Timers are rounded up to a part of it, so that
            many processes work at once.
        signals: Wakes and kills the processes. Default: with signals.
    """

    def __init__(self, table: ProcessTable, *, period: float, signals: Signals | None = None) -> None:
        self._signals = signals or Signals(table)
        self.hung: set[int] = set()  # rows of the processes that were killed
        self._table = table
        self._rows = np.asarray(table.body).reshape(-1, COLUMNS)
        self._step = step_seconds(period)
        self._timers: list[shared_clock.Timer] = []

        self._awake_seconds = 0.0  # real seconds in which the launcher ran
        self._changes = 0.0
        self._changed_at = 0.0
        self._wakings: np.ndarray | None = None  # from before the launcher woke all processes
        self._silent: dict[tuple[int, str, bool], float] = {}  # since when, by row, state and whether most are silent
        self._all_respond_at = 0.0
        self._warned = False

    def close(self) -> None:
        """Gives up the view of the table, which cannot be closed before."""
        del self._rows

    def later(self, seconds: float, call: Callable[[], None]) -> shared_clock.Timer:
        """Calls ``call`` after simulated seconds or, on the real clock, after seconds in which the launcher ran."""
        self._timers.append(shared_clock.Timer(self._now() + seconds, call))
        return self._timers[-1]

    def lines(self, fd: int, *more: int, check: Callable[[], None]) -> Iterator[bytes]:
        """Yields the lines of all pipes until they end, and keeps the time. Calls ``check`` ten times a second."""
        partial_lines = dict.fromkeys((fd, *more), b"")
        previous_poll = time.monotonic()
        checked_at = 0.0
        with closing(pipes.Incoming(partial_lines)) as incoming:
            while True:
                time.sleep(self._pause())  # if it waited for the pipes instead, each event would have to wake it
                for pipe in incoming.ready(0 if self._table.simulated else _CHECK_SECONDS):
                    data = os.read(pipe, _READ_BYTES)
                    if not data:
                        incoming.forget(pipe)
                        if not incoming.open:
                            return
                    *whole_lines, partial_lines[pipe] = (partial_lines[pipe] + data).split(b"\n")
                    yield from (line + b"\n" for line in whole_lines)
                    self._changed_at = self._awake_seconds
                    self._wakings = None
                if self._table.simulated:
                    self._advance(unread=lambda: bool(incoming.ready()))
                now = time.monotonic()
                self._awake_seconds += min(now - previous_poll, _CHECK_SECONDS)
                previous_poll = now
                if self._awake_seconds >= checked_at + _CHECK_SECONDS:
                    checked_at = self._awake_seconds
                    check()
                    self._run_timers()
                    if self._table.simulated:
                        self._check_progress()

    def _pause(self) -> float:
        """Returns the seconds until the next poll. While many processes are busy, the clock cannot move soon."""
        busy = int(np.count_nonzero(self._rows[:, DUE] == BUSY)) if self._table.simulated else 0
        for_busy = min(_POLL_SECONDS_PER_BUSY_PROCESS * busy, _MAX_POLL_SECONDS)
        return max(_POLL_SECONDS, _POLL_SECONDS_PER_PEER * self._table.head[PEERS], for_busy)

    def _now(self) -> float:
        return self._table.head[NOW] if self._table.simulated else self._awake_seconds

    def _run_timers(self) -> None:
        for timer in [timer for timer in self._timers if timer.when <= self._now()]:
            if (call := timer.call) is not None:
                timer.cancel()
                call()

    def _advance(self, *, unread: Callable[[], bool]) -> None:
        """Moves the clock to the next timer, if all processes wait."""
        due = self._rows[:, DUE]
        if not self._now() < due.min() < math.inf:
            return
        # Rows are read one by one, so work can pass from an unread row to a read one. A second reading shows that.
        # The system call between the two also keeps the processor from reordering them.
        seen = self._rows[:, [DUE, CHANGES]]
        earliest = float(seen[:, 0].min())
        if self._now() < earliest < math.inf and not unread() and np.array_equal(seen, self._rows[:, [DUE, CHANGES]]):
            self._table.head[NOW] = max(earliest, math.ceil(earliest / self._step) * self._step)
            self._wake(due <= self._now())

    def _wake(self, chosen: np.ndarray) -> None:
        self._signals.wake(np.flatnonzero(chosen & (self._rows[:, PID] > 0)).tolist())

    def _check_progress(self) -> None:
        """Looks for the reason if no process has made progress since the last call."""
        rows = self._rows
        changes = rows[:, [CHANGES, PID, ENDED]].sum()
        if changes != self._changes:
            self._changes = changes
            self._changed_at = self._awake_seconds
            self._wakings = None
            return
        self._wake((rows[:, DUE] != BUSY) & (rows[:, DUE] <= self._now()))  # a timer was set while the clock jumped
        alive = (rows[:, PID] > 0) & (rows[:, ENDED] == 0)
        if self._wakings is not None:
            self._kill_hung_processes(alive, silent=alive & (rows[:, WAKINGS] == self._wakings))
        elif self._awake_seconds - self._changed_at >= _ASK_SECONDS:
            self._wakings = rows[:, WAKINGS].copy()
            self._silent.clear()
            self._wake(alive)

    def _kill_hung_processes(self, alive: np.ndarray, *, silent: np.ndarray) -> None:
        """Kills the processes that are hung, by the rules at the top of this file."""
        rows = self._rows
        now = self._awake_seconds
        most_are_silent = 2 * silent.sum() > alive.sum()
        most_peers_are_silent = 2 * silent[FIRST_PEER:].sum() > max(alive[FIRST_PEER:].sum(), 2)
        paused = bool(most_are_silent or most_peers_are_silent or _read_process_state(int(rows[ZYGOTE, PID])) == "T")
        if paused and now - self._changed_at >= STOPPED_SECONDS and not self._warned:
            self._warned = True
            _log.warning("the round waits: its processes are stopped, or get no CPU time")
        limits = {"S": ASLEEP_SECONDS, "T": STOPPED_SECONDS, "t": STOPPED_SECONDS, "": UNKNOWN_SECONDS}
        if paused:
            limits = {"S": UNKNOWN_SECONDS, "": MAX_UNRESPONSIVE_SECONDS}
        silent_keys = [
            (row, _read_process_state(int(rows[row, PID])), paused) for row in np.flatnonzero(silent).tolist()
        ]
        self._silent = {key: self._silent.get(key, now) for key in silent_keys}
        hung = [row for (row, state, _), since in self._silent.items() if now - since >= limits.get(state, math.inf)]
        self._all_respond_at = now if silent_keys or paused else max(self._all_respond_at, self._changed_at)
        if now - self._all_respond_at >= UNKNOWN_SECONDS and rows[:, PID].all():  # they wait for each other
            holding = alive & (rows[:, DUE] == BUSY)
            hung = np.flatnonzero(holding if holding.any() else alive).tolist()
        for row in hung:
            self._kill(row)

    def _kill(self, row: int) -> None:
        if self._signals.kill(row):
            self.hung.add(row)
        self._changed_at = self._awake_seconds
        self._wakings = None


def _read_process_state(pid: int) -> str:
    """Returns the state of a process: R runs, D waits for the disk, S sleeps, T is stopped. Empty if unknown."""
    with suppress(OSError):
        if sys.platform == "linux":
            return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2][1:2].decode()
    return ""
