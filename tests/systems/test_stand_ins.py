"""Runs ``tour.py`` under the stand-ins for macOS and Windows."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent


@pytest.mark.processes
@pytest.mark.parametrize("system", ["darwin", "win32"])
def test_every_command_works_under_the_stand_in(system, tmp_path):
    settings = {"STAND_IN": system, "PYTHONPATH": str(HERE / "stand_in"), "OMP_NUM_THREADS": "1"}
    options = ["--noconftest", "-p", "no:cacheprovider", "-p", "no:hypothesispytest", f"--basetemp={tmp_path}"]
    command = [sys.executable, "-m", "pytest", *options, str(HERE / "tour.py")]
    done = subprocess.run(command, env=os.environ | settings, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
