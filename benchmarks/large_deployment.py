"""Duration and CPU time of a table's deployed round, beside the time of a bare signed request.

    python benchmarks/large_deployment.py TABLE --label COLUMN [--loopback [--against PYTHON]] [OPTIONS OF DEPLOY...]

It needs Docker with Compose, the images that ``configs/deploy/build-image`` builds, and idle cores. It runs the
commands of the guide: ``deploy compose``, ``up``, ``cp``, ``verify`` and ``predict``. The CPU time is that of all
containers, so the cost of a call includes starting, gossip, polls, reports and training. The floor is a signed aiohttp
request on a new connection, at both ends. It is measured in the same image, before and after the round.

With --loopback it needs only Linux, because the commands of the containers then run as processes on loopback addresses.
--against names the Python of another version. That version first runs its default round of the table, which gets none
of the options of ``deploy``, and the last line compares the CPU times.

The exit status is 1 unless 99 % of the peers report, and 99 % knew their cluster by gossip. If even one report is
missing, the logs of all parties and ``result.json`` are kept in a temporary folder, whose name is printed.
"""

import argparse
import json
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import yaml
from lost_shard import LEARNER, Deployment, compose_program, cpu_seconds, deploy, events_of, output_of

from p2p_labeldp.engines.phase_lengths import calls_among

LEAST_SHARE = 0.99


class Round(NamedTuple):
    """The duration of a round, the CPU time of all its parties and of its learner, and the log of each by its name."""

    seconds: float
    cpu_seconds: float
    learner_seconds: float
    logs: dict[str, str]


def program(python: str) -> list[str]:
    """Returns the command of the version that ``python`` has installed, whatever the working directory holds."""
    return [python, "-P", "-m", "p2p_labeldp"]


def request_milliseconds(*, loopback: bool) -> float:
    """Runs ``http_cost.py`` here or in the shards' image, and returns the CPU time of its signed request."""
    script = Path(__file__).with_name("http_cost.py").read_text(encoding="utf-8")
    container = "docker", "run", "--rm", "--network", "none", "--entrypoint", "python", "p2p-labeldp-shard"
    printed = output_of(*([sys.executable] if loopback else container), "-c", script)
    microseconds = re.findall(r"(\d+) us of CPU", printed)[0]
    return int(microseconds) / 1000


def keep_logs(logs: dict[str, str], result: Path) -> None:
    """Saves what can explain a missing report, because such a round is long and may not fail again."""
    kept = Path(tempfile.mkdtemp(prefix="p2p-missing-reports-"))
    for name, log in logs.items():
        (kept / f"{name}.log").write_text(log, encoding="utf-8")
    if (result / "result.json").exists():
        shutil.copy(result / "result.json", kept)
    print(f"reports are missing; the logs are in {kept}", flush=True)


def run_in_containers(deployment: Deployment, result: Path) -> Round:
    """Runs the round, and fetches its ``result``."""
    compose = *compose_program(), "--progress", "quiet", "--file", str(deployment.file)
    try:
        began = time.monotonic()
        up = subprocess.run([*compose, "up"], check=False)
        seconds = time.monotonic() - began
        logs = {name: output_of("docker", "logs", container) for name, container in deployment.containers.items()}
        copy = subprocess.run([*compose, "cp", "learner:/state/result", result], check=False)
        if up.returncode or copy.returncode:
            keep_logs(logs, result)
            sys.exit(logs[LEARNER][-1000:])
        return Round(seconds, sum(map(cpu_seconds, logs.values())), cpu_seconds(logs[LEARNER]), logs)
    finally:
        output_of(*compose, "down", "--volumes", "--timeout", "0")


def move_to_loopback(folder: Path) -> dict[str, list[str]]:
    """Gives each container of the deployment in ``folder`` a loopback address, and a directory in place of its volume.

    Returns the arguments of each one's command, which must run in ``folder``.
    """
    services = yaml.safe_load((folder / "compose.yaml").read_bytes())["services"]
    addresses = {name: f"127.78.0.{number}" for number, name in enumerate(services, start=1)}

    def with_addresses(text: str) -> str:
        return re.sub(r"\b(learner(?=:\d)|peers-\d+)", lambda name: addresses[name[0]], text)

    for file in folder.glob("secrets/shard-*.json"):
        file.write_text(with_addresses(file.read_text(encoding="utf-8")), encoding="utf-8")
    commands = {}
    for name, service in services.items():
        (folder / name).mkdir()
        replacements = {
            r"^(0\.0\.0\.0|127\.0\.0\.1)": addresses[name],
            r"^/run/secrets/learner-key": "secrets/learner.key",
            r"^/run/(secrets/shard-\d+)": r"\1.json",
            r"^/state": name,
            r"^/": "",
        }
        words = [with_addresses(word) for word in service["command"]]
        for pattern, replacement in replacements.items():
            words = [re.sub(pattern, replacement, word) for word in words]
        commands[name] = words
    return commands


def cpu_of_ended_children() -> float:
    """Returns the CPU time of the child processes for which this one has waited."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def run_on_loopback(python: str, folder: Path, result: Path) -> Round:
    """Runs the commands of the containers as processes of ``python``, and moves the round's ``result``."""
    commands = move_to_loopback(folder)
    cpu_before = cpu_of_ended_children()
    began = time.monotonic()
    with ExitStack() as stack:
        parties = {}
        for name, words in commands.items():
            log = stack.enter_context((folder / f"{name}.log").open("wb"))
            party = subprocess.Popen([*program(python), *words], cwd=folder, stdout=subprocess.DEVNULL, stderr=log)
            parties[name] = stack.enter_context(party)
            stack.callback(party.kill)
        has_failed = parties[LEARNER].wait()
        learner_seconds = cpu_of_ended_children() - cpu_before
        if not has_failed:
            for party in parties.values():
                party.wait()
    seconds = time.monotonic() - began
    cpu = cpu_of_ended_children() - cpu_before
    logs = {name: (folder / f"{name}.log").read_text(encoding="utf-8") for name in commands}
    if has_failed:
        keep_logs(logs, folder / LEARNER / "result")
        sys.exit(logs[LEARNER][-1000:])
    (folder / LEARNER / "result").rename(result)
    return Round(seconds, cpu, learner_seconds, logs)


def measure(python: str, for_deploy: Sequence[str], *, loopback: bool) -> tuple[float, bool]:
    """Runs one round and prints its figures. Returns its CPU time, and whether enough peers succeeded."""
    with tempfile.TemporaryDirectory(prefix="p2p-large-deployment-") as scratch:
        folder = Path(scratch, "round")
        saved = Path(scratch, "result")
        deployment = deploy(folder, for_deploy, python=python)
        floor_before = request_milliseconds(loopback=loopback)
        seconds, cpu, learner_seconds, logs = (
            run_on_loopback(python, folder, saved) if loopback else run_in_containers(deployment, saved)
        )
        result = json.loads((saved / "result.json").read_bytes())
        peers = sum(deployment.peers.values())
        reported = result["outcomes"].get("reported", 0)
        if reported < peers:
            keep_logs(logs, saved)
        floor_after = request_milliseconds(loopback=loopback)
        subprocess.run([*program(python), "verify", saved], check=True)
        if (held_out := folder / "held-out.csv").exists():
            output_of(*program(python), "predict", str(saved), str(held_out))

    knew_cluster = result["gossip"]["knew_cluster"]
    warnings = sum(event["level"] == "warning" for log in logs.values() for event in events_of(log))
    print(f"{reported:,} of {peers:,} peers reported in {seconds:.0f} s; {knew_cluster:,} knew their cluster by gossip")
    print(f"the shards logged {warnings:,} warnings")

    calls = calls_among([cluster["size"] for cluster in result["clusters"]])
    call_milliseconds = 1000 * cpu / calls
    ratio = call_milliseconds / ((floor_before + floor_after) / 2)
    print(f"{cpu:.0f} s of CPU time, or {call_milliseconds:.2f} ms for each of {calls:,} calls")
    print(f"the learner did {learner_seconds / cpu:.0%} of that work")
    print(
        f"bare signed request: {floor_before:.2f} ms before, {floor_after:.2f} ms after; ratio {ratio:.1f}", flush=True
    )
    return cpu, min(reported, knew_cluster) >= LEAST_SHARE * peers


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table")
    parser.add_argument("--label", required=True, help="column of the labels")
    parser.add_argument("--loopback", action="store_true", help="run processes instead of containers")
    parser.add_argument("--against", metavar="PYTHON", help="Python of the version to compare with")
    given, for_deploy = parser.parse_known_args()
    other_python = str(Path(given.against).absolute()) if given.against else None
    if given.against and not given.loopback:
        parser.error("--against needs --loopback")
    table = [given.table, "--label", given.label]
    if other_python:
        other_cpu, _ = measure(other_python, table, loopback=True)
    cpu, passed = measure(sys.executable, [*table, *for_deploy], loopback=given.loopback)
    if given.against:
        print(f"{cpu / other_cpu:.2f} of the CPU time of the other version's default round")
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main())
