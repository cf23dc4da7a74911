"""Runs ``tour.py`` under the stand-in for macOS. ``make test-windows`` runs it on a Windows Python."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.features import needs

HERE = Path(__file__).parent
ON_FILES = "one_user_at_a_time or lock_is_waited_for or spent_label"
"""Selects the part of the tour that runs no round, and so takes little time."""

pytestmark = [pytest.mark.processes, needs("/proc")]


def run_tour(selection, folder):
    settings = {"STAND_IN": "darwin", "PYTHONPATH": str(HERE / "stand_in"), "OMP_NUM_THREADS": "1"}
    options = ["--noconftest", "-p", "no:cacheprovider", "-p", "no:hypothesispytest", f"--basetemp={folder}"]
    command = [sys.executable, "-m", "pytest", *options, "-k", selection, str(HERE / "tour.py")]
    return subprocess.run(command, env=os.environ | settings, capture_output=True, text=True, check=False)


@pytest.mark.medium
def test_files_and_locks_work_under_the_stand_in(tmp_path):
    done = run_tour(ON_FILES, tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


# Other systems belong to the full depth, like Wine. Every command also has its own tests on Linux.
@pytest.mark.full_depth
@pytest.mark.slow
def test_every_command_works_under_the_stand_in(tmp_path):
    done = run_tour(f"not ({ON_FILES})", tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
