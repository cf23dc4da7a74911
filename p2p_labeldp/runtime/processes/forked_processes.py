"""The launcher's side of a round on Linux: it starts a zygote, which forks the learner and the peers (``forking``).

All of them write their events to one pipe. The zygote and the peers are one process group, so one signal reaches all.
The learner is not the launcher's own child, so its id and its end are read from the table.
"""

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Sequence
from contextlib import ExitStack, suppress

import msgspec

from p2p_labeldp.errors import TransportError
from p2p_labeldp.runtime.processes import pipes
from p2p_labeldp.runtime.processes.batches import send_all
from p2p_labeldp.runtime.processes.process_table import COLUMNS, ENDED, FIRST_PEER, LEARNER, PID, STATUS, ZYGOTE
from p2p_labeldp.runtime.processes.round_processes import Processes
from p2p_labeldp.runtime.processes.round_start import END_SECONDS

if sys.platform == "win32":
    raise ImportError("Windows cannot fork")


class ForkedProcesses(Processes):
    """Starts the module of the zygote, which waits for ``begin``. The module of the learner gets the ``arguments``."""

    def __init__(self, learner: str, zygote: str, *arguments: str) -> None:
        super().__init__()
        with self.stack, ExitStack() as theirs:
            incoming, events = pipes.create(self.stack, theirs)
            pipes.enlarge(events)
            self._event_fds.append(incoming.fileno())
            self._batches, batches = socket.socketpair()
            self.stack.enter_context(self._batches)
            theirs.enter_context(batches)
            waiting, self._opened = pipes.create(theirs, self.stack)  # closed when the round opens
            descriptors = [events.fileno(), batches.fileno(), waiting.fileno()]
            self._zygote = self._start(zygote, [*descriptors, learner, *arguments], reads=True, writes=True)
            self._to_learner, self._from_learner = self._zygote.stdin, self._zygote.stdout
            self.stack = self.stack.pop_all()

    def leave_cores(self, count: int) -> None:
        """Lets the zygote use the launcher's cores, except ``count`` of them."""
        with suppress(AttributeError, OSError):  # it has ended, or no core would be left
            if sys.platform == "linux":
                os.sched_setaffinity(self._zygote.pid, sorted(os.sched_getaffinity(0))[count:])

    def _register_children(self) -> None:
        self._table.row(ZYGOTE)[PID] = self._zygote.pid

    def _send_specs(self, prepared: msgspec.Struct | None, specs: Sequence[msgspec.Struct], packed: int) -> None:
        send_all(self._batches, prepared, specs, packed)

    def _send_no_specs(self) -> None:
        self._batches.close()  # the zygote then sees how the learner has ended

    def _announce_opening(self) -> None:
        self._opened.close()

    def stop_peers(self) -> None:
        with suppress(OSError):  # they have ended
            os.killpg(self._zygote.pid, signal.SIGTERM)

    def _stop_learner(self) -> None:
        self._signal_learner(signal.SIGTERM)

    def _kill_learner(self) -> None:
        self._signal_learner(signal.SIGKILL)

    def _signal_learner(self, number: int) -> None:
        row = self._table.row(LEARNER)
        if row[PID] and not row[ENDED]:
            with suppress(OSError):  # it has just ended
                os.kill(int(row[PID]), number)

    def _learner_status(self, *, wait: bool = False) -> int | None:
        status = self._zygote.wait() if wait else self._zygote.poll()  # it waits for the learner
        row = self._table.row(LEARNER)
        if row[ENDED]:
            return int(row[STATUS])
        if status is not None:
            raise self._zygote_error(status)
        return None

    def _kill_peers(self) -> None:
        if self._table.row(LEARNER)[ENDED]:
            self._kill(self._zygote)
            return
        # The learner would end with the zygote, and still has to hand over its data.
        for row in self._abandoned:
            if row >= FIRST_PEER and self._table.row(row)[PID]:
                self.kill(row)
        self._keeper.later(2 * END_SECONDS, lambda: self._kill(self._zygote))  # in case it hangs too

    def _kill(self, process: subprocess.Popen[bytes]) -> None:
        """Kills a process and all that it has forked."""
        if process.returncode is None:
            with suppress(OSError):  # they have ended
                os.killpg(process.pid, signal.SIGKILL)

    def _peers_have_ended(self, *, wait: bool = False) -> bool:
        status = self._zygote.wait() if wait else self._zygote.poll()
        if status and not self._given_up:
            raise self._zygote_error(status)
        return status is not None or all(self._table.body[FIRST_PEER * COLUMNS + ENDED :: COLUMNS])

    def _zygote_error(self, status: int) -> TransportError:
        return TransportError(f"the process that starts the peers {self._describe_exit(ZYGOTE, status)}")
