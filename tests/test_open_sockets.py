"""A socket that a test leaves open fails the run, whenever it would be collected, and also in a worker."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = Path(__file__).parent
LEAKS = {
    "nothing": "free_ports(1)",
    "dropped": "socket.socket()",
    "in a cycle": "cycle = [socket.socket()]; cycle.append(cycle)",
    "a transport": "asyncio.run(asyncio.open_connection(sock=(pair := socket.socketpair())[0])); pair[1].close()",
    "kept until the exit": "KEPT.append(socket.socket())",
}
TEST = """
import asyncio, socket
from support.network.free_ports import free_ports
KEPT = []
def test_it():
    {}
"""


@pytest.mark.slow
@pytest.mark.parametrize("leak", LEAKS)
def test_a_worker_fails_for_an_open_socket(leak, tmp_path):
    shutil.copy(TESTS / "conftest.py", tmp_path)
    (tmp_path / "test_leak.py").write_text(TEST.format(LEAKS[leak]))
    settings = ["-c", TESTS.parent / "pyproject.toml", "-p", "no:cacheprovider", "--basetemp", tmp_path / "temporary"]
    command = [sys.executable, "-m", "pytest", *settings, "-n", "1", tmp_path / "test_leak.py"]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    is_named = "unclosed" in done.stdout or "left sockets open" in done.stdout
    assert (done.returncode, is_named) == ((0, False) if leak == "nothing" else (1, True))
    assert "ResourceWarning" not in done.stderr or leak == "kept until the exit"
