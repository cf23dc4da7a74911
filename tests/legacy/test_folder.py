"""What has moved to the folder ``legacy`` is still found in its old place."""

import pickle
import sqlite3
import subprocess
import sys
from contextlib import closing

from p2p_labeldp.legacy import unused_methods
from p2p_labeldp.legacy.sites.messages import Cast
from p2p_labeldp.legacy.state_files import MIGRATIONS
from p2p_labeldp.network.store import SCHEMA_VERSION, Store
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.sites import messages


def test_importing_the_package_loads_only_the_hook_and_its_tables():
    program = "import sys, p2p_labeldp; print(*sorted(m for m in sys.modules if 'legacy.' in m or m == 'numpy'))"
    loaded = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, text=True).stdout
    assert loaded.split() == ["p2p_labeldp.legacy.import_hook", "p2p_labeldp.legacy.old_names"]


def test_a_moved_method_can_be_called_inherited_and_overridden():
    address = Address(bytes(32), "127.0.0.1", 7400)
    assert address.address() is Address.address(address) is address
    assert Peer.answer_by is unused_methods.answer_by

    class Own(Address, frozen=True):
        def address(self):
            return super().address().port

    assert Own(bytes(32), "127.0.0.1", 7400).address() == 7400


def test_a_moved_message_keeps_its_tag_and_its_old_pickle_loads():
    assert messages.encode(Cast(b"v")) == b"\x92\xa4Cast\xc4\x01v"
    assert messages.decode(b"\x92\xa4Cast\xc4\x01v") == Cast(b"v")
    assert pickle.loads(b"cp2p_labeldp.sites.messages\nCast\n.") is Cast


def tables(db):
    listed = db.execute("SELECT name, wr FROM pragma_table_list WHERE name NOT LIKE 'sqlite%'").fetchall()
    return {name: (no_rowid, db.execute(f"PRAGMA table_info({name})").fetchall()) for name, no_rowid in listed}


def test_all_migrations_together_give_the_tables_of_a_new_state_file(tmp_path):
    assert len(MIGRATIONS) == SCHEMA_VERSION
    Store(tmp_path / "state", peer_id="00" * 32).close()
    with closing(sqlite3.connect(tmp_path / "state")) as new, closing(sqlite3.connect(":memory:")) as upgraded:
        upgraded.executescript("".join(MIGRATIONS))
        assert tables(new) == tables(upgraded) != {}
