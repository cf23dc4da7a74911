"""A *zygote* imports everything that a peer needs, and then forks a process for each batch of peers.

Forked processes share the memory of the imported code, so 1,000 peers need the memory of 30 separate interpreters.

The launcher does not fork itself, because it has threads and the examples of all peers, which every child would
inherit. The zygote never reads a batch. It gets each one as an open file, and only the child that is forked for the
batch reads it. So no other peer process ever has the examples of this batch in its memory.

The zygote is the module of a protocol that calls ``peer_process.serve``. The launcher starts it like this:

    python -m MODULE PARENT_PID EVENTS_FD BATCHES_FD OPENED_FD LEARNER_MODULE [ARGUMENT...] --table=FD

The socket BATCHES_FD delivers one-byte messages, each with the descriptor (SCM_RIGHTS) of a MessagePack file: first the
data for all children, if there are any, then the batches. Events go to EVENTS_FD (``event_pipe``). The pipe OPENED_FD
ends when the round is open. In the ``process_table``, the zygote notes the id and the end of each child.

The learner needs nearly the same code as the peers, so it is the zygote's first fork, and runs ``main`` of
LEARNER_MODULE. It shares no secret with them. It is forked before the first batch is received, closes the socket of the
batches, and only then draws its keys. It takes over the zygote's standard input and output, by which the launcher gets
its results, and the zygote gives up both before it forks a peer.
"""

import gc
import itertools
import os
import signal
import socket
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from importlib import import_module
from typing import NoReturn

from p2p_labeldp.runtime.processes import parent_death, process_table
from p2p_labeldp.runtime.processes.batches import PREPARATION, next_batch
from p2p_labeldp.runtime.processes.process_table import FIRST_PEER, LEARNER, PID, ZYGOTE, ProcessTable

if sys.platform == "win32":
    raise ImportError("Windows cannot fork")

NICENESS = 5  # of peers, so that the zygote and the learner still get CPU time


def fork_batches(
    run: Callable[[Callable[[], bytes]], NoReturn], warm: Callable[[], None], prepare: Callable[[bytes], None] | None
) -> int:
    """Forks the learner, then a child for each batch of peers that the launcher sends, and waits for all to exit.

    Each child with peers calls ``run`` with a function that returns its batch. ``warm`` and ``prepare`` are those
    of ``peer_process.serve``.
    """
    batches_fd = int(sys.argv[3])
    learner = import_module(f"p2p_labeldp.{sys.argv[5]}")
    warm()  # after all imports, because an import empties some of the caches that this fills
    table = process_table.inherited()  # waits for the round
    assert table is not None
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    parent_pid = os.getpid()
    children = _Children(table)
    if children.fork(LEARNER) == 0:
        _run_learner(learner.main, parent_pid)
    _give_up_standard_streams()
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # sent to the process group, but meant for the peers only
    table.end(ZYGOTE)  # the rows of the children hold the clock from here on
    rows = itertools.count(FIRST_PEER)
    with socket.socket(fileno=batches_fd) as batches:
        while (message := next_batch(batches)) is not None:
            kind, batch_fd = message
            if kind == PREPARATION:
                with os.fdopen(batch_fd, "rb") as file:
                    if prepare is not None:
                        prepare(file.read())
                continue
            if children.fork(next(rows)) == 0:
                run(partial(_begin_child, parent_pid, batches_fd, batch_fd))
            os.close(batch_fd)
            children.reap(block=False)
    children.reap(block=True)
    return 0


class _Children:
    """Gives each child its row in the launcher's table, and notes there how it ended."""

    def __init__(self, table: ProcessTable) -> None:
        self._table = table
        self._rows: dict[int, int] = {}

    def fork(self, row: int) -> int:
        """Forks the child for a row. Returns its id, or 0 in the child itself."""
        self._table.own = row
        # A child's collector would write to every shared page. Garbage is not collected first, because that leaves
        # gaps in many pages, and each child would copy those pages when it puts its own objects into the gaps.
        gc.freeze()
        if pid := os.fork():
            self._rows[pid] = row
            self._table.row(row)[PID] = pid
        return pid

    def reap(self, *, block: bool) -> None:
        """Notes the children that have ended. With ``block``, waits for all."""
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, 0 if block else os.WNOHANG))[0]:
                if ended[0] in self._rows:
                    self._table.end(self._rows.pop(ended[0]), os.waitstatus_to_exitcode(ended[1]))


def _run_learner(main: Callable[[], int], zygote: int) -> NoReturn:
    """Calls ``main`` with the arguments that the learner would have as a new interpreter, and ends the process."""
    status = 1
    try:
        program, _launcher, events_fd, batches_fd, opened_fd, _module, *arguments = sys.argv
        os.setsid()  # the signals for the peers' process group are not for the learner
        os.close(int(batches_fd))
        os.close(int(opened_fd))
        sys.argv = [program, str(zygote), events_fd, *arguments]
        status = main()
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(status)


def _give_up_standard_streams() -> None:
    """Leaves the pipes of standard input and output to the learner."""
    with open(os.devnull, "r+b", buffering=0) as nothing:
        os.dup2(nothing.fileno(), sys.stdin.fileno())
        os.dup2(nothing.fileno(), sys.stdout.fileno())


def _begin_child(zygote: int, batches_fd: int, batch_fd: int) -> bytes:
    """Separates a new fork from the zygote, and returns its batch."""
    parent_death.tie(zygote)
    os.close(batches_fd)
    os.nice(NICENESS)
    with os.fdopen(batch_fd, "rb") as batch:
        return batch.read()
