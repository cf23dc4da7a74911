"""On a file system without locks, simulations go on with a warning. Real parties refuse, and name the cause."""

import errno
import os
import sqlite3
from pathlib import Path

import pytest
from support.features import needs

from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError, InUse
from p2p_labeldp.experiment.real_round import result_directory
from p2p_labeldp.measuring.computing import saved_rows
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.nodes.node_state import open_state_file
from p2p_labeldp.optional.sites import site_state
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.user_io import durable_files

pytestmark = needs("flock")
OFD_SETLK = 37
REFUSAL = """
import errno, fcntl, os
def refuse(*_): raise OSError(errno.ENOSYS, "no locks")
fcntl.flock = fcntl.lockf = os.lockf = refuse
"""


def refuse_locks(monkeypatch, number=errno.ENOSYS):
    def refuse(*_):
        raise OSError(number, os.strerror(number))

    for function in ("fcntl.flock", "fcntl.lockf", "os.lockf"):
        monkeypatch.setattr(function, refuse)
    fcntl = pytest.importorskip("fcntl")
    control = fcntl.fcntl
    monkeypatch.setattr(fcntl, "fcntl", lambda *call: refuse() if call[1] == OFD_SETLK else control(*call))


@pytest.mark.parametrize("number", [errno.ENOSYS, errno.ENOLCK, errno.EOPNOTSUPP, errno.EINVAL])
@pytest.mark.parametrize("opened", [claimed, saved_rows.opened])
def test_a_simulation_or_measurement_gets_its_directory_with_a_warning(monkeypatch, caplog, tmp_path, opened, number):
    refuse_locks(monkeypatch, number)
    with opened(tmp_path / "out"):
        assert (tmp_path / "out").is_dir()
    (warning,) = caplog.messages
    assert "has no locks" in warning


@pytest.mark.medium
def test_a_run_is_saved(monkeypatch, tmp_path):
    refuse_locks(monkeypatch)
    assert main(["run", "--engine", "population", "--out", str(tmp_path)]) == 0
    assert (tmp_path / "result.json").exists()


@pytest.mark.slow
@pytest.mark.processes
def test_the_processes_of_a_simulation_need_no_lock(monkeypatch, tmp_path):
    (tmp_path / "sitecustomize.py").write_text(REFUSAL)
    monkeypatch.syspath_prepend(tmp_path)  # the launcher passes its path on
    refuse_locks(monkeypatch)
    done = simulate(data="breast-cancer", clusters=1, engine="processes", seed=1, settings={"data.peers": 20})
    assert done.result.outcomes == {"reported": 20}


@pytest.mark.parametrize(
    "opened",
    [
        lambda path: result_directory.claim(path, None),
        lambda path: open_state_file(path, bytes(32), None),
        lambda path: site_state.opened(path, None, []),
        lambda path: Store(path, peer_id="00"),
    ],
    ids=["learner", "node", "site", "state file"],
)
def test_a_real_party_is_refused_with_the_cause(monkeypatch, tmp_path, opened):
    refuse_locks(monkeypatch, errno.ENOLCK)
    with pytest.raises(ConfigurationError, match=r"its file system has no locks .* use a local disk"):
        opened(tmp_path / "own").__enter__()


def test_a_refused_learner_leaves_no_directory(monkeypatch, tmp_path):
    refuse_locks(monkeypatch)
    with pytest.raises(ConfigurationError):
        result_directory.claim(tmp_path / "new" / "out", None).__enter__()
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("text", ["database is locked", "disk I/O error"])  # SQLite's words for ENOLCK and ENOSYS
def test_a_state_file_that_cannot_be_locked_is_not_said_to_be_in_use(monkeypatch, tmp_path, text):
    def fail(*_):
        raise sqlite3.OperationalError(text)

    refuse_locks(monkeypatch)
    monkeypatch.setattr(Store, "_open", fail)
    with pytest.raises(ConfigurationError, match="its file system has no locks") as caught:
        Store(tmp_path / "state", peer_id="00")
    assert not isinstance(caught.value, InUse)


def test_another_failure_of_a_lock_is_not_taken_for_a_lack_of_locks(monkeypatch):
    refuse_locks(monkeypatch, errno.EIO)
    with pytest.raises(OSError, match="Input/output error"):
        durable_files.lock_if_possible(0, Path())
