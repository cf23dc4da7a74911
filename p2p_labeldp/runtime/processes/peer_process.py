"""The start and the end of a process with peers, whether it is forked or spawned.

Each protocol has one module, which calls ``serve``. Where processes are forked, the launcher starts that module once,
as the zygote of ``forking``. Otherwise it starts the module for each batch of peers:

    python -m MODULE PARENT_PID EVENTS_FD ROW --orders=FD --table=FD

ROW is the process's place in the ``process_table``. Standard input has the data for all processes, and then this batch.
So in both ways, no process ever has the examples of another batch in its memory.
"""

import asyncio
import gc
import os
import sys
import traceback
from collections.abc import Callable
from functools import partial
from typing import NoReturn

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.processes import orders, parent_death, pipes, process_table
from p2p_labeldp.runtime.processes.event_pipe import EventPipe
from p2p_labeldp.runtime.processes.orders import LauncherOrder
from p2p_labeldp.runtime.sockets.host import Sink
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer, ServerLimits
from p2p_labeldp.runtime.sockets.open_files import raise_descriptor_limit
from p2p_labeldp.runtime.sockets.shared_clock import NEVER_SECONDS

WARM_ROUNDS = 20  # the interpreter rewrites a function's bytecode after some eight calls
YOUNG_OBJECTS = 5000  # between garbage collections; with Python's 700, the objects of pending requests grow old

RunBatch = Callable[[bytes, Sink], None]
"""Runs the peers of a batch in their process. Gets the bytes of the batch and a sink for events."""


def serve(warm: Callable[[], None], run_batch: RunBatch, prepare: Callable[[bytes], None] | None = None) -> int:
    """Runs the batches that the launcher sends, each in a process of its own. Returns the exit status.

    ``warm`` is called before the first fork, and loads code into the memory that forks share. ``prepare`` gets the
    launcher's data for all processes, if there are any.
    """
    parent_death.tie(int(sys.argv[1]))
    raise_descriptor_limit()
    gc.set_threshold(YOUNG_OBJECTS)
    run = partial(_run_and_exit, run_batch, pipes.descriptor(int(sys.argv[2])))
    if sys.platform != "win32" and not orders.is_spawned():
        from p2p_labeldp.runtime.processes import forking

        return forking.fork_batches(run, warm, prepare)
    table = process_table.inherited()
    assert table is not None
    table.own = int(sys.argv[3])

    def read_batch() -> bytes:
        shared = sys.stdin.buffer.read(int(sys.stdin.buffer.readline()))
        batch = sys.stdin.buffer.read()  # first, so that the launcher can go on to the next process
        if shared and prepare is not None:
            prepare(shared)
        gc.freeze()  # garbage collections skip the imported objects
        return batch

    return run(read_batch)


def _run_and_exit(run_batch: RunBatch, events_fd: int, read_batch: Callable[[], bytes]) -> NoReturn:
    status = 1
    try:
        pipe = EventPipe(events_fd)
        run_batch(read_batch(), pipe)
        pipe.flush()
        status = 0
    except BaseException:
        if (table := process_table.inherited()) is None:
            traceback.print_exc()
        else:
            table.leave_traceback(traceback.format_exc())  # the launcher prints one, not hundreds
    finally:
        os._exit(status)  # a fork must not clean up what belongs to the zygote, and nobody needs to wait for it


def launcher_signals() -> tuple[asyncio.Event, asyncio.Event]:
    """Returns two events for a process with peers: the launcher stops the peers, and it has opened the round."""
    stopped = asyncio.Event()
    opened = asyncio.Event()
    orders.on(LauncherOrder.STOP, stopped.set)
    orders.on(LauncherOrder.OPEN, opened.set)
    return stopped, opened


async def talk_to_oneself(keys: Keys) -> None:
    """Warms up the HTTP code: starts a temporary server on 127.0.0.1 and sends it a few requests."""
    # No time passes for them, because the process can be stopped or starved.
    server = HttpServer(
        keys.signing_key,
        lambda _sender, body: body,
        ServerLimits(read_timeout_seconds=NEVER_SECONDS),
        wall_clock=lambda: 1e9,
    )
    try:
        itself = Address(keys.peer_id, "127.0.0.1", await server.start("127.0.0.1", 0))
        async with HttpClient(wall_clock=lambda: 1e9) as client:
            for _ in range(WARM_ROUNDS):
                await client.post(keys.signing_key, itself, b"warm up", timeout=NEVER_SECONDS)
    finally:
        await server.close()
