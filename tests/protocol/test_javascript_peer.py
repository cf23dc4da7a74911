"""A peer in another language, written from the protocol page, has the same bytes and reports beside our peers."""

import asyncio
import json
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
from support.commands.forked import PATIENCE, Command
from support.commands.peer_command import ADDRESS, peer_command
from support.network.free_ports import free_ports

from p2p_labeldp import open_round
from p2p_labeldp.cli.app import main
from p2p_labeldp.data import copies
from p2p_labeldp.protocol.learner.discovery.peer_records import PeerRecords

pytestmark = pytest.mark.slow

PROGRAMS = Path(__file__).parent / "javascript"
VECTORS = Path(__file__).parents[2] / "docs/reference/protocol-vectors.json"
# Every phase ends when all four peers are done, so these deadlines cost no time.
UNHURRIED = [f"--set=exchange.deadlines.{phase}=300" for phase in ("join", "exchange", "closing", "report")]
MAIL = "--set=exchange.mail=600", "--set=exchange.patience=86400"


@pytest.fixture(scope="module")
def node():
    program = shutil.which("node")
    if program is None:
        pytest.skip("needs Node.js 26 or newer")
    version = subprocess.check_output([program, "--version"], text=True)  # such as v26.15.1
    major, _, _ = version.removeprefix("v").partition(".")
    if int(major) < 26:
        pytest.skip("needs Node.js 26 or newer")
    return program


def test_it_has_the_results_of_all_vectors(node):
    checked = subprocess.check_output([node, PROGRAMS / "vectors.mjs", VECTORS], text=True, timeout=PATIENCE)
    assert ["about", *checked.split()] == list(json.loads(VECTORS.read_text(encoding="utf-8")))


@pytest.mark.processes
@pytest.mark.parametrize(
    ("limit", "without_port", "outcome"),
    [
        ("1", (), "reported"),
        ("0.9", (), "refused: the roster breaks rule 7"),
        ("1", (2, 3), "reported"),
        ("1", (2,), "reported"),
    ],
    ids=["with ports", "above its limit", "without a port", "beside a peer without a port"],
)
def test_it_checks_its_roster_and_reports_against_a_malicious_learner(
    node, tmp_path, capsys, limit, without_port, outcome
):
    """Our peers have the numbers 0 to 2, and the one in JavaScript has 3."""
    assert main(["examples", "breast-cancer", "--count", "4", "--out", str(tmp_path / "people")]) == 0
    ids = []
    example = tmp_path / "people" / "3.json"
    for number in range(3):
        capsys.readouterr()
        assert main(["keygen", str(tmp_path / f"{number}.key")]) == 0
        ids.append(capsys.readouterr().out.strip())
    port, *places = free_ports(5)
    with ExitStack() as running:

        def start(name, *arguments):
            return running.enter_context(Command(*arguments, logs=tmp_path / f"logs-{name}"))

        options = "--listen", f"127.0.0.1:{port}", "--json", "--out", str(tmp_path / "out"), "--set=exchange.quorum=4"
        if without_port:
            options += MAIL
        learner = start("learner", "learner", "by-hand", *options, *UNHURRIED)
        address = learner.says(ADDRESS)[1]
        commands = [peer_command(tmp_path, number, ids=ids, places=places, learner=address) for number in range(3)]
        if 2 in without_port:
            before_listen = commands[2][: commands[2].index("--listen")]
            commands[2] = (*before_listen, "--learner", address, "--json")
        peers = [start(number, *command, "--max-epsilon=1") for number, command in enumerate(commands)]
        if 3 in without_port:
            arguments = [example, address, "none", limit]
        else:
            bootstrap_peer = f"{ids[0]}@127.0.0.1:{places[0]}"
            arguments = [example, address, str(places[3]), limit, bootstrap_peer]
        ended = subprocess.run(
            [node, PROGRAMS / "peer.mjs", *arguments], capture_output=True, text=True, timeout=PATIENCE, check=False
        )
        assert ended.stdout.strip() == outcome, ended.stderr
        if outcome != "reported":
            return
        assert [json.loads(peer.output())["outcome"] for peer in peers] == ["reported"] * 3
        assert json.loads(learner.output())["outcomes"] == {"reported": 4}
        assert all("agreed pool, for a malicious learner" in peer.said() for peer in peers)
    features = np.loadtxt(tmp_path / "out" / "noisy.csv", delimiter=",", skiprows=1)[:, :30]
    assert np.isclose(features, json.loads(example.read_text())["features"]).all(axis=1).any()


@pytest.mark.processes
@pytest.mark.filterwarnings("ignore:anyone can join")
async def test_it_reports_in_a_merged_roster(node, tmp_path):
    rows = [[10.0 * (row % 3)] for row in range(9)]
    settings = {"exchange.mail": 600, "clusters.minimum_size": 3}
    common = {"classes": ["no", "yes"], "epsilon": 1, "listen": "127.0.0.1:0"}
    with ExitStack() as running:
        async with open_round(rows, peers=9, clusters=3, settings=settings, **common) as learner:
            for number, feature in enumerate([0.0, 0.0, 0.0, 10.0, 10.0, 20.0]):
                example = tmp_path / f"{number}.json"
                example.write_text(json.dumps({"features": [feature], "label": "no"}))
                command = [node, PROGRAMS / "peer.mjs", example, learner.address, "none", "1"]
                process = running.enter_context(subprocess.Popen(command))  # noqa: ASYNC220
                running.callback(process.kill)
            async with asyncio.timeout(PATIENCE):
                while len(learner.joined) < 6:  # noqa: ASYNC110  there is no event for it
                    await asyncio.sleep(0.1)
                learner.start()
                result = (await learner.result()).result
    assert result.outcomes == {"reported": 6}
    assert result.clusters[-1].id == 3


@pytest.mark.processes
@pytest.mark.filterwarnings("ignore:anyone can join", "ignore:delta will be")
async def test_it_takes_the_copy_that_its_id_names(node, tmp_path):
    example = tmp_path / "example.json"
    example.write_text(json.dumps({"features": [1.0], "label": "no"}))
    common = {"classes": ["no", "yes"], "epsilon": 1, "listen": "127.0.0.1:0", "settings": {"exchange.mail": 600}}
    named = []
    note_record = PeerRecords.add

    def add(records, entry):
        named.append((entry.signer, entry.content.cluster))
        return note_record(records, entry)

    with ExitStack() as running, patch.object(PeerRecords, "add", add):
        async with open_round([[0.0], [1.0]], peers=8000, cluster_size=40, **common) as learner:
            for _ in range(6):
                command = [node, PROGRAMS / "peer.mjs", example, learner.address, "none", "1"]
                process = running.enter_context(subprocess.Popen(command))  # noqa: ASYNC220
                running.callback(process.kill)
            async with asyncio.timeout(PATIENCE):
                while len(learner.joined) < 6:  # noqa: ASYNC110  there is no event for it
                    await asyncio.sleep(0.1)
    [possible] = [of_row for of_row in ([0, *range(2, 101)], [1, *range(101, 200)]) if named[0][1] in of_row]
    assert len(set(named)) == 6
    assert all(cluster == copies.for_peer(possible, peer_id) for peer_id, cluster in named)
