"""The folder ``migrations`` is loaded only when something appears that an earlier version has stored."""

import ast
import os
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp.migrations.state_files import MIGRATIONS
from p2p_labeldp.network.store import SCHEMA_VERSION, Store


def migrations_after(program, directory):
    """Returns the modules of the folder that a new interpreter has loaded after ``program``, apart from the one that
    every import of the package loads."""
    loaded = "print('loaded:', *(name for name in sys.modules if name.startswith('p2p_labeldp.migrations.')))"
    command = [sys.executable, "-c", f"import sys\n{program}\n{loaded}"]
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1])}
    printed = subprocess.run(command, cwd=directory, env=environment, check=True, capture_output=True, text=True).stdout
    return {name.rpartition(".")[2] for name in printed.rpartition("loaded:")[2].split()} - {"pickled_names"}


LOCAL_ROUND = """
from p2p_labeldp.cli.app import main
assert main("run iris --engine virtual --seed 1 --set data.peers=24 --set clusters.count=1 --out run {}".split()) == 0
assert main(["verify", "run"]) == 0
"""
LOST_SUM = """
from p2p_labeldp import load, run
settings = ["data.peers=24", "clusters.count=1", "mechanism.kind=masked_counts", "conditions.leaving=0.15"]
assert run(load("iris", settings), engine="virtual", seed=1).result.conditions.tolerated_loss_needed
"""
MORE_FLIPS = """
from p2p_labeldp import load, run
def flips(*limits):
    settings = load("iris", ["data.peers=24", "clusters.count=1", *limits])
    return run(settings, engine="virtual", seed=1).result.clusters[0]
usual = flips()
assert flips(f"policy.local_epsilon={usual.local_epsilon - 0.01}").flip_probability > usual.flip_probability
"""
TABLE = """
import pathlib
from p2p_labeldp.cli.app import main
rows = [f"{i // 2},{20 + i % 9},{50 + i % 7},{'ab'[i % 5 < 2]}" for i in range(60)]
pathlib.Path("table.csv").write_text("\\n".join(["patient_id,age,weight,y", *rows]))
"""
SAVED_RUN = f"""{TABLE}
assert main("run table.csv --label y --epsilon 1 --engine population --seed 1 --out saved".split()) == 0
for command in ("report saved", "predict saved table.csv", "run saved --out repeated"):
    assert main(command.split()) == 0
"""
RESUMED_LEARNER = f"""{TABLE}
import signal
from unittest import mock
from support.network.free_ports import free_ports
from p2p_labeldp.runtime.sockets.host import Host
start = Host.start
def start_and_stop(*arguments, **options):
    start(*arguments, **options)
    signal.raise_signal(signal.SIGTERM)
data = "data = {{ csv = 'table.csv', label = 'y', keep = ['several rows'] }}"
pathlib.Path("round.toml").write_text(data + "\\nexchange.patience = 0")
assert main(["keygen", "k"]) == 0
learner = f"learner round.toml --key k --listen 127.0.0.1:{{free_ports(1)[0]}}".split()
with mock.patch.object(Host, "start", start_and_stop):
    assert main(learner) == 128 + signal.SIGTERM
with mock.patch("p2p_labeldp.cli.typed_lines.TypedLines.take", return_value=["end"]):
    assert main([*learner, "--out", "real"]) == 3
assert main(["report", "real"]) == 0
"""
INVITATION = """
import pathlib
from p2p_labeldp.cli.app import main
pathlib.Path("study.toml").write_text(f'''
title = "Heart"
sites = ["Graz", "Linz", "Wels"]
label = "diagnosis"
classes = ["a", "b", "c"]
features.age.range = [0, 120]
max_rows = 2
last_day = 2100-01-01
start = {{ enough = 3, least = 3 }}
learner = {{ address = "http://127.0.0.1:7400", id = "{"1" * 64}", run_by = "one owner" }}
relays = [{{ address = "http://127.0.0.1:7401", id = "{"2" * 64}", run_by = "another owner" }}]
''')
assert main(["keygen", "office.key"]) == 0
assert main("invite study.toml --key office.key --out study.invite".split()) == 0
"""
SOCKET_ROUND = """
import pathlib
from support.network import own_clock
from support.rounds.socket_round import play, terms

@own_clock.on_own_clock
async def main():
    ends, _, _ = await play(pathlib.Path(), round_terms=terms())
    assert ends == [("reported", None)] * 3

main()
"""
TODAY = {
    "the package": "import p2p_labeldp; assert 'numpy' not in sys.modules",
    "a peer": "import p2p_labeldp.network.deployed_peers, p2p_labeldp.engines.processes.zygote",
    "a learner": "import p2p_labeldp.experiment.real_round.deployed_learner, p2p_labeldp.api.learner_round",
    "a study": "import p2p_labeldp.optional.sites.site, p2p_labeldp.optional.sites.learner",
    "the warm-up of a zygote": "from p2p_labeldp.engines.processes import zygote; zygote.warm_up()",
    "a local round": LOCAL_ROUND.format(""),
    "masked counts": LOCAL_ROUND.format("--set mechanism.kind=masked_counts"),
    "a masked sum that too many peers leave": LOST_SUM,
    "limits that ask for more flips": MORE_FLIPS,
    "the report, predictions and repeat of a saved run": SAVED_RUN,
    "a learner that resumes without a grace period": RESUMED_LEARNER,
    "an invitation with three classes": INVITATION,
    "a plan if all members answer": "from p2p_labeldp import plan; plan(cluster_size=20, epsilon=1, rule='all_answer')",
    "a round on sockets, with state files": SOCKET_ROUND,
}
ON_SOCKETS = "a round on sockets, with state files"
TOGETHER = [what for what in TODAY if what not in ("the package", ON_SOCKETS)]


@pytest.mark.slow
def test_todays_programs_in_one_interpreter_load_no_migration(tmp_path):
    """This imports the libraries only once. If it fails, the next test at full depth names the program."""
    in_a_new_folder = "\nimport os, tempfile; os.chdir(tempfile.mkdtemp(dir='.'))\n"
    assert migrations_after(in_a_new_folder.join(TODAY[what] for what in TOGETHER), tmp_path) == set()


@pytest.mark.parametrize(
    "what",
    [
        "the package",
        *(pytest.param(what, marks=[pytest.mark.slow, pytest.mark.full_depth]) for what in TOGETHER),
        pytest.param(ON_SOCKETS, marks=pytest.mark.slow),
    ],
)
def test_todays_programs_load_no_migration(what, tmp_path):
    assert migrations_after(TODAY[what], tmp_path) == set()


@pytest.mark.slow
def test_an_old_statement_loads_its_migration(tmp_path):
    """The control."""
    run = Path(__file__).with_name("stored-0.1.0") / "round"
    program = f"from p2p_labeldp.cli.app import main; assert main(['verify', {str(run)!r}]) == 0"
    assert "statements" in migrations_after(program, tmp_path)


def imported_at_once(source):
    """Returns the imports that run when a module is loaded: those outside functions and ``TYPE_CHECKING``."""

    def walk(node):
        if isinstance(node, ast.Import | ast.ImportFrom):
            yield ast.unparse(node)
        elif not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            for_types = isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
            for child in node.orelse if for_types else ast.iter_child_nodes(node):
                yield from walk(child)

    return list(walk(ast.parse(source)))


def test_no_module_of_the_main_code_needs_a_migration_to_be_loaded():
    """So none of its classes can inherit from a class of a migration either."""
    assert imported_at_once("import a\nif b:\n import c\nif TYPE_CHECKING:\n import d\ndef e():\n import f") == [
        "import a",
        "import c",
    ]
    package = Path(p2p_labeldp.__file__).parent
    sources = {path.relative_to(package).as_posix(): path.read_text(encoding="utf-8") for path in package.rglob("*.py")}
    main = {name: source for name, source in sources.items() if not name.startswith("migrations/")}
    naming = {name: source for name, source in main.items() if "migrations" in source}
    eager = [line for source in naming.values() for line in imported_at_once(source) if "migrations" in line]
    assert eager
    assert [line for line in eager if "pickled_names" not in line] == []


def tables(db):
    listed = db.execute("SELECT name, wr FROM pragma_table_list WHERE name NOT LIKE 'sqlite%'").fetchall()
    return {name: (no_rowid, db.execute(f"PRAGMA table_info({name})").fetchall()) for name, no_rowid in listed}


def test_all_migrations_together_give_the_tables_of_a_new_state_file(tmp_path):
    assert len(MIGRATIONS) == SCHEMA_VERSION
    Store(tmp_path / "state", peer_id="00" * 32).close()
    with closing(sqlite3.connect(tmp_path / "state")) as new, closing(sqlite3.connect(":memory:")) as upgraded:
        upgraded.executescript("".join(MIGRATIONS))
        assert tables(new) == tables(upgraded) != {}
