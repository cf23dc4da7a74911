"""The folder from which Docker builds the images, and the Compose file that refers to it."""

import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
import yaml
from support.features import needs

from p2p_labeldp import __version__
from p2p_labeldp.cli.app import main
from p2p_labeldp.deployment import build_context

ROOT = Path(__file__).parents[2]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
SMALL = ("breast-cancer", "--peers", "40", "--shards", "3", "--clusters", "1")


@pytest.fixture(scope="module")
def context():
    return build_context.files()


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    """Makes a small checkout that counts as the running one, and returns its root."""
    shutil.copytree(ROOT / "configs", tmp_path / "configs")
    for name in ("LICENSE", "pyproject.toml", "tests/versions.txt", "p2p_labeldp/_version.py"):
        write(tmp_path / name, (ROOT / name).read_text(encoding="utf-8"))
    monkeypatch.setattr(build_context, "_PACKAGE", tmp_path / "p2p_labeldp")
    return tmp_path


def write(file, text):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(text.encode())


def files_of_wheel():
    """Returns the file of the checkout for each path in a wheel."""
    included = {"p2p_labeldp": "p2p_labeldp", **PROJECT["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]}
    found = {}
    for source, target in included.items():
        for file in (ROOT / source, *(ROOT / source).rglob("*")):
            if file.is_file() and "__pycache__" not in file.parts and not file.name.startswith("."):
                found[Path(target, file.relative_to(ROOT / source)).as_posix()] = file
    return found


def test_it_has_the_files_of_a_wheel_and_all_dependencies(context):
    assert {name for name in context if name.startswith("p2p_labeldp/")} == set(files_of_wheel())
    assert context["dependencies/full.txt"].splitlines() == PROJECT["project"]["dependencies"]


@pytest.mark.medium
def test_an_installed_copy_gives_the_same_tag_and_needs_only_the_standard_library(tmp_path, context):
    for name, file in files_of_wheel().items():
        write(tmp_path / "site" / name, file.read_text(encoding="utf-8"))
    command = [sys.executable, "-S", "-m", build_context.__name__, tmp_path / "context"]
    done = subprocess.run(command, cwd=tmp_path / "site", capture_output=True, text=True, check=True)
    assert done.stdout.split() == [build_context.tag_of(context)]
    assert (tmp_path / "context/Dockerfile").is_file()


def test_tables_keys_and_results_that_lie_in_a_checkout_stay_out(checkout):
    before = build_context.files()
    for folder in ("p2p_labeldp", "p2p_labeldp/reports", "configs", "configs/deploy", "configs/experiments"):
        for name in ("patients.csv", "labels.txt", "0.key", "0.json", "peers.yaml", "report.html", "r/secrets/a.json"):
            write(checkout / folder / name, "secret")
    (checkout / "p2p_labeldp/._version.py").write_bytes(b"\xff")  # as macOS leaves them on other file systems
    assert build_context.files() == before


@pytest.mark.parametrize("changed", ["p2p_labeldp/_version.py", "tests/versions.txt", "configs/deploy/Dockerfile"])
def test_the_tag_has_the_version_and_changes_with_the_code_but_not_with_its_line_ends(checkout, changed):
    first = build_context.tag_of(build_context.files())
    assert first.startswith(f"{__version__}-")
    text = (checkout / changed).read_text(encoding="utf-8")
    write(checkout / changed, text.replace("\n", "\r\n"))
    assert build_context.tag_of(build_context.files()) == first
    write(checkout / changed, f"{text}# changed\n")
    assert build_context.tag_of(build_context.files()) != first


def services_of(out, *arguments):
    assert main(["deploy", "compose", *SMALL, *arguments, "--out", str(out)]) == 0
    return yaml.safe_load((out / "compose.yaml").read_text())["services"]


def test_each_image_is_built_once_and_from_files_that_depend_on_no_key_or_label(tmp_path, context):
    services = services_of(tmp_path)
    tag = build_context.tag_of(context)
    assert [one["image"] for one in services.values()] == [f"p2p-labeldp:{tag}", *[f"p2p-labeldp-shard:{tag}"] * 3]
    assert {one["pull_policy"] for one in services.values()} == {"never"}
    builds = {name: one["build"] for name, one in services.items() if "build" in one}
    assert {name: "KIND=shard" in build["args"] for name, build in builds.items()} == {
        "learner": False,
        "peers-0": True,
    }
    (folder,) = {tmp_path / build["context"] for build in builds.values()}
    written = (file for file in folder.rglob("*") if file.is_file())
    assert {file.relative_to(folder).as_posix(): file.read_bytes().decode() for file in written} == context


@pytest.mark.medium
@pytest.mark.parametrize(
    ("given", "learner", "shards"),
    [
        ("--image own", "own", "own"),
        ("--image own --shard-image small", "own", "small"),
        ("--image p2p-labeldp", "p2p-labeldp", "p2p-labeldp-shard"),
        ("--shard-image p2p-labeldp-shard", None, "p2p-labeldp-shard"),
    ],
)
def test_an_image_that_the_user_names_is_used_as_it_is(tmp_path, context, given, learner, shards):
    services = services_of(tmp_path, *given.split())
    ours = f"p2p-labeldp:{build_context.tag_of(context)}"
    assert [one["image"] for one in services.values()] == [learner or ours, *[shards] * 3]
    assert [one["image"] for one in services.values() if "build" in one] == ([] if learner else [ours])
    assert (tmp_path / "image").exists() == (learner is None)


@pytest.mark.medium
def test_private_updates_build_one_image_for_all_containers(tmp_path):
    assert main(["deploy", "compose", "updates", "--peers", "4", "--shards", "2", "--out", str(tmp_path)]) == 0
    services = yaml.safe_load((tmp_path / "compose.yaml").read_text())["services"]
    assert len({one["image"] for one in services.values()}) == 1
    assert [name for name, one in services.items() if "build" in one] == ["learner"]


@needs("a Unix shell")
@pytest.mark.parametrize(("failing", "blames_the_index"), [("download", True), ("install", False)])
def test_a_build_says_so_if_it_cannot_reach_an_index(tmp_path, context, failing, blames_the_index):
    script = context["dependencies/install"].replace("/opt/p2p", str(tmp_path)).replace("/tmp/errors", "errors")
    write(tmp_path / "install", script)
    for name, text in (("python3", "exit 0"), ("pip", f'case "$*" in *" {failing} "*) exit 1;; esac')):
        write(tmp_path / "bin" / name, f"#!/bin/sh\n{text}\n")
        (tmp_path / "bin" / name).chmod(0o755)
    environment = {"PATH": f"{tmp_path / 'bin'}:{os.environ['PATH']}"}
    done = subprocess.run(["sh", tmp_path / "install", "full"], env=environment, capture_output=True, text=True)
    assert done.returncode == 1
    assert ("cannot reach a package index" in done.stderr) == blames_the_index
