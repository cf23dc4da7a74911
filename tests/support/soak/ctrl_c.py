"""The cases of ``make soak-containers`` that press Ctrl-C between the first line of ``up`` and the rosters.

Each moment gets a deployment of its own. After Ctrl-C, ``up`` and all containers must end, and no label may be spent.
That must still hold after a restart of the Docker daemon, and the next ``up`` must then have all reports. These cases
start an engine of their own with ``local-cluster``, so that they do not restart yours.

Compose drops a Ctrl-C that comes just before its first start. ``measure_gap`` finds out for how long.
"""

from __future__ import annotations

import json
import os
import pty
import re
import signal
import sqlite3
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from unittest import mock

import yaml

from p2p_labeldp.deployment.compose import LEARNER
from support.soak import local_cluster
from support.soak.containers import PATIENCE_SECONDS, Deployment, docker, releases

PEERS = 12
ARGUMENTS = ("breast-cancer", f"--peers={PEERS}", "--shards=3", "--clusters=1", "--set=clusters.minimum_size=8")
ENDING_SECONDS = 60  # within which `up`, and then all containers, must end after Ctrl-C
GAP_MILLISECONDS = (0, 5, 10, 20, 40, 80)
GAP_TRIALS = 5


@dataclass(frozen=True, slots=True)
class Moment:
    """A time ``delay`` seconds after ``pattern`` is first found in the output of ``up`` or in Docker's events."""

    pattern: str
    delay: float = 0.0

    def __str__(self) -> str:
        return f"{self.delay:g} s after {self.pattern!r}"


ATTACHING = "Attaching to"  # the line between creating the containers and starting them
MOMENTS = (
    Moment("Network"),  # the first line
    Moment("event: create"),
    Moment("event: create peers-0"),
    Moment("event: create peers-2"),
    Moment(ATTACHING, 0.15),
    Moment("event: start"),
    Moment("event: start", 0.15),
    Moment("event: start check"),
    Moment("event: die check"),
    Moment("event: die check", 0.25),
    Moment("event: start peers-0"),
    Moment("event: start peers-0", 0.15),
    Moment("event: start peers-[12]"),
    Moment("event: start peers-[12]", 0.25),
    Moment("event: start learner"),
    Moment("event: start learner", 0.1),
    Moment("No label is spent yet"),
    Moment("No label is spent yet", 1.0),
    Moment("the learner is"),
    Moment("the learner is", 0.3),
)


def interrupt_at_all_moments(*, in_terminal: bool) -> Iterator[str]:
    """Yields a line for each moment, for the restart and for the rounds after it."""
    with _own_engine() as scratch, ExitStack() as cleanup:
        deployments = [_deploy(scratch, number, cleanup) for number in range(len(MOMENTS))]
        faults = []
        for moment, deployment in zip(MOMENTS, deployments, strict=True):
            has_ended = press_ctrl_c(deployment, moment, in_terminal=in_terminal)
            fault = _fault_after_stop(deployment) or ("" if has_ended else "`up` did not end")
            faults.append(fault)
            yield f"{moment}: {fault or 'stopped'}"
        assert not any(faults), f"{sum(map(bool, faults))} of {len(MOMENTS)} rounds did not stop"

        local_cluster.run(local_cluster.SCRIPT, "restart", scratch / "engine")
        faults = list(map(_fault_after_stop, deployments))
        assert not any(faults), f"after the restart: {faults}"
        yield "no label is spent after a restart of the daemon"

        with ThreadPoolExecutor(2) as pool:
            reports = list(pool.map(_reports_after_up, deployments))
        assert set(reports) == {PEERS}, f"the next `up` had these reports: {reports}"
        yield f"the next `up` had all {PEERS} reports in {len(reports)} rounds"


def measure_gap() -> Iterator[str]:
    """Yields how many rounds went on, for each of several delays after the last line before the first start."""
    with tempfile.TemporaryDirectory(prefix="p2p-containers-") as name:
        for milliseconds in GAP_MILLISECONDS:
            missed = 0
            for trial in range(GAP_TRIALS):
                with ExitStack() as cleanup:
                    deployment = _deploy(Path(name), milliseconds * GAP_TRIALS + trial, cleanup)
                    press_ctrl_c(deployment, Moment(ATTACHING, milliseconds / 1000), in_terminal=trial % 2 == 0)
                    missed += bool(_fault_after_stop(deployment))
            yield f"{milliseconds} ms after {ATTACHING!r}, {missed} of {GAP_TRIALS} rounds went on"


@contextmanager
def _own_engine() -> Iterator[Path]:
    """Lets ``docker`` use a new engine that has the images of a deployment. Gives a folder for further files."""
    with tempfile.TemporaryDirectory(prefix="p2p-containers-") as name:
        scratch = Path(name)
        Deployment(scratch / "images", ARGUMENTS, project="none")
        services = yaml.safe_load((scratch / "images" / "compose.yaml").read_text())["services"]
        archive = str(scratch / "images.tar")
        docker("save", "--output", archive, *{service["image"] for service in services.values()})
        engine = scratch / "engine"
        with (
            local_cluster.started("docker", engine),
            mock.patch.dict(os.environ, DOCKER_HOST=f"unix://{engine}/docker.sock"),
        ):
            docker("load", "--input", archive)
            yield scratch


def _deploy(scratch: Path, number: int, cleanup: ExitStack) -> Deployment:
    deployment = Deployment(scratch / f"round-{number}", ARGUMENTS, project=f"p2p-soak-{os.getpid()}-{number}")
    cleanup.callback(deployment.compose, "down", "--volumes", "--timeout", "1")
    return deployment


def press_ctrl_c(deployment: Deployment, moment: Moment, *, in_terminal: bool) -> bool:
    """Runs ``up``, interrupts it once at that moment, and returns whether it has ended by itself."""
    has_come = threading.Event()

    def listen(descriptor: int) -> None:
        heard = ""
        with suppress(OSError):  # a terminal fails in place of ending
            while text := os.read(descriptor, 1 << 16):
                heard += text.decode(errors="replace")
                if not has_come.is_set() and re.search(moment.pattern, heard):
                    has_come.set()

    with _events_of(deployment) as events, _running_up(deployment, in_terminal=in_terminal) as (up, output):
        for descriptor in events, output:
            threading.Thread(target=listen, args=(descriptor,), daemon=True).start()
        assert has_come.wait(PATIENCE_SECONDS), f"{moment} never came"
        time.sleep(moment.delay)
        if in_terminal:
            os.write(output, b"\x03")
        else:
            os.killpg(up.pid, signal.SIGINT)
        with suppress(subprocess.TimeoutExpired):
            up.wait(ENDING_SECONDS)
        return up.returncode is not None


@contextmanager
def _events_of(deployment: Deployment) -> Iterator[int]:
    """Gives a pipe with lines such as ``event: start learner``."""
    line = 'event: {{.Action}} {{index .Actor.Attributes "com.docker.compose.service"}}'
    only = ["--filter", "type=container", "--filter", f"label=com.docker.compose.project={deployment.project}"]
    command = ["docker", "events", "--since", str(time.time()), *only, "--format", line]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as events:
        assert events.stdout is not None
        try:
            yield events.stdout.fileno()
        finally:
            events.kill()


@contextmanager
def _running_up(deployment: Deployment, *, in_terminal: bool) -> Iterator[tuple[subprocess.Popen[bytes], int]]:
    """Gives the process of ``up``, which leads its group, and our end of its terminal or pipe."""
    ours, theirs = pty.openpty() if in_terminal else os.pipe()
    session = ["setsid", "--ctty"] if in_terminal else ["setsid"]
    keyboard = theirs if in_terminal else subprocess.DEVNULL
    with subprocess.Popen([*session, *deployment.command("up")], stdin=keyboard, stdout=theirs, stderr=theirs) as up:
        os.close(theirs)
        try:
            yield up, ours
        finally:
            with suppress(ProcessLookupError):
                os.killpg(up.pid, signal.SIGKILL)
    os.close(ours)


def _fault_after_stop(deployment: Deployment) -> str:
    """Waits for the containers to end, and returns what is wrong with the stopped deployment, if anything is."""
    of_project = ("--filter", f"label=com.docker.compose.project={deployment.project}")
    end = time.monotonic() + ENDING_SECONDS
    while (running := docker("ps", "--quiet", *of_project).split()) and time.monotonic() < end:
        time.sleep(1.0)
    with tempfile.TemporaryDirectory() as copies:
        for container in docker("ps", "--all", "--quiet", "--filter", "name=-peers-", *of_project).split():
            docker("cp", f"{container}:/state/.", copies)
        spent = sum(len(releases(file)) for file in Path(copies).glob("*.state") if _has_tables(file))
    if running:
        deployment.compose("stop", "--timeout", "1")
        return f"{len(running)} containers still run, and {spent} labels are spent"
    return f"{spent} labels are spent" if spent else ""


def _has_tables(state: Path) -> bool:
    """Whether a state file is complete. Its shard can have ended while it created the file."""
    with closing(sqlite3.connect(state)) as database:
        return database.execute("SELECT 1 FROM sqlite_master WHERE name = 'releases'").fetchone() is not None


def _reports_after_up(deployment: Deployment) -> int:
    deployment.compose("up")
    deployment.wait(seconds=ENDING_SECONDS)
    with tempfile.TemporaryDirectory() as copy:
        docker("cp", f"{deployment.container(LEARNER)}:/state/result/result.json", copy)
        return int(json.loads(Path(copy, "result.json").read_text())["outcomes"]["reported"])
