"""Rounds with ten classes between real commands, some of which run the code of version 0.5.0.

That code comes from the history of the repository, so these tests are skipped in a copy without it.
"""

import io
import itertools
import json
import shutil
import subprocess
import tarfile
from contextlib import ExitStack
from pathlib import Path

import pytest
from support import depth
from support.commands import unhurried
from support.commands.forked import Command
from support.commands.peer_command import ADDRESS
from support.features import WINDOWS
from support.network.free_ports import free_ports

from p2p_labeldp.accounting import looser_rosters, planning
from p2p_labeldp.cli.app import main

RELEASE = "3129413d"
CLASSES = ",".join("0123456789")
OLD, NEW = True, False

pytestmark = [pytest.mark.slow, pytest.mark.processes]


@pytest.fixture(scope="module")
def released_code(tmp_path_factory):
    archive = ["git", "-C", Path(__file__).parents[2], "archive", RELEASE, "p2p_labeldp", "configs"]
    if WINDOWS or not shutil.which("git") or (made := subprocess.run(archive, capture_output=True)).returncode:
        pytest.skip("needs the history of the repository, and a system that starts commands by a fork")
    folder = tmp_path_factory.mktemp("released")
    with tarfile.open(fileobj=io.BytesIO(made.stdout)) as files:
        files.extractall(folder, filter="data")
    return folder


@pytest.fixture
def play(tmp_path, monkeypatch, released_code):
    """Returns a function that runs a round of three peers, and returns the learner's result and the peers' outcomes."""
    monkeypatch.chdir(tmp_path)
    Path("features.csv").write_text("age,pulse\n" + "".join(f"{40 + row % 5},{60 + row % 7}\n" for row in range(30)))
    for number in range(3):
        Path(f"{number}.json").write_text(json.dumps({"features": [40.0 + number, 62.0], "label": str(number)}))
        assert main(["keygen", f"{number}.key"]) == 0
    logs = (tmp_path / f"logs-{number}" for number in itertools.count())

    def start(is_old, *arguments):
        return running.enter_context(Command(*arguments, logs=next(logs), release=released_code if is_old else None))

    def play(learner, peers, *options, out="out", with_mail=False):
        settings = ["--classes", CLASSES, "--epsilon=1", "--clusters=1", "--set=clusters.minimum_size=3"]
        settings += ["--set=exchange.mail=600"] * with_mail
        at, *ports = free_ports(4)
        own = [f"--listen=127.0.0.1:{at}", "--json", "--out", out, *unhurried.SETTINGS]
        serving = start(learner, "learner", "features.csv", *settings, *own)
        common = ["--classes", CLASSES, "--learner", serving.says(ADDRESS)[1], "--json"]
        common += ["--max-epsilon=2", *options]
        listen = [[] if with_mail else [f"--listen=127.0.0.1:{port}"] for port in ports]
        started = [
            start(old, "peer", f"{n}.json", "--key", f"{n}.key", *listen[n], *common) for n, old in enumerate(peers)
        ]
        outcomes = [json.loads(peer.output())["outcome"] for peer in started]
        return (json.loads(serving.output()) if "reported" in outcomes else None), outcomes

    with ExitStack() as running:
        yield play


def assert_all_reported(played, flip, *, by, out="out"):
    result, outcomes = played
    assert outcomes == ["reported"] * 3
    assert [cluster["flip_probability"] for cluster in result["clusters"]] == [flip]
    assert (result["versions"]["p2p_labeldp"] == "0.5.0") == by
    assert main(["verify", out]) == 0


def earlier_flip():
    return looser_rosters.planned_flip(3, 3, 1.0, 10)


def test_new_parties_use_the_new_flips(play):
    flip = planning.plan_roster(3, 1.0, 0.25, num_classes=10, rule="malicious").flip_probability
    assert flip < earlier_flip() - 0.03
    assert_all_reported(play(NEW, [NEW] * 3), flip, by=NEW)


def test_an_old_peer_among_new_ones_gets_the_old_flips(play):
    assert_all_reported(play(NEW, [NEW, OLD, NEW]), earlier_flip(), by=NEW)


def test_new_peers_take_part_with_an_old_learner(play):
    assert_all_reported(play(OLD, [NEW] * 3), earlier_flip(), by=OLD)


# At the usual depth, test_new_peers_take_part_with_an_old_learner has the old learner.
@pytest.mark.parametrize("learner", depth.cases([OLD, NEW], usual=[NEW]))
def test_old_and_new_peers_without_a_port_share_a_round(play, learner):
    assert_all_reported(play(learner, [NEW, OLD, NEW], with_mail=True), earlier_flip(), by=learner)


def test_after_an_upgrade_spent_labels_stay_spent_and_can_be_released_again_with_their_flips(play):
    assert_all_reported(play(OLD, [OLD] * 3), earlier_flip(), by=OLD)
    assert play(NEW, [NEW] * 3, out="refused") == (None, ["refused"] * 3)
    assert_all_reported(play(NEW, [NEW] * 3, "--another-roster", out="again"), earlier_flip(), by=NEW, out="again")


@pytest.mark.parametrize(
    "settings",
    [
        ("clusters.count=3", "exchange.adversary=malicious"),  # rosters above and below 100 members
        ("clusters.count=8", "mechanism.flip_probability=0.4", "mechanism.target_epsilon=none"),
        ("clusters.count=4", "exchange.kind=permute"),
    ],
)
def test_statements_of_the_old_code_verify_and_changed_ones_do_not(settings, released_code, tmp_path):
    command = ["run", "digits-10", "--engine=population", f"--out={tmp_path / 'run'}", "--set=data.peers=330"]
    command += ["--quiet", *(f"--set={one}" for one in settings)]
    with Command(*command, logs=tmp_path / "logs", release=released_code) as old:
        old.output()
        assert old.process.exitcode == 0, old.said()
    assert main(["verify", str(tmp_path / "run")]) == 0
    file = tmp_path / "run" / "guarantee.json"
    stated = file.read_text()
    for factor in (0.9, 1.1):  # the tighter bound would prove the first, and the second is weaker
        changed = json.loads(stated)
        changed["statement"]["views"][1]["epsilon"] *= factor
        file.write_text(json.dumps(changed))
        assert main(["verify", str(file)]) != 0
