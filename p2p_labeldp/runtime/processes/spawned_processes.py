"""The launcher's side of a round without forks: the learner and each batch of peers get a new interpreter.

Each process has one pipe for its events and one for its ``orders``. There is no zygote, so the launcher itself notes in
the table how the processes end.
"""

import logging
import os
import subprocess
import sys
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from typing import IO

import msgspec

from p2p_labeldp.runtime.processes import SPAWNED_BYTES, machine_limits, orders, parent_death, pipes
from p2p_labeldp.runtime.processes.orders import LauncherOrder
from p2p_labeldp.runtime.processes.process_table import COLUMNS, ENDED, FIRST_PEER, LEARNER, PID, ZYGOTE
from p2p_labeldp.runtime.processes.round_processes import Argument, Processes

_log = logging.getLogger(__name__)


class SpawnedProcesses(Processes):
    """Starts the modules of the learner, with its ``arguments``, and of the peers. That happens only in ``begin``."""

    def __init__(self, learner: str, peers: str, *arguments: str) -> None:
        super().__init__()
        self._learner_module = learner
        self._peer_module = peers
        self._arguments = arguments
        self._peers: dict[int, subprocess.Popen[bytes]] = {}  # by row
        self._orders: dict[int, IO[bytes]] = {}

    def _register_children(self) -> None:
        rows = range(FIRST_PEER, len(self._table.body) // COLUMNS)
        _warn_of_short_memory(len(rows))
        self._learner = self._spawn(LEARNER, self._learner_module, self._arguments)
        self._to_learner, self._from_learner = self._learner.stdin, self._learner.stdout
        self._peers = {row: self._spawn(row, self._peer_module, [str(row)]) for row in rows}
        self._table.row(ZYGOTE)[PID] = os.getpid()
        self._table.end(ZYGOTE)

    def _spawn(self, row: int, module: str, arguments: Sequence[str]) -> subprocess.Popen[bytes]:
        with ExitStack() as theirs:
            incoming, events = pipes.create(self.stack, theirs)
            child_orders, self._orders[row] = pipes.create(theirs, self.stack)
            if sys.platform != "win32":  # a stopped process must not block us; on Windows, the pipe has room for days
                os.set_blocking(self._orders[row].fileno(), False)
            child_arguments: list[Argument] = [events.fileno(), *arguments, (orders.OPTION, child_orders.fileno())]
            process = self._start(module, child_arguments, reads=True, writes=row == LEARNER)
        parent_death.adopt(process.pid)
        self._event_fds.append(incoming.fileno())
        self._table.row(row)[PID] = process.pid
        return process

    def _send_specs(self, prepared: msgspec.Struct | None, specs: Sequence[msgspec.Struct], packed: int) -> None:
        shared = b"" if prepared is None else msgspec.msgpack.encode(prepared)
        for first, process in zip(range(0, len(specs), packed), self._peers.values(), strict=True):
            assert process.stdin is not None
            batch = msgspec.msgpack.encode(specs[first : first + packed])
            with suppress(OSError), process.stdin:  # it has ended, and its status says why
                process.stdin.write(b"%d\n%s%s" % (len(shared), shared, batch))

    def _send_order(self, order: LauncherOrder, *rows: int) -> None:
        for row in self._orders.keys() & rows:
            with suppress(OSError):  # it has ended
                self._orders[row].write(bytes([order]))

    def wake(self, rows: Sequence[int]) -> None:
        self._send_order(LauncherOrder.WAKE, *rows)

    def kill(self, row: int) -> bool:
        self._kill(self._learner if row == LEARNER else self._peers[row])
        return True

    def _announce_opening(self) -> None:
        self._send_order(LauncherOrder.OPEN, *self._peers)

    def stop_peers(self) -> None:
        self._send_order(LauncherOrder.STOP, *self._peers)

    def _stop_learner(self) -> None:
        self._send_order(LauncherOrder.STOP, LEARNER)

    def _kill_learner(self) -> None:
        self._kill(self._learner)

    def _learner_status(self, *, wait: bool = False) -> int | None:
        return self._learner.wait() if wait else self._learner.poll()

    def _kill_peers(self) -> None:
        for process in self._peers.values():
            self._kill(process)

    def _kill(self, process: subprocess.Popen[bytes]) -> None:
        with suppress(OSError):  # it is just ending
            process.kill()

    def _peers_have_ended(self, *, wait: bool = False) -> bool:
        for row, process in self._peers.items():
            status = process.wait() if wait else process.poll()
            if status is not None and not self._table.row(row)[ENDED]:
                self._table.end(row, status)
        return all(process.returncode is not None for process in self._peers.values())


def _warn_of_short_memory(processes: int) -> None:
    needed = processes * SPAWNED_BYTES
    free = machine_limits.free_memory()
    if free is not None and needed > free:
        problem = f"{processes} processes need {needed / 1e9:.1f} GB of memory, and {free / 1e9:.1f} GB are free"
        _log.warning("%s; a larger network.peers_per_process needs less", problem)
