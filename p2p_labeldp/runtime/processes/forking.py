"""A *zygote* imports everything that a peer needs, and then forks a process for each batch of peers.

Forked processes share the memory of the imported code, so 1,000 peers need the memory of 30 separate interpreters.

The launcher does not fork itself, because it has threads and the examples of all peers, which every child would
inherit. The zygote never reads a batch. It gets each one as an open file, and only the child that is forked for the
batch reads it. So no other peer process ever has the examples of this batch in its memory.

The zygote is the module of a protocol that calls ``peer_process.serve``. The launcher starts it like this:

    python -m MODULE PARENT_PID EVENTS_FD BATCHES_FD OPENED_FD [--table=FD]

The socket BATCHES_FD delivers one-byte messages, each with the descriptor (SCM_RIGHTS) of a MessagePack file: first the
data for all children, if there are any, then the batches. Events go to EVENTS_FD (``event_pipe``). The pipe OPENED_FD
ends when the round is open. In the ``process_table``, the zygote notes the id and the end of each child.
"""

import gc
import os
import signal
import socket
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import NoReturn

from p2p_labeldp.runtime.processes import parent_death, process_table
from p2p_labeldp.runtime.processes.batches import PREPARATION, next_batch
from p2p_labeldp.runtime.processes.process_table import FIRST_PEER, PID, ZYGOTE, ProcessTable

if sys.platform == "win32":
    raise ImportError("Windows cannot fork")

NICENESS = 5  # of peers, so that the zygote and the learner still get CPU time


def fork_batches(run: Callable[[Callable[[], bytes]], NoReturn], prepare: Callable[[bytes], None] | None) -> int:
    """Forks a child for each batch of peers that the launcher sends, and then waits for all children to exit.

    Each child calls ``run`` with a function that returns its batch. ``prepare`` gets the launcher's data for all
    children, if there are any.
    """
    batches_fd = int(sys.argv[3])
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # sent to the process group, but meant for the peers only
    parent_pid = os.getpid()
    children = _Children(process_table.inherited())
    children.begin()
    with socket.socket(fileno=batches_fd) as batches:
        while (message := next_batch(batches)) is not None:
            kind, batch_fd = message
            if kind == PREPARATION:
                with os.fdopen(batch_fd, "rb") as file:
                    if prepare is not None:
                        prepare(file.read())
                continue
            # A child's collector would write to every shared page. Garbage is not collected first, because that leaves
            # gaps in many pages, and each child would copy those pages when it puts its own objects into the gaps.
            gc.freeze()
            pid = os.fork()
            if pid == 0:
                run(partial(_begin_child, parent_pid, batches_fd, batch_fd))
            os.close(batch_fd)
            children.add(pid)
            children.reap(block=False)
    children.reap(block=True)
    return 0


class _Children:
    """Gives each child its row in the launcher's table, and notes there how it ended."""

    def __init__(self, table: ProcessTable | None) -> None:
        self._table = table
        self._rows: dict[int, int] = {}

    def begin(self) -> None:
        """Ends the zygote's own hold on the clock. The rows of the children hold it from here on."""
        if self._table is not None:
            self._table.end(ZYGOTE)
            self._table.own = FIRST_PEER

    def add(self, pid: int) -> None:
        """Notes the child that was just forked. It has inherited the number of its row."""
        if self._table is not None:
            self._rows[pid] = self._table.own
            self._table.row(self._table.own)[PID] = pid
            self._table.own += 1

    def reap(self, *, block: bool) -> None:
        """Notes the children that have ended. With ``block``, waits for all."""
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, 0 if block else os.WNOHANG))[0]:
                if self._table is not None and ended[0] in self._rows:
                    self._table.end(self._rows.pop(ended[0]), os.waitstatus_to_exitcode(ended[1]))


def _begin_child(zygote: int, batches_fd: int, batch_fd: int) -> bytes:
    """Separates a new fork from the zygote, and returns its batch."""
    parent_death.tie(zygote)
    os.close(batches_fd)
    os.nice(NICENESS)
    with os.fdopen(batch_fd, "rb") as batch:
        return batch.read()
