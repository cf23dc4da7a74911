"""Share of reports and duration of a round in containers, without a fault and with one container killed or frozen.

    python benchmarks/lost_shard.py TABLE --label COLUMN [--faults none kill freeze] [--image p2p-labeldp]

It needs Docker with Compose, and the image that ``configs/deploy/build-image`` builds. Each round is what
``p2p-labeldp deploy compose`` writes for the table; further options, such as ``--set``, are passed to that command. To
measure another version, run this file with that version's Python and name its image.

The fault hits the first container of peers as soon as all its peers have logged their roster. A killed container loses
its address and its name. The kernel of a frozen one still accepts connections, but nobody replies. Neither comes back.

Times are counted from the start of the first container. The CPU time is that of all containers that end by themselves.
The exit status is 1 if a peer does not report in the round without a fault, or if fewer than 70 % of all peers have
reported after three minutes in a round with a fault.
"""

import argparse
import json
import re
import resource
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

FAULTS = {"none": None, "kill": "kill", "freeze": "pause"}  # with their commands of Docker
VICTIM, LEARNER = "peers-0", "learner"
LEAST_SHARE, WITHIN_SECONDS = 0.7, 180.0
GRACE_SECONDS = 20.0  # for the shards, after the learner has ended

# A container's CPU time cannot be read after its end. So a shell runs its command, and then prints the time.
ENTRY_POINT = ["bash", "-c", 'p2p-labeldp "$$@"; status=$$?; times >&2; exit $$status', "bash"]
TIMES = re.compile(r"^(\d+)m([\d.]+)s (\d+)m([\d.]+)s$", re.MULTILINE)


def output_of(*command: str) -> str:
    """Runs a command, and returns what it wrote to both streams."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(command)}: {done.stdout[-1000:]}")
    return done.stdout


def compose_program() -> list[str]:
    """Returns Docker's plugin, or the separate program if there is no plugin."""
    plugin = ["docker", "compose"]
    missing = subprocess.run([*plugin, "version"], capture_output=True, check=False).returncode
    return ["docker-compose"] if missing else plugin


@dataclass(frozen=True)
class Deployment:
    """The Compose file of one round, the names of its containers by service, and the number of peers in each shard."""

    file: Path
    containers: dict[str, str]
    peers: dict[str, int]


def deploy(directory: Path, arguments: Sequence[str], *, python: str = sys.executable) -> Deployment:
    """Writes the files of a round, and gives its containers ``ENTRY_POINT``.

    Their limit of open files is lowered to this process' own, because Docker in a container cannot exceed that.
    """
    output_of(python, "-P", "-m", "p2p_labeldp", "deploy", "compose", *arguments, "--out", str(directory))
    file = directory / "compose.yaml"
    document = yaml.safe_load(file.read_text(encoding="utf-8"))
    allowed = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    for service in document["services"].values():
        if 0 < allowed < service["ulimits"]["nofile"]["hard"]:
            service["ulimits"]["nofile"] = {"soft": allowed, "hard": allowed}
        service["entrypoint"] = ENTRY_POINT
    file.write_text(yaml.safe_dump(document), encoding="utf-8")
    shards = [json.loads(shard.read_bytes()) for shard in directory.glob("secrets/shard-*.json")]
    containers = {service: f"{document['name']}-{service}-1" for service in document["services"]}
    return Deployment(file, containers, {shard["host"]: len(shard["peers"]) for shard in shards})


def wait_for_rosters(container: str, peers: int) -> None:
    """Returns when all peers of a container have logged their roster, or when the container ends."""
    command = ["docker", "logs", "--follow", container]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as log:
        assert log.stderr is not None
        for line in log.stderr:
            peers -= '"event": "committed"' in line
            if not peers:
                break
        log.terminate()


def wait_for(containers: Sequence[str], seconds: float) -> bool:
    """Returns whether the containers end in time."""
    command = ["docker", "wait", *containers]
    try:
        subprocess.run(command, capture_output=True, timeout=seconds, check=True)
    except subprocess.TimeoutExpired:
        return False
    return True


def events_of(log: str) -> list[dict[str, Any]]:
    """Returns the events in the log of a shard."""
    return [json.loads(line) for line in log.splitlines() if line.startswith('{"time"') and line.endswith("}")]


def cpu_seconds(log: str) -> float:
    """Adds up the times that ``ENTRY_POINT`` has printed."""
    return sum(60 * int(a) + float(b) + 60 * int(c) + float(d) for a, b, c, d in TIMES.findall(log))


def run_round(deployment: Deployment, fault: str, *, limit: float) -> tuple[dict[str, str], dict[str, float]]:
    """Runs a round. Returns the log of each service, and the Unix times of its start, fault and learner's end."""
    compose, containers = [*compose_program(), "--file", str(deployment.file)], deployment.containers
    times = {}

    def inflict(command: str) -> None:
        wait_for_rosters(containers[VICTIM], deployment.peers[VICTIM])
        output_of("docker", command, containers[VICTIM])
        times["fault"] = time.time()

    try:
        output_of(*compose, "create")
        times["start"] = time.time()
        output_of(*compose, "start")
        if (command := FAULTS[fault]) is not None:
            threading.Thread(target=inflict, args=(command,), daemon=True).start()
        if wait_for([containers[LEARNER]], limit):
            times["end"] = time.time()
            wait_for([containers[shard] for shard in deployment.peers if shard != VICTIM or not command], GRACE_SECONDS)
        return {service: output_of("docker", "logs", name) for service, name in containers.items()}, dict(times)
    finally:
        output_of(*compose, "down", "--volumes", "--timeout", "0")


def summarise(fault: str, peers: int, logs: dict[str, str], times: dict[str, float]) -> bool:
    """Prints what happened in a round, and returns whether enough peers reported."""
    events = [event for service, log in logs.items() if service != LEARNER for event in events_of(log)]
    start = times["start"]
    rosters = [event["time"] - start for event in events if event["event"] == "committed"]
    ends = [event for event in events if event["event"] == "ended"]
    reports = [event["time"] - start for event in ends if event["outcome"] == "reported"]
    in_time = sum(seconds <= WITHIN_SECONDS for seconds in reports)
    steps = {
        "last roster": max(rosters, default=None),
        "fault": times["fault"] - start if "fault" in times else None,
        "last report": max(reports, default=None),
        "learner's end": times["end"] - start if "end" in times else None,
    }
    outcomes = Counter(end["outcome"] + (f" ({end['reason']})" if end["reason"] else "") for end in ends)
    outcomes["without an outcome"] = peers - len(ends)
    print(f"{fault}: {len(reports)} of {peers} peers reported ({len(reports) / peers:.1%}),", end=" ")
    print(f"{in_time} of them within {WITHIN_SECONDS:.0f} s")
    print("  " + ", ".join(f"{step} at {seconds:.0f} s" for step, seconds in steps.items() if seconds is not None))
    print(f"  {sum(map(cpu_seconds, logs.values())):.0f} s of CPU time;", end=" ")
    print(", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common() if count), flush=True)
    return len(reports) == peers if fault == "none" else "fault" in times and in_time >= LEAST_SHARE * peers


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table")
    parser.add_argument("--label", required=True, help="column of the labels")
    parser.add_argument("--faults", nargs="+", choices=FAULTS, default=list(FAULTS), help="one round for each")
    parser.add_argument("--limit", type=float, default=600.0, help="seconds after which a round is stopped")
    parser.add_argument("--logs", type=Path, help="directory that gets the logs of all containers")
    given, for_deploy = parser.parse_known_args()
    passed = True
    for fault in given.faults:
        with tempfile.TemporaryDirectory(prefix="p2p-lost-shard-") as scratch:
            deployment = deploy(Path(scratch, "round"), [given.table, "--label", given.label, *for_deploy])
            logs, times = run_round(deployment, fault, limit=given.limit)
        if given.logs is not None:
            given.logs.mkdir(parents=True, exist_ok=True)
            for service, log in logs.items():
                (given.logs / f"{fault}-{service}.log").write_text(log, encoding="utf-8")
        passed &= summarise(fault, sum(deployment.peers.values()), logs, times)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
