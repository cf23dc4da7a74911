"""Starts local rounds of real processes, and finds, stops and signals those processes."""

import contextlib
import dataclasses
import os
import signal
import time
from pathlib import Path

from p2p_labeldp.protocol.manifest import Deadlines
from support.commands.forked import Command

SIZES = (5, 9, 12)  # unequal, the first at the minimum
EARLY = {
    "deadlines": Deadlines(join=60.0, exchange=90.0, closing=110.0, report=130.0),
    "gossip_period": 0.4,
    "quorum": sum(SIZES),
}


def with_simulated_clock(local, **changes):
    return dataclasses.replace(local, simulated_clock=True, **changes)


def processes_of(launcher_pid):
    """Ids of all processes started for a launcher, by their command line."""
    found = []
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            try:
                command = (entry / "cmdline").read_bytes().split(b"\0")
            except OSError:
                continue
            module, parent = command[2:4] if len(command) > 3 else (b"", b"")
            if module.startswith(b"p2p_labeldp.engines.") and parent == str(launcher_pid).encode():
                found.append(int(entry.name))
    return found


LOOK_SECONDS = 0.05


def wait_for(condition, *, seconds):
    """Waits for a condition. Counts attempts instead of time, so that a busy computer gets longer."""
    for _ in range(round(seconds / LOOK_SECONDS)):
        if condition():
            return
        time.sleep(LOOK_SECONDS)
    assert condition(), "it did not happen in time"


MOMENTS = {"while spawning": 5, "in the middle": 60}  # processes that run by then


def assert_that_a_signal_leaves_no_process(number, moment, logs):
    """Starts ``run``, and sends the signal to its launcher. Two seconds after its end, no process may be left."""
    settings = ("data.name=synthetic", "data.peers=60", "clusters.count=2", "clusters.minimum_size=5")
    settings += ("exchange.deadlines.join=30",)
    with Command("run", "--quiet", *(f"--set={setting}" for setting in settings), logs=logs) as run:
        pid = run.process.pid
        wait_for(lambda: len(processes_of(pid)) >= MOMENTS[moment], seconds=300)
        os.kill(pid, number)
        run.process.join(60)
        assert run.process.exitcode not in (None, 0), run.said()
        wait_for(lambda: not processes_of(pid), seconds=2)


@contextlib.contextmanager
def suspend_processes(pids):
    """Suspends the processes. Otherwise the round could end before a busy computer has read their memory."""
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


_SITECUSTOMIZE = """
import os, signal, sys, time
if "p2p_labeldp.engines.processes.zygote" in sys.orig_argv:
    from p2p_labeldp.runtime.processes.event_pipe import EventPipe
    write = EventPipe.__call__
    def faulty(pipe, event):
        if type(event).__name__ == {event!r}:
            exec({faults!r}.get(event.peer, ""))
        write(pipe, event)
    EventPipe.__call__ = faulty
"""


def write_faults(directory, faults, *, event="Asked"):
    """Takes the statement of each peer. They take effect if ``directory`` is on the launcher's ``sys.path``."""
    (directory / "sitecustomize.py").write_text(_SITECUSTOMIZE.format(faults=faults, event=event))
