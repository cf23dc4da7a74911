"""The programs with which Kubernetes and Docker check a party, against a real listener."""

import asyncio
import json
import re
import socket
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.features import needs

from p2p_labeldp.deployment import kubernetes
from p2p_labeldp.deployment.containers import OPERATOR_PORT
from p2p_labeldp.network.monitoring import Operator

DOCKERFILE = Path(__file__).parents[2] / "configs/deploy/Dockerfile"


def health_check():
    (command,) = re.findall(r"HEALTHCHECK .*\n +CMD (.*)", DOCKERFILE.read_text())
    return json.loads(command)[-1]


def probe(state="S"):
    """Returns the liveness probe of a party whose process has this state. By default, it sleeps."""
    return kubernetes._PROBE.replace("open('/proc/1/stat').read()", f"'1 (p2p-labeldp) {state} 0'")


def passes(program, port):
    assert str(OPERATOR_PORT) in program
    command = [sys.executable, "-IS", "-c", program.replace(str(OPERATOR_PORT), str(port))]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize("program", [probe, health_check])
@pytest.mark.parametrize("error", [None, "the disk is full"])
async def test_a_party_that_answers_passes_unless_it_is_broken(program, error):
    operator = Operator()
    operator.watch(SimpleNamespace(broken=error))
    port = await operator.start("127.0.0.1", 0)
    try:
        assert await asyncio.to_thread(passes, program(), port) == (error is None)
    finally:
        await operator.close()


@pytest.mark.parametrize(("state", "survives"), [("R", True), ("D", True), ("S", False), ("T", False)])
def test_a_party_that_does_not_answer_survives_only_while_it_works(state, survives):
    impatient = probe(state).replace("settimeout(30)", "settimeout(0.01)")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert passes(impatient, silent.getsockname()[1]) == survives


@needs("/proc")  # other systems can ignore a connection to such a port
def test_a_party_that_does_not_listen_survives_but_is_not_called_healthy():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert passes(probe(), closed.getsockname()[1])
        assert not passes(health_check(), closed.getsockname()[1])
