"""Peers run with only the packages of configs/deploy/peer-requirements.txt. Other commands say what they lack.

The small environment is a folder with links to these installed packages, so the tests need no network.
"""

import json
import os
import re
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from importlib import metadata
from pathlib import Path

import pytest
from support.commands import unhurried
from support.commands.at_a_terminal import PRIVATE_PROMPT, answer_together, fill_in, seminar_in
from support.features import needs
from support.inputs.pinned_versions import PYTHONS, pinned_versions
from support.network.free_ports import free_ports

from p2p_labeldp.cli.app import main

ROOT = Path(__file__).parents[2]
LISTED = "configs/deploy/peer-requirements.txt"
PINS = pinned_versions(LISTED)
TAKE_PART = """
import asyncio, json, sys
import unhurried
from p2p_labeldp import take_part
unhurried.timetable.LEAST_LOOPBACK_SECONDS = unhurried.EXCHANGE_SECONDS
example, options = map(json.loads, sys.argv[1:])
print(json.dumps({"outcome": asyncio.run(take_part(example["features"], example["label"], **options)).outcome}))
"""


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    """Returns a folder with the listed packages."""
    folder = tmp_path_factory.mktemp("small")
    for package in map(metadata.distribution, PINS):
        for name in {file.parts[0] for file in package.files} - {"..", "__pycache__"}:
            (folder / name).symlink_to(package.locate_file(name))
    (folder / "p2p_labeldp").symlink_to(ROOT / "p2p_labeldp")
    (folder / "unhurried.py").symlink_to(unhurried.__file__)
    return folder


@pytest.fixture(scope="module")
def small(packages):
    """Returns a function that starts Python with the listed packages, the standard library and nothing else."""

    def start(*arguments):
        environment, pipes = {**os.environ, "PYTHONPATH": str(packages)}, {"stdout": -1, "stderr": -1, "text": True}
        return subprocess.Popen([sys.executable, "-S", "-P", *map(str, arguments)], env=environment, **pipes)

    return start


def output(process):
    out, err = process.communicate()
    assert process.returncode == 0, err
    assert "Traceback" not in err
    return out.strip()


@pytest.mark.parametrize("python", PYTHONS)
@pytest.mark.parametrize("system", ["linux", "darwin", "win32"])
def test_the_listed_versions_are_the_tested_ones(system, python):
    computer = {"sys_platform": system, "python_full_version": f"{python}.0"}
    listed = pinned_versions(LISTED, **computer)
    assert "numpy" in listed
    assert listed.items() <= pinned_versions("tests/versions.txt", **computer).items()


@needs("uvloop")
def test_the_environment_has_at_most_160_mb():
    """A new virtual environment of Python 3.14 has 12 MB, for pip."""
    files = [file.locate() for name in PINS for file in metadata.files(name)] + [*(ROOT / "p2p_labeldp").rglob("*")]
    assert 12e6 + sum(file.stat().st_size for file in files if file.suffix != ".pyc" and file.is_file()) <= 160e6


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("kind", ["resampling", "masked_counts"])
def test_a_peer_a_shard_and_take_part_report(small, tmp_path, monkeypatch, capsys, kind):
    monkeypatch.setattr("p2p_labeldp.network.collector_host.LINGER_SECONDS", 0.5)  # no receipt is lost here
    monkeypatch.chdir(tmp_path)
    assert main(["examples", "breast-cancer", "--count", "3", "--out", "people"]) == 0
    examples = [Path(f"people/{i}.json").read_text() for i in range(3)]
    ids = [output(small("-m", "p2p_labeldp", "keygen", "0.key"))]
    for i in (1, 2, 3):
        assert main(["keygen", f"{i}.key"]) == 0
    ids += capsys.readouterr().out.split()[-3:]
    ports, classes = free_ports(4), ["malignant", "benign"]
    places = [f"127.0.0.1:{port}" for port in ports]
    learner, contacts = f"{ids[3]}@{places[3]}", {"contacts": [f"{ids[0]}@{places[0]}"]}
    member = {"key": Path("1.key").read_text().strip(), "port": ports[1], "example": json.loads(examples[1])}
    shard = {"learner": learner, "classes": classes, "host": "127.0.0.1", "peers": [member | contacts]}
    Path("shard.json").write_text(json.dumps(shard | {"limits": {"mechanism": kind}}))
    peer = ["people/0.json", "--key", "0.key", "--classes", ",".join(classes), "--listen", places[0]]
    options = {"classes": classes, "learner": learner, "key": "2.key", "listen": places[2], "mechanism": kind}
    with ExitStack() as stack:
        peers = [
            small("-m", "unhurried", "peer", *peer, "--learner", learner, "--mechanism", kind, "--json"),
            small("-m", "unhurried", "shard", "shard.json", "--state", "state", "--json", "--log-json"),
            small("-c", TAKE_PART, examples[2], json.dumps(options | contacts)),
        ]
        for process in peers:
            stack.callback(stack.enter_context(process).kill)
        capsys.readouterr()
        serve = ["learner", "by-hand", "--listen", places[3], "--key", "3.key", f"--set=mechanism.kind={kind}"]
        assert unhurried.run([*serve, "--json", *unhurried.SETTINGS]) == 0
        assert [json.loads(output(process))["outcome"] for process in peers] == ["reported"] * 3
    assert json.loads(capsys.readouterr().out)["outcomes"] == {"reported": 3}


@pytest.mark.slow
@pytest.mark.processes
@needs("a Unix shell")
def test_a_person_answers_in_the_dialogue(packages, tmp_path):
    with seminar_in(tmp_path) as seminar:
        seminar.organiser("out", quorum=3, minimum_size=3)
        address = ("--learner", seminar.address)
        become_small = partial(
            os.execv, sys.executable, [sys.executable, "-S", "-P", "-m", "p2p_labeldp", "peer", *address]
        )
        students = [seminar.student(name, *address) for name in "ab"]
        students.append(seminar.student("c", environment={"PYTHONPATH": str(packages)}, before=become_small))
        answer_together(students, "type the fewest people that you accept: ", "3")
        fill_in(students)
        answer_together(students, PRIVATE_PROMPT, "1")
        assert [student.status() for student in students] == [0, 0, 0], students[2].screen


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("command", ["learner", "examples breast-cancer --count 3 --out people"])
def test_other_commands_name_the_missing_package_in_one_line(small, tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    process = small("-m", "p2p_labeldp", *command.split())
    out, err = process.communicate()
    assert (process.returncode, out) == (2, "")
    assert re.fullmatch(r"p2p-labeldp: this command needs the package [\w-]+, which .*`pip install \.`.*\n", err)
