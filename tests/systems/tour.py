"""Every command, with a little real work, and what macOS and Windows do differently with files and processes.

``test_stand_ins.py`` runs this file under the stand-in for macOS, and ``make test-windows`` under Wine.
``.ci/as-a-user`` runs it on the newest Python, and ``.ci/lowest`` with the lowest releases.
On a real Mac or Windows, give it to pytest by its name.
"""

import gc
import http.client
import importlib
import json
import multiprocessing
import os
import pkgutil
import re
import subprocess
import sys
import threading
import time
from contextlib import closing
from pathlib import Path

import pytest
from support.network.free_ports import free_ports
from support.rounds.five_sites import LocalStudy, on_own_clock, write_description

import p2p_labeldp
from p2p_labeldp.cli.app import COMMANDS, main
from p2p_labeldp.cli.output import next_commands
from p2p_labeldp.data.user_tables.findings import quoted
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.computing import saved_rows
from p2p_labeldp.network import key_state
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.optional.sites import codes, invitation
from p2p_labeldp.results import run_directory
from p2p_labeldp.runtime.sockets.open_files import raise_descriptor_limit
from p2p_labeldp.user_io import durable_files

SYSTEM = os.environ.get("STAND_IN", sys.platform)
SMALL = "--set data.peers=12 --set clusters.count=1 --set clusters.minimum_size=12"
only_windows = pytest.mark.skipif(SYSTEM != "win32", reason="needs Windows")
only_mac = pytest.mark.skipif(SYSTEM != "darwin", reason="needs macOS")
only_stand_in = pytest.mark.skipif("STAND_IN" not in os.environ, reason="needs the stand-in, which sees each flush")
pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")  # the tour's own, in ``start``
gc.set_threshold(50_000)  # as in ``conftest.py``, which the stand-in runs without


@pytest.fixture(autouse=True)
def _own_folder(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("no_proxy", "*")
    if sys.platform == "linux":  # there all parties are forks, which see this
        monkeypatch.setattr(codes, "COST", 2)


@pytest.fixture
def run(capfd, caplog):
    """Runs a command in this process, and returns all that it printed."""

    def run(line, *statuses):
        status = main(line.split())
        said = "".join(capfd.readouterr()) + caplog.text
        assert status in (statuses or (0,)), said
        assert "Traceback" not in said
        return said

    return run


def _party(line, log):
    with open(log, "a", buffering=1, encoding="utf-8") as sys.stdout:
        sys.stderr = sys.stdout
        sys.exit(main(line.split()))


class Party:
    """A command in a process of its own."""

    def __init__(self, line, log):
        self._log = log
        log.touch()
        context = multiprocessing.get_context("fork" if sys.platform == "linux" else "spawn")
        self.process = context.Process(target=_party, args=(line, log))
        self.process.start()

    def said(self):
        return self._log.read_text(encoding="utf-8")

    def says(self, pattern):
        """Waits until the command has printed this."""
        while True:
            alive = self.process.is_alive()
            if found := re.search(pattern, self.said()):
                return found
            assert alive, self.said()
            time.sleep(0.05)

    def ends(self):
        self.process.join()
        assert self.process.exitcode == 0, self.said()


@pytest.fixture
def start(tmp_path):
    """Starts a ``Party``. One that still runs at the end is asked to stop."""
    parties = []

    def start(line):
        parties.append(Party(line, tmp_path / f"{len(parties)}.log"))
        return parties[-1]

    yield start
    for party in reversed(parties):
        party.process.terminate()
        party.process.join()
    for party in parties:
        assert "Traceback" not in party.said(), party.said()


def test_the_tour_has_every_command():
    source = Path(__file__).read_text(encoding="utf-8")
    assert [name for name in COMMANDS if not re.search(rf'(run|start)\(f?"{name}\b', source)] == []


def test_every_module_can_be_imported():
    for module in pkgutil.walk_packages(p2p_labeldp.__path__, "p2p_labeldp."):
        try:
            importlib.import_module(module.name)
        except ImportError as exc:
            needs_extra = exc.name == "pyarrow" and module.name.endswith((".arrow_files", ".arrow_sizes"))
            if not (needs_extra or (SYSTEM == "win32" and "Windows" in str(exc))):
                raise


def test_rounds_in_one_process_and_their_files(run):
    run("data list")
    run("configs")
    run(f"run {SMALL} --engine virtual --out saved")
    run("verify saved")
    run("report saved")
    run("view saved --as learner")
    run("faults --seed 7 --faults any")
    run("federate --engine population --set updates.rounds=2 --set updates.central_epsilon=0.2")
    assert not list(Path("saved").glob(".*"))


def test_measuring(run, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.reports.plots.FORMATS", ("svg",))
    run("account resampling --cluster-size 16 --flip 0.1")
    run("plan --cluster-size 16 --epsilon 1")
    run("audit --cluster-size 8 --flip 0.1 --trials 200 --steps 20000")
    run(f"compare {SMALL} --trials 2 --epsilon 1")
    run(f"sweep {SMALL} --vary loss=0,0.1 --trials 2 --out swept")
    run("measure breast-cancer --sizes 64 --trials 200 --steps 20000 --out measured")
    assert b"\r" not in Path("measured", saved_rows.NAME).read_bytes()


def test_a_table_of_ones_own(run):
    rows = "".join(f"{20 + i % 9},{50 + i % 7},{'ab'[i % 5 < 2]}\n" for i in range(90))  # some have equal features
    Path("my table.csv").write_text(f"wiek_ł,weight,y\n{rows}", encoding="utf-8")
    command = [sys.executable, "-m", "p2p_labeldp", "look", "my table.csv", "--label", "y"]
    looked = subprocess.run(command, env=os.environ | {"PYTHONIOENCODING": "cp1252"}, capture_output=True, check=True)
    assert "wiek_ł" in looked.stdout.decode()
    assert ('run "my table.csv"' if SYSTEM == "win32" else "run 'my table.csv'") in looked.stdout.decode()
    Path("my table.csv").rename("table.csv")
    run("look table.csv --label y --page table.html")
    assert "cannot be kept" not in run("run table.csv --label y --epsilon 1 --engine population --out saved")
    assert [file.name for file in Path("state/p2p-labeldp").iterdir()] == ["row-order.secret"]
    run("predict saved table.csv")
    assert len(p2p_labeldp.release_labels([[i / 3] for i in range(40)], [i % 2 for i in range(40)], seed=0).y) == 40


def test_doctor_says_what_it_does_not_know(run):
    said = run("doctor")
    assert "GB left" in said
    assert ("accuracy unknown" in said) == (SYSTEM != "linux")
    assert ("sharing      the peers share" in said) == (SYSTEM != "linux")
    run("doctor --peers 455 --json")


def test_keys_and_files_for_a_deployment(run, start):
    said = run("keygen learner.key")
    assert ("user profile" in said) == (SYSTEM == "win32")
    run(f"enrol {said[:64]} --key learner.key --out enrolment")
    run("manifest create by-hand --key learner.key --out round")
    run("deploy k8s by-hand --peers 3 --shards 1 --out cluster")
    run("deploy compose by-hand --peers 3 --shards 1 --out trial")
    shard = json.loads(Path("trial/secrets/shard-0.json").read_bytes())
    nobody, *ports = free_ports(4)
    peers = [peer | {"port": port, "contacts": []} for peer, port in zip(shard["peers"], ports, strict=True)]
    here = {"host": "127.0.0.1", "learner": f"{said[:64]}@127.0.0.1:{nobody}", "peers": peers}
    Path("shard.json").write_text(json.dumps(shard | here))
    start("shard shard.json --state states").says("3 peers at")


def test_a_learner_with_its_dashboard_and_three_peers(run, start):
    run("examples")
    ids, ports = [run(f"keygen {i}.key")[:64] for i in range(4)], free_ports(5)
    own = [f"--key {i}.key --listen 127.0.0.1:{port}" for i, port in enumerate(ports)]
    settings = "--set mechanism.kind=masked_counts --set exchange.quorum=3"  # this round ends when all are done
    settings += "".join(f" --set exchange.deadlines.{name}=200" for name in ("join", "exchange", "closing", "report"))
    learner = start(f"learner by-hand {own[3]} {settings} --out saved --dashboard 127.0.0.1:{ports[4]}")
    learner.says(ids[3])
    with closing(http.client.HTTPConnection("127.0.0.1", ports[4])) as viewer:
        viewer.request("GET", "/events")
        with viewer.getresponse() as events:
            resources = next(line for line in events if b'"resources"' in line)
    assert SYSTEM == "linux" or b"cpu_seconds" not in resources
    known = f"--classes malignant,benign --learner {ids[3]}@127.0.0.1:{ports[3]} --mechanism masked_counts"
    for party in [*(start(f"peer people/{i}.json {own[i]} {known}") for i in range(3)), learner]:
        party.ends()
    assert "in the masked sum of group 0 of 3" in run("verify saved --receipt 0.key.state")


def test_the_commands_of_a_study(run, start):
    run(f"invite {write_description()} --key office.key --out heart.invite")
    Path("patients.csv").write_text("age,diagnosis\n61,yes\n")
    start("relay heart.invite --key relay.key").says("relay of")
    learner = start("learner heart.invite --key learner.key --out heart")
    options = f"heart.invite patients.csv --site Graz --code {codes.code_of(invitation.read('heart.invite').digest)}"
    options += " --max-delta 0.112"  # the study allows clusters of three
    code = start(f"join {options}").says(r"Site code\D*?(\w{5}-\w{5})")[1]
    assert "another `join` runs with it" in run(f"join {options}", 2)
    while "Graz" not in run(f"admit {code} heart.invite --key office.key", 0, 1, 2):  # until the learner has the code
        assert learner.process.is_alive(), learner.said()
        time.sleep(0.2)
    run("doctor heart.invite --state patients.csv.site", 0, 1)  # on a busy computer an answer can be late
    Path("patients.csv").rename("renamed.csv")
    assert "Graz has used" in run(f"join {options.replace('patients', 'renamed')}", 2)


@on_own_clock
async def test_a_whole_study():
    study = LocalStudy()
    await study.assemble()
    assert await study.statuses() == [Exit.REPORTED] * 5


@pytest.mark.parametrize("hold", [run_directory.claimed, saved_rows.opened])
def test_a_directory_has_one_user_at_a_time(hold):
    with hold(Path("out")), pytest.raises(ConfigurationError, match="another"), hold(Path("out")):
        pass
    with hold(Path("out")):
        pass


def test_a_lock_is_waited_for_and_leaves_the_file_readable():
    Path("key").write_text("secret")
    with open("key", "rb") as first, open("key", "rb") as second:
        durable_files.lock(first.fileno())
        waiting = threading.Thread(target=durable_files.lock, args=[second.fileno()], kwargs={"wait": True})
        waiting.start()
        waiting.join(0.2)
        assert waiting.is_alive()
        assert (first.read(), Path("key").read_text()) == (b"secret", "secret")
        first.close()
        waiting.join()
        with open("key", "rb") as third, pytest.raises(BlockingIOError):
            durable_files.lock(third.fileno())


@only_stand_in
def test_what_records_a_spent_label_is_on_disk(tmp_path):
    flushed = sys.modules["sitecustomize"].flushed
    with closing(key_state.open_beside(tmp_path / "key", peer_id="00")) as state:
        assert state._db.execute("PRAGMA fullfsync").fetchone() == (1,)
    assert flushed[-2:] == [f"{tmp_path}/key.used.new", str(tmp_path)]


@only_windows
def test_a_file_is_replaced_when_its_reader_has_closed_it(monkeypatch):
    Path("progress").write_text("old")
    with open("progress") as reader:
        monkeypatch.setattr(time, "sleep", lambda _: reader.close())
        durable_files.replace(Path("progress"), b"new")
        assert reader.closed
    assert Path("progress").read_text() == "new"


@only_windows
@pytest.mark.parametrize(
    ("argument", "printed"),
    [
        (r"C:\tables\wiek_ł.csv", r"C:\tables\wiek_ł.csv"),
        ("", '""'),
        ("a & b's, 5 %", '"a & b\'s, 5 %"'),
        ("my runs\\", '"my runs\\\\"'),
        ('$(x)"%y%\n', '"$([char]0x0024)(x)$([char]0x0022)$([char]0x0025)y%$([char]0x000a)"'),
    ],
)
def test_printed_commands_are_quoted_for_cmd_and_powershell(argument, printed):
    assert quoted([argument]) == printed


@only_windows
@pytest.mark.parametrize(
    ("program", "printed"),
    [
        (r"{here}\.venv\Scripts\p2p-labeldp.exe", r".\.venv\Scripts\p2p-labeldp.exe"),
        (r"C:\My tools\p2p-labeldp.exe", r'& "C:\My tools\p2p-labeldp.exe"'),
    ],
)
def test_a_printed_command_starts_its_program_in_powershell(monkeypatch, program, printed):
    Path("my folder").mkdir()
    monkeypatch.chdir("my folder")
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(sys, "argv", [program.format(here=Path.cwd())])
    assert next_commands.NextCommand("check", ["verify", "saved"]).line == f"{printed} verify saved"


def test_a_round_of_processes_gives_the_reports_of_the_population_engine(run):
    run(f"run {SMALL} --out processes")
    run(f"run {SMALL} --out population --engine population")
    assert Path("processes/noisy.csv").read_bytes() == Path("population/noisy.csv").read_bytes()


@only_mac
def test_the_limit_of_open_files_is_raised_although_the_hard_one_is_infinite():
    import resource

    resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    assert raise_descriptor_limit() >= 10_240
    assert resource.getrlimit(resource.RLIMIT_NOFILE)[0] > 256
