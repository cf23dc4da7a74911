"""``.ci/stages`` loses no failure of a stage, and leaves no process and no folder behind."""

import os
import subprocess
from pathlib import Path

import pytest
from support.features import needs

pytestmark = needs("/proc")  # the script is for Linux; the bash of macOS is too old for it

STAGES = Path(__file__).parents[1] / ".ci" / "stages"


@pytest.fixture
def script(tmp_path):
    """Starts a script with these lines. It must have removed its temporary folder by the end of the test."""
    (tmp_path / "tmp").mkdir()

    def start(*lines):
        return subprocess.Popen(
            ["bash", "-c", "\n".join([f"source '{STAGES}'", *lines])],
            cwd=tmp_path,
            env=os.environ | {"TMPDIR": str(tmp_path / "tmp"), "VENV": "", "TEST_DEPTH": ""},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    yield start
    assert list((tmp_path / "tmp").iterdir()) == []


def test_stages_run_side_by_side_and_each_prints_its_output_whole_and_its_time(script):
    writes = "start one bash -c 'echo first; echo > pipe; echo last >&2'"
    with script("mkfifo pipe", writes, "stage cat pipe", "finish one") as process:
        output, times = process.stdout.read().split("== The time")
    assert process.returncode == 0
    assert output.endswith("first\nlast\n")
    assert [command in times for command in ("%  cat pipe", "%  bash -c echo first")] == [True, True]


@pytest.mark.parametrize(
    ("lines", "status"),
    [
        ("stage fails; echo continued", 7),
        ("start one fails; start two true; finish two one; echo continued", 7),
        ("start one true", 1),  # nothing waits for it
    ],
)
def test_a_failure_ends_the_script_with_its_status(script, lines, status):
    with script("fails() { (exit 7); echo continued; }", lines) as process:
        assert "continued" not in process.stdout.read()
    assert process.returncode == status


def test_after_failed_checks_the_script_goes_on_and_ends_with_the_commands_that_repeat_them(script):
    lines = [
        "VENV=.venv-ci TEST_DEPTH=full",
        'make() { [ "$1" = passes ]; }',
        "stage check_tests make test",
        "stage check_tests make passes",
        "start one check make lint docs",
        "finish one",
        "stage check_tests make test-windows TESTS='-q @list'",
        "stage check make passes",
        "echo continued",
    ]
    with script(*lines) as process:
        output, _, commands = process.stdout.read().partition("repeat only what has failed:\n")
    assert process.returncode == 1
    assert "continued" in output
    assert commands.splitlines() == [
        "VENV=.venv-ci TEST_DEPTH=full make test TESTS='--last-failed'",
        "VENV=.venv-ci TEST_DEPTH=full make lint docs",
        "VENV=.venv-ci TEST_DEPTH=full make test-windows TESTS='-q @list --last-failed'",
    ]


def test_checks_that_pass_leave_nothing_to_repeat(script):
    with script("stage check true", "stage check_tests true test") as process:
        assert "failed" not in process.stdout.read()
    assert process.returncode == 0


@pytest.mark.parametrize(("ending", "status"), [("stage false", 1), ("kill $$", 143)])
def test_a_script_that_ends_early_stops_its_stages_with_their_children(script, tmp_path, ending, status):
    os.mkfifo(tmp_path / "held")
    endless = "start endless bash -c '{ echo; sleep 6000; } > held; true'"
    with script("mkfifo go", endless, "read -r < go", ending) as process, open(tmp_path / "held") as held:
        held.readline()
        (tmp_path / "go").write_text("\n")
        assert held.read() == ""  # the pipe ends when no process has it open
        process.stdout.read()
    assert process.returncode == status
