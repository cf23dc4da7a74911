"""Runs the programs of ``examples/`` as a user does, in an empty directory.

The manual runs the other examples and shows their output, so ``manual/test_commands.py`` tests those.
``.ci/as-a-user`` runs this file again with an installed wheel, so it uses no fixture of ``conftest.py``.
"""

import ast
import asyncio
import os
import re
import runpy
import shutil
import socket
import subprocess
import sys
import warnings
from pathlib import Path

import pytest
from support.commands.printed_output import words_of
from support.manual.markdown import parse_blocks
from support.network import own_clock
from support.public_names import ENTRIES

import p2p_labeldp

ROOT = Path(__file__).parents[1]
EXAMPLES = ROOT / "examples"
PROGRAMS = sorted(
    path.relative_to(EXAMPLES).as_posix() for path in EXAMPLES.rglob("*") if path.suffix in (".py", ".sh")
)
TESTED_HERE = {"algorithm.py", "compose.sh", "measure.py", "real_round.py", "simulate.py", "weekly_question.py"}
TESTED_HERE |= {name for name in PROGRAMS if name.startswith("small_round/")}
# These need pandas, and so have test files of their own.
TESTED_HERE |= {"combine_rounds.py", "odds_ratios.py", "own_model.py", "ratings.py", "true_probabilities.py"}


def run_example(name, directory):
    """Runs an example, which must succeed."""
    command = [sys.executable, EXAMPLES / name]
    process = subprocess.run(command, cwd=directory, capture_output=True, encoding="utf-8", check=False)
    assert process.returncode == 0, process.stderr
    return process


def files_in(directory):
    return [path.relative_to(directory).as_posix() for path in directory.rglob("*") if path.is_file()]


def test_the_readme_links_to_every_example():
    readme = (EXAMPLES / "README.md").read_text(encoding="utf-8")
    assert [name for name in PROGRAMS if f"]({name})" not in readme] == []


def test_the_manual_runs_every_example_that_is_not_tested_here():
    pages = [path.read_text(encoding="utf-8") for path in ROOT.glob("docs/**/*.md")]
    commands = "\n".join(block.code for page in pages for block in parse_blocks(page) if block.is_runnable)
    assert {name for name in PROGRAMS if f"examples/{name}" not in commands} == TESTED_HERE


@pytest.mark.slow
def test_the_algorithm_gives_the_reports_of_the_peers(tmp_path):
    process = run_example("algorithm.py", tmp_path)
    assert "Warning" not in process.stderr
    accuracy, comparison = process.stdout.splitlines()
    assert float(re.search(r"0\.\d+", accuracy)[0]) > 0.95
    assert comparison.startswith("455 of 455 reports equal")
    assert files_in(tmp_path) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "mistake"),
    [("< flip_probability", "< flip_probability / 2"), ("flipped[selected]", "flipped")],
    ids=["flips too seldom", "reports its own label"],
)
def test_another_algorithm_gives_other_reports(step, mistake, monkeypatch, capsys):
    def run_with_arrays(config, *, engine, seed, run=p2p_labeldp.run):
        return run(config, engine="population", seed=seed)  # the same reports in less time

    monkeypatch.setattr(p2p_labeldp, "run", run_with_arrays)
    program = (EXAMPLES / "algorithm.py").read_text(encoding="utf-8")
    assert program.count(step) == 1
    exec(program.replace(step, mistake), {})
    equal = re.search(r"(\d+) of 455 reports equal", capsys.readouterr().out)
    assert 400 < int(equal[1]) < 455


@pytest.mark.slow
@pytest.mark.processes
def test_all_simulated_peers_report_although_messages_are_lost(tmp_path):
    process = run_example("simulate.py", tmp_path)
    for words in ("60 of 60 peers reported", "message loss 0.1", "None in this run", "Useful at this epsilon"):
        assert words in words_of(process.stdout)
    assert "Warning" not in process.stderr
    assert files_in(tmp_path) == []


@pytest.mark.slow
def test_the_measured_epsilon_is_near_the_exact_one_and_replaces_an_earlier_figure(tmp_path):
    figure = tmp_path / "runs" / "cluster-sizes.png"
    figure.parent.mkdir()
    figure.touch()
    lines = run_example("measure.py", tmp_path).stdout.splitlines()
    rows = [map(float, line.split()) for line in lines[1:6]]
    sizes, exact, measured, _accuracies = zip(*rows, strict=True)
    assert sizes == (8, 16, 32, 64, 128)
    assert list(exact) == sorted(set(exact), reverse=True)
    assert measured == pytest.approx(exact, abs=0.05)  # the seed is fixed, and this is five standard errors
    assert figure.read_bytes().startswith(b"\x89PNG")
    assert files_in(tmp_path) == ["runs/cluster-sizes.png"]


@pytest.mark.slow
def test_the_real_round_ends_with_a_model_and_leaves_no_key(tmp_path):
    process = run_example("real_round.py", tmp_path)
    for words in ("'reported', at epsilon 1.0", "40 of 40 peers reported", "2 clusters", "The accuracy on the 529"):
        assert words in words_of(process.stdout)
    warnings = re.findall(r"(\w+\.py):\d+: \w+Warning: ([\w ]+)", process.stderr)
    assert warnings == [("real_round.py", "anyone can join this round")]
    assert files_in(tmp_path) == []


@pytest.mark.slow
def test_the_weekly_question_survives_a_restart_and_a_missed_week(tmp_path, capsys):
    example = runpy.run_path(str(EXAMPLES / "weekly_question.py"))
    own_clock.run(example["main"](tmp_path), step=0.1, limit=2000.0)
    weeks = [
        re.findall(r"(?:sees: |Ada |has )(?!sees)(\w+)", week) for week in capsys.readouterr().out.split("Week")[1:]
    ]
    assert weeks == [
        ["joined", "rating", "closes", "reported", "24"],
        ["joined", "closes", "23"],
        ["joined", "rating", "reported", "24"],
    ]
    assert list(tmp_path.glob("*/pending.*")) == []


def test_the_weekly_question_keeps_the_old_address_if_it_cannot_leave(tmp_path):
    example = runpy.run_path(str(EXAMPLES / "weekly_question.py"))
    screen = []
    first, second = (example["Application"](tmp_path, [20], screen.append) for _ in range(2))

    async def play():
        async with example["organise"](tmp_path, "week-1") as learner:
            await first.answer("week-1", learner.address, 1)
            while not screen:  # noqa: ASYNC110  a list sets no event
                await asyncio.sleep(0.1)
            with pytest.raises(example["ConfigurationError"], match="in use"):
                await second.answer("week-2", learner.address, 2)
            await first.shut_down()

    with warnings.catch_warnings(action="ignore"):
        own_clock.run(play(), step=0.1, limit=100.0)
    assert "week-1" in (tmp_path / "pending.json").read_text()


def test_the_weekly_question_shows_an_error_once_and_takes_the_next_answer(tmp_path):
    screen = []
    application = runpy.run_path(str(EXAMPLES / "weekly_question.py"))["Application"](tmp_path, [20], screen.append)

    async def play():
        with socket.create_server(("127.0.0.1", 0)) as silent:
            learner = f"{'ab' * 32}@127.0.0.1:{silent.getsockname()[1]}"
            (tmp_path / "peer.key.state").mkdir()
            await application.answer("week-1", learner, 1)
            await asyncio.wait([application.task])
            (tmp_path / "peer.key.state").rmdir()
            await application.answer("week-2", learner, 2)
            await application.shut_down()

    with warnings.catch_warnings(action="ignore"):
        own_clock.run(play(), step=0.1, limit=100.0)
    assert ["can't be opened" in line for line in screen] == [True]
    assert "week-2" in (tmp_path / "pending.json").read_text()


def test_the_weekly_question_imports_only_documented_names():
    tree = ast.parse((EXAMPLES / "weekly_question.py").read_text(encoding="utf-8"))
    imports = [node for node in ast.walk(tree) if isinstance(node, ast.ImportFrom) and "p2p_labeldp" in node.module]
    used = {(node.module, alias.name) for node in imports for alias in node.names}
    assert used <= {(entry.module, entry.name) for entry in ENTRIES}


@pytest.mark.slow
@pytest.mark.processes
def test_the_small_round_tells_the_steps_of_one_process_and_ends_with_a_model(tmp_path):
    """The round has no seed. Its 20 reports all have one class, and so give no model, in two of a million runs."""
    process = run_example("small_round/run.py", tmp_path)
    assert process.stderr == ""
    assert re.findall(r"^ ?(\d+)\. ", process.stdout, re.MULTILINE) == [str(step) for step in range(1, 12)]
    learner, peer = re.findall(r"process (\d+),? on port (\d+)", process.stdout)
    assert learner[0] != peer[0]
    assert learner[1] != peer[1]
    assert re.search(r"a model on 20 reports\.\nIt is right for \d+ of 549 other rows", process.stdout)
    assert max(map(len, process.stdout.splitlines())) <= 80
    assert files_in(tmp_path) == []


DOCKER_STAND_IN = """#!/bin/sh
# Notes its arguments. In place of copying a result out of a container, it simulates one.
echo "docker $*" >> docker-commands
test -f "$3" || exit 1
if [ "$4" = ps ]; then echo "$LEARNER_STATUS"; fi
if [ "$4" = cp ]; then p2p-labeldp run trial/held-out.csv --label label --engine population --out "$6"; fi
"""


def run_compose_script(tmp_path, *, learner_status):
    if os.name != "posix" or shutil.which("bash") is None:
        pytest.skip("no Bash")
    docker = tmp_path / "docker"
    docker.write_text(DOCKER_STAND_IN)
    docker.chmod(0o755)
    search_path = os.pathsep.join([str(tmp_path), str(Path(sys.executable).parent), os.environ["PATH"]])
    environment = os.environ | {"PATH": search_path, "XDG_STATE_HOME": str(tmp_path / "state")}
    environment["LEARNER_STATUS"] = str(learner_status)
    command = ["bash", EXAMPLES / "compose.sh"]
    return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_the_script_for_compose_fails_with_its_round(tmp_path):
    process = run_compose_script(tmp_path, learner_status=3)
    assert process.returncode == 1
    assert "The round gave no model" in process.stderr


@pytest.mark.slow
def test_the_script_for_compose_takes_the_steps_that_deploy_prints(tmp_path):
    process = run_compose_script(tmp_path, learner_status=0)
    assert process.returncode == 0, process.stderr
    [folder] = (tmp_path / "runs").iterdir()
    printed_steps = re.findall(r"\d\. (docker .*)", process.stdout)
    commands = (folder / "docker-commands").read_text().splitlines()
    assert [command for command in commands if " ps " not in command] == printed_steps
    assert "of 114 predictions are right" in process.stderr
    assert (folder / "trial-result" / "report.html").exists()
