"""A party of Compose that has missed a stop ends by itself, unless the labels are spent."""

import asyncio
import os
import signal
import threading
from contextlib import closing, suppress
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.features import needs

from p2p_labeldp.cli import compose_stop, guarded_party
from p2p_labeldp.cli.app import main
from p2p_labeldp.deployment import guard_locks
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import Heard, Rostered
from p2p_labeldp.user_io.operator_commands import COMPOSE_VARIABLE, CONTINUE_VARIABLE
from p2p_labeldp.user_io.wording import LINE_COLUMNS

pytestmark = needs("flock")

FILES = ("--state", "state", "--out", "result")
JOINED = Heard(peer="learner", addresses=())
ROSTERED = Rostered(peer="learner", rosters=())


@pytest.fixture(autouse=True)
def in_compose(tmp_path, monkeypatch):
    """Gives the environment of a party whose guards do not run."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(CONTINUE_VARIABLE, "compose up")
    monkeypatch.setenv(COMPOSE_VARIABLE, "compose")
    monkeypatch.setenv(guard_locks.FOLDER_VARIABLE, str(tmp_path))
    monkeypatch.setattr(guarded_party, "_START_SECONDS", 0.0)
    monkeypatch.setattr(compose_stop, "_PAUSE_SECONDS", 0)
    monkeypatch.setattr(guard_locks, "LOOK_SECONDS", 0.001)
    monkeypatch.setattr(os, "_exit", exit_by_exception)


def exit_by_exception(status):
    raise SystemExit(status)


def store_event(event):
    with closing(Store(Path("state"), peer_id="ab")) as store:
        store(event)


@pytest.mark.parametrize("words", [["learner", "by-hand", *FILES], ["shard", "shard.json", "--state", "state"]])
def test_without_its_guards_a_party_ends_before_it_opens_anything(capfd, words):
    with pytest.raises(SystemExit) as ending:
        main(words)
    assert ending.value.code == 0
    assert "has died or was stopped" in capfd.readouterr().err
    assert not Path("state").exists()


def test_a_running_party_is_stopped_as_soon_as_a_guard_ends(monkeypatch):
    has_exited = threading.Event()
    monkeypatch.setattr(os, "_exit", lambda _status: has_exited.set())
    first = guard_locks.hold(Path(), guard_locks.FIRST)
    second = guard_locks.hold(Path(), guard_locks.SECOND)
    with guarded_party.as_shard():
        assert not has_exited.wait(0.02)
        os.close(second)
        assert has_exited.wait(60)
    os.close(first)


@pytest.mark.parametrize(
    ("prepare", "may_run"),
    [
        pytest.param(lambda: store_event(JOINED), False, id="unspent"),
        pytest.param(lambda: Path("state").write_bytes(b"damaged" * 100), False, id="unreadable"),
        pytest.param(lambda: store_event(ROSTERED), True, id="spent"),
    ],
)
def test_a_learner_lets_all_run_without_guards_only_if_it_knows_that_labels_are_spent(prepare, may_run):
    prepare()
    entered = []
    with suppress(SystemExit), compose_stop.from_the_start(FILES):
        entered.append(True)
    assert (bool(entered), guard_locks.may_run(Path())) == (may_run, may_run)


@pytest.mark.parametrize(
    ("guards", "event", "warns", "pauses"),
    [
        pytest.param([guard_locks.FIRST], None, True, 1, id="up learner"),
        pytest.param([guard_locks.FIRST], ROSTERED, False, 0, id="spent"),
        pytest.param([guard_locks.FIRST, guard_locks.SECOND], None, False, 0, id="first up"),
        pytest.param([guard_locks.FIRST, guard_locks.SECOND], JOINED, True, 0, id="either command after an up"),
    ],
)
def test_a_learner_that_may_have_missed_ctrl_c_first_says_how_to_stop(monkeypatch, capfd, guards, event, warns, pauses):
    slept = []
    monkeypatch.setattr(compose_stop, "time", SimpleNamespace(sleep=slept.append))
    if event is not None:
        store_event(event)
    locks = [guard_locks.hold(Path(), name) for name in guards]
    with compose_stop.from_the_start(FILES):
        said = capfd.readouterr().err
    for lock in locks:
        os.close(lock)
    assert ("misses a Ctrl-C" in said, "  compose stop\n" in said, len(slept)) == (warns, warns, pauses)
    assert max(map(len, said.splitlines())) <= LINE_COLUMNS


def test_a_learner_that_the_operator_stops_does_not_blame_a_guard(capfd):
    first = guard_locks.hold(Path(), guard_locks.FIRST)
    with pytest.raises(SystemExit), compose_stop.from_the_start(FILES):
        signal.raise_signal(signal.SIGTERM)
    os.close(first)
    assert "Stopped. No label is spent" in capfd.readouterr().err


def test_the_guarding_ends_with_the_rosters(monkeypatch):
    async def sign_rosters():
        await asyncio.sleep(0)
        assert not guard_locks.is_unguarded(Path())
        store(ROSTERED)
        for _ in range(10):
            await asyncio.sleep(0)

    monkeypatch.setattr(compose_stop, "_LOOK_SECONDS", 0)
    with closing(Store(Path("state"), peer_id="ab")) as store:
        asyncio.run(compose_stop.with_reminder(sign_rosters(), store, "result"))
    assert guard_locks.is_unguarded(Path())


def test_the_guarding_ends_with_a_result_even_without_rosters():
    first = guard_locks.hold(Path(), guard_locks.FIRST)
    with compose_stop.from_the_start(FILES):
        assert guard_locks.is_held(Path(), guard_locks.LEARNER)
        Path("result").mkdir()
        Path("result/result.json").touch()
    os.close(first)
    assert guard_locks.is_unguarded(Path())
