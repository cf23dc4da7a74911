"""State files: permissions, durability, files that are refused, and upgrades of older versions."""

import os
import sqlite3
import stat
from pathlib import Path

import pytest
from support.features import needs
from support.inputs.stored_events import ME, OTHER, A, contributed, joined, release

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.migrations.state_files import MIGRATIONS
from p2p_labeldp.network import store as stores
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.stored_events import AskedFor, TookPool


@pytest.fixture
def unsafe_defaults(monkeypatch):
    """Imitates a build of SQLite that neither syncs nor overwrites by default. Many do both without being asked."""
    connect = sqlite3.connect

    def connect_with_unsafe_defaults(*arguments, **options):
        db = connect(*arguments, **options)
        db.execute("PRAGMA synchronous=OFF")
        db.execute("PRAGMA secure_delete=OFF")
        return db

    monkeypatch.setattr(sqlite3, "connect", connect_with_unsafe_defaults)


def test_every_commit_reaches_the_disk(open_store, unsafe_defaults):
    db = open_store()._db
    assert db.execute("PRAGMA journal_mode").fetchone() == ("wal",)
    assert db.execute("PRAGMA synchronous").fetchone() == (2,)  # FULL
    assert db.execute("PRAGMA fullfsync").fetchone() == (1,)


def test_erased_data_is_overwritten(open_store, unsafe_defaults):
    db = open_store()._db
    assert db.execute("PRAGMA secure_delete").fetchone() == (1,)


def test_an_error_of_the_system_is_not_blamed_on_the_content_of_the_file(open_store, monkeypatch):
    with pytest.raises(ConfigurationError, match="can't be opened"):
        open_store("missing folder/state")

    monkeypatch.setattr(stores.open_files, "are_used_up", lambda: True)
    with pytest.raises(ConfigurationError, match="can't be opened: too many open files"):
        open_store("missing folder/state")


@needs("file modes")
def test_only_the_owner_can_read_a_state_file(open_store, tmp_path):
    before = os.umask(0)
    try:
        open_store()(release())
    finally:
        os.umask(before)
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in tmp_path.iterdir()}
    assert set(modes.values()) == {0o600}
    assert "state" in modes


def test_a_second_instance_with_the_same_file_does_not_start(open_store):
    first = open_store()
    with pytest.raises(ConfigurationError, match="in use by another instance"):
        open_store()
    first.close()
    open_store()


def test_a_failed_write_raises_an_error(open_store):
    one = open_store()
    one._db.execute("PRAGMA max_page_count=1")
    one._db.execute("PRAGMA query_only=ON")
    with pytest.raises(OSError, match="can't be written"):
        one(release())
    one._db.execute("PRAGMA query_only=OFF")
    one(release())


def garbage(path):
    path.write_bytes(b"this is no data base, but long enough to look at" * 40)


def other_program(path):
    with sqlite3.connect(path) as db:
        db.execute("CREATE TABLE theirs (x)")
    db.close()


def newer(path):
    one = Store(path, peer_id=ME)
    one._db.execute("PRAGMA user_version=99")
    one.close()


def other_peer(path):
    Store(path, peer_id=OTHER).close()


@pytest.mark.parametrize(
    ("make", "text"),
    [
        (garbage, "is not a state file"),
        (other_program, "is a database of another program; choose another file"),
        (newer, "has version 99; this program reads versions up to 7"),
        (other_peer, f"is the state file of peer {OTHER[:16]}"),
        (Path.mkdir, "can't be opened"),
    ],
)
def test_a_file_that_is_not_this_peers_state_is_refused_and_not_changed(make, text, open_store, tmp_path):
    make(tmp_path / "state")
    before = (tmp_path / "state").read_bytes() if (tmp_path / "state").is_file() else None
    with pytest.raises(ConfigurationError, match=rf"^--state: .*{text}"):
        open_store()
    assert before is None or (tmp_path / "state").read_bytes() == before
    open_store("other")


def test_a_file_of_the_very_next_version_is_refused(open_store):
    store = open_store()
    store._db.execute(f"PRAGMA user_version={stores.SCHEMA_VERSION + 1}")
    store.close()
    with pytest.raises(ConfigurationError, match="update p2p-labeldp"):
        open_store()


def test_an_empty_file_from_an_interrupted_start_can_be_used(open_store, tmp_path):
    (tmp_path / "state").touch()
    open_store()(release())


def test_a_file_of_version_1_is_upgraded_and_keeps_its_ledger(open_store, tmp_path):
    (tmp_path / "state").touch()
    with sqlite3.connect(tmp_path / "state") as db:
        db.executescript(MIGRATIONS[0])
        db.execute(f"PRAGMA application_id={stores.APPLICATION_ID}")
        db.execute("PRAGMA user_version=1")
        db.execute("INSERT INTO owner VALUES (?, 'an id')", (ME,))
        db.execute("INSERT INTO releases VALUES ('label', ?, ?, 0.1, 1, ?, 20.0)", (A.hex(), A.hex(), ME))
    db.close()
    one = open_store()
    assert one.ledger().flipped("label") == 1
    assert one.facts() == []
    one(joined())
    assert one.facts() == [joined()]


def test_a_file_of_version_3_is_upgraded_and_can_store_private_updates(open_store, tmp_path):
    with sqlite3.connect(tmp_path / "state") as db:
        for script in MIGRATIONS[:3]:
            db.executescript(script)
        db.execute(f"PRAGMA application_id={stores.APPLICATION_ID}")
        db.execute("PRAGMA user_version=3")
        db.execute("INSERT INTO owner VALUES (?, ?)", (ME, "state"))
    db.close()
    one = open_store()
    one(contributed())
    assert UpdateLedger(one.contributions()).spent("data") == 6.0
    assert one._db.execute("PRAGMA user_version").fetchone() == (stores.SCHEMA_VERSION,)


@pytest.mark.parametrize(
    "choice",
    [
        AskedFor(peer=ME, mate="mate", mate_id=bytes(32)),
        TookPool(peer=ME, pool=b"\7", reach=b"\7", sealed_label=b"box"),
    ],
    ids=["selection", "pool"],
)
def test_a_choice_is_in_the_state_file_itself_and_not_only_in_its_write_ahead_log(open_store, tmp_path, choice):
    open_store()(choice)
    assert (tmp_path / "state-wal").stat().st_size == 0
