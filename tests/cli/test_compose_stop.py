"""The learner of Compose ends with status 0 exactly if it is stopped before a label is spent, and says what to do."""

import asyncio
import os
import re
import signal
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
from support.commands.forked import Command
from support.features import needs
from support.network.free_ports import free_ports

from p2p_labeldp.cli import compose_stop
from p2p_labeldp.cli.app import main
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import Admitted, Heard, Rostered
from p2p_labeldp.user_io.operator_commands import COMPOSE_VARIABLE, CONTINUE_VARIABLE

pytestmark = needs("signals")

FILES = ("--state", "state", "--out", "result")
JOINED = Heard(peer="learner", addresses=())
ROSTERED = Rostered(peer="learner", rosters=())
ADMITTED = Admitted(peer="learner", sender=bytes(32))


@pytest.fixture(autouse=True)
def in_compose(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(CONTINUE_VARIABLE, "compose up")
    monkeypatch.setenv(COMPOSE_VARIABLE, "compose")


@pytest.fixture
def exits(monkeypatch):
    """The statuses with which the signal handler has tried to exit."""
    statuses = []
    monkeypatch.setattr(os, "_exit", statuses.append)
    return statuses


def check_last_lines(said, status):
    verdict, _, *commands = said.splitlines()[-4:]  # as many as the printed `logs` shows
    assert verdict.startswith("Stopped. No label is spent" if status == 0 else "Stopped. The labels count as spent")
    assert commands == ["  compose up", "  compose down"]


@pytest.mark.parametrize(("event", "status"), [(None, 0), (JOINED, 0), (ROSTERED, 143), (ADMITTED, 143)])
def test_a_starting_learner_decides_by_its_state_file(exits, capfd, event, status):
    if event is not None:
        with closing(Store(Path("state"), peer_id="ab")) as store:
            store(event)
    with compose_stop.from_the_start(FILES):
        signal.raise_signal(signal.SIGTERM)
    assert exits == [status]
    check_last_lines(capfd.readouterr().err, status)


def test_a_state_file_that_cannot_be_read_counts_as_spent(exits, capfd):
    Path("state").write_bytes(b"damaged" * 100)
    with compose_stop.from_the_start(FILES):
        signal.raise_signal(signal.SIGTERM)
    assert exits == [143]
    check_last_lines(capfd.readouterr().err, 143)


@pytest.mark.parametrize(("event", "statuses"), [(JOINED, [0]), (ROSTERED, []), (ADMITTED, [])])
def test_a_running_learner_exits_at_once_only_before_a_label_is_spent(exits, event, statuses):
    with closing(Store(Path("state"), peer_id="ab")) as store, compose_stop.while_open(store, "result"):
        store(event)
        signal.raise_signal(signal.SIGTERM)
    assert exits == statuses


def test_the_learner_says_beforehand_what_ctrl_c_would_mean(monkeypatch, capfd):
    async def sign_rosters():
        store(ROSTERED)
        for _ in range(10):
            await asyncio.sleep(0)

    monkeypatch.setattr(compose_stop, "_LOOK_SECONDS", 0)
    with compose_stop.from_the_start(FILES), closing(Store(Path("state"), peer_id="ab")) as store:
        assert "No label is spent yet" in capfd.readouterr().err
        asyncio.run(compose_stop.with_reminder(sign_rosters(), store, "result"))
    assert capfd.readouterr().err.count("The labels count as spent") == 1


def test_after_its_result_a_learner_does_not_claim_that_no_label_is_spent(exits, capfd):
    Path("result").mkdir()
    Path("result/result.json").touch()
    store = Store(Path("state"), peer_id="ab")
    with closing(store), compose_stop.from_the_start(FILES), compose_stop.while_open(store, "result"):
        signal.raise_signal(signal.SIGTERM)
    assert (exits, capfd.readouterr().err) == ([], "")


def signalled_before_its_imports(*words):
    """Runs the program of the image, which gets SIGTERM after its first lines."""
    dockerfile = (Path(__file__).parents[2] / "configs/deploy/Dockerfile").read_text()
    quoted_lines = dockerfile.partition("#!$blocking")[2].partition(" > ")[0]
    *start, importing, running = re.findall("'(.*?)'", quoted_lines)
    as_first_process = "import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN)"
    program = "\n".join([as_first_process, *start, "_signal.raise_signal(_signal.SIGTERM)", importing, running])
    return subprocess.run([sys.executable, "-c", program, *words], capture_output=True, text=True)


@pytest.mark.medium
def test_the_program_of_the_image_keeps_a_signal_that_comes_before_its_imports():
    done = signalled_before_its_imports("learner", *FILES)
    assert done.returncode == 0
    check_last_lines(done.stderr, 0)


@pytest.mark.parametrize("command", ["shard", "learner"])
def test_any_other_party_ends_at_such_a_signal(monkeypatch, command):
    monkeypatch.delenv(CONTINUE_VARIABLE)
    assert signalled_before_its_imports(command, *FILES).returncode == 143


@pytest.mark.slow
@pytest.mark.parametrize("source", ["by-hand", "updates"])
def test_the_command_has_the_status_0_only_in_compose_and_before_a_label_is_spent(monkeypatch, source):
    def stopped(logs):
        (port,) = free_ports(1)
        options = "--peers", "3", "--key", "key", "--listen", f"127.0.0.1:{port}", "--exit-status", *FILES
        with Command("learner", source, *options, logs=Path(logs)) as learner:
            peer_id = learner.says(r"the learner is (\w+)@")[1]
            learner.process.terminate()
            learner.output()
            return learner.process.exitcode, learner.said(), peer_id

    assert main(["keygen", "key"]) == 0
    status, said, _ = stopped("unspent")
    assert status == 0
    check_last_lines(said, status)

    with monkeypatch.context() as elsewhere:
        elsewhere.delenv(CONTINUE_VARIABLE)
        status, _, peer_id = stopped("elsewhere")
    assert status == 143

    with closing(Store(Path("state"), peer_id=peer_id)) as store:
        store(ADMITTED)  # a round of labels ignores it, and so still waits for its peers
    status, said, _ = stopped("spent")
    assert status == 143
    check_last_lines(said, status)
