"""Rounds of real processes on the simulated clock, with stopped, killed, blocked and crashing processes.

The clock waits for ``on_event`` and for a process that is at fault, so no test depends on the speed of the computer.
"""

import collections
import dataclasses
import errno
import os
import re
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest
from support import depth
from support.features import needs
from support.rounds.every_engine import population_result
from support.rounds.launched_round import processes_of, session_leader, wait_for, write_faults

from p2p_labeldp import events
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.errors import TransportError
from p2p_labeldp.events import Asked, Ended, Joined, Outcome, Reported
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.processes import local_round_clock, process_table, round_processes, supervisor

pytestmark = [pytest.mark.processes, pytest.mark.slow, needs("forked peers")]

PEERS = 12


@pytest.fixture
def local(round_of):
    local = round_of(sizes=(PEERS,), quorum=PEERS, tolerated_loss=0.5, minimum_size=PEERS - 1)
    return dataclasses.replace(local, simulated_clock=True)


@pytest.fixture
def inject(monkeypatch, tmp_path):
    """Returns a function that makes peers run a statement at an event. It takes the statement of each peer."""

    def write(faults, *, event="Asked"):
        write_faults(tmp_path, faults, event=event)
        monkeypatch.syspath_prepend(tmp_path)

    return write


def outcomes(played):
    return collections.Counter(event.outcome for event in played.events if isinstance(event, Ended))


def assert_lost(played, caplog, fates):
    """Checks that only the peers in ``fates`` failed, that the log tells the fate of each, and that most reported."""
    ends = [event for event in played.events if isinstance(event, Ended)]
    assert [end.peer for end in ends if end.outcome is Outcome.FAILED] == sorted(fates)
    assert outcomes(played)[Outcome.REPORTED] > len(ends) // 2
    told = dict(message.split(": the process ", 1) for message in caplog.messages if message.startswith("peer"))
    by_peer = {int(peer): fate for names, fate in told.items() for peer in re.findall(r"\d+", names)}
    assert by_peer.keys() == fates.keys()
    for peer, fate in fates.items():
        assert by_peer[peer].startswith(fate)


@pytest.mark.parametrize("packed", depth.cases([1, 5], usual=[5]))
def test_a_round_of_days_takes_no_longer_and_equals_the_arrays(round_of, packed):
    """Signatures last for minutes only, so they must follow the simulated time."""
    days = Deadlines(join=16e4, exchange=24e4, closing=32e4, report=40e4)
    local = round_of(sizes=(PEERS,), deadlines=days, gossip_period=1e4)
    played = launcher.play(dataclasses.replace(local, simulated_clock=True, peers_per_process=packed))
    assert events.transcript(played.events) == population_result(local)[0]
    assert min(event.at for event in played.events if isinstance(event, Ended)) >= days.exchange
    assert sum(played.seconds.values()) < days.join


KILLED_AS_HUNG = "did not respond and was killed; for a debugger, set network.clock=real"
FATES = {
    "os.kill(os.getpid(), signal.SIGKILL)": "was killed by SIGKILL, perhaps for lack of memory",
    "os.kill(os.getpid(), signal.SIGUSR2)": "was killed by SIGUSR2",
    "os.kill(os.getpid(), signal.SIGSTOP)": KILLED_AS_HUNG,
    "time.sleep(1e6)": KILLED_AS_HUNG,
    "while True: pass": "computed without progress",
}


def test_the_round_goes_on_without_dead_and_hung_peers_and_names_them(round_of, inject, monkeypatch, caplog):
    """Peers are killed, signalled, stopped, blocked and in an endless loop, one of each."""
    local = round_of(sizes=(2 * PEERS,), quorum=2 * PEERS, tolerated_loss=0.5)
    monkeypatch.setattr(local_round_clock, "STOPPED_SECONDS", 0.5)
    monkeypatch.setattr(process_table, "LOOP_SECONDS", 2.0)
    monkeypatch.setattr(process_table, "LOOP_SECONDS_A_PEER", 0.025)
    inject(dict(enumerate(FATES)))
    assert_lost(
        launcher.play(dataclasses.replace(local, simulated_clock=True)), caplog, dict(enumerate(FATES.values()))
    )


def test_the_round_opens_without_a_peer_that_crashes_before_it_listens(local, inject, caplog):
    inject({5: "1 / 0"}, event="Listening")
    assert_lost(launcher.play(local), caplog, {5: "crashed:\nTraceback"})


def test_without_proc_a_silent_peer_is_killed_after_the_longer_wait(local, inject, monkeypatch, caplog):
    """The stand-in hides only the state of a stopped process, so that a busy computer cannot cost a second peer."""
    state = local_round_clock._read_process_state
    monkeypatch.setattr(local_round_clock, "_read_process_state", lambda pid: state(pid).replace("T", ""))
    monkeypatch.setattr(local_round_clock, "UNKNOWN_SECONDS", 5.0)
    inject({5: "os.kill(os.getpid(), signal.SIGSTOP)"})
    assert_lost(launcher.play(local), caplog, {5: "did not respond"})


def test_only_the_first_traceback_is_printed(local, inject, caplog, capfd):
    inject(dict.fromkeys(range(PEERS), "1 / 0"), event="Listening")
    assert outcomes(launcher.play(local)) == {Outcome.FAILED: PEERS}
    (message,) = caplog.messages
    assert message.startswith("peers 0, 1, 2, 3, 4 and 7 more: the process crashed:\nTraceback")
    assert message.endswith("ZeroDivisionError: division by zero")
    assert "Traceback" not in capfd.readouterr().err


def test_nobody_is_killed_while_the_children_are_stopped_or_after_the_launcher_was_blocked(local, monkeypatch):
    """All children are stopped, later all but the learner. Then an hour passes in which the launcher does not run."""
    real, skipped = time.monotonic, [0.0]
    monkeypatch.setattr(time, "monotonic", lambda: real() + skipped[-1])
    monkeypatch.setattr(local_round_clock, "STOPPED_SECONDS", 0.5)

    def stop(*modules):
        stopped = [session_leader(os.getpid(), module) for module in modules]
        for group in stopped:
            os.killpg(group, signal.SIGSTOP)
        threading.Timer(3.0, lambda: [os.killpg(group, signal.SIGCONT) for group in stopped]).start()

    faults = {
        Joined: lambda: stop("zygote", "learner"),
        Asked: lambda: stop("zygote"),
        Reported: lambda: skipped.append(3600.0),
    }
    played = launcher.play(local, on_event=lambda event: faults.pop(type(event), lambda: None)())
    assert not faults
    assert events.transcript(played.events) == population_result(local)[0]
    assert outcomes(played) == {Outcome.REPORTED: PEERS}


@pytest.mark.parametrize("simulated", [True, False])
@pytest.mark.parametrize(("module", "name"), [("learner", "learner"), ("zygote", "process that starts the peers")])
def test_a_killed_learner_or_zygote_ends_the_run_in_one_line(local, capfd, module, name, simulated):
    first = [module]
    with pytest.raises(TransportError, match=f"^the {name} was killed by SIGKILL, perhaps for lack of memory$"):
        launcher.play(
            dataclasses.replace(local, simulated_clock=simulated),
            on_event=lambda _event: first and os.kill(session_leader(os.getpid(), first.pop()), signal.SIGKILL),
        )
    assert not capfd.readouterr().err


def test_a_learner_that_crashes_before_it_listens_ends_the_run_with_its_traceback(local, tmp_path, monkeypatch, capfd):
    crash = "from p2p_labeldp.engines.processes import learner; learner.main = lambda: 1 / 0"
    (tmp_path / "sitecustomize.py").write_text(crash)
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(TransportError, match=r"^the learner ended with status 1; its messages are above$"):
        launcher.play(local)
    assert "ZeroDivisionError" in capfd.readouterr().err


def test_the_learner_still_hands_over_its_data_when_the_launcher_gives_up_on_the_peers(local, monkeypatch, caplog):
    """The launcher gives up while the learner, which is a child of the zygote, still waits for the peers to join."""
    order = launcher._make_learner_order
    monkeypatch.setattr(launcher, "_make_learner_order", lambda *arguments: (order(*arguments)[0], 0.0))
    played = launcher.play(local)
    assert outcomes(played) == {Outcome.FAILED: PEERS}
    assert not played.collected.reports
    (message,) = caplog.messages
    assert message.endswith("the process was ended, because it had no outcome long after the round")


def test_an_error_while_the_peers_get_their_data_ends_the_run(local, monkeypatch):
    def full(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr("p2p_labeldp.runtime.processes.batches.send_batch", full)
    with pytest.raises(TransportError, match=r"could not be handed over: .*No space left"):
        launcher.play(local)


def test_a_round_needs_no_memfd_and_runs_no_file_of_the_working_directory(local, monkeypatch, tmp_path):
    for name in ("random.py", "select.py", "p2p_labeldp.py"):
        (tmp_path / name).write_text("raise SystemExit('this file was run')")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", ["", *sys.path])
    monkeypatch.delattr(os, "memfd_create", raising=False)
    assert outcomes(launcher.play(local)) == {Outcome.REPORTED: PEERS}


def test_a_zygote_that_starts_early_leaves_the_launcher_a_core_only_until_the_round(local):
    cores, in_the_round = len(os.sched_getaffinity(0)), []

    def cores_of_each():
        return [len(os.sched_getaffinity(pid)) for pid in processes_of(os.getpid())]

    def look(event):
        if isinstance(event, Joined) and not in_the_round:
            in_the_round.extend(cores_of_each())

    with supervisor.started_early(launcher.LEARNER, launcher.ZYGOTE):
        wait_for(lambda: cores_of_each(), seconds=300)
        assert cores_of_each() == [max(cores - 1, 1)]
        assert outcomes(launcher.play(local, on_event=look)) == {Outcome.REPORTED: PEERS}
    assert in_the_round == [cores] * (PEERS + 2)


def test_children_import_the_launchers_package_even_if_another_is_installed(tmp_path):
    (tmp_path / "p2p_labeldp").mkdir()
    (tmp_path / "p2p_labeldp" / "__init__.py").touch()
    code = "import p2p_labeldp; print(p2p_labeldp.__file__)"
    path = os.pathsep.join([round_processes._search_path(), str(tmp_path)])
    found = subprocess.run(
        [sys.executable, "-P", "-S", "-c", code], env={"PYTHONPATH": path}, capture_output=True, text=True, check=True
    )
    assert Path(found.stdout.strip()).parent == Path(supervisor.__file__).resolve().parents[2]
