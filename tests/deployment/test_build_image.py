"""``configs/deploy/build-image``, with programs that only stand in for Docker and Python."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from support.features import needs
from support.inputs.pinned_versions import pinned_versions

SCRIPT = Path(__file__).parents[2] / "configs/deploy/build-image"
WORKS, FAILS = "exit 0", "exit 1"
WITHOUT_PIP, TOO_OLD = '[ "$2" != pip ]', '[ "$2" != -c ]'

pytestmark = needs("a Unix shell")


def build(folder, programs):
    """Runs the script as it lies in an environment in ``folder``. ``programs`` has their commands by relative path."""
    scripts = folder / "env/lib/python3.14/site-packages/p2p_labeldp/configs/deploy"
    shutil.copytree(SCRIPT.parent, scripts)
    for name, text in programs.items():
        program = folder / name
        program.parent.mkdir(exist_ok=True)
        program.write_text(f"#!/bin/sh\n{text}\n")
        program.chmod(0o755)
    environment = {"PATH": f"{folder}:{os.environ['PATH']}"}
    return subprocess.run(["bash", scripts / SCRIPT.name], env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("programs", "message"),
    [
        ({"python3": WITHOUT_PIP, "docker": WORKS}, "python3 has no pip; install pip, or set PYTHON"),
        ({"python3": TOO_OLD, "docker": WORKS}, "python3 is too old or missing; set PYTHON"),
        ({"python3": WORKS, "docker": FAILS}, "Docker does not answer"),
        ({"python3": WORKS, "docker": '[ "$1" = version ]'}, "python:3.14-slim cannot be pulled; name another base"),
    ],
)
def test_what_is_missing_is_named_with_its_remedy(tmp_path, programs, message):
    done = build(tmp_path, programs)
    assert done.returncode == 2
    assert message in done.stderr.splitlines()[-1]


@pytest.mark.parametrize(("python3", "own"), [(FAILS, WORKS), (TOO_OLD, WORKS), (TOO_OLD, WITHOUT_PIP)])
def test_the_python_of_the_installation_serves_if_python3_cannot_and_each_step_is_named(tmp_path, python3, own):
    done = build(tmp_path, {"python3": python3, "env/bin/python": own, "docker": WORKS})
    assert done.returncode == 0
    assert done.stderr.count("build-image: step ") == 6


def test_each_image_gets_its_released_name_the_version_and_the_tag_of_compose(tmp_path):
    done = build(tmp_path, {"python3": "echo 1.2.3-abcd", "docker": '[ "$1" != build ] || echo "$@" >&2'})
    names = ("p2p-labeldp-study", "p2p-labeldp", "p2p-labeldp-shard")
    assert re.findall(r"--tag (\S+)", done.stderr) == [
        name + tag for name in names for tag in ("", ":1.2.3", ":1.2.3-abcd")
    ]


@pytest.mark.parametrize("name", ["Dockerfile", "build-image", "install-dependencies", "make-base"])
def test_a_base_must_have_the_oldest_python_that_the_package_supports(name):
    project = tomllib.loads((SCRIPT.parents[2] / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    minors = re.findall(r"(?:[Pp]ython[ :]3\.|version_info < \(3, )(\d+)", SCRIPT.with_name(name).read_text())
    assert {f">=3.{minor}" for minor in minors} == {project["requires-python"]}


@pytest.mark.slow
@pytest.mark.parametrize("base", ["3.14.9", "3.15.1"])
def test_the_downloaded_versions_are_those_for_the_base_and_not_for_this_python(tmp_path, base):
    shows_lists = 'for word; do case $word in *.txt) cat "$word" >&2 ;; esac; done'
    python = f'if [ "$3" = download ]; then {shows_lists}; else exec "{sys.executable}" "$@"; fi'
    done = build(tmp_path, {"env/bin/python": python, "docker": f'[ "$1" != run ] || echo --python-version {base}'})
    assert done.returncode == 0, done.stderr
    wanted = pinned_versions("tests/versions.txt", python_full_version=base)
    assert set(re.findall(r"^numpy==(.*)", done.stderr, re.M)) == {wanted["numpy"]}
    assert ("dm-tree==" in done.stderr) == ("dm-tree" in wanted)  # only one of the bases has it
    assert re.search(r"^dp-accounting==[\d.]+$", done.stderr, re.M)
