"""The tests that hosted CI runs on macOS and Windows import nothing that only Linux or Unix has."""

import subprocess
import sys
from pathlib import Path

import pytest

WITHOUT_UNIX = """
import sys
import pytest
sys.modules.update(dict.fromkeys(("fcntl", "grp", "pty", "pwd", "resource", "termios", "uvloop")))
sys.exit(pytest.main(["--collect-only", "-qq", *sys.argv[1:]]))
"""


@pytest.mark.processes
@pytest.mark.parametrize(
    ("selection", "status"),
    [("@.ci/portable-tests", pytest.ExitCode.OK), ("tests/network/test_descriptors.py", pytest.ExitCode.INTERRUPTED)],
)
def test_only_portable_tests_are_collected_without_the_modules_of_unix(selection, status):
    command = [sys.executable, "-c", WITHOUT_UNIX, selection]
    done = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{done.stdout}\nLeave out a file that needs Unix in .ci/portable-tests."
