"""The folder ``legacy`` is called only where it says, and what has moved there is still found in its old place."""

import ast
import pickle
import re
import sqlite3
import subprocess
import sys
import tomllib
from contextlib import closing
from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp import legacy
from p2p_labeldp.legacy import unused_methods
from p2p_labeldp.legacy.sites.messages import Cast
from p2p_labeldp.legacy.state_files import MIGRATIONS
from p2p_labeldp.network.store import SCHEMA_VERSION, Store
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.sites import messages

PACKAGE = Path(p2p_labeldp.__file__).parent
FILES = {path.relative_to(PACKAGE).as_posix(): path for path in PACKAGE.rglob("*.py")}
MAIN = {name: path.read_text(encoding="utf-8") for name, path in FILES.items() if not name.startswith("legacy/")}


def imports_legacy(source):
    nodes = ast.walk(ast.parse(source)) if "legacy" in source else ()
    imports = [ast.unparse(node) for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)]
    return any(re.search(r"\blegacy\b", line) for line in imports)


def test_the_comments_the_contract_and_the_docstring_name_the_files_that_import_legacy():
    importing = {name for name, source in MAIN.items() if imports_legacy(source)}
    marked = {name for name, source in MAIN.items() if "# legacy: " in source}
    listed = set(re.findall(r"^    (\S+\.py) ", legacy.__doc__.partition("Where the main code calls")[2], re.M))
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text(encoding="utf-8"))
    exceptions = project["tool"]["importlinter"]["contracts"][0]["ignored_imports"]
    callers = (line.split()[0] for line in exceptions if "legacy" in line)
    allowed = {"/".join(caller.split(".")[1:]) + ".py" for caller in callers} | {"__init__.py"}
    assert importing == marked == listed == allowed


@pytest.mark.parametrize("folder", ["legacy", "legacy/sites"])
def test_the_docstring_of_the_folder_names_each_of_its_modules(folder):
    described = ast.get_docstring(ast.parse(FILES[f"{folder}/__init__.py"].read_text(encoding="utf-8")))
    names = {path.name for path in (PACKAGE / folder).glob("*.py")} - {"__init__.py"}
    assert names <= set(re.findall(r"\w+\.py", described))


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
