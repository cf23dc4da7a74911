"""Rounds of real processes on the simulated clock, with stopped, killed, blocked and crashing processes.

The clock waits for ``on_fact`` and for a process that is at fault, so no test depends on the speed of the computer.
"""

import collections
import dataclasses
import errno
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest
from contracts.engines import on_arrays
from engines.processes.test_launcher import processes_of

from p2p_labeldp import events
from p2p_labeldp.engines.processes import batches, launcher, local_round_clock, process_table, supervisor
from p2p_labeldp.errors import TransportError
from p2p_labeldp.events import Asked, Ended, Outcome
from p2p_labeldp.protocol.manifest import Deadlines

pytestmark = pytest.mark.processes

PEERS = 12
FAULT = """
import os, signal, sys, time
if "p2p_labeldp.engines.processes.zygote" in sys.orig_argv:
    from p2p_labeldp.engines.processes.event_pipe import EventPipe
    write = EventPipe.__call__
    def faulty(pipe, event):
        if type(event).__name__ == {event!r} and event.peer in {peers!r}:
            {fault}
        write(pipe, event)
    EventPipe.__call__ = faulty
"""


@pytest.fixture
def local(round_of):
    local = round_of(sizes=(PEERS,), quorum=PEERS, tolerated_loss=0.5, minimum_size=PEERS - 1)
    return dataclasses.replace(local, simulated_clock=True)


@pytest.fixture
def inject(monkeypatch, tmp_path):
    """Returns a function that makes peers run a statement at an event."""

    def write(fault, *, event="Asked", peers=(5,)):
        (tmp_path / "sitecustomize.py").write_text(FAULT.format(fault=fault, event=event, peers=peers))
        monkeypatch.syspath_prepend(tmp_path)

    return write


def play(local, fault=lambda: None):
    """Calls ``fault`` in the launcher at the first label request."""
    faults = [fault]
    return launcher.play(local, on_fact=lambda event: faults.pop()() if faults and isinstance(event, Asked) else None)


def outcomes(played):
    return collections.Counter(event.outcome for event in played.facts if isinstance(event, Ended))


def started(module):
    """Returns the id of the launcher's own child that runs ``module``."""
    ours = [pid for pid in processes_of(os.getpid()) if os.getsid(pid) == pid]
    return next(pid for pid in ours if module.encode() in Path(f"/proc/{pid}/cmdline").read_bytes())


def assert_one_is_lost(played, caplog, fate):
    assert [end.peer for end in played.facts if isinstance(end, Ended) and end.outcome is Outcome.FAILED] == [5]
    assert outcomes(played)[Outcome.REPORTED] > PEERS // 2
    assert [message for message in caplog.messages if message.startswith(f"peer 5: the process {fate}")]


@pytest.mark.parametrize("packed", [1, 5])
def test_a_round_of_days_takes_no_longer_and_equals_the_arrays(round_of, packed):
    """Signatures last for minutes only, so they must follow the simulated time."""
    days = Deadlines(join=16e4, exchange=24e4, closing=32e4, report=40e4)
    local = round_of(sizes=(PEERS,), deadlines=days, gossip_period=1e4)
    played = launcher.play(dataclasses.replace(local, simulated_clock=True, peers_per_process=packed))
    assert events.transcript(played.facts) == on_arrays(local)[0]
    assert min(event.at for event in played.facts if isinstance(event, Ended)) >= days.closing
    assert sum(played.seconds.values()) < days.join


@pytest.mark.parametrize(
    ("fault", "event", "fate"),
    [
        ("os.kill(os.getpid(), signal.SIGKILL)", "Asked", "was killed by SIGKILL, perhaps for lack of memory"),
        ("os.kill(os.getpid(), signal.SIGUSR2)", "Asked", "was killed by SIGUSR2"),
        ("os.kill(os.getpid(), signal.SIGSTOP)", "Asked", "did not respond and was killed"),
        ("time.sleep(1e6)", "Asked", "did not respond and was killed; for a debugger, set network.clock=real"),
        ("while True: pass", "Asked", "computed without progress"),
        ("1 / 0", "Listening", "crashed:\nTraceback"),
    ],
    ids=["killed", "signalled", "stopped", "blocked", "endless loop", "crash before it listens"],
)
def test_the_round_goes_on_without_a_dead_or_hung_peer_and_names_it(
    local, inject, monkeypatch, caplog, fault, event, fate
):
    if "SIGSTOP" in fault:
        monkeypatch.setattr(local_round_clock, "STOPPED_SECONDS", 0.5)
    if "while" in fault:
        monkeypatch.setattr(process_table, "LOOP_SECONDS", 2.0)
    inject(fault, event=event)
    assert_one_is_lost(play(local), caplog, fate)


def test_without_proc_a_silent_peer_is_killed_after_the_longer_wait(local, inject, monkeypatch, caplog):
    """The stand-in hides only the state of a stopped process, so that a busy computer cannot cost a second peer."""
    state = local_round_clock._state
    monkeypatch.setattr(local_round_clock, "_state", lambda pid: state(pid).replace("T", ""))
    monkeypatch.setattr(local_round_clock, "UNKNOWN_SECONDS", 5.0)
    inject("os.kill(os.getpid(), signal.SIGSTOP)")
    assert_one_is_lost(play(local), caplog, "did not respond")


def test_only_the_first_traceback_is_printed(local, inject, caplog, capfd):
    inject("1 / 0", event="Listening", peers=range(PEERS))
    assert outcomes(play(local)) == {Outcome.FAILED: PEERS}
    (message,) = caplog.messages
    assert message.startswith("peers 0, 1, 2, 3, 4 and 7 more: the process crashed:\nTraceback")
    assert message.endswith("ZeroDivisionError: division by zero")
    assert "Traceback" not in capfd.readouterr().err


@pytest.mark.parametrize("groups", [("zygote", "learner"), ("zygote",)])
def test_nobody_is_killed_while_the_children_are_stopped(local, monkeypatch, groups):
    monkeypatch.setattr(local_round_clock, "STOPPED_SECONDS", 0.5)

    def stop():
        stopped = [started(module) for module in groups]
        for group in stopped:
            os.killpg(group, signal.SIGSTOP)
        threading.Timer(3.0, lambda: [os.killpg(group, signal.SIGCONT) for group in stopped]).start()

    assert events.transcript(play(local, stop).facts) == on_arrays(local)[0]


def test_a_launcher_that_was_blocked_for_an_hour_kills_nobody(local, monkeypatch):
    real, skipped = time.monotonic, [0.0]
    monkeypatch.setattr(time, "monotonic", lambda: real() + skipped[-1])
    assert outcomes(play(local, lambda: skipped.append(3600.0))) == {Outcome.REPORTED: PEERS}


@pytest.mark.parametrize("simulated", [True, False])
@pytest.mark.parametrize(("module", "name"), [("learner", "learner"), ("zygote", "process that starts the peers")])
def test_a_killed_learner_or_zygote_ends_the_run_in_one_line(local, capfd, module, name, simulated):
    first = [module]
    with pytest.raises(TransportError, match=f"^the {name} was killed by SIGKILL, perhaps for lack of memory$"):
        launcher.play(
            dataclasses.replace(local, simulated_clock=simulated),
            on_fact=lambda _event: first and os.kill(started(first.pop()), signal.SIGKILL),
        )
    assert not capfd.readouterr().err


def test_an_error_while_the_peers_get_their_data_ends_the_run(local, monkeypatch):
    def full(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(batches, "send_batch", full)
    with pytest.raises(TransportError, match=r"could not be handed over: .*No space left"):
        play(local)


def test_a_round_needs_no_memfd_and_runs_no_file_of_the_working_directory(local, monkeypatch, tmp_path):
    for name in ("random.py", "select.py", "p2p_labeldp.py"):
        (tmp_path / name).write_text("raise SystemExit('this file was run')")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", ["", *sys.path])
    monkeypatch.delattr(os, "memfd_create", raising=False)
    assert outcomes(play(local)) == {Outcome.REPORTED: PEERS}


def test_children_import_the_launchers_package_even_if_another_is_installed(tmp_path):
    (tmp_path / "p2p_labeldp").mkdir()
    (tmp_path / "p2p_labeldp" / "__init__.py").touch()
    code = "import p2p_labeldp; print(p2p_labeldp.__file__)"
    path = os.pathsep.join([supervisor._search_path(), str(tmp_path)])
    found = subprocess.run(
        [sys.executable, "-P", "-S", "-c", code], env={"PYTHONPATH": path}, capture_output=True, text=True, check=True
    )
    assert Path(found.stdout.strip()).parent == Path(supervisor.__file__).resolve().parents[2]
