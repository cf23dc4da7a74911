"""The launcher's side of a round on Linux: it starts a learner, and a zygote that forks the peers (``forking``).

All of them write their events to one pipe. The zygote and its forks are one process group, so one signal reaches all.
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
from p2p_labeldp.runtime.processes.process_table import LEARNER, PID, ZYGOTE
from p2p_labeldp.runtime.processes.round_processes import Processes

if sys.platform == "win32":
    raise ImportError("Windows cannot fork")


class ForkedProcesses(Processes):
    """Starts the modules of the learner, with its ``arguments``, and of the zygote. Both wait for ``begin``."""

    def __init__(self, learner: str, zygote: str, *arguments: str) -> None:
        super().__init__()
        with self.stack, ExitStack() as theirs:
            incoming, events = pipes.create(self.stack, theirs)
            pipes.enlarge(events)
            self._event_fds.append(incoming.fileno())
            self._learner = self._start(learner, [events.fileno(), *arguments], reads=True, writes=True)
            self._batches, batches = socket.socketpair()
            self.stack.enter_context(self._batches)
            theirs.enter_context(batches)
            waiting, self._opened = pipes.create(theirs, self.stack)  # closed when the round opens
            self._zygote = self._start(zygote, [events.fileno(), batches.fileno(), waiting.fileno()])
            self.stack = self.stack.pop_all()

    def leave_cores(self, count: int) -> None:
        """Lets both processes use the launcher's cores, except ``count`` of them."""
        for process in (self._learner, self._zygote):
            with suppress(AttributeError, OSError):  # it has ended, or no core would be left
                if sys.platform == "linux":
                    os.sched_setaffinity(process.pid, sorted(os.sched_getaffinity(0))[count:])

    def _register_children(self) -> None:
        self._table.row(LEARNER)[PID] = self._learner.pid
        self._table.row(ZYGOTE)[PID] = self._zygote.pid

    def _send_specs(self, prepared: msgspec.Struct | None, specs: Sequence[msgspec.Struct], packed: int) -> None:
        send_all(self._batches, prepared, specs, packed)

    def _announce_opening(self) -> None:
        self._opened.close()

    def stop_peers(self) -> None:
        with suppress(OSError):  # they have ended
            os.killpg(self._zygote.pid, signal.SIGTERM)

    def _stop_learner(self) -> None:
        self._learner.terminate()

    def _kill_peers(self) -> None:
        self._kill(self._zygote)

    def _kill(self, process: subprocess.Popen[bytes]) -> None:
        """Kills a process and all that it has forked."""
        if process.returncode is None:
            with suppress(OSError):  # they have ended
                os.killpg(process.pid, signal.SIGKILL)

    def _peers_have_ended(self, *, wait: bool = False) -> bool:
        status = self._zygote.wait() if wait else self._zygote.poll()
        if status and not self._given_up:
            raise TransportError(f"the process that starts the peers {self._describe_exit(ZYGOTE, status)}")
        return status is not None
