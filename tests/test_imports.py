"""A task loads only the code that it needs. Each test looks at the modules of a new interpreter."""

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from p2p_labeldp.cli import main

pytestmark = pytest.mark.slow
OPTIONAL = ("optional", "api.optional", "cli.optional", "protocol.summing")


def loaded_by(program):
    """Returns the modules after a program has run; those of the package without its name."""
    names = "(name for name, module in list(sys.modules.items()) if getattr(module, '__spec__', None))"  # real ones
    listing = f"{program}\nimport sys; print(); print(*{names})"
    done = subprocess.run([sys.executable, "-c", listing], check=True, capture_output=True, text=True)
    return {name.replace("p2p_labeldp.", ".") for name in done.stdout.splitlines()[-1].split()}


def test_plan_loads_only_the_accountant_and_the_layers_below_it():
    loaded = loaded_by("from p2p_labeldp import plan; plan(cluster_size=20, epsilon=1.0, adversary='malicious')")
    folders = {name.split(".")[1] for name in loaded if name.startswith(".") and name.count(".") > 1}
    assert folders <= {"accounting", "api", "config", "mechanisms", "migrations", "user_io"}
    assert {name for name in loaded if name.startswith(".api.")} == {".api.arguments", ".api.planning"}
    assert not loaded & {"aiohttp", "cryptography", "networkx", "pandas", "sklearn"}


def loaded_by_command(*words):
    return loaded_by(f"from p2p_labeldp.cli import main; assert not main({list(map(str, words))})")


# Each of these takes a tenth of a second or more to import, alone or with what it loads.
SLOW = {"scipy.special", "scipy.sparse", "scipy.stats", "sklearn", "pandas", "matplotlib", "networkx"}
SLOW |= {".experiment", ".measuring", ".auditing", ".protocol.learner.collector"}
SLOW |= {".data.user_tables.columns.feature_columns", ".learning.calibration"}
OF_A_PEER = {"aiohttp", "sqlite3", ".protocol.peer.peer"}


@pytest.mark.parametrize("command", ["plan --epsilon 1", "account --flip 0.1"])
@pytest.mark.parametrize("classes", [2, 4])
def test_the_commands_of_the_accountant_load_nothing_that_plays_a_round(command, classes):
    loaded = loaded_by_command(*command.split(), "--cluster-size", 20, "--adversary", "malicious", "--classes", classes)
    assert ".accounting.planning" in loaded
    assert not loaded & {*SLOW, *OF_A_PEER, "cryptography", "jinja2", ".network", ".results.statement"}


@pytest.fixture(scope="module")
def saved_run(tmp_path_factory):
    """A seeded run with a model of risks, whose page has the most figures."""
    directory = tmp_path_factory.mktemp("imports") / "run"
    options = ["--engine", "population", "--seed", "0", "--set", "learner.method=risk", "--out", str(directory)]
    assert not main(["run", "breast-cancer", *options])
    return directory


def test_verify_loads_nothing_that_plays_a_round_or_reads_a_table(saved_run):
    loaded = loaded_by_command("verify", saved_run)
    assert ".results.statement.directory_checks" in loaded
    assert not loaded & {*SLOW, *OF_A_PEER, "jinja2", ".learning", ".data.user_tables.rows"}


def test_report_loads_nothing_that_plays_a_round_or_trains_a_model(saved_run, tmp_path):
    loaded = loaded_by_command("report", saved_run, "--out", tmp_path / "report.html")
    assert ".reports.html.page" in loaded
    assert not loaded & {*SLOW, *OF_A_PEER}


def test_a_peer_connects_without_the_configuration_or_the_learner(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("own.json").write_text('{"features": {"age": 63}, "label": "no"}')
    assert not main(["keygen", "learner.key"])
    learner_id = capsys.readouterr().out.strip()
    assert not main(["keygen", "own.key"])
    program = f"""
import signal, socket, threading
from p2p_labeldp.cli import main

learner = socket.create_server(("127.0.0.1", 0))
learner.settimeout(60)
connections = []

def stop_the_peer_once_it_connects():
    try:
        connections.append(learner.accept())
    finally:
        signal.raise_signal(signal.SIGINT)

threading.Thread(target=stop_the_peer_once_it_connects, daemon=True).start()
address = f"{learner_id}@127.0.0.1:{{learner.getsockname()[1]}}"
main(["peer", "own.json", "--key", "own.key", "--classes", "no,yes", "--learner", address])
assert connections
"""
    loaded = loaded_by(program)
    assert not loaded & {*SLOW, "scipy", "jinja2", ".config", ".results.result", ".protocol.learner"}


# The other two programs end in the function of the first.
@pytest.mark.parametrize(
    "program",
    [
        pytest.param(
            "from p2p_labeldp import load, run; run(load('iris'), engine='population', seed=0)",
            marks=pytest.mark.full_depth,
        ),
        "from p2p_labeldp import simulate; simulate(data='iris', engine='population', seed=0)",
        "from p2p_labeldp.cli import main; assert not main(['run', 'iris', '--engine', 'population', '--out', 'o'])",
    ],
    ids=["run", "simulate", "command"],
)
def test_the_population_engine_loads_no_network_library(program, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert not loaded_by(program) & {"aiohttp", "networkx"}


def test_a_real_learner_draws_no_graph_of_its_peers():
    settings = "load('breast-cancer', ['topology.kind=random_regular'])"
    program = "from p2p_labeldp import load; import p2p_labeldp.experiment.real_round.public_round as public"
    assert "networkx" not in loaded_by(f"{program}; public.prepare_deployed({settings})")


def test_a_round_of_labels_loads_no_optional_part():
    loaded = loaded_by("from p2p_labeldp import load, run; run(load('iris'), engine='virtual', seed=0)")
    assert not loaded & {f".{part}" for part in (*OPTIONAL, "reports")}


def test_the_commands_and_functions_of_a_real_round_of_labels_load_no_optional_part():
    """``tests/end_to_end/test_core_alone.py`` runs them, but would not notice an import that may fail."""
    program = (
        "from p2p_labeldp.api.round_kinds import CLASSES, load; [load('labels', one) for one in CLASSES['labels']]"
    )
    loaded = loaded_by(f"{program}; import p2p_labeldp.cli.deploy_compose, p2p_labeldp.cli.deploy_k8s")
    assert {".cli.learner", ".cli.peer", ".cli.shard", ".api.learner_round", ".api.take_part"} <= loaded
    assert not loaded & {f".{part}" for part in OPTIONAL}


def test_a_protocol_of_your_own_loads_nothing_of_the_label_protocol():
    loaded = loaded_by("from p2p_labeldp import Node, run_nodes; import p2p_labeldp.api.optional.node_processes")
    assert not loaded & {".accounting", ".protocol.messages", ".protocol.peer", ".protocol.stored_events"}


def test_the_stateless_modules_keep_their_contract_with_the_packages_around_them():
    """Python also runs the ``__init__`` of each package above a module, which the import linter does not follow."""
    project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text(encoding="utf-8"))
    contracts = project["tool"]["importlinter"]["contracts"]
    (contract,) = (contract for contract in contracts if contract["name"].startswith("the stateless modules"))
    loaded = loaded_by(f"import {', '.join(contract['source_modules'])}")
    assert ".protocol.roster" in loaded
    assert not loaded & {name.removeprefix("p2p_labeldp") for name in contract["forbidden_modules"]}


def test_a_deployed_peer_loads_no_optional_part_and_nothing_that_reads_whole_tables():
    loaded = loaded_by("import p2p_labeldp.cli.peer, p2p_labeldp.network.deployed_peers, p2p_labeldp.network.peers")
    assert ".data.user_tables.own_row" in loaded
    assert not loaded & {
        f".{part}" for part in (*OPTIONAL, "data.user_tables.table", "data.user_tables.files.table_files")
    }
