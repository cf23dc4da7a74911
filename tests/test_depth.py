"""``TEST_DEPTH`` selects the cases of a sweep, and a run reports its progress and its times briefly."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support import depth
from support.features import needs
from support.file_times import grown_files

TESTS = Path(__file__).parent

SWEEP = """
import pytest
from support import depth

@pytest.mark.parametrize(("size", "seed"), depth.cases([(2, 0), (2, 1), (3, 0)], usual=[(2, 1)]))
def test_sweep(size, seed): ...

@pytest.mark.parametrize("seed", range(depth.choose(usual=1, full=2)))
def test_seeds(seed): ...

@pytest.mark.full_depth
def test_long(): ...
"""
MANY = """
import pytest

@pytest.mark.parametrize("number", range(300))
def test_many(number):
    assert number != 1
"""
WITH_A_SERVER = """
import subprocess, sys
import pytest

SERVER = '''
import os, sys, time
if os.fork() == 0:
    while time.process_time() < 1.2: pass
    print(flush=True)
    os._exit(0)
sys.stdin.read()
'''

@pytest.fixture(scope="module")
def server():
    with subprocess.Popen([sys.executable, "-c", SERVER], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield process

def test_fork(server):
    server.stdout.readline()
"""


@pytest.fixture
def run_pytest(tmp_path):
    """Returns a function that runs a source text as the only test file beside this folder's ``conftest.py``."""
    (tmp_path / "tests").mkdir()
    shutil.copy(TESTS / "conftest.py", tmp_path / "tests")
    shutil.copy(TESTS.parent / "pyproject.toml", tmp_path)

    def run(source, *options, test_depth=""):
        (tmp_path / "tests/test_one.py").write_text(source)
        environment = os.environ | {"TEST_DEPTH": test_depth, "PYTHONPATH": str(TESTS), "COLUMNS": "80"}
        # In its usual temporary folder, pytest would delete the files of earlier runs, which can take minutes.
        command = [sys.executable, "-m", "pytest", "-q", f"--basetemp={tmp_path / 'temporary'}", *options]
        ended = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
        return ended.returncode, ended.stdout + ended.stderr

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test_depth", "expected"),
    [("", "sweep[2-1] seeds[0]"), ("full", "sweep[2-0] sweep[2-1] sweep[3-0] seeds[0] seeds[1] long")],
    ids=["usual", "full"],
)
def test_the_full_depth_adds_cases_and_renames_none(run_pytest, test_depth, expected):
    _, output = run_pytest(SWEEP, "--collect-only", test_depth=test_depth)
    assert [line.partition("::test_")[2] for line in output.splitlines() if "::" in line] == expected.split()


@pytest.mark.slow
def test_an_unknown_depth_is_refused_in_one_line(run_pytest):
    status, output = run_pytest(SWEEP, test_depth="ful")
    assert status == pytest.ExitCode.USAGE_ERROR
    assert output.strip() == "ERROR: TEST_DEPTH: 'ful' given; set it to full, or leave it out"


def test_a_usual_case_must_be_one_of_the_sweep():
    with pytest.raises(AssertionError, match=r"\[7\]"):
        depth.cases(range(3), usual=[0, 7])


@pytest.mark.slow
def test_the_progress_fits_one_line_and_shows_every_failure(run_pytest):
    status, output = run_pytest(MANY)
    assert status == pytest.ExitCode.TESTS_FAILED
    assert output.splitlines()[0].split() == ["F" + "." * 70, "[100%]"]
    assert "1 failed, 299 passed" in output


@pytest.mark.slow
@needs("/proc")
def test_the_time_of_a_file_includes_the_forks_of_a_server_and_its_growth_fails_nothing(run_pytest, tmp_path):
    (tmp_path / "tests/file_times.txt").write_text("1.0 tests/test_one.py\n9.0 tests/test_other.py\n")
    status, output = run_pytest(WITH_A_SERVER, "--durations", "1", "--growth")
    assert status == pytest.ExitCode.OK
    assert "10.0% -> 100.0%  tests/test_one.py" in output


def test_a_slower_computer_is_no_growth_but_a_doubled_share_and_a_large_new_file_are():
    stored = {"large": 900.0, "doubled": 99.0, "small": 1.0}
    assert grown_files(stored, {file: 3 * seconds for file, seconds in stored.items()}) == []
    measured = {"large": 777.0, "doubled": 200.0, "small": 3.0, "new": 20.0}
    assert grown_files(stored, measured) == [("doubled", 0.099, 0.2), ("new", 0.0, 0.02)]
