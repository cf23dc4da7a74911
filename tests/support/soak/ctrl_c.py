"""The cases of ``make soak-containers`` that press Ctrl-C between the first line of ``up`` and the rosters.

Each moment gets a deployment of its own. After Ctrl-C, ``up`` and all containers must end, and no label may be spent.
That must still hold after a restart of the Docker daemon, and the next ``up`` must then have all reports. These cases
start an engine of their own with ``local-cluster``, so that they do not restart yours.

Compose drops a Ctrl-C that comes just before its first start. ``measure_gap`` finds out for how long.
"""

import itertools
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
ENDING_SECONDS = 180
"""Within which ``up``, and then all containers, must end after Ctrl-C. Compose 2 can start the containers that it has
created so far, which never include the learner. The guard then waits 150 s for it."""
GAP_STEP_MILLISECONDS = 5
PAST_THE_GAP = 10  # rounds in a row that must have started, and then stopped


@dataclass(frozen=True, slots=True)
class Moment:
    """A time ``delay`` seconds after ``pattern`` is first found in the output of ``up`` or in Docker's events.

    The empty pattern is found when ``up`` is launched.
    """

    pattern: str
    delay: float = 0.0

    def __str__(self) -> str:
        return f"{self.delay:g} s after {self.pattern!r}"


MOMENTS = (
    Moment("Network"),  # the first line
    Moment("event: create"),
    Moment("event: create peers-0"),
    Moment("event: create peers-2"),
    Moment("Attaching to", 0.15),  # the line between creating the containers and starting them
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
    """Yields the length of the gap, for the first ``up`` and for one whose containers exist already.

    Ctrl-C comes a little later in each round, so every round that spends labels stands for one step of the gap.
    """
    for name, pattern in ("the first `up`", "event: create peers-0"), ("a later `up`", ""):
        missed = stopped_in_a_row = 0
        for step in itertools.count():
            moment = Moment(pattern, step * GAP_STEP_MILLISECONDS / 1000)
            has_started, spent = _try_moment(moment, is_created=not pattern, in_terminal=step % 2 == 0)
            missed += spent > 0
            stopped_in_a_row = stopped_in_a_row + 1 if has_started and not spent else 0
            if stopped_in_a_row == PAST_THE_GAP:
                break
        yield f"at {name}, {missed} of {step + 1} rounds went on, so the gap is {missed * GAP_STEP_MILLISECONDS} ms"


def _try_moment(moment: Moment, *, is_created: bool, in_terminal: bool) -> tuple[bool, int]:
    """Returns whether a new deployment has started its learner despite Ctrl-C, and how many labels it has spent."""
    with tempfile.TemporaryDirectory(prefix="p2p-containers-") as name, ExitStack() as cleanup:
        deployment = _deploy(Path(name), 0, cleanup)
        if is_created:
            deployment.compose("create")
        press_ctrl_c(deployment, moment, in_terminal=in_terminal)
        _wait_for_containers(deployment)
        return LEARNER in _services(deployment, "--filter", "status=exited"), count_spent(deployment)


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
    if not moment.pattern:
        has_come.set()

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
    running = _wait_for_containers(deployment)
    spent = count_spent(deployment)
    if running:
        deployment.compose("stop", "--timeout", "1")
        return f"{', '.join(running)} still run, and {spent} labels are spent"
    return f"{spent} labels are spent" if spent else ""


def _services(deployment: Deployment, *options: str) -> list[str]:
    """Returns the services of the containers that ``docker ps`` lists with these options."""
    of_project = ("--filter", f"label=com.docker.compose.project={deployment.project}")
    return docker("ps", "--format", '{{.Label "com.docker.compose.service"}}', *of_project, *options).split()


def _wait_for_containers(deployment: Deployment) -> list[str]:
    """Returns the services that have not ended in time."""
    end = time.monotonic() + ENDING_SECONDS
    while (running := _services(deployment)) and time.monotonic() < end:
        time.sleep(1.0)
    return running


def count_spent(deployment: Deployment) -> int:
    """Returns the number of releases in the state files of the shards."""
    with tempfile.TemporaryDirectory() as copies:
        for shard in set(deployment.services) & set(_services(deployment, "--all")):
            docker("cp", f"{deployment.container(shard)}:/state/.", copies)
        return sum(len(releases(file)) for file in Path(copies).glob("*.state") if _has_tables(file))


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
