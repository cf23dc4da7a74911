"""Starts local rounds of real processes, finds and signals those processes, and injects faults into them."""

import contextlib
import dataclasses
import os
import signal
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path
from typing import Any

import psutil
import pytest

from p2p_labeldp import randomness
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines.interface import EngineResult, LocalRound
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.virtual.faults import Loss
from support.commands.forked import Command

SIZES = (5, 9, 12)  # unequal, the first at the minimum
EARLY = {  # parameters with which each phase ends as soon as all peers are done
    "deadlines": Deadlines(join=60.0, exchange=90.0, closing=110.0, report=130.0),
    "gossip_period": 0.4,
    "quorum": sum(SIZES),
}
MOMENTS = {"while spawning": 5, "in the middle": 60}  # processes that run by then
POLL_SECONDS = 0.05


def with_simulated_clock(local_round: LocalRound, **changes: Any) -> LocalRound:
    return dataclasses.replace(local_round, simulated_clock=True, **changes)


def processes_of(launcher_pid: int) -> list[int]:
    """Returns the ids of all processes that were started for a launcher."""
    pids = [int(entry.name) for entry in Path("/proc").iterdir() if entry.name.isdigit()]
    return [pid for pid in pids if _belongs_to_launcher(pid, launcher_pid)]


def _belongs_to_launcher(pid: int, launcher_pid: int) -> bool:
    try:
        command = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
    except OSError:  # the process has ended
        return False
    if len(command) < 4:
        return False
    _python, _dash_m, module, parent = command[:4]
    return module.startswith(b"p2p_labeldp.engines.") and parent == str(launcher_pid).encode()


def session_leader(launcher_pid: int, role: str) -> int:
    """Returns the id of the ``zygote`` or of the ``learner``, which the zygote has forked. Only they lead sessions."""
    leaders = [pid for pid in processes_of(launcher_pid) if os.getsid(pid) == pid]
    (found,) = (pid for pid in leaders if (psutil.Process(pid).ppid() == launcher_pid) == (role == "zygote"))
    return found


def wait_for(condition: Callable[[], object], *, seconds: float) -> None:
    """Waits for a condition. Counts attempts instead of time, so that a busy computer gets longer."""
    for _ in range(round(seconds / POLL_SECONDS)):
        if condition():
            return
        time.sleep(POLL_SECONDS)
    assert condition(), "it did not happen in time"


def assert_that_a_signal_leaves_no_process(signal_number: int, moment: str, logs: Path) -> None:
    """Starts ``run``, and sends the signal to its launcher. Two seconds after its end, no process may be left."""
    options = [
        "--set=data.name=synthetic",
        "--set=data.peers=60",
        "--set=clusters.count=2",
        "--set=clusters.minimum_size=5",
        "--set=exchange.deadlines.join=30",
    ]
    with Command("run", "--quiet", *options, logs=logs) as run:
        pid = run.process.pid
        wait_for(lambda: len(processes_of(pid)) >= MOMENTS[moment], seconds=300)
        os.kill(pid, signal_number)
        run.process.join(60)
        assert run.process.exitcode not in (None, 0), run.said()
        wait_for(lambda: not processes_of(pid), seconds=2)


@contextlib.contextmanager
def suspend_processes(pids: Collection[int]) -> Iterator[None]:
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


def write_faults(directory: Path, faults: Mapping[int, str], *, event: str = "Asked") -> None:
    """Makes peers run a Python statement at an event, for example one that crashes or hangs their process.

    ``faults`` has the statement of each such peer. They take effect if ``directory`` is on the launcher's ``sys.path``.
    """
    (directory / "sitecustomize.py").write_text(_SITECUSTOMIZE.format(faults=faults, event=event))


_DISCONNECTING = """
from p2p_labeldp.runtime.virtual.faults import Links
Links.partitioned = lambda links, sender, to, now: now >= {start!r} and not {{sender, to}} <= {connected!r}
"""


def play_without_learner(local_round: LocalRound, *, start: float, directory: Path) -> EngineResult:
    """Runs a round on the simulated clock, and loses all messages to and from the learner from the time ``start`` on.

    To the peers, that looks like a suspended learner. But a process that is really suspended would hold the clock.
    """
    identities = [randomness.replay(local_round.seed, peer).identity() for peer in range(len(local_round))]
    peer_ids = {Keys(identity).peer_id for identity in identities}
    (directory / "sitecustomize.py").write_text(_DISCONNECTING.format(start=start, connected=peer_ids))
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(directory)
        patch.setattr(launcher, "faults_of", lambda _: [Loss(probability=0.0)])  # without a fault, no link is simulated
        return launcher.play(with_simulated_clock(local_round))
